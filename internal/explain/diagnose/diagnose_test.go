package diagnose

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// healthy returns the status of n2, the vice of three nodes.
func healthy() *levels.Status {
	status := &levels.Status{
		Node: "n2", State: levels.StateUp, Role: levels.RoleVice, Master: "n1", Vice: "n2", MasterReady: true,
		Quorate: true, Election: "following", Voters: 3, VotersHeard: 3, Diagnosis: []levels.Problem{},
	}
	for _, name := range []levels.NodeID{"n1", "n2", "n3"} {
		status.Nodes = append(status.Nodes, levels.NodeView{
			Node: name, State: levels.StateUp, Self: name == "n2", Eligible: true, Qualified: true, Vote: true, Alive: true, InStep: true, Heard: 1,
		})
	}

	return status
}

func explain(status *levels.Status, node int) []Reason {
	return Explainer{Now: 2, Duration: time.Duration.String}.Node(status, status.Nodes[node])
}

// TestAttentionHasKindsAndCommands changes a healthy status, and compares everything but the texts.
func TestAttentionHasKindsAndCommands(t *testing.T) {
	t.Parallel()
	const noFailover = `no-failover warning   ["cssc doctor"]`
	faults := []levels.Fault{{Kind: levels.FaultUnit, Name: "web.service"}}
	for name, c := range map[string]struct {
		change func(*levels.Status)
		want   []string
	}{
		"healthy": {func(*levels.Status) {}, nil},
		"held": {func(s *levels.Status) {
			failed := levels.Participant{Kind: levels.KindMember, Name: "web.service", Outcome: levels.OutcomeFailed}
			s.Run = &levels.RunView{Sequence: levels.Init, Phase: levels.PhaseHeld, Participants: []levels.Participant{failed}}
		}, []string{`held error n2 web.service ["cssc sequence retry init" "cssc sequence skip init" "cssc sequence abort init"]`}},
		"one node silent": {func(s *levels.Status) { s.Nodes[2].Alive = false }, []string{`node-silent warning n3  ["cssc explain n3"]`, noFailover}},
		"outage":          {func(s *levels.Status) { s.Outage = "n1: check web fails" }, []string{`service-down error   ["cssc explain"]`}},
		"stopped by hand": {func(s *levels.Status) {
			s.Services = []levels.ServiceView{
				{Unit: "web.service", State: levels.ServiceStopped, Wanted: true},
				{Unit: "db.service", State: levels.ServiceStopped},
				{Unit: "log.service", State: levels.ServiceStopped, Wanted: true, Optional: true},
			}
		}, []string{`unit-stopped warning n2 web.service ["cssc service start web"]`}},
		"one standby unfit": {func(s *levels.Status) { s.Nodes[2].Faults = faults }, []string{`node-unfit warning n3  ["cssc explain n3"]`}},
		"witness unfit":     {func(s *levels.Status) { s.Nodes[2].Faults, s.Nodes[2].Eligible = faults, false }, nil},
		"no fit successor": {
			func(s *levels.Status) { s.Nodes[2].Faults, s.Nodes[1].Qualified = faults, false },
			[]string{`node-unfit warning n3  ["cssc explain n3"]`, noFailover},
		},
		"one standby locked": {func(s *levels.Status) { s.Nodes[2].Qualified = false }, nil},
		"a voter has left":   {func(s *levels.Status) { s.Nodes[2].Alive, s.Nodes[2].State = false, levels.StateLeaving }, []string{noFailover}},
		"a voter cannot save": {func(s *levels.Status) {
			s.Nodes[2].Problem = levels.NewProblem(levels.ProblemCannotVote, "cannot save a vote")
		}, []string{noFailover}},
		"two nodes never could": {func(s *levels.Status) { s.Nodes[1].Qualified, s.Nodes, s.Voters = false, s.Nodes[:2], 2 }, nil},
		"one node never could":  {func(s *levels.Status) { s.Nodes, s.Voters, s.Master = s.Nodes[1:2], 1, "n2" }, nil},
		"cut off": {func(s *levels.Status) {
			s.Master, s.Headless, s.Quorate, s.Nodes[0].Alive, s.Nodes[2].Alive = "", true, false, false, false
		}, []string{`no-master error   ["cssc explain"]`, `no-quorum error   ["cssc doctor"]`}},
		"left":  {func(s *levels.Status) { s.Election = ElectionAway }, []string{`node-left warning n2  ["cssc start"]`}},
		"drift": {func(s *levels.Status) { s.Nodes[2].InStep = false }, []string{`config-differs warning n3  ["cssc apply /etc/cssc/cssc.toml"]`}},
		"a problem of the agent": {func(s *levels.Status) {
			own := levels.NewProblem(levels.ProblemGuardStopped, "cannot listen on anything; cssc sync", "cssc doctor").WithNode("n2")
			s.Problems, s.Diagnosis = []string{own.Text}, []levels.Problem{own}
		}, []string{`guard-stopped error n2  ["cssc doctor"]`}},
		"a problem without a kind": {func(s *levels.Status) {
			s.Problems, s.Diagnosis = []string{"the configuration files have changed; to load them: cssc reload"}, nil
		}, []string{`other warning n2  []`}},
	} {
		status := healthy()
		c.change(status)
		status.Diagnosis = Attention(status)
		var got []string
		for _, p := range status.Diagnosis {
			got = append(got, fmt.Sprintf("%s %s %s %s %q", p.Kind, p.Severity, p.Node, p.Unit, p.Commands))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if again := Attention(status); !reflect.DeepEqual(again, status.Diagnosis) {
			t.Errorf("%s: a client finds %+v, the agent %+v", name, again, status.Diagnosis)
		}
	}
}

// TestExplanationFollowsTheKind explains a back-off and a delayed election by their kinds, whatever their words.
func TestExplanationFollowsTheKind(t *testing.T) {
	t.Parallel()
	const backoff, flapping = "promote failed, no role until 14:03:22: db failed", "the master has changed too often: the next change is delayed"
	for name, c := range map[string]struct {
		change func(*levels.Status)
		want   []levels.ProblemKind
	}{
		"reworded": {func(s *levels.Status) {
			s.Why, s.WhyKind = "new words", levels.ProblemFlapping
			s.Nodes[2].Why, s.Nodes[2].Problem = "new words", levels.NewProblem(levels.ProblemPromoteFailed, "new words")
		}, []levels.ProblemKind{levels.ProblemPromoteFailed, levels.ProblemFlapping}},
		"quoted words": {func(s *levels.Status) {
			s.Why, s.WhyKind = flapping, levels.ProblemNoMaster
			s.Nodes[2].Why, s.Nodes[2].Problem = backoff, levels.NewProblem(levels.ProblemMemberFailed, backoff)
		}, []levels.ProblemKind{levels.ProblemNoMaster}},
	} {
		status := healthy()
		status.Master = ""
		c.change(status)
		var got []levels.ProblemKind
		for _, reason := range explain(status, 2) {
			if reason.Bad {
				got = append(got, reason.Kind)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestTroubleFailsTheCheck(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*levels.Status){
		"handover":          func(s *levels.Status) { s.MasterReady = false },
		"stopped on master": func(s *levels.Status) { s.Outage = "n1: a.service was stopped" },
		"locked standbys":   func(s *levels.Status) { s.Nodes[1].Qualified, s.Nodes[2].Qualified = false, false },
		"failed elsewhere":  func(s *levels.Status) { s.Nodes[2].Faults = []levels.Fault{{Kind: levels.FaultUnit}} },
		"failing check":     func(s *levels.Status) { s.Nodes[0].Faults = []levels.Fault{{Kind: levels.FaultCheck}} },
		"no master":         func(s *levels.Status) { s.Master, s.Headless = "", true },
		"own problem":       func(s *levels.Status) { s.Problems = []string{"a.service failed"} },
		"node too old": func(s *levels.Status) {
			s.Diagnosis = []levels.Problem{levels.NewProblem(levels.ProblemNodeTooOld, "upgrade n3 to 0.7 first").WithNode("n3")}
			s.Problems = levels.ProblemTexts(s.Diagnosis)
		},
	} {
		status := healthy()
		change(status)
		if IsHealthy(status) {
			t.Errorf("%s: the status is healthy", name)
		}
	}
}

func TestSplitThatIsOverIsShownAndPassesTheCheck(t *testing.T) {
	t.Parallel()
	status := healthy()
	status.Diagnosis = []levels.Problem{levels.NewProblem(levels.ProblemTwoMasters, "both nodes were master")}
	status.Problems = levels.ProblemTexts(status.Diagnosis)
	if shown := Attention(status); len(shown) != 1 || !IsHealthy(status) {
		t.Errorf("shown %v, healthy %t", shown, IsHealthy(status))
	}
}
