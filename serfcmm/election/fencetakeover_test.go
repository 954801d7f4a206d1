package election_test

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	pairLease  = time.Second
	pairWindow = 10 * time.Second
	pairTick   = 10 * time.Millisecond
)

// smallCluster is two or three machines with one clock, links without delay, and an owner that writes the successor.
type smallCluster struct {
	t        *testing.T
	now      election.Instant
	config   election.Config
	machines map[election.NodeID]*election.Machine
	isCut    bool
	stalled  election.NodeID
	// suffix follows the successor in each value.
	suffix string
}

// decodeSuccessor reads the data "NODE VOTER", which other text may follow.
func decodeSuccessor(data string) (c election.Clauses) {
	words := strings.Fields(data)
	c.InSync = decodeInSync(data)
	if voter, err := strconv.ParseUint(words[1], 10, 64); err == nil && voter != 0 {
		c.Successor = election.Successor{
			Identity: election.Identity{Node: election.NodeID(words[0]), Voter: election.VoterID(voter)}, Window: pairWindow,
		}
	}

	return c
}

// newFencedPair returns the master n1 with its successor n2.
func newFencedPair(t *testing.T, flapLimit int) *smallCluster {
	t.Helper()
	p := &smallCluster{t: t, now: 1, machines: map[election.NodeID]*election.Machine{}, config: election.Config{
		Nodes: []election.Node{{ID: "n1", Vote: true, Eligible: true}, {ID: "n2", Vote: true, Eligible: true}},
		Lease: pairLease, DriftPermille: 10, FenceWindow: pairWindow, Fenceable: []election.NodeID{"n1", "n2"},
		FlapLimit: flapLimit, FlapWindow: 2 * time.Minute,
	}.DefaultTimes()}
	p.start("n1", election.Options{NewVoter: 1, NewCluster: 7})
	p.start("n2", election.Options{NewVoter: 2, NewCluster: 8})
	p.run(3 * pairLease)
	p.requireSuccession("n1", "")

	return p
}

func (p *smallCluster) start(id election.NodeID, options election.Options) {
	options.Config, options.Now, options.Decode = p.config, p.now, decodeSuccessor
	options.Config.Self, options.Readiness = id, election.Readiness{Qualified: true, Up: true}
	options.FirstRound, options.FirstSerial = election.Round(p.now), uint64(p.now)
	p.machines[id] = election.New(options)
}

// boot starts a node with nothing but its state file.
func (p *smallCluster) boot(id election.NodeID) {
	p.start(id, election.Options{State: new(p.machines[id].State())})
}

func (p *smallCluster) step(id election.NodeID, event election.Event) error {
	result := p.machines[id].Step(p.now, event)
	for _, action := range result.Actions {
		switch action := action.(type) {
		case election.Send:
			if !p.isCut && action.Message.To != p.stalled {
				_ = p.step(action.Message.To, election.Received(action))
			}
		case election.FetchValue:
			source := p.machines[action.From]
			_ = p.step(id, election.ValueFetched{Cluster: source.State().Cluster, Value: source.Value()})
		}
	}

	return result.Err
}

func (p *smallCluster) run(length time.Duration) {
	for end := p.now.Add(length); p.now < end; p.now = p.now.Add(pairTick) {
		for _, node := range p.config.Nodes {
			id := node.ID
			if id == p.stalled {
				continue
			}
			m := p.machines[id]
			_ = p.step(id, election.Ticked{})
			if s, isDue := m.SuccessorChange(); isDue || m.Lease().Term != 0 && m.Value().Serial == 0 {
				data := "- 0"
				if s.Node != "" {
					data = string(s.Node) + " " + strconv.FormatUint(uint64(s.Voter), 10)
				}
				_ = p.step(id, election.Proposed{Base: m.Value().Stamp, Data: data + p.suffix})
			}
		}
	}
}

// requireSuccession checks the status of a node. An empty text means that the cluster can fail over.
func (p *smallCluster) requireSuccession(id election.NodeID, why string) {
	p.t.Helper()
	if s := p.machines[id].Succession(); s.IsReady != (why == "") || !strings.Contains(s.Why, why) {
		p.t.Fatalf("%s: got %+v, want the obstacle %q", id, s, why)
	}
}

// takeOver cuts the link, confirms the power-off, and boots the old master behind the dead link.
func (p *smallCluster) takeOver(from, to election.NodeID) {
	p.t.Helper()
	p.isCut = true
	p.run(pairLease + 2*pairTick)
	attempt := p.machines[to].Attempt()
	p.boot(from)
	_ = p.step(to, election.AttemptEnded{Attempt: attempt, IsConfirmed: true})
	p.run(2 * pairTick)
	if got := p.machines[to].PoweredOff(); got != from {
		p.t.Fatalf("%s has taken over from %q, want %s:\n%s", to, got, from, p.machines[to].Describe())
	}
}

// Goal: after FlapLimit takeovers a short cut costs no node its power, and a master that stays silent is still replaced.
func TestFlapLimitDelaysThePowerOff(t *testing.T) {
	t.Parallel()
	p := newFencedPair(t, 2)
	for _, nodes := range [][2]election.NodeID{{"n1", "n2"}, {"n2", "n1"}} {
		p.takeOver(nodes[0], nodes[1])
		p.isCut = false
		p.run(3 * pairLease)
	}
	p.requireSuccession("n1", "")
	p.isCut = true
	p.run(2 * pairLease)
	question := p.machines["n2"].Attempt()
	if !question.OnlyIfOff || !strings.Contains(p.machines["n2"].View().Why, "flap_limit") {
		t.Errorf("got the attempt %+v and %q, want a question to the device", question, p.machines["n2"].View().Why)
	}
	_ = p.step("n2", election.AttemptEnded{Attempt: question})
	p.run(pairWindow / 2)
	if attempt := p.machines["n2"].Attempt(); attempt.ID == 0 || attempt.OnlyIfOff {
		t.Errorf("after half of the window: got the attempt %+v, want a power-off", attempt)
	}
}

