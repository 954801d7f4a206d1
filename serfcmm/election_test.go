package serfcmm_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/serfcmm"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const testLease = 2 * time.Second

// electionCluster is a cluster with real election machines and real Serf.
type electionCluster struct {
	*cluster

	begin time.Time
	// mutex guards everything below. The nodes step one at a time, so that all machines can be checked
	// after every step.
	mutex  sync.Mutex
	voters map[string]*electionNode
	terms  map[election.Term]election.NodeID
	// elections counts the masterships, acting the steps after which a node was master.
	elections, steps, acting int
}

// electionNode is a node with its election machine.
type electionNode struct {
	name    election.NodeID
	machine *election.Machine // nil while the node is down
	disk    *election.State
	// news receives the results of the node. It is unbuffered and never closed.
	news chan election.Event
	stop func()
}

func newElectionCluster(c *cluster) *electionCluster {
	return &electionCluster{cluster: c, begin: time.Now(), voters: map[string]*electionNode{}, terms: map[election.Term]election.NodeID{}}
}

func (e *electionCluster) now() election.Instant {
	return election.Instant(time.Since(e.begin) + time.Second)
}

func (e *electionCluster) config(self election.NodeID) election.Config {
	config := election.Config{
		Self: self, Hash: "equal", Lease: testLease, DriftPermille: 10,
	}
	for _, peer := range e.peers {
		votes := !isObserver(string(peer.Name))
		config.Nodes = append(config.Nodes, election.Node{ID: election.NodeID(peer.Name), Vote: votes, Eligible: votes})
	}

	return config.DefaultTimes()
}

// isObserver reports whether the node neither votes nor is eligible.
func isObserver(name string) bool { return strings.HasPrefix(name, "m") }

// boot starts a node with the vote state of its disk.
func (e *electionCluster) boot(name string) {
	e.t.Helper()
	m := e.start(name)
	e.mutex.Lock()
	v := e.voters[name]
	if v == nil {
		v = &electionNode{name: election.NodeID(name), news: make(chan election.Event)}
		e.voters[name] = v
	}
	v.machine = election.New(election.Options{
		Config: e.config(v.name), State: v.disk, Readiness: election.Readiness{Qualified: !isObserver(name), Up: true},
		Now: e.now(), FirstRound: election.Round(e.now()), FirstSerial: uint64(e.now()),
		NewVoter: election.VoterID(rand.Uint64() | 1), NewCluster: election.ClusterID(rand.Uint64() | 1),
	})
	e.mutex.Unlock()
	done := make(chan struct{})
	var work sync.WaitGroup
	work.Go(func() { e.runLoop(v, m.Node, done) })
	v.stop = sync.OnceFunc(func() { close(done); work.Wait() })
}

// crash stops a node without a leave. Its disk stays.
func (e *electionCluster) crash(name string) {
	v := e.voters[name]
	v.stop()
	e.mutex.Lock()
	v.machine = nil
	e.mutex.Unlock()
	e.members[name].stop()
}

// runLoop does the work of the agent's event loop.
func (e *electionCluster) runLoop(v *electionNode, node *serfcmm.Node, done chan struct{}) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		var event election.Event
		select {
		case message := <-node.Received():
			event = election.Received{Message: message}
		case <-timer.C:
			event = election.Ticked{}
		case event = <-v.news:
		case <-done:
			return
		}
		wake := e.step(v, node, event)
		if wake != 0 {
			timer.Reset(max(0, wake.Sub(e.now())))
		}
	}
}

// step applies an event to one machine, then checks all of them.
func (e *electionCluster) step(v *electionNode, node *serfcmm.Node, event election.Event) election.Instant {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	queue := []election.Event{event}
	var wake election.Instant
	for len(queue) > 0 {
		result := v.machine.Step(e.now(), queue[0])
		queue, wake = queue[1:], result.Wake
		if result.Persist != nil {
			v.disk = result.Persist
			queue = append(queue, election.Persisted{})
		}
		for _, action := range result.Actions {
			switch action := action.(type) {
			case election.Send:
				node.Send(action.Message)
			case election.RoleDecided:
				queue = append(queue, e.decided(v, action)...)
			}
		}
		e.check(v)
	}

	return wake
}

