package election_test

import (
	"errors"
	"slices"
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
	// pauseMark, in the data, is a pause of an hour for n1, with the vice n2.
	pauseMark = " paused"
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
	off    []election.NodeID
	// isLost selects messages that do not arrive. With losesValues no value does.
	isLost      func(election.Message) bool
	losesValues bool
	// isSaving is nil if each save ends at once. Otherwise a save takes one tick, except on the failing and the hanging node.
	isSaving         map[election.NodeID]bool
	failing, hanging election.NodeID
}

// decodeSuccessor reads the data "NODE VOTER", which other text may follow.
func decodeSuccessor(data string) (c election.Clauses) {
	words := strings.Fields(data)
	if c.InSync = decodeInSync(data); strings.Contains(data, pauseMark) {
		c.Pause = election.Pause{ID: 7, Master: election.Identity{Node: "n1", Voter: 1}, Length: time.Hour, Vice: "n2"}
	}
	if strings.Contains(data, provenMark) {
		c.Probe = election.ProbeWorks
	}
	if voter, err := strconv.ParseUint(words[1], 10, 64); err == nil && voter != 0 {
		c.Successor = election.Successor{
			Node: election.NodeID(words[0]), Voter: election.VoterID(voter), Window: pairWindow,
		}
	}

	return c
}