// Goal: a fenced node that boots behind the dead link neither leads nor fences, even after the wait of a sole voter, and says why.
func TestFencedNodeWaitsBehindDeadLink(t *testing.T) {
	t.Parallel()
	p := newFencedPair(t, 0)
	p.takeOver("n1", "n2")
	p.run(time.Minute)
	old := p.machines["n1"]
	if view := old.View(); view.Lease.Term != 0 || old.Attempt().ID != 0 || !strings.Contains(view.Why, "n1 has no right to power off n2") {
		t.Errorf("got the attempt %v and %q:\n%s", old.Attempt(), view.Why, old.Describe())
	}
	p.requireSuccession("n2", "n1 does not answer")
}

// Goal: a power-off that is on its way hits no master that its sender has elected meanwhile.
func TestSuccessorGivesNoVoteDuringAnAttempt(t *testing.T) {
	t.Parallel()
	p := newFencedPair(t, 0)
	p.isCut = true
	p.run(pairLease + 2*pairTick)
	attempt := p.machines["n2"].Attempt()
	p.boot("n1")
	p.isCut = false
	p.run(3 * pairLease)
	hasMaster := func() bool { return p.machines["n1"].Lease().Term != 0 || p.machines["n2"].Lease().Term != 0 }
	if attempt.ID == 0 || hasMaster() {
		t.Fatalf("a master is elected during the attempt %v:\n%s", attempt, p.machines["n2"].Describe())
	}
	_ = p.step("n2", election.AttemptEnded{Attempt: attempt})
	if p.run(3 * pairLease); !hasMaster() {
		t.Errorf("no master is elected after the attempt:\n%s", p.machines["n2"].Describe())
	}
}

// Goal: a successor that was stalled itself listens before it fences, and still fences a master that is lost.
func TestStalledSuccessorListensFirst(t *testing.T) {
	t.Parallel()
	p := newFencedPair(t, 0)
	p.stalled = "n2"
	p.run(3 * pairLease)
	p.stalled, p.isCut = "", true
	if p.run(pairLease / 4); p.machines["n2"].Attempt().ID != 0 {
		t.Error("n2 powers off the master as soon as it continues")
	}
	if p.run(pairLease / 2); p.machines["n2"].Attempt().ID == 0 {
		t.Error("n2 does not power off the silent master")
	}
}

// Goal: the right outlasts a restart of the agent, but a confirmation does not.
func TestRestartedSuccessorFencesAgain(t *testing.T) {
	t.Parallel()
	p := newFencedPair(t, 0)
	p.isCut = true
	p.run(2 * pairLease)
	before := p.machines["n2"]
	p.start("n2", election.Options{State: new(before.State()), FenceRight: before.FenceRight()})
	p.run(2 * pairLease)
	_ = p.step("n2", election.AttemptEnded{Attempt: before.Attempt(), IsConfirmed: true})
	p.run(pairLease)
	if m := p.machines["n2"]; m.Lease().Term != 0 || m.Attempt().ID == 0 {
		t.Errorf("got the lease %v and the attempt %v, want only a new attempt", m.Lease(), m.Attempt())
	}
}

// Goal: with a silent successor a write is refused with the time left, until the window has passed or an operator has said that it is off.
func TestWriteWaitsForSilentSuccessor(t *testing.T) {
	t.Parallel()
	for _, isStated := range []bool{false, true} {
		p := newFencedPair(t, 0)
		p.stalled = "n2"
		p.run(2 * pairLease)
		write := func() error {
			value := p.machines["n1"].Value()

			return p.step("n1", election.Proposed{Base: value.Stamp, Data: value.Data + " more"})
		}
		if wait, ok := errors.AsType[*election.SuccessorError](write()); !ok || wait.Node != "n2" || wait.Left > pairWindow-pairLease {
			t.Fatalf("got %v, want the rest of the right of n2", wait)
		}
		if !isStated {
			p.run(pairWindow)
		} else if err := p.step("n1", election.FencingConfirmed{Nodes: []election.NodeID{"n2"}}); err != nil {
			t.Fatal(err)
		}
		if err := write(); err != nil {
			t.Errorf("with a statement %t: got %v, want no error", isStated, err)
		}
	}
}

// Goal: both nodes say why the cluster cannot fail over.
func TestSuccessionNamesTheObstacle(t *testing.T) {
	t.Parallel()
	for why, event := range map[string]election.Event{
		"n2 may take no role":               election.ReadinessChanged{Readiness: election.Readiness{Up: true}},
		"n2 is not up":                      election.ReadinessChanged{Readiness: election.Readiness{Qualified: true}},
		"have not passed their check on n2": election.FenceDevicesChecked{IsFailing: true},
	} {
		p := newFencedPair(t, 0)
		_ = p.step("n2", event)
		p.run(pairLease)
		p.requireSuccession("n1", why)
		p.requireSuccession("n2", why)
	}
}
