package history

import (
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// Move returns the changes that "cssc migrate" applies to a cluster with the setting old_tool.
func (s Settings) Move() []string {
	return lists.Map([]string{"address", "vice_address", "available", "script"}, func(key string) string { return key + "=" + s[key] })
}

// Installed returns the settings of the first cssc.toml. With old_tool they lack those of the move.
func (s Settings) Installed() Settings {
	if !s.Has("old_tool") {
		return s
	}

	return s.With(Settings{}.Move()...)
}

// withOldTool lets keepalived have the master's address at first in some clusters, and mixes moves and returns with the other steps.
// No other step changes the addresses there. The setting script adds a check of keepalived, which stops that tool on the nodes it names.
func withOldTool(h History, seed uint64) History {
	d := dice{Rand: rand.New(rand.NewPCG(seed, 2)), focus: "none"}
	if !d.chance(12) || !h.Settings.Has("address") {
		return h
	}
	h.Settings = h.Settings.With("old_tool=yes")
	h.Steps = slices.DeleteFunc(h.Steps, func(step Step) bool { return strings.Contains(step.String(), "address=") })
	const killed = " -|-|-|drill|killed=20ms|killed=100ms|killed=300ms|killed=1s|killed=3s"
	at := 0
	way := ""
	for range 1 + d.IntN(3) {
		at += d.IntN((len(h.Steps)-at)/2 + 1)
		h.Steps = slices.Insert(h.Steps, at, d.step(kind{name: "migrate", pattern: anyNode + killed + way}, h.Settings))
		at = at + 1
		way = " -|back|back"
		if at < len(h.Steps) && d.chance(50) { // a move takes only a moment
			h.Steps[at].After /= 20
		}
	}
	h.Settings = h.Settings.With("script=" + []string{"", "", "yes", "yes", "n1", "n2", "n1,n2,n3,n4,n5"}[d.IntN(7)])

	return h
}

// withStandIn gives some clusters a stand-in for keepalived, and scripts that stop it. It has dice of its own.
func withStandIn(h History, seed uint64) History {
	d := dice{Rand: rand.New(rand.NewPCG(seed, 7)), focus: "none"}
	if !d.chance(8) {
		return h
	}
	h.Settings = h.Settings.With("stand_in=yes")
	for range 1 + d.IntN(2) {
		stop := d.step(kind{name: "stop-keepalived", pattern: anyNode + "|all" + lasting}, h.Settings)
		h.Steps = slices.Insert(h.Steps, d.IntN(len(h.Steps)+1), stop)
	}

	return h
}
