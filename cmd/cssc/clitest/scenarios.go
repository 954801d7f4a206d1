package clitest

import (
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// InstantBefore returns the instant of the boot clock before that duration.
func InstantBefore(d time.Duration) levels.Instant { return cli.New().Boot().Add(-d) }

// ScenarioUp is a cluster of one after a complete init.
func ScenarioUp() *levels.Status {
	return &levels.Status{
		Node: "n1", Cluster: "plant-7", State: levels.StateUp, Role: levels.RoleMaster, Term: 4,
		Master: "n1", Qualified: true, Ready: true, MasterReady: true, Reached: levels.Last, ReachedAny: true,
		Registrations: []levels.Registration{
			{
				ID: 1, Component: "naming", Position: levels.Position{Sequence: levels.Init, Level: 0},
				Client: ":1.7", Unit: "naming.service", Cookie: 7,
			},
			{
				ID: 2, Component: "naming", Position: levels.Position{Sequence: levels.Shut, Level: levels.Last},
				Client: ":1.7", Unit: "naming.service", Timeout: 20 * time.Second, OnFailure: levels.PolicyContinue,
			},
		},
		Members: []levels.MemberView{
			{Unit: "db.service", Target: levels.RoleTarget(levels.RoleMaster, 3), Outcome: levels.OutcomeDone},
			{
				Unit: "probe.service", Target: levels.SequenceTarget(levels.Position{Sequence: levels.Init, Level: 5}),
				Outcome: levels.OutcomeSkipped, Reason: "condition not met: ConditionPathExists=/etc/probe",
			},
		},
		Operations: []levels.OperationView{},
		Pending:    []levels.InvocationView{},
		Version:    "1.2.3", Quorate: true, ConfigHash: "0123456789abcdef", Problems: []string{},
		Nodes: []levels.NodeView{
			{
				Node: "n1", State: levels.StateUp, Role: levels.RoleMaster, Term: 4, Eligible: true, Qualified: true, Self: true,
				Vote: true, Alive: true, InStep: true, Reached: levels.Last, ReachedAny: true, Version: "1.2.3", ConfigHash: "0123456789abcdef",
			},
		},
		Election: "leading", Voters: 1, VotersHeard: 1,
	}
}

// ScenarioHeld is the same node with init held at level 3.
func ScenarioHeld() *levels.Status {
	status := ScenarioUp()
	position := levels.Position{Sequence: levels.Init, Level: 3}
	status.State = levels.StateInitializing
	status.Ready = false
	status.MasterReady = false
	status.Reached = 2
	status.Nodes[0].State = levels.StateInitializing
	status.Run = &levels.RunView{
		Run: 7, Sequence: levels.Init, Level: 3, Top: 10, Phase: levels.PhaseHeld,
		Reason: "web.service failed: exit status 1", Cause: "boot", Term: 4, Started: InstantBefore(12 * time.Second),
		Participants: []levels.Participant{
			{
				Kind: levels.KindCallback, Name: "naming", Position: position, Outcome: levels.OutcomeDone,
				Started: InstantBefore(12 * time.Second), Ended: InstantBefore(11 * time.Second),
			},
			{
				Kind: levels.KindCallback, Name: "cache", Position: position, Outcome: levels.OutcomeRunning,
				Started: InstantBefore(12 * time.Second), Deadline: InstantBefore(-78 * time.Second),
			},
			{
				Kind: levels.KindMember, Name: "web.service", Position: position,
				Target: levels.SequenceTarget(position), Outcome: levels.OutcomeFailed, Reason: "exit status 1",
				Started: InstantBefore(12 * time.Second), Ended: InstantBefore(10 * time.Second),
			},
		},
	}

	return status
}

// ScenarioTrouble is a node of three with permanent problems and no master.
func ScenarioTrouble() *levels.Status {
	status := ScenarioUp()
	status.Master = ""
	status.Role = levels.RoleSpare
	status.MasterReady = false
	status.Quorate = false
	status.Headless = true
	status.NeedReload = true
	status.Problems = []string{
		"the configuration files have changed; to load them: cssc reload",
		"logind waits 5s, a shutdown may take 5m5s; set InhibitDelayMaxSec=305",
	}
	status.LostTargets = []levels.Target{levels.SequenceTarget(levels.Position{Sequence: levels.Init, Level: 5})}
	status.Nodes = ScenarioCluster().Nodes
	status.Nodes[0].Role = levels.RoleSpare
	status.Nodes[0].Self = true
	status.Nodes[0].Heard = 0
	status.Nodes[1].Role = levels.RoleUnknown
	status.Nodes[1].Self = false
	status.Nodes[1].Alive = false
	status.Nodes[1].Heard = InstantBefore(12 * time.Second)
	status.Nodes[1].Why = "silent"
	status.Nodes[2].Role = levels.RoleOffline
	status.Nodes[2].Qualified = false
	status.Nodes[2].Why = "locked; to unlock: cssc unlock n3"
	status.Nodes[2].Problem = levels.NewProblem(levels.ProblemLocked, status.Nodes[2].Why, "cssc unlock n3").WithNode("n3")
	status.Election = "following"
	status.Voters = 4
	status.VotersHeard = 3

	return status
}

// ScenarioEmpty is a node without participants.
func ScenarioEmpty() *levels.Status {
	status := ScenarioUp()
	status.Registrations = []levels.Registration{}
	status.Members = []levels.MemberView{}

	return status
}

// ScenarioJoining is a node that has no master yet.
func ScenarioJoining() *levels.Status {
	status := ScenarioEmpty()
	status.State = levels.StateJoining
	status.Role = levels.RoleSpare
	status.Master = ""
	status.Ready = false
	status.ReachedAny = false
	status.Nodes[0].State = levels.StateJoining

	return status
}

// ScenarioCluster is a healthy cluster of four from the view of its vice n2. n1 is master, n3 is starting,
// and w is a voting-only node.
func ScenarioCluster() *levels.Status {
	status := ScenarioUp()
	const hash = "0123456789abcdef"
	status.Node = "n2"
	status.Role = levels.RoleVice
	status.Vice = "n2"
	status.Term = 12
	status.Election = "following"
	status.Voters = 4
	status.VotersHeard = 4
	status.Nodes = []levels.NodeView{
		{Node: "n1", State: levels.StateUp, Role: levels.RoleMaster, Eligible: true, Reached: levels.Last},
		{Node: "n2", State: levels.StateUp, Role: levels.RoleVice, Eligible: true, Reached: levels.Last, Self: true},
		{Node: "n3", State: levels.StateInitializing, Role: levels.RoleSpare, Eligible: true, Reached: 4},
		{Node: "w", State: levels.StateUp, Role: levels.RoleNone, Reached: levels.Last, Why: "not eligible: votes only"},
	}
	for i := range status.Nodes {
		node := &status.Nodes[i]
		node.Term = 12
		node.Qualified = true
		node.Vote = true
		node.Alive = true
		node.InStep = true
		node.ReachedAny = true
		node.Version = "1.2.3"
		node.ConfigHash = hash
		node.Address = "192.0.2." + string(rune('1'+i)) + ":7946"
		if !node.Self {
			node.Heard = InstantBefore(100 * time.Millisecond)
		}
	}

	return status
}

// ScenarioCutOff is the same cluster from the view of an isolated n2, which has received earlier messages of
// n1 and n3 and none of w.
func ScenarioCutOff() *levels.Status {
	status := ScenarioCluster()
	status.Role = levels.RoleSpare
	status.Master = ""
	status.Vice = ""
	status.MasterReady = false
	status.Quorate = false
	status.Headless = true
	status.VotersHeard = 1
	status.Why = "no majority: 1 of 4 voters"
	for i := range status.Nodes {
		if node := &status.Nodes[i]; node.Self {
			node.Role = levels.RoleSpare
		} else {
			node.Role = levels.RoleUnknown
			node.Alive = false
			node.Heard = InstantBefore(12 * time.Second)
			node.Why = "silent"
		}
	}
	status.Nodes[3].Heard = 0
	status.Nodes[3].Why = "not seen since the agent started"

	return status
}

// ScenarioLast is the last of three nodes that shut down one after the other.
func ScenarioLast() *levels.Status {
	status := ScenarioCluster()
	status.Nodes = status.Nodes[:3]
	status.Master = "n2"
	status.Vice = ""
	status.Role = levels.RoleMaster
	status.Voters = 2
	status.VotersHeard = 1
	for i := range status.Nodes {
		if node := &status.Nodes[i]; node.Self {
			node.Role = levels.RoleMaster
			node.SecondVote = true
		} else {
			node.Role = levels.RoleUnknown
			node.State = levels.StateLeaving
			node.Alive = false
			node.Why = "has left the cluster"
			node.Vote = i == 0
			node.VotePending = i != 0
		}
	}

	return status
}

// ScenarioLeft is a node that has left the cluster, which it no longer sees.
func ScenarioLeft() *levels.Status {
	status := ScenarioCluster()
	status.State = levels.StateDown
	status.Role = levels.RoleUnknown
	status.Master = ""
	status.Vice = ""
	status.MasterReady = false
	status.Quorate = false
	status.VotersHeard = 1
	status.Election = "away"
	status.Why = "this node has left the cluster"
	for i := range status.Nodes {
		node := &status.Nodes[i]
		node.Role = levels.RoleUnknown
		if node.Self {
			node.State = levels.StateDown
			node.Why = "not in the cluster; to rejoin: cssc start"
		} else {
			node.State = levels.StateUp
			node.Alive = false
			node.Qualified = true
			node.Why = "unknown, because this node has left the cluster"
		}
	}

	return status
}

// ScenarioDrift is the cluster with two nodes of another configuration.
func ScenarioDrift() *levels.Status {
	status := ScenarioCluster()
	status.Nodes[2].InStep = false
	status.Nodes[2].Differs = []string{"mastership.lease", "node.vote"}
	status.Nodes[2].State = levels.StateUp
	status.Nodes[2].Reached = levels.Last
	status.Nodes[3].InStep = false
	status.Nodes[2].Why = "configuration differs: mastership.lease, node.vote"
	status.Nodes[3].Why = "configuration differs: settings unknown"

	return status
}

// ScenarioDelayed is the cluster after too many changes of the master.
func ScenarioDelayed() *levels.Status {
	status := ScenarioCluster()
	status.Why = "the master has changed too often: the next change is delayed"
	status.WhyKind = levels.ProblemFlapping

	return status
}

// ScenarioTight is the cluster without n3, so that it needs every other voter.
func ScenarioTight() *levels.Status {
	status := ScenarioCluster()
	node := &status.Nodes[2]
	node.Role = levels.RoleUnknown
	node.Alive = false
	node.Heard = InstantBefore(12 * time.Second)
	node.Why = "silent"
	status.VotersHeard = 3

	return status
}

// ScenarioUnproven is a node that has lost its state file and does not vote.
func ScenarioUnproven() *levels.Status {
	status := ScenarioCutOff()
	status.State = levels.StateJoining
	status.Nodes[1].State = levels.StateJoining
	status.Headless = false
	status.Election = "forming"
	status.Why = "this voter has lost its record of votes and waits for n1, n3, w"

	return status
}

// FakeKeys returns the keys after a rotation that was interrupted because n3 was away.
func FakeKeys() []levels.KeyView {
	return []levels.KeyView{
		{Key: "3f9c0a77be12", Primary: true, Nodes: []levels.NodeID{"n1", "n2", "n3"}},
		{Key: "77be123f9c0a", Nodes: []levels.NodeID{"n1", "n2"}, Missing: []levels.NodeID{"n3"}},
	}
}

// ScenarioTwo is the second of two nodes after the loss of the first.
func ScenarioTwo() *levels.Status {
	status := ScenarioCutOff()
	status.Nodes = status.Nodes[:2]
	status.Voters = 2
	status.Why = "no majority of voters can be reached"

	return status
}

// ScenarioInBackoff is a spare just after a failed promote.
func ScenarioInBackoff() *levels.Status {
	status := ScenarioCluster()
	node := &status.Nodes[2]
	node.State = levels.StateUp
	node.Reached = levels.Last
	node.Why = "promote failed, no role until 14:03:22: db failed: no disk"
	node.Problem = levels.NewProblem(levels.ProblemPromoteFailed, node.Why, "cssc unlock n3").WithNode(node.Node)

	return status
}

// ScenarioOdd is the cluster from the view of n2 with another configuration.
func ScenarioOdd() *levels.Status {
	status := ScenarioCluster()
	for i := range status.Nodes {
		if node := &status.Nodes[i]; !node.Self {
			node.InStep = false
			node.Differs = []string{"node.vote"}
			node.Why = ""
		} else {
			node.Why = "its configuration differs from the master's: node.vote"
		}
	}

	return status
}

// ScenarioPair is the master of two voters with fence devices.
func ScenarioPair() *levels.Status {
	status := ScenarioCluster()
	status.Nodes = status.Nodes[:2]
	status.Voters = 2
	status.VotersHeard = 2
	status.Node = "n1"
	status.Role = levels.RoleMaster
	status.Nodes[0].Self = true
	status.Nodes[1].Self = false
	status.Succession = &levels.Succession{Master: "n1", Successor: "n2", Ready: true}

	return status
}

// ScenarioPairAlone is that master after the loss of the other node.
func ScenarioPairAlone() *levels.Status {
	status := ScenarioPair()
	status.Nodes[1].Alive = false
	status.VotersHeard = 1
	status.Succession.Ready = false
	status.Succession.Why = "n2 does not answer"

	return status
}

// ScenarioAvailable is the master of two nodes with two_node = "available".
func ScenarioAvailable() *levels.Status {
	status := ScenarioPair()
	status.Succession.ByProbe = true
	status.Succession.Probe = levels.ProbeWorks
	status.LeaseRemaining = 0
	status.Guarantee = diagnose.GuaranteeOf(status)

	return status
}
