package replica_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

var (
	histories = flag.Uint64("histories", 200, "number of simulated histories")
	firstSeed = flag.Uint64("first", 1, "seed of the first history")
)

const (
	tick = 20 * time.Millisecond
	// faultsEnd is the end of the random faults, and recoveryTimeout how long the recovery may take after it.
	faultsEnd       = 30 * time.Second
	recoveryTimeout = 40 * time.Second
)

// world is a cluster whose core keeps its promises: it elects only members, and changes the set only for the present master.
type world struct {
	random  *rand.Rand
	config  replica.Config
	archive replica.Archive
	now     time.Duration
	nodes   []*node

	term, overrides   uint64
	master, successor *node
	isReady           bool
	// isShutdown is set while the master hands over because it shuts down, and wasHealthy if its primary served until then.
	isShutdown, wasHealthy bool
	electAt                time.Duration
	members                []string

	records int
	// safe are the acknowledged commits that every later primary must have; exposed are those that may only not be deleted.
	safe, exposed  []commit
	acknowledgedAt time.Duration
	hasHadFault    bool

	story     []string
	violation string
}

// TestSimulation plays histories of two or three servers in each mode. It checks the guarantees after each event, and that
// all nodes are in sync and commits succeed after the last fault.
func TestSimulation(t *testing.T) {
	t.Parallel()
	commits := 0
	for seed := *firstSeed; seed < *firstSeed+*histories; seed++ {
		w := newWorld(seed)
		w.play()
		if w.violation != "" {
			t.Fatalf("%s\nviolation: %s\nin the %s mode; repeat with: go test ./cmd/cssc-postgresql/replica -run Simulation -first %d -histories 1",
				strings.Join(w.story, "\n"), w.violation, w.config.Mode, seed)
		}
		commits += len(w.safe) + len(w.exposed)
	}
	t.Logf("%d histories with %d acknowledged commits", *histories, commits)
}

func newWorld(seed uint64) *world {
	modes := []replica.Mode{replica.Synchronous, replica.Strict, replica.Asynchronous, replica.Synchronous}
	w := &world{random: rand.New(rand.NewPCG(seed, 0)), members: []string{"n1"}, config: replica.Config{
		Mode: modes[seed%4], MaxLag: 20, StandbyTimeout: time.Second, HangTimeout: 3 * time.Second, MaxReadLag: 2 * time.Second,
	}}
	w.archive = replica.Archive{IsOn: seed%3 > 0, IsTimed: seed%3 == 2}
	for i := range 2 + w.random.IntN(2) {
		w.nodes = append(w.nodes, &node{name: fmt.Sprint("n", i+1), isMissing: true})
	}
	if seed%5 == 0 {
		w.nodes = append(w.nodes, &node{name: "far", isExcluded: true, isMissing: true})
	}
	w.nodes[0].disk = disk{log: []int{0}, timeline: 1, newest: 1, ends: map[uint32]replica.LSN{}}

	return w
}

func (w *world) play() {
	for w.now = tick; w.violation == ""; w.now += tick {
		if w.now > 4*time.Second && w.now < faultsEnd && w.random.IntN(70) == 0 {
			w.injectFault()
		}
		w.runCore()
		for _, n := range w.nodes {
			w.runNode(n)
			w.runServer(n)
			w.checkReaders(n)
		}
		if w.now > faultsEnd+5*time.Second && !slices.ContainsFunc(w.nodes, w.isBehind) && w.acknowledgedAt == w.now {
			w.checkMembers(w.safe...)

			return
		}
		w.require(w.now < faultsEnd+recoveryTimeout, "no recovery: members %v, last commit at %v", w.members, w.acknowledgedAt)
	}
}

func (w *world) tell(format string, args ...any) {
	w.story = append(w.story, fmt.Sprintf("%8v ", w.now)+fmt.Sprintf(format, args...))
}

func (w *world) require(holds bool, format string, args ...any) {
	if !holds && w.violation == "" {
		w.violation = fmt.Sprintf(format, args...)
	}
}