// decode is decodeSuccessor for a cluster that may have a longer window.
func (p *smallCluster) decode(data string) election.Clauses {
	c := decodeSuccessor(data)
	if c.Successor.Node != "" {
		c.Successor.Window = max(pairWindow, p.config.FenceWindow)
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
	options.Config, options.Now, options.Decode = p.config, p.now, p.decode
	options.Config.Self, options.Readiness = id, fit()
	options.FirstRound, options.FirstSerial = election.Round(p.now), uint64(p.now)
	p.machines[id], p.off = election.New(options), slices.DeleteFunc(p.off, func(other election.NodeID) bool { return other == id })
	delete(p.isSaving, id)
}

// boot starts a node with nothing but its state file.
func (p *smallCluster) boot(id election.NodeID) {
	p.start(id, election.Options{State: new(p.machines[id].State())})
}

func (p *smallCluster) step(id election.NodeID, event election.Event) error {
	result := p.machines[id].Step(p.now, event)
	if result.Persist != nil && p.isSaving != nil {
		p.isSaving[id] = true
	}
	for _, action := range result.Actions {
		switch action := action.(type) {
		case election.Send:
			if !p.isCut && p.isRunning(action.Message.To) && (p.isLost == nil || !p.isLost(action.Message)) {
				_ = p.step(action.Message.To, election.Received(action))
			}
		case election.FetchValue:
			if source := p.machines[action.From]; !p.losesValues {
				_ = p.step(id, election.ValueFetched{Cluster: source.State().Cluster, Value: source.Value(), PauseLeft: source.PauseLeft(p.now)})
			}
		}
	}
	if result.Persist != nil && p.isSaving == nil {
		_ = p.step(id, election.Persisted{})
	}

	return result.Err
}

func (p *smallCluster) run(length time.Duration) {
	for end := p.now.Add(length); p.now < end; p.now = p.now.Add(pairTick) {
		for _, node := range p.config.Nodes {
			id := node.ID
			if !p.isRunning(id) {
				continue
			}
			m := p.machines[id]
			p.endSave(id)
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

func (p *smallCluster) mustStep(id election.NodeID, event election.Event) {
	p.t.Helper()
	if err := p.step(id, event); err != nil {
		p.t.Fatalf("%s refuses %T: %v", id, event, err)
	}
}

// requireMaster runs for the time, and checks which node has a lease then. An empty name means none.
func (p *smallCluster) requireMaster(want election.NodeID, after time.Duration) {
	p.t.Helper()
	p.run(after)
	for id, m := range p.machines {
		if m.MayAct(p.now) != (id == want) {
			p.t.Fatalf("want the master %q, but %s is:\n%s", want, id, m.Describe())
		}
	}
}

// newSavingCluster returns the master n1 with other nodes, such as "n3:witness", whose saves take a tick. With isFenced each node
// has a device.
func newSavingCluster(t *testing.T, isFenced bool, others ...string) *smallCluster {
	t.Helper()
	p := &smallCluster{t: t, now: 1, machines: map[election.NodeID]*election.Machine{}, isSaving: map[election.NodeID]bool{}}
	p.config = election.Config{Lease: pairLease, DriftPermille: 10}.DefaultTimes()
	for _, text := range append([]string{"n1"}, others...) {
		node := parseNode(text)
		if p.config.Nodes = append(p.config.Nodes, node); isFenced {
			p.config.FenceWindow, p.config.Fenceable = pairWindow, append(p.config.Fenceable, node.ID)
		}
	}
	for i, node := range p.config.Nodes {
		p.start(node.ID, election.Options{NewVoter: election.VoterID(i + 1), NewCluster: election.ClusterID(i + 7)})
	}
	p.requireMaster("n1", 3*pairLease)

	return p
}

// switchOff ends the machines until their next start.
func (p *smallCluster) switchOff(ids ...election.NodeID) {
	for _, id := range ids {
		p.boot(id)
	}
	p.off = append(p.off, ids...)
}

// reinstall starts a node without a state file.
func (p *smallCluster) reinstall(id election.NodeID) {
	p.start(id, election.Options{NewVoter: p.machines[id].State().Voter + 10, NewCluster: 99})
}

func (p *smallCluster) isRunning(id election.NodeID) bool {
	return id != p.stalled && !slices.Contains(p.off, id)
}

func (p *smallCluster) endSave(id election.NodeID) {
	if !p.isSaving[id] || id == p.hanging {
		return
	}
	if p.isSaving[id] = false; id == p.failing {
		_ = p.step(id, election.PersistFailed{})
	} else {
		_ = p.step(id, election.Persisted{})
	}
}

// write lets n1 append the text to the value, and runs for a lease.
func (p *smallCluster) write(text string) {
	p.t.Helper()
	value := p.machines["n1"].Value()
	p.suffix += text
	p.mustStep("n1", election.Proposed{Base: value.Stamp, Data: value.Data + text})
	p.run(pairLease)
}

// giveUp lets the master n1, whose disk has failed, hand over to n2.
func (p *smallCluster) giveUp() {
	p.t.Helper()
	p.failing = "n1"
	p.mustStep("n1", election.ReadinessChanged{Readiness: fit(), CannotSave: true})
	p.mustStep("n1", election.ServingChanged{})
	p.mustStep("n1", election.ReleaseRequested{To: "n2"})
}

func fit() election.Readiness { return election.Readiness{Qualified: true, Up: true} }

// lock makes a node a voter that takes no role.
func (p *smallCluster) lock(id election.NodeID) {
	p.t.Helper()
	p.mustStep(id, election.ReadinessChanged{Readiness: election.Readiness{Up: true}})
}

func (p *smallCluster) requireRefusal(id election.NodeID, event election.Event, want error) {
	p.t.Helper()
	if err := p.step(id, event); !errors.Is(err, want) {
		p.t.Fatalf("%s answers %+v with %v, want %v", id, event, err, want)
	}
}

func (p *smallCluster) requireVoters(id election.NodeID, want string) {
	p.t.Helper()
	if got := p.machines[id].State().Record.String(); got != want {
		p.t.Fatalf("%s has the voters %q, want %q", id, got, want)
	}
}

func fenced(ids ...election.NodeID) election.FencingConfirmed {
	return election.FencingConfirmed{Nodes: ids, Leap: 100}
}

// unreachable is Readiness.Faults of a node that clients do not reach.
const unreachable = 15 << 2

func (p *smallCluster) setFaults(id election.NodeID, faults uint8) {
	p.t.Helper()
	p.mustStep(id, election.ReadinessChanged{Readiness: election.Readiness{Qualified: true, Up: true, Faults: faults}})
}

// configure changes the configuration of one node.
func (p *smallCluster) configure(id election.NodeID, change func(*election.Config)) {
	p.t.Helper()
	config := p.config
	config.Self = id
	change(&config)
	p.mustStep(id, election.Configured{Config: config})
}

// confirmPowerOff ends the attempt that n2 must be running against n1, with a power-off.
func (p *smallCluster) confirmPowerOff() {
	p.t.Helper()
	attempt := p.machines["n2"].Attempt()
	if attempt.Node != "n1" {
		p.t.Fatalf("n2 runs the attempt %+v, want one against n1:\n%s", attempt, p.machines["n2"].Describe())
	}
	p.switchOff("n1")
	p.mustStep("n2", election.AttemptEnded{Attempt: attempt, IsConfirmed: true})
}
