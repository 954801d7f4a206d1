package render

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/levels"
)

// ReplicationGrid lists the replicas of all components.
func ReplicationGrid(a *cli.App, views []levels.ReplicationView) *cli.Grid {
	p := a.Paint()
	g := &cli.Grid{Header: []string{"REPLICATION", "NODE", "IN SYNC", "LAG", "STATE"}}
	for _, view := range views {
		for _, replica := range view.Replicas {
			inSync, state := "", replica.State
			switch {
			case replica.InSync:
				inSync = p.Good("yes")
			case replica.IsExcluded:
				inSync = "excluded"
			case view.HasSet:
				inSync = p.Warn("no")
			}
			if replica.Freshness == levels.FreshnessStale && replica.IsReported() {
				state = strings.TrimPrefix(state+"; too old for readers", "; ")
			}
			if replica.Obstacle != "" {
				state = strings.TrimPrefix(state+"; warning: "+replica.Obstacle, "; ")
			}
			g.Add(cli.Printable(view.Component), p.Name(replica.Node), inSync, lagText(replica.LagBytes), cli.Printable(state))
		}
	}

	return g
}

// lagText formats a number of bytes, or is empty if the lag is unknown.
func lagText(bytes int64) string {
	const step = 1000
	switch {
	case bytes < 0:
		return ""
	case bytes < step:
		return strconv.FormatInt(bytes, 10) + " B"
	}
	size, prefixes := float64(bytes)/step, "kMGTPE"
	for size >= step {
		size, prefixes = size/step, prefixes[1:]
	}

	return fmt.Sprintf("%.1f %cB", size, prefixes[0])
}