func (w *world) node(name string) *node {
	if i := slices.IndexFunc(w.nodes, func(n *node) bool { return n.name == name }); i >= 0 {
		return w.nodes[i]
	}

	return nil
}

// delay is mostly short, and sometimes long.
func (w *world) delay() time.Duration {
	if w.random.IntN(12) == 0 {
		return w.upTo(600 * time.Millisecond)
	}

	return w.upTo(2 * tick)
}

func (w *world) upTo(limit time.Duration) time.Duration {
	return time.Duration(w.random.Int64N(int64(limit)))
}

func (w *world) isMember(n *node) bool { return slices.Contains(w.members, n.name) }

func (w *world) step(n *node, event replica.Event) {
	if n.machine == nil {
		return
	}
	for _, action := range n.machine.Step(w.now, event) {
		if text := action.Describe(); text != "" {
			w.tell("%s: %s", n.name, text)
		}
		w.begin(n, action)
	}
}

func (w *world) sendView(n *node) {
	view := replica.View{
		Self: n.name, Term: w.term, IsMaster: w.master == n, IsReady: w.master == n && w.isReady,
		Members: slices.Clone(w.members), Overrides: w.overrides, IsShutdown: w.isShutdown && w.master == n,
	}
	if w.master != nil {
		view.Master = w.master.name
	}
	if w.successor != nil {
		view.Successor = w.successor.name
	}
	for _, peer := range w.nodes {
		if peer != n {
			view.Peers = append(view.Peers, peer.name)
		}
	}
	n.viewAt = w.now + w.upTo(time.Second)
	w.step(n, view)
}

func (w *world) runNode(n *node) {
	if n.killAt != 0 && w.now >= n.killAt {
		w.kill(n, 0)
	}
	if n.machine == nil && w.now >= n.bootAt {
		config := w.config
		config.IsExcluded = n.isExcluded
		n.machine = replica.New(config)
	}
	if n.machine == nil {
		return
	}
	if w.now >= n.viewAt && n.killAt == 0 {
		w.sendView(n)
	}
	if w.now >= n.machine.Wake() {
		w.step(n, replica.Tick{})
	}
	if i := slices.IndexFunc(n.jobs, func(j *job) bool { return w.now >= j.doneAt }); i >= 0 {
		j := n.jobs[i]
		n.jobs = slices.Delete(n.jobs, i, i+1)
		result := replica.Finished{Kind: j.Kind}
		if !w.finish(n, j, &result) {
			result.Failure = "failed"
		}
		w.step(n, result)
	}
}

// kill ends the unit of a node, and keeps it off for a while.
func (w *world) kill(n *node, downtime time.Duration) {
	n.machine, n.server, n.jobs, n.killAt, n.bootAt = nil, nil, nil, 0, w.now+downtime
	if w.master == n && (n.call != 0 || downtime > time.Second) {
		w.release()
	}
	n.call = 0
}

func (w *world) release() {
	w.tell("%s is no longer master", w.master.name)
	w.master, w.isReady, w.isShutdown, w.electAt = nil, false, false, w.now+w.delay()
}

func (w *world) call(n *node, call replica.Call) {
	n.call, w.isReady = call, false
	w.sendView(n)
	w.step(n, replica.Called{Call: call, Term: w.term})
}

// candidate returns a random running member other than the master, or nil.
func (w *world) candidate() *node {
	if n := w.nodes[w.random.IntN(len(w.nodes))]; n != w.master && w.isMember(n) && n.machine != nil && n.killAt == 0 {
		return n
	}

	return nil
}

func (w *world) runCore() {
	switch {
	case w.master == nil && w.now >= w.electAt:
		if w.successor == nil || !w.isMember(w.successor) || w.successor.machine == nil || w.successor.killAt != 0 {
			w.successor = w.candidate()
		}
		if w.master, w.successor = w.successor, nil; w.master != nil {
			w.term++
			w.tell("%s is master in term %d", w.master.name, w.term)
			w.call(w.master, replica.CallPromote)
		}
	case w.isReady && w.master.machine != nil && w.master.machine.Problem() != "":
		w.switchOver()
	}
}

