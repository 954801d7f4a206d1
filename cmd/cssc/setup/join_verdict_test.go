package setup

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/levels"
)

// joiningNode is an agent with a fixed status, and records what the operator is told.
type joiningNode struct {
	Agent

	status levels.Status
	told   []string
}

func (n *joiningNode) Status(context.Context) (*levels.Status, error) { return &n.status, nil }
func (n *joiningNode) tell(what string)                               { n.told = append(n.told, "waiting for "+what) }

func TestJoinEndsWithItsVerdict(t *testing.T) {
	for _, c := range []struct {
		change func(*levels.Status)
		code   int
		took   time.Duration
		text   string
	}{
		{func(*levels.Status) {}, cli.OK, 0, "[] <nil>"},
		{func(s *levels.Status) { s.Nodes[0].Vote = false }, cli.OK, 0, "[] <nil>"},
		{func(s *levels.Status) { s.Nodes[0].PortClosed = true }, cli.Attention, 0, "firewall-cmd --permanent --add-service=cssc"},
		{func(s *levels.Status) { s.PortUnconfirmed = true }, cli.Attention, portTimeout, "from a member] the members cannot reach this node"},
		{func(s *levels.Status) { s.Votes = 4 }, cli.Timeout, JoinTimeout, "[waiting for the vote of this node]"},
		{func(s *levels.Status) { s.Master = "" }, cli.Timeout, JoinTimeout, "[waiting for a master]"},
		{func(s *levels.Status) { s.Run = &levels.RunView{Phase: levels.PhaseHeld} }, cli.Attention, 0, "is held"},
		{func(s *levels.Status) { s.Faults = []levels.Fault{{Kind: levels.FaultUnit, Name: "web"}} }, cli.Attention, 0, "web has failed"},
	} {
		synctest.Test(t, func(t *testing.T) {
			node := &joiningNode{status: levels.Status{
				View: levels.View{Node: "n2", Master: "n1", State: levels.StateUp}, Votes: 3,
				Nodes: []levels.NodeView{{Node: "n2", Address: "192.0.2.2:7946", Vote: true}},
			}}
			c.change(&node.status)
			begin, code, hints := time.Now(), cli.OK, []string(nil)
			_, err := (&Setup{Agent: node}).AwaitVerdict(cli.WithNotices(t.Context(), node.tell))
			if err != nil {
				code, hints = cli.Classify(err)
			}
			if text := fmt.Sprint(node.told, err, hints); code != c.code || time.Since(begin) != c.took || !strings.Contains(text, c.text) {
				t.Errorf("status %d after %v: %s; want %d after %v: %s", code, time.Since(begin), text, c.code, c.took, c.text)
			}
		})
	}
}
