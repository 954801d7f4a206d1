package keepalived

import (
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
)

// use is a track with its instance.
type use struct {
	track

	router   *router
	instance *instance
}

// writeChecks writes one check for each probe that can move an address, and reports whether one is minor.
func (t *translation) writeChecks() (hasMinor bool) {
	var order []string
	uses := map[string][]use{}
	for _, r := range t.routers {
		for _, i := range r.all {
			for _, tracked := range t.tracksOf(i) {
				key := tracked.probe.String()
				if uses[key] == nil {
					order = append(order, key)
				}
				uses[key] = append(uses[key], use{tracked, r, i})
			}
		}
	}
	penalties := map[int]bool{}
	removesAddresses := false
	for _, key := range order {
		all := uses[key]
		first := all[max(0, slices.IndexFunc(all, func(u use) bool { return u.weight == 0 }))]
		kind, effect := t.effectOf(first, all)
		if kind == importer.Fault {
			t.writeIneffective(first, all, effect)
		} else if t.writeCheck(first, all) {
			t.Notef(kind, first.Place, "%s: %s", first.probe, effect)
			t.compareUses(first, all)
			penalties[first.penalty()] = true
			removesAddresses = removesAddresses || first.weight == 0
		}
	}
	if removesAddresses {
		t.Differsf(importer.Place{},
			"if a check without a weight fails on all nodes, keepalived removes the addresses, but cssc leaves them on the master")
	}
	delete(penalties, 0)
	if len(penalties) > 1 {
		t.Differsf(importer.Place{}, "if minor checks fail on several nodes, their number decides, not the sum of their weights")
	}

	return len(penalties) > 0
}

// writeIneffective keeps a probe that cannot move the address only if it may do something else.
func (t *translation) writeIneffective(first use, all []use, why string) {
	if !first.probe.mayAct() {
		t.Faultf(first.Place, "%s can never move the address: %s; it is left out, and no longer runs", first.probe, why)
		t.reviewScript(first.probe.script)
	} else if t.writeCheck(first, all, importer.F("counts", false)) {
		t.Faultf(first.Place, "%s can never move the address by its weight: %s; it runs, and its result is ignored",
			first.probe, why)
		t.compareUses(first, all)
	}
}

// tracksOf adds the instance's own interface to its tracks if no address is on it. cssc checks those of addresses by itself.
func (t *translation) tracksOf(i *instance) []track {
	switch {
	case i.noTracking:
		t.Differsf(i.at("dont_track_primary"), "dont_track_primary: cssc checks the interface of each address")
	case i.device != "" && !i.hasAddressOn(i.machine.realDevice(i.device)) &&
		!slices.ContainsFunc(i.tracks, func(other track) bool { return other.kind == linkProbe && other.probe.name == i.device }):
		own := &statement{Place: i.at("interface")}

		return append(slices.Clone(i.tracks), track{statement: own, kind: linkProbe, probe: &probe{kind: linkProbe, name: i.device}})
	}

	return i.tracks
}

func (i *instance) hasAddressOn(device string) bool {
	return slices.ContainsFunc(i.addresses, func(a address) bool { return i.deviceOf(a) == device })
}

// effectOf compares a minor check, which moves the role to any node that passes it, with a weight, which moves the address
// only to a node that preempts and then has the higher priority. importer.Fault means that the weight moves nothing.
func (t *translation) effectOf(first use, all []use) (importer.Kind, string) {
	const minor = "a minor check, which causes a failover to a node that passes it"
	switch alone := len(first.router.all) == 1; {
	case first.weight == 0:
		return importer.Same, "a failure causes a failover to a node without one"
	case alone && !first.instance.preempts():
		return importer.Differs, minor + "; a weight moves nothing if all nodes have nopreempt, which takes all files to tell"
	case alone:
		return importer.Differs, fmt.Sprintf("%s; weight %d does so only if the priorities differ by less than %d, which takes all files to tell",
			minor, first.weight, first.penalty())
	}
	var reason string
	canMove := false
	for _, u := range all {
		total := 0
		for _, other := range u.instance.tracks {
			total += other.penalty()
		}
		for _, next := range u.router.all {
			isPreferred := u.instance.healthy(0) >= next.healthy(0) || !u.instance.preempts()
			if next == u.instance || !isPreferred && next.preempts() {
				continue // the other node takes over anyway
			}
			canMove = canMove || next.preempts() && u.instance.healthy(total) < next.healthy(0)
			if why := obstacle(u, next); reason == "" {
				reason = why
			}
		}
	}
	switch {
	case !canMove && reason == "":
		return importer.Fault, "the preferred node does not track it, or has priority 255"
	case !canMove:
		return importer.Fault, reason
	case reason != "":
		return importer.Differs, fmt.Sprintf("%s; under keepalived its failure alone does not always: %s", minor, reason)
	default:
		return importer.Same, fmt.Sprintf("%s, as weight %d does with these priorities", minor, first.weight)
	}
}