// decided simulates the services: in every second term they stop when the lease is endangered, otherwise
// when it has ended.
func (e *electionCluster) decided(v *electionNode, role election.RoleDecided) []election.Event {
	switch {
	case role.Lost && role.Role == election.RoleMaster && role.Term%2 == 0:
		return []election.Event{election.DemoteStarted{}, election.ServingChanged{}}
	case role.Role == election.RoleMaster && e.terms[role.Term] == "":
		e.terms[role.Term] = v.name
		e.elections++
	case role.Role == election.RoleMaster && e.terms[role.Term] != v.name:
		e.t.Errorf("term %d has two holders: %s and %s", role.Term, e.terms[role.Term], v.name)
	case role.Role != election.RoleMaster:
		return []election.Event{election.ServingChanged{}}
	}

	return nil
}

// check requires that at most one node may act as master.
func (e *electionCluster) check(last *electionNode) {
	e.steps++
	acting := e.masters()
	if len(acting) > 1 {
		e.t.Errorf("%v, after a step of %s: %v may act", time.Since(e.begin), last.name, acting)
	}
	e.acting += len(acting)
	if err := last.machine.Check(); err != nil {
		e.t.Errorf("%v: %s: %v", time.Since(e.begin), last.name, err)
	}
}

func (e *electionCluster) masters() []string {
	var acting []string
	for _, name := range e.names() {
		if v := e.voters[name]; v != nil && v.machine != nil && v.machine.MayAct(e.now()) {
			acting = append(acting, name)
		}
	}

	return acting
}

func (e *electionCluster) settled() bool {
	e.mutex.Lock()
	defer e.mutex.Unlock()

	return len(e.masters()) == 1
}

func (e *electionCluster) show() string {
	e.mutex.Lock()
	defer e.mutex.Unlock()
	var text strings.Builder
	for _, name := range e.names() {
		if v := e.voters[name]; v.machine != nil {
			fmt.Fprintf(&text, "%s\n%s\n", name, v.machine.Describe())
		}
	}

	return text.String()
}

// injectFault causes one random fault and returns the function that ends it.
func (e *electionCluster) injectFault(random *rand.Rand) (what string, mend func()) {
	names := e.names()
	pick := func() int { return random.IntN(len(names)) }
	switch random.IntN(5) {
	case 0:
		name := names[pick()]
		e.crash(name)

		return "crash of " + name, func() { e.boot(name) }
	case 1:
		for i, name := range names {
			if e.masterIs(name) {
				e.network.Partition([]string{host(i)}, e.otherHosts(i), true)

				return "isolated master " + name, func() { e.network.Partition([]string{host(i)}, e.otherHosts(i), false) }
			}
		}

		return "nothing", func() {}
	case 2:
		var left, right []string
		for i := range names {
			if random.IntN(2) == 0 {
				left = append(left, host(i))
			} else {
				right = append(right, host(i))
			}
		}
		e.network.Partition(left, right, true)

		return fmt.Sprintf("partition %v | %v", left, right), func() { e.network.Partition(left, right, false) }
	case 3:
		from, to := pick(), pick()
		e.network.Cut(host(from), host(to))

		return "one way cut", func() { e.network.Heal(host(from), host(to)) }
	default:
		e.network.SetConditions(0.3, 20*time.Millisecond)

		return "30 % loss", func() { e.network.SetConditions(0, time.Millisecond) }
	}
}

func (e *electionCluster) masterIs(name string) bool {
	e.mutex.Lock()
	defer e.mutex.Unlock()

	return e.voters[name].machine.MayAct(e.now())
}

func (e *electionCluster) otherHosts(self int) []string {
	var others []string
	for i := range e.peers {
		if i != self {
			others = append(others, host(i))
		}
	}

	return others
}
