//go:build integration

package integration_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

const keyringPath = "/etc/cssc/keyring"

// keysOnDisk returns the keys in the file of a node.
func (t *testCluster) keysOnDisk(node *lab.Node) []string {
	t.t.Helper()

	return slices.DeleteFunc(strings.Split(node.ReadFile(t.t, keyringPath), "\n"), func(line string) bool { return line == "" || line[0] == '#' })
}

// requireKeyrings requires the same keys in the files of all nodes.
func (t *testCluster) requireKeyrings(want ...string) {
	t.t.Helper()
	for _, node := range t.Members() {
		if got := t.keysOnDisk(node); !slices.Equal(got, want) {
			t.t.Fatalf("%s has the keys %v, want %v", node.Name, got, want)
		}
	}
}

// waitKeysInUse waits until the agents, which restart after a reload, use the keys and encrypt with the first one.
func (t *testCluster) waitKeysInUse(keys []string) {
	t.t.Helper()
	first, err := keyring.ParseKey(keys[0])
	if err != nil {
		t.t.Fatal(err)
	}
	lab.Eventually(t.t, settleLimit, "the keys of the files in use", func() error {
		list, _, err := t.Members()[0].Exec("cssc", "keys", "list")
		if strings.Count(list, "\n") != 1+len(keys) || strings.Count(list, "n1 n2 n3") != len(keys) ||
			strings.Count(list, "encrypts") != 1 || !strings.Contains(list, first.String()+"\tencrypts") {
			return fmt.Errorf("got (%s)\n%s", fmt.Sprint(err), list)
		}

		return nil
	})
}

// rotateAtOnce rotates the keys on all nodes, each after a random delay, and returns the new key.
func (t *testCluster) rotateAtOnce(maxDelay time.Duration) string {
	t.t.Helper()
	before := t.currentKey(t.Members()[0])
	var commands sync.WaitGroup
	codes := make([]int, len(t.Members()))
	for i, node := range t.Members() {
		line := fmt.Sprintf("sleep %.3f; cssc keys rotate", t.random.Float64()*maxDelay.Seconds())
		commands.Go(func() {
			output, code, err := node.Exec("/bin/sh", "-c", line)
			if codes[i] = code; err != nil || code != 0 && !strings.Contains(output, "another key command") {
				t.t.Errorf("keys rotate on %s: status %d (%v)\n%s", node.Name, code, err, output)
			}
		})
	}
	commands.Wait()
	key := t.currentKey(t.Members()[0])
	if t.t.Logf("exit statuses: %v", codes); !slices.Contains(codes, 0) || key == before {
		t.t.Fatal("no rotation has succeeded")
	}
	t.requireKeyrings(key)

	return key
}

// TestConcurrentKeyRotations rotates on three nodes at once. One command succeeds, all files have the same new key, and no role changes.
// A person then returns to the first key in three phases, which no node reverts.
func TestConcurrentKeyRotations(t *testing.T) {
	t.Parallel()
	f := newTestCluster(t, 3, calmLease)
	before, recorders := f.waitStable(), f.recorderProcesses()
	var keys []string
	for round := range 6 * trials() {
		keys = append(keys, f.rotateAtOnce(time.Duration(round%6)*30*time.Millisecond))
	}
	f.requireUnchanged(before, recorders)

	last := keys[len(keys)-1]
	for _, phase := range [][]string{{last, f.Key()}, {f.Key(), last}, {f.Key()}} {
		for _, node := range f.Members() {
			sh(t, node, fmt.Sprintf(`printf '%%s\n' %s >%s; cssc reload`, strings.Join(phase, " "), keyringPath))
		}
		f.waitKeysInUse(phase)
		f.waitStable()
		f.requireKeyrings(phase...)
	}
	keys = append(keys, f.Key(), f.rotateAtOnce(0))
	f.requireUnchanged(before, recorders)
	for _, node := range f.Members() {
		texts := node.Journal(t) + node.ReadFile(t, "/var/lib/cssc/vote.json")
		if slices.ContainsFunc(keys, func(key string) bool { return strings.Contains(texts, key) }) {
			t.Errorf("the journal or the state of %s contains a key", node.Name)
		}
	}
}