func (w *world) switchOver() {
	if w.successor = w.candidate(); w.successor != nil {
		w.tell("switchover to %s", w.successor.name)
		w.call(w.master, replica.CallPrepare)
	}
}

func (w *world) answered(n *node, failure string) {
	call := n.call
	n.call = 0
	switch {
	case w.master != n:
	case call == replica.CallPromote && failure == "":
		w.isReady = true
	case call == replica.CallPromote:
		defer w.call(n, replica.CallDemote)
	case w.isShutdown && call == replica.CallDemote:
		w.checkShutdown(n, failure)
		w.kill(n, 2*time.Second)
	case failure != "" && !w.isShutdown:
		w.successor = nil
		w.call(n, replica.CallPromote)
	case call == replica.CallPrepare:
		w.call(n, replica.CallDemote)
	default:
		w.require(n.server == nil || !n.server.isPrimary && n.server.promoteAt == 0, "%s runs a primary after its demote", n.name)
		w.release()
	}
}

// checkShutdown requires that only a standby with the whole log can follow a primary that has stopped in order, in every mode.
func (w *world) checkShutdown(n *node, failure string) {
	for _, other := range w.nodes {
		isBehind := w.isMember(other) && !other.isMissing && other.end() < n.end()
		w.require(!isBehind || !n.isClean || !w.wasHealthy || failure != "", "%s stays a member without the end of the log", other.name)
	}
}

// changeSet may fail before or after the change.
func (w *world) changeSet(n *node, j *job) bool {
	if w.master != n || j.Term != w.term || w.random.IntN(8) == 0 {
		return false
	}
	w.members = slices.DeleteFunc(w.members, func(name string) bool { return slices.Contains(j.Nodes, name) })
	if j.Kind == replica.Add {
		w.require(!w.node(j.Nodes[0]).isExcluded, "an excluded standby is added")
		w.members = append(w.members, j.Nodes...)
		w.checkMembers(w.safe...)
	}

	return w.random.IntN(8) != 0 && j.Reason != canceled
}

func (w *world) acknowledge(c commit) {
	w.acknowledgedAt, c.acknowledgedAt = w.now, w.now
	if w.config.Mode == replica.Asynchronous {
		w.exposed = append(w.exposed, c)

		return
	}
	w.safe = append(w.safe, c)
	w.checkMembers(c)
	if w.config.Mode == replica.Strict {
		copies := slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return !n.has(c) })
		w.require(len(copies) > 1, "the strict mode has acknowledged a commit that only one node has")
	}
}

func (w *world) checkMembers(commits ...commit) {
	for _, n := range w.nodes {
		if w.isMember(n) && !n.isMissing {
			w.require(!slices.ContainsFunc(commits, func(c commit) bool { return !n.has(c) }), "the member %s lacks an acknowledged commit", n.name)
		}
	}
}

func (w *world) servesReaders(n *node) bool {
	return n.machine != nil && w.now < n.machine.CurrentUntil()
}

func (w *world) isBehind(n *node) bool {
	return !w.isMember(n) && !n.isExcluded || n != w.master && !w.servesReaders(n)
}

// checkReaders requires that a standby which serves them has the last commit of that age, unless the primary has lost it.
// Unlike the safety of commits, this promise depends on the guard.
func (w *world) checkReaders(n *node) {
	if !w.servesReaders(n) || w.master == nil || w.now < n.misledUntil {
		return
	}
	commits := w.safe
	if w.config.Mode == replica.Asynchronous {
		commits = w.exposed
	}
	for _, c := range slices.Backward(commits) {
		if c.acknowledgedAt <= w.now-w.config.MaxReadLag {
			w.require(n.has(c) || !w.master.has(c), "%s serves readers without a commit of %v", n.name, c.acknowledgedAt)

			return
		}
	}
}

