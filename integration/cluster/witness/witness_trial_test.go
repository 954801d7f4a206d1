//go:build integration && trials

package witness_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

// takeOverAndReturn shows that the witness votes. It leaves the cluster complete.
func (p *pair) takeOverAndReturn() harness.Roles {
	p.T.Helper()
	before := p.waitComplete()
	p.takeOver(before)
	before.Master.Boot(p.T)

	return p.waitComplete()
}

// TestTrialFaultsBesideAWitness cuts links and power.
func TestTrialFaultsBesideAWitness(t *testing.T) {
	p, roles := newPair(t)
	recorders := p.RecorderProcesses()
	p.Fault("the nodes are cut from each other")
	p.Disconnect(t, roles.Master, roles.Vice)
	p.WaitStatusText(roles.Master, "no messages from "+roles.Vice.Name)
	p.WaitStatusText(roles.Vice, "no master")
	p.HealNetwork()
	p.waitComplete()

	p.Fault("the vice is cut from the witness")
	p.Disconnect(t, roles.Vice, p.w)
	p.WaitStatusText(roles.Master, "would not survive", roles.Vice.Name+" does not reach the witness")
	p.WaitStatusText(roles.Vice, "would not survive", "cannot be reached: no answer in time")
	p.Expect(roles.Master, 6, "cssc doctor", roles.Vice.Name+` does not reach the witness w`, `the master, is lost: .*no node could take over`)
	p.Expect(roles.Vice, 6, "cssc doctor", `the witness w at`, `the master, is lost: no quorum`)
	p.HealNetwork()
	p.waitComplete()

	p.Fault("the master is cut from the witness")
	p.Disconnect(t, roles.Master, p.w)
	p.WaitStatusText(roles.Vice, "answers this node, but not the master")
	p.WaitCheck(6, "the witness w at")
	p.Expect(roles.Vice, 6, "cssc doctor", `but not the master`, `if `+roles.Vice.Name+` is lost: the master \S+ loses its quorum`)
	p.Expect(roles.Master, 6, "cssc doctor", `the witness w at`, `if `+roles.Vice.Name+` is lost: no quorum`)
	p.HealNetwork()
	p.waitComplete()

	p.Fault("the witness loses power")
	p.w.PowerCut(t)
	p.WaitCheck(6, "the witness w at "+p.w.Address+":7948 cannot be reached")
	p.Expect(roles.Master, 6, "cssc doctor", `the witness w at`)
	p.Expect(roles.Master, 0, "cssc explain w || :", `cannot be reached`)
	p.w.Boot(t)
	p.waitComplete()
	p.Expect(roles.Master, 0, "cssc log && cssc status w && cssc explain w && cssc node list && cssc keys list")
	p.Expect(roles.Vice, 0, "cssc doctor || :", `all 2 nodes and the witness w are reachable`)
	if after := p.WaitRoles(); after != roles || p.RecorderProcesses()[0] != recorders[0] {
		t.Errorf("%s leads in term %d, want %s in term %d still", after.Master.Name, after.Term, roles.Master.Name, roles.Term)
	}

	p.Fault("the master is cut off")
	p.Isolate(t, roles.Master)
	p.WaitTakeover(roles, []*lab.Node{roles.Vice})
	p.HealNetwork()
	roles = p.waitComplete()

	p.Fault("a blackout, from which the vice and the witness return")
	p.CutPower(t, roles.Master, roles.Vice, p.w)
	p.Boot(t, roles.Vice, p.w)
	p.WaitRoles(roles.Vice)
}

// TestTrialChangeThatOnlyTheWitnessHas applies a file while the vice is off. The vice must get it from the witness, which cannot read it.
func TestTrialChangeThatOnlyTheWitnessHas(t *testing.T) {
	const mark = "a-comment-that-the-witness-must-not-read"
	p, roles := newPair(t)
	roles.Vice.PowerCut(t)
	p.WaitStatusText(roles.Master, "no messages from "+roles.Vice.Name)
	p.run(roles.Master, "{ echo '# "+mark+"'; cssc config show; } | cssc apply - --yes")
	p.Expect(p.w, 0, `sed -n 's/.*"data":"\([^"]*\)".*/\1/p' `+stateDir+`/*/vote | base64 -d >/tmp/data; test "$(wc -c </tmp/data)" -gt 500`)
	p.Expect(p.w, 1, "grep -r "+mark+" /tmp/data "+stateDir)
	roles.Master.PowerCut(t)
	roles.Vice.Boot(t)
	p.WaitRoles(roles.Vice)
	p.Expect(roles.Vice, 0, "cat "+harness.ConfigPath, mark)
}

