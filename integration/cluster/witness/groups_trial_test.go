//go:build integration && trials

package witness_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// dbUnit holds a lock on a file that all nodes share, so the kernel notices a second instance. It logs its starts.
const dbUnit = `[Service]
ExecStart=/bin/sh -ec 'exec 9>>/lab/starts; flock -n 9 || echo twice >&9; echo %H >&9; exec sleep infinity'
`

const addGroup = `{ cssc config show; printf '[[group]]\nname = "db"\nprefer = "n2"\n[[service]]\nunit = "db"\ngroup = "db"\n'; } |
	cssc apply - --yes`

// waitGroup waits until both nodes count the voters in both groups, and nothing needs attention.
func (p *pair) waitGroup(voters string) {
	p.T.Helper()
	for _, node := range p.Members() {
		harness.AwaitOutput(p.T, node, voters, "env", "CSSC_GROUP=db", "cssc", "status")
		harness.AwaitSuccess(p.T, node, "CSSC_GROUP=db cssc status --check")
	}
	p.WaitCheck(0, voters)
	p.WaitRoles()
}

// waitStarts waits until the service has started on exactly these nodes, and runs on the given one.
func (p *pair) waitStarts(node *lab.Node, want string) {
	p.T.Helper()
	harness.AwaitSuccess(p.T, node, `cat /lab/starts; test "$(xargs </lab/starts)" = "`+want+`" && systemctl is-active db`)
}

// TestTrialGroupWithAWitness takes a group through a witness of the last release, rotations, the loss of each node, and the removal of
// the witness.
func TestTrialGroupWithAWitness(t *testing.T) {
	released, err := lab.CommitTree(lab.LastRelease)
	if err != nil {
		t.Fatal(err)
	}
	p, _ := newPair(t)
	n1, n2 := p.Members()[0], p.Members()[1]
	for _, node := range p.Members() {
		node.WriteFile(t, "/etc/systemd/system/db.service", dbUnit)
	}
	const program = "/usr/bin/cssc-witness"
	install := func(version string) {
		p.run(p.w, "cp --remove-destination "+program+version+" "+program+"; systemctl restart "+unit)
	}
	p.w.Copy(t, released+program, program+".old")
	p.run(p.w, "cp "+program+" "+program+".new; systemctl stop "+unit)
	p.WaitCheck(6, "cannot be reached")
	p.Expect(n1, 4, addGroup, "only when the witness answers")
	install(".old")
	harness.AwaitSuccess(t, n1, addGroup+" --dry-run")
	p.waitComplete()
	p.run(n1, addGroup)
	p.waitGroup(complete)
	p.Expect(p.w, 0, "cssc-witness list", `^\S+/db +[0-9a-f]{16} +n2 `)

	install(".new")
	p.run(n1, "cssc keys rotate")
	harness.AwaitOutput(t, p.w, "the key is replaced", "journalctl", "-u", unit)
	p.waitGroup(complete)
	p.CutPower(t, n2)
	p.waitStarts(n1, "n2 n1")
	p.Boot(t, n2)
	p.waitGroup(complete)

	p.w.PowerCut(t)
	p.WaitCheck(6, "cannot be reached")
	p.run(n1, "cssc keys rotate && cssc keys rotate")
	p.w.Boot(t)
	p.waitGroup(complete)
	p.takeOver(p.WaitRoles())
	p.waitStarts(n2, "n2 n1 n2")
	p.Boot(t, n1)
	p.waitGroup(complete)

	p.run(n1, "cssc witness remove --yes")
	p.waitGroup("voters=2 voters_heard=2")
	p.invite(n1, "cssc witness add w="+p.w.Address, p.w)
	p.waitGroup(complete)
	p.invite(n1, "cssc witness replace w2="+p.w.Address, p.w)
	p.waitGroup(complete)
	p.waitStarts(n2, "n2 n1 n2")
}

// TestTrialReleasedNodesWithThisWitness lets a node of the last release take over.
func TestTrialReleasedNodesWithThisWitness(t *testing.T) {
	released, err := lab.CommitTree(lab.LastRelease)
	if err != nil {
		t.Fatal(err)
	}
	p := &pair{Cluster: harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 2}, 2*time.Second)}
	p.w = p.addMachine("w")
	for _, node := range p.Members() {
		node.InstallFrom(t, released)
	}
	p.Boot(t, append(p.Members(), p.w)...)
	p.WaitStable()
	p.invite(p.Members()[0], "cssc witness add w="+p.w.Address, p.w)
	p.takeOver(p.waitComplete())
}
