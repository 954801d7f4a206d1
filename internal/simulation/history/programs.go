package history

import (
	"math/rand/v2"
	"slices"
	"strings"
)

// A program is a service with callbacks, on the side of web. The setting NAME has its role, and NAME_has its traits, separated by commas.

// Flush is the program that has only a shut callback. Its unit has the default level, and the units of the others have level 0.
const Flush = "flush"

// Store is the lowest tier.
const Store = "store"

// Programs returns the three tiers of an application in the order of their promotion, and then Flush.
func Programs() []string { return []string{Store, "cache", "front", Flush} }

// Trait is a property of a program or of its unit.
type Trait string

// The traits.
const (
	CatchUp    Trait = "catch-up"
	Optional   Trait = "optional"   // it registers with on_failure = continue
	Restart    Trait = "restart"    // its unit has Restart=on-failure
	Simple     Trait = "simple"     // its unit is active before it registers
	NoInit     Trait = "no-init"    // it has no init callbacks
	NeedsLease Trait = "checkpoint" // its demote fails without a lease, as the write of a checkpoint does
	// NeedsStore is for the front: its init waits until a store is primary, or fails with Simple. Its promote and demote fail without
	// the store of its node.
	NeedsStore Trait = "needs-store"
)

// HasTrait reports whether a program has a trait.
func (s Settings) HasTrait(program string, trait Trait) bool {
	return strings.Contains(s[program+"_has"], string(trait))
}

// topLevel returns the highest numbered level of each sequence. Few levels make a history faster.
func (s Settings) topLevel() int {
	if slices.ContainsFunc(Programs(), s.Has) {
		return 4
	}

	return 1
}

// programKinds are the steps for a program. The percentage is that of the histories with programs.
func programKinds(program string) []kind {
	unit := " unit=" + program

	return []kind{
		{"crash", 60, nodeOrAll + unit},
		{"fail", 20, anyNode + unit + lasting},
		{"slow-start", 10, nodeOrAll + unit + " takes=3s|takes=25s"},
		{"slow-stop", 10, nodeOrAll + unit + " takes=3s"},
		{"stop-unit", 20, anyNode + unit + lasting},
		{"upgrade-unit", 8, anyNode + unit + " for=3s|for=25s -|disabled"},
		{"service-restart", 30, anyNode + unit + " on=master|on=master|on=vice"},
		{"service-stop", 10, anyNode + unit},
		{"slow-promote", 25, nodeOrAll + unit + " takes=1s|takes=3s|takes=10s|takes=25s"},
		{"slow-demote", 25, nodeOrAll + unit + " takes=1s|takes=3s|takes=10s|takes=25s"},
		{"promote-fails", 20, anyNode + unit + lasting},
		{"demote-fails", 20, anyNode + unit + lasting},
		{"refuse-catch-up", 20, anyNode + unit + lasting},
		{"restart-bus", 40, nodeOrAll},
		{"switchover", 40, anyNode + forcibly},
		{"apply", 15, anyNode + " cache=|cache=all|front=|front=all"},
	}
}

// programEpisodes interrupt the sequences and the catch-up of two programs, which may be the same.
func programEpisodes(one, other string) []string {
	const (
		soon      = "0s|20ms|50ms|100ms|300ms|1s|2s|4s"
		interrupt = " crash|crash|service-restart|restart-bus|restart-bus|kill-agent|restart-agent "
		loseLease = " isolate|isolate|stop-agent|hang-agent|freeze master for=8s|for=25s;"
	)
	one = " unit=" + one
	other = " unit=" + other
	slow := "0s slow-promote|slow-demote|- all" + one + " takes=1s|takes=3s|takes=10s; 0s settle;"

	return []string{
		slow + "0s" + loseLease,
		slow + "0s" + handOver + soon + interrupt + "master|master|vice|all" + other + ";",
		slow + "0s power-cut master|all for=3s; 2s|3s|5s|9100ms|10s|12s" + interrupt + "all" + other + ";",
		slow + "0s" + interrupt + "master|vice" + other + ";" + soon + handOver,
		slow + "0s" + interrupt + "master" + other + ";" + soon + loseLease,
		slow + "0s crash master" + one + ";" + soon + interrupt + "master" + other + ";",
		"0s refuse-catch-up master" + one + "; 0s settle; 0s crash|service-restart master" + one + ";",
		"0s demote-fails|promote-fails|stop-unit|fail master|vice" + one + ";" + soon + handOver,
	}
}

func (d dice) traits() string {
	traits := d.pick("catch-up|catch-up|catch-up|catch-up,simple|catch-up,no-init||") + d.pick(",restart|") +
		d.pick(",optional|||||") + d.pick(",checkpoint|||")

	return strings.TrimPrefix(traits, ",")
}

// withPrograms gives programs to some clusters. It has dice of its own.
func withPrograms(h History, seed uint64) History {
	d := dice{Rand: rand.New(rand.NewPCG(seed, 9)), focus: "none"}
	if !d.chance(15) || h.Settings.Has("old_tool") {
		return h
	}
	h.Settings = h.Settings.With("store="+d.pick("all|all|all|all|master"), "cache="+d.pick("all|"), "front="+d.pick("all|all|master|"),
		"store_has="+d.traits(), "cache_has="+d.traits(), "front_has="+d.traits())
	tiers := strings.Join(slices.DeleteFunc(Programs(), func(name string) bool { return !h.Settings.Has(name) }), "|")
	h.Settings = h.Settings.With(Flush + "=" + d.pick("all||"))
	// With these traits, no level waits for the store.
	isStoreSure := !slices.ContainsFunc([]Trait{Optional, NoInit, Simple}, func(t Trait) bool { return h.Settings.HasTrait(Store, t) })
	if isStoreSure && seed%2 == 0 {
		h.Settings = h.Settings.With("front_has=" + strings.TrimPrefix(h.Settings["front_has"]+","+string(NeedsStore), ","))
	}
	d.Uint64() // without this draw, every seed would give another history
	if d.chance(25) && !h.HasGroup() && !h.Settings.SwitchesPower() && !h.Settings.Has("stand_in") {
		h.Settings = h.Settings.With("group=web")
	}
	if all := programEpisodes(d.pick(tiers), d.pick(tiers)); d.chance(75) {
		h = d.insertEpisode(h, episode{steps: all[d.IntN(len(all))] + "1s settle"})
	}
	for range d.IntN(5) {
		if kinds := slices.DeleteFunc(programKinds(d.pick(tiers)), func(k kind) bool { return !d.chance(k.percent) }); len(kinds) > 0 {
			h.Steps = d.mix(h.Steps, d.step(kinds[d.IntN(len(kinds))], h.Settings))
		}
	}

	return h
}