// TestTrialRotationWithAWitness rotates the keys beside a running witness, and twice beside one that is off.
func TestTrialRotationWithAWitness(t *testing.T) {
	p, roles := newPair(t)
	first := p.printedCommand(roles.Master, "cssc witness token")
	p.run(roles.Vice, "cssc keys rotate")
	harness.AwaitOutput(t, p.w, "the key is replaced", "journalctl", "-u", unit)
	p.RequireSameMaster(roles)
	p.takeOverAndReturn()

	p.w.PowerCut(t)
	p.run(roles.Master, "cssc keys rotate && cssc keys rotate")
	for _, node := range p.Members() {
		p.run(node, "systemctl restart cssc-agent")
	}
	p.w.Boot(t)
	roles = p.takeOverAndReturn()

	p.run(p.w, first+" && systemctl restart "+unit)
	p.WaitCheck(6, "has a token for another key of this cluster")
	p.invite(roles.Vice, "cssc witness token", p.w)
	p.waitComplete()
}

// TestTrialReplaceAndRemoveAWitness replaces a dead witness and a running one, and removes both kinds.
func TestTrialReplaceAndRemoveAWitness(t *testing.T) {
	p, roles := newPair(t)
	second := p.addMachine("w2")
	second.Boot(t)
	p.w.PowerCut(t)
	p.Expect(roles.Vice, 4, "cssc witness add w2="+second.Address, `cssc witness replace w2=`)
	p.invite(roles.Vice, "cssc witness replace w2="+second.Address, second)
	p.RequireSameMaster(roles)
	roles = p.takeOverAndReturn()

	p.invite(roles.Master, "cssc witness replace w2="+second.Address, second)
	p.Expect(second, 1, "cssc-witness remove "+strings.Fields(p.run(second, "cssc-witness list | tail -n 1"))[0], `2 clusters are named`)
	roles = p.takeOverAndReturn()

	second.PowerCut(t)
	p.run(roles.Master, "cssc witness remove --yes")
	p.WaitCheck(0, "voters=2 voters_heard=2")

	p.w.Boot(t)
	p.invite(roles.Master, "cssc witness add w="+p.w.Address, p.w)
	p.waitComplete()
	roles.Vice.PowerCut(t)
	p.WaitStatusText(roles.Master, "no messages from "+roles.Vice.Name)
	p.Expect(roles.Master, 4, "cssc witness replace w2="+second.Address, `the master needs the vote of the witness w`)
	p.Expect(roles.Master, 4, "cssc witness remove --yes", `must keep voting`)
	p.run(roles.Master, "cssc witness remove --yes --force")
	p.w.PowerCut(t)
	p.run(roles.Master, "cssc pause --for 1m && cssc resume")
	roles.Vice.Boot(t)
	p.RequireSameMaster(roles)
}

// TestTrialBadWitness gives the cluster a witness that is reinstalled, restored, full and slow.
func TestTrialBadWitness(t *testing.T) {
	p, roles := newPair(t)
	p.run(p.w, "systemctl stop "+unit+"; rm -r "+stateDir+"; systemctl start "+unit)
	p.WaitCheck(6, "has no token for this cluster, so it is new or was reinstalled")
	p.Expect(p.w, 1, "cssc-witness add --token '"+p.run(roles.Master, "cssc token")+"'", `token of cssc join`)
	p.invite(roles.Master, "cssc witness token", p.w)
	p.waitComplete()

	p.Fault("the vice misses a change, the master fails, and the witness is restored from before that change")
	roles.Vice.PowerCut(t)
	p.WaitStatusText(roles.Master, "no messages from "+roles.Vice.Name)
	p.run(p.w, "tar -cf /var/backup.tar -C "+stateDir+" .")
	p.run(roles.Master, "{ echo '# a change'; cssc config show; } | cssc apply - --yes")
	roles.Master.PowerCut(t)
	p.run(p.w, "systemctl stop "+unit+"; tar -xf /var/backup.tar -C "+stateDir+"; systemctl start "+unit)
	roles.Vice.Boot(t)
	harness.AwaitOutput(t, roles.Vice, "was restored from a backup", "cssc", "status")
	p.SleepLeases(3)
	p.WaitStatusText(roles.Vice, "master=-", "1 lost with a state file")
	roles.Master.Boot(t)
	roles = p.waitComplete()
	p.Expect(roles.Vice, 0, "cat "+harness.ConfigPath, `a change`)
}

