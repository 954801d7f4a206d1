package agreed

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

// keyWorld is a cluster in which messages are late, repeated or lost, and nodes and commands crash.
type keyWorld struct {
	random *rand.Rand
	// log has every committed state. The index is the version.
	log      []Keys
	nodes    []*keyNode
	commands []*keyRun
	// requests are never removed, so each may arrive at any later time.
	requests []keyRequest
	bug      string
	keys     int
	rotated  int
}

type keyNode struct {
	ring []string
	// knows is the index of the state that the process takes for committed.
	knows int
	isOff bool
}

type keyRun struct {
	KeyCommand

	answers map[int][]string
	isOver  bool
	err     error
}

type keyRequest struct {
	run     *keyRun
	node    int
	version int
	offered string
}

func newKeyWorld(seed uint64, bug string) *keyWorld {
	w := &keyWorld{random: rand.New(rand.NewPCG(seed, 0)), log: []Keys{{}}, bug: bug}
	first := [][]string{{"a"}, {"a", "b"}, {"b", "a", "c"}}
	isMixed := w.random.IntN(3) == 0
	for range 2 + w.random.IntN(3) {
		ring := first[0]
		if isMixed {
			ring = first[1+w.random.IntN(2)]
		}
		w.nodes = append(w.nodes, &keyNode{ring: ring})
	}

	return w
}

func (w *keyWorld) newest() Keys { return w.log[len(w.log)-1] }

func (w *keyWorld) begin(command KeyCommand) *keyRun {
	command.Base = w.newest()
	run := &keyRun{KeyCommand: command}
	w.commands = append(w.commands, run)
	w.ask(run)

	return run
}

func (w *keyWorld) rotate() *keyRun {
	w.keys++

	return w.begin(KeyCommand{New: fmt.Sprint("k", w.keys)})
}

func (w *keyWorld) ask(run *keyRun) {
	run.answers = map[int][]string{}
	for i := range w.nodes {
		w.requests = append(w.requests, keyRequest{run: run, node: i, version: int(run.Base.Version), offered: run.New})
	}
}

func (w *keyWorld) follow(node *keyNode, offered string) {
	keys := w.log[node.knows]
	if w.bug == "keeps only accepted keys" && keys.Active != "" {
		keys.Dropped = without(node.ring, keys.Accepted...)
	}
	if w.bug == "switches from any key" {
		keys.Replaced = node.ring
	}
	node.ring = keys.Follow(node.ring, offered)
}

func (w *keyWorld) deliver(request keyRequest) {
	node := w.nodes[request.node]
	if node.isOff || node.knows < request.version {
		return
	}
	w.follow(node, request.offered)
	if run := request.run; node.knows == request.version && request.version == int(run.Base.Version) {
		run.answers[request.node] = node.ring
	}
}

// advance lets a command write its next step, or notice that it was overtaken.
func (w *keyWorld) advance(run *keyRun) {
	var rings []Keyring
	for i := range w.nodes {
		if ring, ok := run.answers[i]; ok {
			rings = append(rings, Keyring{Node: levels.NodeID(fmt.Sprint("n", i)), Keys: ring})
		}
	}
	isConfirmed := len(rings) == len(w.nodes) || w.bug == "a majority confirms" && 2*len(rings) > len(w.nodes)
	switch {
	case run.isOver:
		return
	case run.Base.Version != w.newest().Version && (w.bug != "no compare-and-swap" || !isConfirmed):
		run.err = run.Overtaken(w.newest())
	case !isConfirmed:
		return
	default:
		var next Keys
		if next, run.err = run.Next(rings); run.err == nil {
			next.Version = uint64(len(w.log))
			w.log = append(w.log, next)
			run.isOver = run.Wrote(next)
		}
	}
	run.isOver = run.isOver || run.err != nil
	if !run.isOver {
		w.ask(run)
	} else if run.New != "" && run.hasSucceeded() {
		w.rotated++
	}
}

func (r *keyRun) hasSucceeded() bool {
	return r.isOver && (r.err == nil || errors.Is(r.err, ErrUnchanged))
}

// recent prefers the newest of count entries.
func (w *keyWorld) recent(count, window int) int {
	if w.random.IntN(8) == 0 {
		window = count
	}

	return count - 1 - w.random.IntN(min(count, window))
}

func (w *keyWorld) step() {
	node := w.nodes[w.random.IntN(len(w.nodes))]
	switch dice := w.random.IntN(200); {
	case dice < 3 || len(w.commands) == 0:
		w.rotate()
	case dice < 5:
		w.begin(KeyCommand{Remove: node.ring[w.random.IntN(len(node.ring))]})
	case dice < 6:
		w.begin(KeyCommand{})
	case dice < 7:
		run := w.commands[w.recent(len(w.commands), 2)]
		run.isOver, run.err = true, errors.New("crashed")
	case dice < 8:
		node.isOff = true
	case dice < 14: // a new process may get any earlier state from a late message
		node.isOff, node.knows = false, w.recent(len(w.log), 4)
	case dice < 60:
		node.knows = max(node.knows, w.recent(len(w.log), 1))
	case dice < 75 && !node.isOff:
		w.follow(node, "")
	case dice < 160:
		w.deliver(w.requests[w.recent(len(w.requests), 2*len(w.nodes))])
	default:
		w.advance(w.commands[w.recent(len(w.commands), 3)])
	}
}

