package history

import "math/rand/v2"

// withLostBus lets the system bus of a node stay away in some histories. It has dice of its own.
func withLostBus(h History, seed uint64) History {
	const lost = " -|-|hung for=3s|for=25s|for=70s|for=150s|for=150s;"
	d := dice{Rand: rand.New(rand.NewPCG(seed, 111)), focus: "none"}
	if !d.chance(4) || h.Settings.Has("old_tool") {
		return h
	}
	all := []string{
		"0s no-bus vice" + lost + "0s|3s|30s power-cut|os-reboot|switchover master;",
		"0s no-bus master|master|vice|spare" + lost,
	}

	return d.insertEpisode(h, episode{steps: "0s settle;" + all[d.IntN(len(all))] + "100s settle"})
}
