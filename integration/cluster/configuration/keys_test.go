//go:build integration

package configuration_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

// waitKeysInUse waits until the agents, which restart after a reload, use the keys and encrypt with the first one.
func waitKeysInUse(c *harness.Cluster, keys []string) {
	c.T.Helper()
	first, err := keyring.ParseKey(keys[0])
	if err != nil {
		c.T.Fatal(err)
	}
	lab.Eventually(c.T, harness.SettleLimit, "the keys of the files in use", func() error {
		list, _, err := c.Members()[0].Exec("cssc", "keys", "list")
		if strings.Count(list, "\n") != 1+len(keys) || strings.Count(list, "n1 n2 n3") != len(keys) ||
			strings.Count(list, "encrypts") != 1 || !strings.Contains(list, first.String()+"\tencrypts") {
			return fmt.Errorf("got (%s)\n%s", fmt.Sprint(err), list)
		}

		return nil
	})
}

// TestConcurrentKeyRotations rotates on three nodes at once. One command succeeds, all files have the same new key, and no role changes.
// A person then returns to the first key in three phases, which no node reverts.
func TestConcurrentKeyRotations(t *testing.T) {
	t.Parallel()
	f := harness.NewCluster(t, 3, harness.CalmLease)
	before, recorders := f.WaitStable(), f.RecorderProcesses()
	var keys []string
	for round := range 6 * harness.Trials() {
		keys = append(keys, f.RotateAtOnce(time.Duration(round%6)*30*time.Millisecond))
	}
	f.RequireUnchanged(before, recorders)

	last := keys[len(keys)-1]
	for _, phase := range [][]string{{last, f.Key()}, {f.Key(), last}, {f.Key()}} {
		for _, node := range f.Members() {
			harness.Shell(t, node, fmt.Sprintf(`printf '%%s\n' %s >%s; cssc reload`, strings.Join(phase, " "), harness.KeyringPath))
		}
		waitKeysInUse(f, phase)
		f.WaitStable()
		f.RequireKeyrings(phase...)
	}
	keys = append(keys, f.Key(), f.RotateAtOnce(0))
	f.RequireUnchanged(before, recorders)
	for _, node := range f.Members() {
		texts := node.Journal(t) + node.ReadFile(t, "/var/lib/cssc/vote.json")
		if slices.ContainsFunc(keys, func(key string) bool { return strings.Contains(texts, key) }) {
			t.Errorf("the journal or the state of %s contains a key", node.Name)
		}
	}
}
