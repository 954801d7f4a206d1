package configchange

import (
	"cmp"
	"maps"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Group is one group in two configurations.
type Group struct {
	Now, Next *config.Config
	// Foreign has the group of each service that another group lists in the second one.
	Foreign map[string]string
}

// ByGroup returns the change of each group, that of now itself first.
func ByGroup(now, next *config.Config) []Group {
	return lists.Map(lists.AppendNew(append([]string{now.Group}, now.GroupNames()...), next.GroupNames()...), func(group string) Group {
		change := Group{Foreign: activeconfig.Foreign(next, group)}
		change.Now, _ = now.OfGroup(group)
		change.Next, _ = next.OfGroup(group)

		return change
	})
}

// StatusOf returns the status of a group on this node. For a new one, it predicts the master.
func StatusOf(h *host.Host, c *config.Config) *levels.Status {
	if m, exists := h.Family.Find(c.Group); exists {
		return m.Status()
	}

	return &levels.Status{Node: h.Self(), State: levels.StateJoining, Master: cmp.Or(FounderOf(c), h.Self())}
}

// FounderOf returns "" without a node table.
func FounderOf(c *config.Config) levels.NodeID {
	founder, _ := lists.Find(c.Nodes, func(node config.Node) bool { return node.Eligible && node.Vote })

	return founder.Name
}

// GroupHashes returns nil without groups.
func GroupHashes(c *config.Config) (hashes map[string]string) {
	if len(c.Groups) > 0 {
		hashes = map[string]string{}
	}
	for i := range c.Groups {
		hashes[c.Groups[i].Group] = c.Groups[i].Hash
	}

	return hashes
}

// VoterIDs identifies the state disks that the voters have.
func VoterIDs(voters []election.Voter) []election.VoterID {
	return lists.Map(voters, func(voter election.Voter) election.VoterID { return voter.ID })
}

// DormantAfter returns the next value of agreed.State.Dormant.
func DormantAfter(state *agreed.State, next *config.Config, voters []election.Voter) map[string][]election.VoterID {
	dormant := map[string][]election.VoterID{}
	maps.Copy(dormant, state.Dormant)
	for group := range state.Configuration.Groups {
		dormant[group] = VoterIDs(voters)
	}
	for _, group := range next.GroupNames() {
		delete(dormant, group)
	}

	return dormant
}
