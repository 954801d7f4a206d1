package clusterview

import (
	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

// withWitness appends the witness to the nodes, so that whatever counts votes counts its one.
func (b *builder) withWitness(nodes []levels.NodeView) []levels.NodeView {
	entry := b.Config.Witness
	if entry.Name == "" {
		return nodes
	}
	node := levels.NodeView{
		Node: entry.Name, Address: entry.Address, Witness: true, Vote: true, State: levels.StateUp, Qualified: true, InStep: true,
		Heard: b.heard(b.peer(entry.Name)),
	}
	b.describeVote(&node, config.Node{Vote: true, Unlisted: entry.Unlisted})
	if b.DescribeWitness != nil {
		b.DescribeWitness(&node)
	}
	if node.Alive {
		node.Role = levels.RoleNone
	}

	return append(nodes, node)
}
