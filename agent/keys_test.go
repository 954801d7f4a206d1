package agent

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
)

// fakeKeyrings are the keyring files of a cluster. Each write checks that all nodes still understand each other.
type fakeKeyrings struct {
	t     *testing.T
	mu    sync.Mutex
	rings map[levels.NodeID][]string
	keys  int
	// fails reports whether the write of a keyring fails. It can be nil.
	fails  func(node levels.NodeID, next []string) bool
	random *rand.Rand
}

// keyringPeers adds a keyring to fakePeers.
type keyringPeers struct {
	*fakePeers

	files *fakeKeyrings
}

const secretPrefix = "secret-"

func (p keyringPeers) Keyring() port.Keyring { return p }

func (p keyringPeers) NewKey() (secret, fingerprint string) {
	p.files.mu.Lock()
	defer p.files.mu.Unlock()
	p.files.keys++
	fingerprint = fmt.Sprint("k", p.files.keys)

	return secretPrefix + fingerprint, fingerprint
}

func (p keyringPeers) ChangeKeyring(secret string, plan func([]string, string) []string) (next []string, err error) {
	f, self := p.files, levels.NodeID(p.self)
	var delay time.Duration
	f.set(func() { delay = time.Duration(f.random.IntN(40)) * time.Millisecond })
	time.Sleep(delay)
	f.mu.Lock()
	defer f.mu.Unlock()
	next = plan(f.rings[self], strings.TrimPrefix(secret, secretPrefix))
	if slices.Equal(next, f.rings[self]) {
		return next, nil
	}
	if f.fails != nil && f.fails(self, next) {
		return f.rings[self], errors.New("read-only file system")
	}
	f.rings[self] = next
	for _, other := range f.rings {
		if !slices.Contains(other, next[0]) || !slices.Contains(next, other[0]) || len(next) > 3 {
			f.t.Errorf("the keyrings are %v after a write of %s", f.rings, self)
		}
	}

	return next, nil
}

func (f *fakeKeyrings) set(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

// keyCluster is a formed cluster whose nodes have keyrings.
type keyCluster struct {
	*cluster

	files *fakeKeyrings
}

func runKeyTest(t *testing.T, first []string, scenario func(c keyCluster), prepare ...func(*cluster)) {
	t.Helper()
	files := &fakeKeyrings{rings: map[levels.NodeID][]string{}, random: rand.New(rand.NewPCG(1, 0))}
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(3 * time.Second)
		scenario(keyCluster{c, files})
	}, func(c *cluster) {
		files.t = c.t
		c.network.wrap = func(peers *fakePeers) port.Peers { return keyringPeers{peers, files} }
		for id := range c.nodes {
			files.rings[id] = first
		}
		for _, change := range prepare {
			change(c)
		}
	})
}

func (c keyCluster) run(id levels.NodeID, verb levels.KeyVerb, key string) error {
	_, err := c.lives[id].agent.Keys(context.Background(), levels.KeyRequest{Verb: verb, Key: key})
	if err != nil && strings.Contains(err.Error(), secretPrefix) {
		c.t.Errorf("an error reveals a key: %v", err)
	}

	return err
}

// requireRefused runs a command that must be refused with all of the texts.
func (c keyCluster) requireRefused(verb levels.KeyVerb, key string, texts ...string) {
	c.t.Helper()
	c.requireError(levels.ErrRefused, verb, key, texts...)
}

func (c keyCluster) requireError(kind error, verb levels.KeyVerb, key string, texts ...string) {
	c.t.Helper()
	err := c.run("n2", verb, key)
	if !errors.Is(err, kind) || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(err.Error(), text) }) {
		c.t.Fatalf("keys %s = %v, want %v with %q", verb, err, kind, texts)
	}
}

// requireSettled returns the keyring that all nodes have and that the state describes.
func (c keyCluster) requireSettled() (ring []string) {
	c.t.Helper()
	state, err := c.lives["n1"].agent.loop.Register.Read(context.Background())
	if err != nil || strings.Contains(fmt.Sprint(state), secretPrefix) {
		c.t.Fatalf("the state is %+v (%v)", state, err)
	}
	c.files.set(func() {
		for id := range c.nodes {
			if ring = c.files.rings[id]; state.Keys.IsChanging() || !state.Keys.Describes(ring) {
				c.t.Errorf("%s has %v, and the state %+v", id, ring, state.Keys)
			}
		}
	})

	return ring
}

func (c keyCluster) hasKeyProblem(id levels.NodeID) bool {
	c.lives[id].agent.WaitPublished(context.Background())

	return slices.ContainsFunc(c.lives[id].agent.Status().Diagnosis, func(p levels.Problem) bool {
		return p.Kind == levels.ProblemKeysIncomplete
	})
}

// TestConcurrentRotationsKeepOneKey rotates on all nodes at nearly the same time. At least one rotation succeeds, and the others say why not.
func TestConcurrentRotationsKeepOneKey(t *testing.T) {
	runKeyTest(t, []string{"a"}, func(c keyCluster) {
		last := c.requireSettled()
		for round := range 40 {
			errs := async.MapParallel([]int{0, 1, 2}, 3, func(i int) error {
				time.Sleep(time.Duration(i*round*3) * time.Millisecond)

				return c.run(levels.NodeID(fmt.Sprint("n", 1+(i+round)%3)), levels.KeysRotate, "")
			})
			isOther := func(err error) bool { return err != nil && !errors.Is(err, agreed.ErrKeysChanged) }
			ring := c.requireSettled()
			if !slices.Contains(errs, nil) || slices.ContainsFunc(errs, isOther) || len(ring) != 1 || ring[0] == last[0] {
				c.t.Fatalf("round %d: %v after %v, with the errors %v", round, ring, last, errs)
			}
			last = ring
		}
	})
}