// check requires that every node, also one that is off, decrypts what every node encrypts, and that its keyring has room.
func (w *keyWorld) check() error {
	const maxKeys = 8
	for i, from := range w.nodes {
		for j, to := range w.nodes {
			if !slices.Contains(to.ring, from.ring[0]) || len(to.ring) > maxKeys {
				return fmt.Errorf("n%d has %v and n%d has %v at %+v", i, from.ring, j, to.ring, w.newest())
			}
		}
	}

	return nil
}

// finish runs the commands to their end without faults, in a random order.
func (w *keyWorld) finish(runs ...*keyRun) error {
	for slices.ContainsFunc(runs, func(r *keyRun) bool { return !r.isOver }) {
		run := runs[w.random.IntN(len(runs))]
		for i, node := range w.nodes {
			node.isOff, node.knows = false, len(w.log)-1
			w.deliver(keyRequest{run: run, node: i, version: int(run.Base.Version), offered: run.New})
			if err := w.check(); err != nil {
				return err
			}
		}
		w.advance(run)
	}

	return nil
}

func (w *keyWorld) run() error {
	for range 1000 {
		w.step()
		if err := w.check(); err != nil {
			return err
		}
	}
	if err := w.finish(w.begin(KeyCommand{})); err != nil || w.newest().IsChanging() {
		return fmt.Errorf("the abandoned commands have left %+v: %w", w.newest(), err)
	}
	runs := []*keyRun{w.rotate(), w.rotate(), w.rotate()}
	if err := w.finish(runs...); err != nil {
		return err
	}
	keys := w.newest()
	for _, node := range w.nodes {
		isNew := slices.ContainsFunc(runs, func(r *keyRun) bool { return r.hasSucceeded() && slices.Equal(node.ring, []string{r.New}) })
		if !isNew || keys.IsChanging() || !keys.Describes(node.ring) {
			return fmt.Errorf("a node has %v at %+v, want only the key of a successful rotation", node.ring, keys)
		}
	}

	return nil
}

// TestKeysSurviveEveryInterleaving checks after each random step that all nodes understand each other. Without faults, one of three
// concurrent rotations then succeeds and leaves one key.
func TestKeysSurviveEveryInterleaving(t *testing.T) {
	const seeds = 3000
	rotated := 0
	for seed := range uint64(seeds) {
		w := newKeyWorld(seed, "")
		if err := w.run(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		rotated += w.rotated - 1
	}
	if t.Logf("%d rotations succeeded under faults", rotated); rotated < seeds/4 {
		t.Error("too few rotations reach their last step")
	}
}

// TestKeySimulationFindsPlantedBugs checks that the simulation depends on each rule.
func TestKeySimulationFindsPlantedBugs(t *testing.T) {
	for _, bug := range []string{"no compare-and-swap", "a majority confirms", "keeps only accepted keys", "switches from any key"} {
		var err error
		for seed := uint64(0); seed < 3000 && err == nil; seed++ {
			w := newKeyWorld(seed, bug)
			for i := 0; i < 1000 && err == nil; i++ {
				w.step()
				err = w.check()
			}
		}
		if err == nil {
			t.Errorf("%s: not found", bug)
		}
	}
}

// TestHandWrittenKeyringsStay replaces the keyrings in three phases, back to a key that a rotation has dropped, and once in the middle
// of a rotation. No node reverts them, and the state learns them.
func TestHandWrittenKeyringsStay(t *testing.T) {
	w := newKeyWorld(1, "")
	replace := func(ring ...string) {
		t.Helper()
		for _, node := range w.nodes {
			node.ring = ring
			if w.follow(node, ""); !slices.Equal(node.ring, ring) {
				t.Fatalf("%v became %v at %+v", ring, node.ring, w.newest())
			}
		}
		if err := w.finish(w.begin(KeyCommand{})); err != nil || !w.newest().Describes(ring) || w.newest().IsChanging() {
			t.Fatalf("the state has %+v, want %v (%v)", w.newest(), ring, err)
		}
	}
	replace("a")
	if err := w.finish(w.rotate()); err != nil {
		t.Fatal(err)
	}
	for _, node := range w.nodes {
		node.knows = len(w.log) - 1
	}
	replace("k1", "a")
	replace("a", "k1")
	replace("a")
	w.log = append(w.log, Keys{Version: uint64(len(w.log)), Active: "k2", Accepted: []string{"a", "k2"}, Replaced: []string{"a"}})
	for _, node := range w.nodes {
		node.knows = len(w.log) - 1
	}
	replace("z")
}
