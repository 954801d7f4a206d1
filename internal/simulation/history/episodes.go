package history

import (
	"math/rand/v2"
	"slices"
	"time"
)

// Adapter is the component that the setting adapter makes required, like that of a replicated disk.
const Adapter = "adapter"

func (d *document) addAdapter() {
	d.addSet("adapter", "[[component]]\nname = \""+Adapter+"\"\nrequired = [\"init:0\", \"promote:0\"]")
}

// withEpisodes inserts series of steps that single draws would almost never produce.
func withEpisodes(h History, seed uint64) History {
	d := dice{Rand: rand.New(rand.NewPCG(seed, 3)), focus: "none"}
	if d.chance(8) {
		h.Settings = h.Settings.With("adapter=yes")
		h.Steps = slices.Insert(h.Steps, d.IntN(len(h.Steps)+1), d.bootWithoutAdapter(h.Settings)...)
	}
	if d.chance(15) && h.Settings.Has("db") {
		h.Steps = slices.Insert(h.Steps, d.IntN(len(h.Steps)+1), d.partialReturn(h.Settings)...)
	}

	return h
}

// bootWithoutAdapter boots nodes on which the adapter does not start, as after an update of the kernel.
func (d dice) bootWithoutAdapter(s Settings) []Step {
	return []Step{
		d.step(kind{name: "no-adapter", pattern: "n1|n1|n1|master|vice|all -|-|for=25s|for=2m"}, s),
		d.step(kind{name: "power-cut", pattern: "all|all|all|master|vice for=1s|for=8s"}, s),
		{Kind: "settle"},
	}
}

// partialReturn shuts all nodes down. All but one of them return.
func (d dice) partialReturn(s Settings) []Step {
	steps := []Step{
		{Kind: "settle"},
		d.step(kind{name: "slow-stop", pattern: "all UNIT takes=3s"}, s),
		d.step(kind{name: "shutdown-all", pattern: anyNode + " poweroff" + forcibly}, s),
		{After: 30 * time.Second, Kind: "settle"},
	}
	absent := d.pick("n1|n1|n2")
	for _, node := range s.Nodes() {
		if node != absent {
			steps = append(steps, Step{After: time.Second, Kind: "boot", Node: node})
		}
	}

	return append(steps, Step{Kind: "settle"})
}