// TestInterruptedRotationEnds makes the keyring of n3 read-only before each step. The command names n3, repetitions add no keys, and the
// cluster ends the change by itself after the repair.
func TestInterruptedRotationEnds(t *testing.T) {
	for step, want := range []struct{ advice, key string }{
		{"the old key stays in use", "a"}, {"switch to the new key", "k1"}, {"delete the old keys", "k1"},
	} {
		runKeyTest(t, []string{"a"}, func(c keyCluster) {
			writes := 0
			c.files.set(func() {
				c.files.fails = func(node levels.NodeID, _ []string) bool {
					if node == "n3" {
						writes++
					}

					return node == "n3" && writes > step
				}
			})
			kind := levels.ErrUnknownOutcome // once the new key is active
			if want.advice == "the old key stays in use" {
				kind = levels.ErrRefused
			}
			c.requireError(kind, levels.KeysRotate, "", "n3: ", "read-only file system", want.advice)
			for range 10 {
				c.requireRefused(levels.KeysRotate, "", "n3: ")
			}
			if step > 0 {
				time.Sleep(keyCommandTimeout + time.Second)
				if !c.hasKeyProblem("n1") || !c.hasKeyProblem("n3") {
					c.t.Errorf("step %d: the master and n3 must both report the incomplete change: %q, %q", step,
						c.lives["n1"].agent.Status().Problems, c.lives["n3"].agent.Status().Problems)
				}
			}
			c.files.set(func() { c.files.fails = nil })
			time.Sleep(2 * maxKeyRetryDelay)
			if ring := c.requireSettled(); !slices.Equal(ring, []string{want.key}) || c.hasKeyProblem("n1") || c.hasKeyProblem("n3") {
				c.t.Errorf("step %d: the keyrings are %v, want %s and no problem", step, ring, want.key)
			}
			if err := c.run("n3", levels.KeysRotate, ""); err != nil {
				c.t.Errorf("step %d: the next rotation: %v", step, err)
			}
		})
	}
}

// TestNodeThatWasOffFollowsTheKeys kills n3 after it has missed the switch to the new key. It switches when it returns.
func TestNodeThatWasOffFollowsTheKeys(t *testing.T) {
	runKeyTest(t, []string{"a"}, func(c keyCluster) {
		c.files.set(func() {
			c.files.fails = func(node levels.NodeID, next []string) bool { return node == "n3" && next[0] != "a" }
		})
		c.requireError(levels.ErrUnknownOutcome, levels.KeysRotate, "", "n3: ")
		c.killAgent("n3")
		c.files.set(func() { c.files.fails = nil })
		c.requireRefused(levels.KeysRotate, "", "n3 did not reply")
		time.Sleep(5 * maxKeyRetryDelay)
		c.lives["n3"] = c.nodes["n3"].startAgent()
		time.Sleep(2 * maxKeyRetryDelay)
		if ring := c.requireSettled(); !slices.Equal(ring, []string{"k1"}) {
			c.t.Errorf("the keyrings are %v, want k1", ring)
		}
	})
}

// TestStateLearnsReplacedKeyrings replaces the keyrings node by node after a rotation, and then removes a key by command.
func TestStateLearnsReplacedKeyrings(t *testing.T) {
	runKeyTest(t, []string{"a"}, func(c keyCluster) {
		if err := c.run("n1", levels.KeysRotate, ""); err != nil {
			c.t.Fatal(err)
		}
		for _, ring := range [][]string{{"k1", "a"}, {"a", "k1"}} {
			for _, id := range []levels.NodeID{"n1", "n2", "n3"} {
				c.lives[id].end()
				c.files.set(func() { c.files.rings[id] = ring })
				c.lives[id] = c.nodes[id].startAgent()
				time.Sleep(3 * time.Second)
			}
			time.Sleep(maxKeyRetryDelay)
			if got := c.requireSettled(); !slices.Equal(got, ring) {
				c.t.Errorf("the keyrings are %v, want %v", got, ring)
			}
		}
		c.requireRefused(levels.KeysRemove, "a", "key a encrypts on n1, n2, n3")
		for range 2 {
			if err := c.run("n3", levels.KeysRemove, "k1"); err != nil || !slices.Equal(c.requireSettled(), []string{"a"}) {
				c.t.Errorf("keys remove = %v, want only a left", err)
			}
		}
	})
}

// TestInsecureClusterHasNoKeys checks that a cluster without encryption refuses changes and records nothing.
func TestInsecureClusterHasNoKeys(t *testing.T) {
	runKeyTest(t, nil, func(c keyCluster) {
		c.requireRefused(levels.KeysRotate, "", "runs without encryption")
		c.requireRefused(levels.KeysRemove, "a", "runs without encryption")
		if ring := c.requireSettled(); len(ring) > 0 {
			c.t.Errorf("the keyrings are %v", ring)
		}
	})
}