// TestTrialWitnessWithABadDisk runs the bare program on a machine without cssc, on a disk that is full and then slow.
func TestTrialWitnessWithABadDisk(t *testing.T) {
	p := newBarePair(t)
	nas := p.Node(t, lab.NodeConfig{Name: "nas", StateDisk: true})
	nas.Copy(t, lab.BuildProgram(t, "./cmd/cssc-witness"), "/usr/bin/cssc-witness")
	nas.Boot(t)
	const state = " --state /var/lib/cssc/witness"
	p.run(nas, "systemd-run /usr/bin/cssc-witness serve --listen :8000"+state)
	p.run(nas, p.printedCommand(p.Members()[0], fmt.Sprintf("cssc witness add nas=%s:8000", nas.Address))+state)
	roles := p.waitComplete()
	for text, fault := range map[string]func(){
		"cannot save a vote: its disk is full": func() { nas.FillDisk(t) },
		"takes too long to save a vote":        func() { nas.SlowDisk(t, p.Lease/2) },
	} {
		fault()
		p.run(roles.Master, "cssc pause --for 1m || :; cssc resume")
		p.WaitCheck(6, text)
		nas.HealDisk(t)
		p.waitComplete()
		p.RequireSameMaster(roles)
	}
	p.takeOver(roles)
}

// TestTrialOperationsWithAWitness runs the operations that visit every node, and a pause, which the witness must honor.
func TestTrialOperationsWithAWitness(t *testing.T) {
	p, roles := newPair(t)
	p.run(roles.Master, "cssc switchover")
	roles = p.waitComplete()
	plan := p.run(roles.Master, "cssc reboot --rolling --dry-run; cssc shutdown --all --dry-run")
	if regexp.MustCompile(`\bw\b`).MatchString(plan) {
		t.Errorf("a plan has the witness:\n%s", plan)
	}
	p.run(roles.Master, "cssc pause --for 10m")
	p.Isolate(t, roles.Master)
	p.SleepLeases(3)
	p.WaitStatusText(roles.Vice, "the cluster is paused")
	p.HealNetwork()
	p.WaitRoles()
	p.run(roles.Master, "cssc resume")
	p.RequireSameMaster(roles)

	p.CutPower(t, roles.Master, p.w)
	p.WaitStatusText(roles.Vice, "cssc failover --fenced "+roles.Master.Name+",w")
	p.run(roles.Vice, "cssc failover --yes --fenced "+roles.Master.Name+",w")
	p.WaitRoles(roles.Vice)
	p.Boot(t, roles.Master, p.w)
	p.waitComplete()
}

// TestTrialWitnessPage types docs/witness.md, with the package on a machine that has nothing else of cssc.
func TestTrialWitnessPage(t *testing.T) {
	p := &pair{Cluster: harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 2}, harness.CalmLease)}
	p.w = p.Node(t, lab.NodeConfig{Name: "w"})
	p.Boot(t, append(p.Members(), p.w)...)
	p.w.Run(t, p.w.CopyPackages(t, lab.NewerVersion, "cssc-witness")...)
	p.WaitStable()
	manual.Open(t, p.Lab, "docs/witness.md").TypeRest()
	p.takeOverAndReturn()
	p.run(p.w, "dpkg --purge cssc-witness; test ! -e "+stateDir)
	p.WaitCheck(6, "cannot be reached: connection refused")
}

// TestTrialNATForgetsTheConnection drops the packets of the master's connection, and of no other, while it needs the witness's vote.
func TestTrialNATForgetsTheConnection(t *testing.T) {
	p, roles := newPair(t)
	roles.Vice.PowerCut(t)
	p.WaitStatusText(roles.Master, "no messages from "+roles.Vice.Name)
	const localPort = `ss -Htn state established dport = :7948 | sed -E 's/.*:([0-9]+) +[^ ]+:7948.*/\1/' | head -n 1`
	for range 5 {
		port := strings.TrimSpace(p.run(roles.Master, localPort))
		rules := "add table bridge nat; add chain bridge nat forward { type filter hook forward priority 0; }; " +
			"add rule bridge nat forward tcp sport " + port + " drop; add rule bridge nat forward tcp dport " + port + " drop"
		if output, err := p.Command(t.Context(), "nft", rules).CombinedOutput(); err != nil {
			t.Fatalf("nft: %v: %s", err, output)
		}
		harness.AwaitSuccess(t, roles.Master, `port=$(`+localPort+`); test -n "$port" && test "$port" != `+port)
		harness.AwaitSuccess(t, roles.Master, `ss -Htin state established dport = :7948 | grep -E 'data_segs_in:[0-9]{2}'`) // some renewals
	}
	if after := p.WaitRoles(roles.Master); after.Term != roles.Term {
		t.Errorf("%s is master in term %d, want still %d", after.Master.Name, after.Term, roles.Term)
	}
}
