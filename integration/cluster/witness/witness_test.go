//go:build integration

// Package witness_test runs two nodes with a cssc-witness on a third machine. The recorders of the harness show that no two masters overlap.
package witness_test

import (
	"regexp"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	unit     = "cssc-witness.service"
	stateDir = "/var/lib/private/cssc-witness"
	complete = "voters=3 voters_heard=3"
)

// pair is a cluster of two nodes, and the machine of its witness.
type pair struct {
	*harness.Cluster

	w *lab.Node
}

// newBarePair starts the nodes and the unit of the witness, which know nothing of each other.
func newBarePair(t *testing.T) *pair {
	t.Helper()
	p := &pair{Cluster: harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 2}, 2*time.Second)}
	p.w = p.addMachine("w")
	p.Boot(t, append(p.Members(), p.w)...)
	p.WaitStable()

	return p
}

func newPair(t *testing.T) (*pair, harness.Roles) {
	t.Helper()
	p := newBarePair(t)
	p.invite(p.Members()[0], "cssc witness add w="+p.w.Address, p.w)

	return p, p.waitComplete()
}

// addMachine adds a machine that is off, and on which only the witness is enabled.
func (p *pair) addMachine(name string) *lab.Node {
	p.T.Helper()
	machine := p.AddUnlistedNode(p.T, name)
	fixture.Unconfigure(p.T, machine)
	if err := lab.Enable(machine, unit); err != nil {
		p.T.Fatal(err)
	}

	return machine
}

// run types a command that must succeed.
func (p *pair) run(node *lab.Node, line string) string {
	p.T.Helper()
	output, code, err := node.Exec("sh", "-ec", line)
	p.Printf("%s# %s\n%s", node.Name, line, output)
	if err != nil || code != 0 {
		p.T.Fatalf("%s on %s: status %d, %v:\n%s", line, node.Name, code, err, output)
	}

	return output
}

// printedCommand runs a command on a node, and returns the one that it prints for the witness.
func (p *pair) printedCommand(node *lab.Node, line string) string {
	p.T.Helper()
	command := regexp.MustCompile(`(?m)cssc-witness add --token \w+$`).FindString(p.run(node, line))
	if command == "" {
		p.T.Fatalf("%s prints no command for the witness", line)
	}

	return command
}

func (p *pair) invite(node *lab.Node, line string, machine *lab.Node) {
	p.T.Helper()
	p.run(machine, p.printedCommand(node, line))
}

// waitComplete waits until both nodes count three voters, and nothing needs attention.
func (p *pair) waitComplete() harness.Roles {
	p.T.Helper()
	p.WaitCheck(0, complete)

	return p.WaitRoles()
}

// takeOver cuts the power of the master, and waits for the vice.
func (p *pair) takeOver(before harness.Roles) harness.Roles {
	p.T.Helper()
	p.Fault("%s loses power", before.Master.Name)
	before.Master.PowerCut(p.T)

	return p.WaitTakeover(before, []*lab.Node{before.Vice})
}

// TestTakeoverWithAWitness adds a witness by the two commands, and cuts the power of the master.
func TestTakeoverWithAWitness(t *testing.T) {
	t.Parallel()
	p, before := newPair(t)
	after := p.takeOver(before)
	p.Expect(p.w, 0, "cssc-witness list", `^\S+ +[0-9a-f]{16} +`+after.Master.Name+` `)
	p.Expect(p.w, 1, `test "$(stat -c %u /proc/$(systemctl show -P MainPID `+unit+`))" = 0`)
}