// obstacle says why the failure of a weighted track alone does not move the address to the next node, or is empty.
func obstacle(u use, next *instance) string {
	switch failing := u.instance.healthy(u.penalty()); {
	case !next.preempts():
		return fmt.Sprintf("%s has nopreempt, and a weight only lowers the priority", next.machine)
	case failing >= next.healthy(0):
		return fmt.Sprintf("a failure leaves %s at priority %d, which is not below the %d of %s",
			u.instance.machine, failing, next.healthy(0), next.machine)
	default:
		return ""
	}
}

func (m *machine) String() string {
	if m.isNamed {
		return m.name
	}

	return m.File
}

func (t *translation) writeCheck(u use, all []use, more ...importer.Field) bool {
	p := u.probe
	fields := []importer.Field{importer.F("name", t.checkName(p))}
	if p.kind == linkProbe {
		switch {
		case u.isReverse:
			t.Lostf(u.Place, "%s: cssc cannot prefer a link that is down; add a [[check]] with a command", p)

			return false
		case u.weight == 0 && u.instance.hasAddressOn(p.name):
			return true
		case len(all) < len(u.router.all):
			t.Lostf(u.Place, "%s is not in all files, and a check runs on every node; give the interfaces the same name", p)

			return false
		}
		fields = append(fields, importer.F("link", p.name))
		if u.weight != 0 {
			fields = append(fields, importer.F("minor", true))
		}

		return t.add(u.Place, p.String(), "check", fields...)
	}
	t.reviewScript(p.script)
	command := p.command
	if u.isReverse {
		command = append([]string{"/bin/sh", "-c", `! "$@"`, "not"}, command...)
	}
	interval := min(max(p.interval, 100*time.Millisecond), time.Hour)
	timeout := min(max(p.timeout, 10*time.Millisecond), time.Hour)
	fall := min(p.fall, 100)
	rise := min(p.rise, 100)
	if interval != p.interval || timeout != p.timeout || fall != p.fall || rise != p.rise {
		t.Differsf(p.Place, "%s: its times and counts are cut to the limits of a check", p)
	}
	if u.isReverse {
		fall, rise = rise, fall
	}
	if p.kind == processProbe {
		t.Differsf(p.Place, "%s is looked for with pgrep once a second; cssc service add would also restart it", p)
	}
	fields = append(fields, importer.F("command", command),
		importer.F("user", u.instance.machine.userOf(p.script)), importer.F("interval", interval), importer.F("timeout", timeout),
		importer.F("fall", fall), importer.F("rise", rise), importer.F("minor", u.weight != 0))
	if p.mayAct() {
		fields = append(fields, importer.F("keepalived", true))
		t.needStandIn(interval + timeout)
		if slices.Contains(t.checked, p.name) {
			t.Differsf(p.Place, "%s now runs once for each group that tracks it, perhaps at the same time", p)
		}
		t.checked = append(t.checked, p.name)
	}

	return t.add(p.Place, p.String(), "check", append(fields, more...)...)
}

func (t *translation) checkName(p *probe) string {
	name := safeName(p.name, p.kind)
	if p.kind != scriptProbe {
		name = p.kind + "-" + name
	}

	return t.unique(name)
}

// compareUses notes where the nodes differ, because a check is the same on all of them.
func (t *translation) compareUses(first use, all []use) {
	for _, u := range all {
		a := first.probe
		b := u.probe
		t.reviewScript(b.script) // each node has its own copy of the script
		switch {
		case !slices.Equal(a.command, b.command) || u.isReverse != first.isReverse:
			t.Lostf(b.Place, "%s: all nodes run the command of %s; move the difference into the script, "+
				"or write localhost for each node's own address", b, a.Place)
		case (u.weight == 0) != (first.weight == 0), a.interval != b.interval, a.timeout != b.timeout, a.fall != b.fall, a.rise != b.rise:
			t.Differsf(u.Place, "%s gets the settings of %s", b, first.Place)
		}
		m := u.instance.machine
		if now, before := first.instance.machine.userOf(a.script), m.userOf(b.script); now != before && b.kind == scriptProbe {
			t.Differsf(b.Place, "%s runs as %.64s on all nodes, and no longer as %.64s on %s", b, now, before, m)
		}
	}
	for _, i := range first.router.all {
		if !slices.ContainsFunc(all, func(u use) bool { return u.instance == i }) && first.kind != linkProbe {
			t.Differsf(i.Place, "%s now also counts on %s, where it has no effect under keepalived", first.probe, i.machine)
		}
	}
}
