package election_test

import (
	"strings"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// registerLine executes a command for the register or the disk of a node.
func (c *cluster) registerLine(command string, n *member, named map[string]string) {
	c.t.Helper()
	switch command {
	case "write": // on top of the node's own value, or of none
		proposal := election.Proposed{Base: n.machine.Value().Stamp, Data: named["data"]}
		if named["base"] == "none" {
			proposal.Base = election.Stamp{}
		}
		if size := named["size"]; size != "" {
			proposal.Data = strings.Repeat("x", parseNumber(c.t, size))
		}
		c.step(n, proposal)
	case "read":
		if value, err := n.machine.Read(); err != nil {
			c.logNode(n, "error: %v", err)
		} else {
			c.logNode(n, "reads %v %q", value.Stamp, value.Data)
		}
	case "care":
		c.step(n, election.CaretakerNeeded{Needed: named["needed"] != "no"})
	case "slow":
		n.saveTime = parseTime(c.t, named["saves"])
	case "land": // the save in progress is on disk, and the agent does not learn of it
		n.disk = n.writing
	case "transfers":
		n.losesTransfers = named["arrive"] == "no"
	case "release2":
		n.isRelease2 = named["runs"] != "no"
	default:
		c.t.Fatalf("unknown command %q", command)
	}
}

// endSave ends the save in progress.
func (c *cluster) endSave(n *member) {
	state := n.writing
	n.writing = nil
	if n.failing > 0 {
		n.failing--
		c.logNode(n, "disk: cannot be written")
		c.step(n, election.PersistFailed{})

		return
	}
	c.logNode(n, "disk: %s", stateText(state, n.disk))
	n.disk = state
	c.step(n, election.Persisted{})
}

// endFetch delivers the value of another node, unless that is down or disconnected.
func (c *cluster) endFetch(n *member) {
	source := c.nodes[n.fetchFrom]
	n.fetchFrom = ""
	if source.machine != nil && !n.losesTransfers && !c.cuts[[2]election.NodeID{source.id, n.id}] && !c.cuts[[2]election.NodeID{n.id, source.id}] {
		c.step(n, election.ValueFetched{Cluster: source.machine.State().Cluster, Value: source.machine.Value()})
	}
}
