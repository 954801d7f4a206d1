package history

import "math/rand/v2"

// withMaintenance adds a power failure, a patch day or a start of all nodes to some histories. It has dice of its own.
func withMaintenance(h History, seed uint64) History {
	const (
		soon   = "0s|50ms|300ms|1s|3s|8s"
		forced = " shutdown-all master|vice|spare|NODE poweroff force;"
		upset  = " power-cut|isolate|kill-agent|restart-agent|-|- master|master|vice for=8s;"
	)
	d := dice{Rand: rand.New(rand.NewPCG(seed, 10)), focus: "none"}
	if !d.chance(8) || h.Settings.Has("old_tool") {
		return h
	}
	all := []string{
		"0s" + upset + soon + forced,
		"0s" + forced + soon + upset,
		"0s rolling-reboot|shutdown-all|lock|switchover master;" + soon + forced + soon + forced,
		"0s rolling-reboot master|vice run=patch|run=patch|run=broken; 2s|5s|12s|20s|40s" + upset,
		"0s rolling-reboot master|vice -|run=patch; 2s|12s|30s rolling-reboot master|vice cancel -|force;",
		"0s shutdown-all master noboot -|force; 20s start NODE all;" + soon + upset,
	}

	return d.insertEpisode(h, episode{steps: "0s settle;" + all[d.IntN(len(all))] + "60s settle"})
}