func (w *world) checkNewPrimary(n *node) {
	if n.killAt == 0 && w.master == n {
		w.require(!slices.ContainsFunc(w.safe, func(c commit) bool { return !n.has(c) }), "the primary on %s lacks an acknowledged commit", n.name)
	}
}

// checkRepair requires that the source has each acknowledged commit that a repair deletes.
func (w *world) checkRepair(n *node, action *replica.Action) {
	if n.isMissing || action.Keep {
		return
	}
	source := w.node(action.Node)
	for _, c := range slices.Concat(w.safe, w.exposed) {
		w.require(!n.has(c) || source.has(c), "%s deletes an acknowledged commit that %s lacks", n.name, source.name)
	}
}

func (w *world) injectFault() {
	n := w.nodes[w.random.IntN(len(w.nodes))]
	if w.master != nil && w.random.IntN(3) == 0 {
		n = w.master
	}
	faults := []string{
		"power cut", "unit killed", "server killed", "server hangs", "replication cut", "slow link", "switchover", "lease lost",
		"log removed", "data lost", "override", "no session", "long reader", "shutdown",
	}
	fault := faults[w.random.IntN(len(faults))]
	w.tell("FAULT on %s: %s", n.name, fault)
	switch {
	case fault == "power cut":
		w.kill(n, time.Second+w.upTo(4*time.Second))
		n.cutUntil = max(n.cutUntil, n.bootAt)
	case fault == "unit killed":
		w.kill(n, 0)
	case fault == "server killed":
		w.stop(n, false)
	case fault == "server hangs" && n.server != nil:
		n.server.isHung = true
	case fault == "no session" || fault == "long reader":
		if s := n.server; s != nil && s.isStreaming && !s.isMute && !s.hasReader && s.promoteAt == 0 {
			s.isMute, s.hasReader = fault == "no session", fault == "long reader"
		}
	case fault == "replication cut":
		n.cutUntil = w.now + w.upTo(4*time.Second)
	case fault == "slow link":
		n.slowUntil = w.now + w.upTo(5*time.Second)
	case fault == "switchover" && w.isReady && w.master.machine != nil:
		w.switchOver()
	case fault == "shutdown" && w.isReady && w.master.machine != nil:
		w.isShutdown, w.successor = true, w.candidate()
		w.wasHealthy = w.master.machine.Problem() == "" && w.master.server != nil && w.master.server.isPrimary
		w.call(w.master, replica.CallPrepare)
	case fault == "lease lost" && n == w.master:
		w.release()
		n.killAt = w.now + tick // the guard is late only where no other rule depends on it
		if w.config.Mode != replica.Asynchronous {
			n.killAt += w.upTo(2 * time.Second)
		}
	case fault == "log removed" && n == w.master && !slices.ContainsFunc(w.nodes, func(o *node) bool { return w.isMember(o) && o.end()+5 < n.end() }):
		n.oldest = n.end() - min(n.end(), 5)
	case fault == "data lost" && !w.hasHadFault && len(w.members) == len(w.nodes) && w.isQuiet():
		n.isMissing = true
	case fault == "override" && !w.isMember(n) && !n.isExcluded && !n.isMissing && n.machine != nil && n.killAt == 0 && w.isQuiet():
		w.override(n)
	}
	w.hasHadFault = true
}

// isQuiet reports whether no change of the set or of any data is in progress.
func (w *world) isQuiet() bool {
	return !slices.ContainsFunc(w.nodes, func(n *node) bool {
		return slices.ContainsFunc(n.jobs, func(j *job) bool {
			return j.Kind == replica.Remove || j.Kind == replica.Rewind || j.Kind == replica.Copy
		})
	})
}

// override is an operator who accepts the loss of what a node lacks, after all members have lost their power.
func (w *world) override(n *node) {
	for _, other := range w.nodes {
		other.misledUntil = w.now + w.config.MaxReadLag
		if w.isMember(other) || other.killAt != 0 {
			w.kill(other, 2*time.Second)
		}
	}
	w.overrides++
	w.members, w.exposed, w.safe = []string{n.name}, append(w.exposed, w.safe...), nil
}
