package history

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// WitnessMachine runs cssc-witness, and is no node. The setting cssc_witness lists it; another number stands for another ID.
const WitnessMachine = "n6"

// WitnessID returns the ID of the [[witness]], or "" without one.
func (s Settings) WitnessID() string {
	if !s.Has("cssc_witness") {
		return ""
	}

	return fmt.Sprintf("%016s", s["cssc_witness"])
}

func (d *document) addWitness() {
	if id := d.settings.WitnessID(); id != "" {
		d.add("[[witness]]\nname = %q\naddress = \"192.0.2.6\"\nid = %q", WitnessMachine, id)
	}
}

// witnessKinds are the steps that concern the witness. The percentage is that of the histories with one.
func witnessKinds() []kind {
	const it = WitnessMachine

	return []kind{
		{"power-cut", 45, it + lasting},
		{"freeze", 10, it + " for=1s|for=3s|for=25s"},
		{"kill-agent", 15, it},
		{"stop-agent", 10, it + lasting},
		{"reinstall", 15, it + " -|join|join"},
		{"restore", 25, it + " age=5s|age=30s|age=70s|age=1h -|snapshot"},
		{"disk-readonly", 15, it + lasting},
		{"disk-slow", 10, it + " takes=100ms|takes=500ms|takes=3s" + lasting},
		{"isolate", 15, it + lasting},
		{"cut", 20, it + " from=master|from=vice -|-|one-way" + lasting},
		{"lossy", 6, it + " percent=10|percent=40" + lasting},
		{"close-port", 6, it + lasting},
		{"keys-rotate", 25, anyNode},
		{"apply", 30, anyNode + " cssc_witness=|cssc_witness=1|cssc_witness=2" + forcibly},
	}
}

// withWitness gives a quarter of the clusters a cssc-witness, at first or by a later apply, and mixes its steps with the others. It has
// dice of its own, because few of the other steps would hit it.
func withWitness(h History, seed uint64) History {
	d := dice{Rand: rand.New(rand.NewPCG(seed, 1)), focus: "none"}
	if !d.chance(25) || len(h.Settings.Nodes()) < 2 {
		return h
	}
	const add = "cssc_witness=1 two_node= available="
	h.Settings = h.Settings.With("keyring=yes")
	if d.chance(60) {
		h.Settings = h.Settings.With("nodes=n1,n2", "witness=", "no_vote=")
	}
	if d.chance(80) && !h.Settings.Has("available") {
		h.Settings = h.Settings.With(strings.Fields(add)...)
	}
	enabled := slices.DeleteFunc(witnessKinds(), func(k kind) bool { return !d.chance(k.percent) })
	for range min(len(enabled)*2, d.IntN(7)) {
		h.Steps = slices.Insert(h.Steps, d.IntN(len(h.Steps)+1), d.step(enabled[d.IntN(len(enabled))], h.Settings))
	}
	if !h.Settings.Has("cssc_witness") {
		h.Steps = slices.Insert(h.Steps, d.IntN(len(h.Steps)/2+1), d.step(kind{name: "apply", pattern: anyNode + " " + add}, h.Settings))
	}

	return h
}
