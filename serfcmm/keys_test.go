package serfcmm_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

// ring returns the fingerprints of a node's keyring file.
func (c *cluster) ring(name string) []string {
	c.t.Helper()
	ring, err := keyring.Load(c.members[name].ring)
	c.must(err)
	var all []string
	for _, key := range ring {
		all = append(all, key.String())
	}

	return all
}

// rotated requires that every node has only the new key, also on disk, and can send messages.
func (c *cluster) rotated(report serfcmm.KeyReport, err error) {
	c.t.Helper()
	if err != nil || !report.Complete || len(report.Nodes) != len(c.peers) {
		c.t.Fatalf("rotate = %+v, %v", report, err)
	}
	for _, name := range c.names() {
		file, err := keyring.Load(c.members[name].ring)
		if err != nil || !c.members[name].HasKeys(file) || c.members[name].HasKeys(keyring.Ring{keyring.NewKey()}) ||
			c.members[name].HasKeys(append(keyring.Ring{keyring.NewKey()}, file...)) {
			c.t.Errorf("%s: the keys in use do not match the file, or match another one (%v)", name, err)
		}
		if got := c.ring(name); !slices.Equal(got, []string{report.Key}) {
			c.t.Errorf("%s has %v on disk, want the new key %s alone", name, got, report.Key)
		}
		if next := c.names()[(slices.Index(c.names(), name)+1)%len(c.peers)]; !c.reaches(name, next) {
			c.t.Errorf("%s does not reach %s after a rotation", name, next)
		}
	}
}

// Goal: a rotation gives every node one new key, which survives a restart, and no node is lost.
// Method: three rotations of five nodes at 10 % packet loss, each followed by a restart of every node.
func TestKeysRotate(t *testing.T) {
	t.Parallel()
	bubble(t, 5, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		c.network.SetConditions(0.1, time.Millisecond)
		for range 3 {
			report, err := c.members["n2"].Keys(t.Context(), serfcmm.KeysRotate, "")
			c.network.SetConditions(0, time.Millisecond)
			c.rotated(report, err)
		}
		list, err := c.members["n5"].Keys(t.Context(), serfcmm.KeysList, "")
		if err != nil || !list.Complete || len(list.Nodes[0].Keys) != 1 {
			t.Errorf("list = %+v, %v", list, err)
		}
		for _, name := range c.names() {
			c.members[name].stop()
			c.start(name)
			c.formed(40*time.Second, c.names()...)
		}
	})
}

// Goal: the list of the keys does not wait out its limit for a node that gossip reports as down.
// Method: a list while n3 is down.
func TestKeysListAsksALostNodeOnce(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		c.members["n3"].stop()
		time.Sleep(10 * time.Second)
		began := time.Now()
		list, err := c.members["n1"].Keys(t.Context(), serfcmm.KeysList, "")
		if took := time.Since(began); took > 3*time.Second || !errors.Is(err, serfcmm.ErrIncomplete) || !list.Nodes[1].Answered || list.Nodes[2].Answered {
			t.Errorf("list with n3 down = %+v, %v after %v; want the other nodes after one query", list, err, took)
		}
	})
}

// Goal: an incomplete rotation excludes no node. The old key stays in use, the missing nodes are named, and
// the next rotation removes the remains.
// Method: rotations while n3 is down and during a partition, then one with all nodes.
func TestKeyRotationNeedsEveryNode(t *testing.T) {
	t.Parallel()
	bubble(t, 5, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		c.members["n3"].stop()
		time.Sleep(10 * time.Second)
		report, err := c.members["n1"].Keys(t.Context(), serfcmm.KeysRotate, "")
		if !errors.Is(err, serfcmm.ErrIncomplete) || report.Complete || report.Nodes[2].Answered || !report.Nodes[3].Answered {
			t.Fatalf("rotate with n3 down = %+v, %v; want it incomplete for want of n3", report, err)
		}
		c.wantProblem("n1", "keys install is incomplete: n3 did not reply")
		c.start("n3")
		c.formed(40*time.Second, c.names()...)
		if !c.reaches("n3", "n1") || !c.reaches("n1", "n3") {
			t.Error("n3 is cut off by a rotation that it missed")
		}
		left, right := []string{host(0), host(1)}, []string{host(2), host(3), host(4)}
		c.network.Partition(left, right, true)
		if _, err := c.members["n5"].Keys(t.Context(), serfcmm.KeysRotate, ""); !errors.Is(err, serfcmm.ErrIncomplete) {
			t.Errorf("rotate during a partition = %v, want ErrIncomplete", err)
		}
		if _, err := c.members["n1"].Keys(t.Context(), serfcmm.KeysRotate, ""); !errors.Is(err, serfcmm.ErrIncomplete) {
			t.Errorf("rotate on the other side = %v, want ErrIncomplete", err)
		}
		c.network.Partition(left, right, false)
		c.formed(time.Minute, c.names()...)
		report, err = c.members["n1"].Keys(t.Context(), serfcmm.KeysRotate, "")
		c.rotated(report, err)
		if problems := c.members["n1"].Problems(); strings.Contains(strings.Join(problems, ""), "incomplete") {
			t.Errorf("problems after the rotation: %q", problems)
		}
	})
}

// Goal: single steps that would exclude a node are rejected.
// Method: use of an unknown key, removal of the key in use, an invalid key; then install, use and remove.
func TestKeyStepsAreChecked(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		n1, key := c.members["n1"], keyring.NewKey()
		for _, bad := range [][2]string{
			{serfcmm.KeysUse, key.String()},
			{serfcmm.KeysRemove, c.key.String()},
			{serfcmm.KeysInstall, "c2hvcnQ="},
			{serfcmm.KeysInstall, "not base64"},
			{"burn", ""},
		} {
			if report, err := n1.Keys(t.Context(), bad[0], bad[1]); err == nil {
				t.Errorf("%s %s = %+v, want an error", bad[0], bad[1], report)
			}
		}
		for _, good := range [][2]string{
			{serfcmm.KeysInstall, key.Text()},
			{serfcmm.KeysInstall, key.Text()},
			{serfcmm.KeysUse, key.String()},
			{serfcmm.KeysRemove, c.key.String()},
			{serfcmm.KeysRemove, c.key.String()},
		} {
			report, err := n1.Keys(t.Context(), good[0], good[1])
			if err != nil || !report.Complete {
				t.Fatalf("%s %s = %+v, %v", good[0], good[1], report, err)
			}
		}
		if got := c.ring("n3"); !slices.Equal(got, []string{key.String()}) {
			t.Errorf("n3 has %v, want %s", got, key)
		}
	})
}

// Goal: an unlisted node with the key cannot change keyrings. Method: it starts a rotation.
func TestUnlistedNodesCannotRotateKeys(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		unlisted := c.startUnlisted()
		time.Sleep(10 * time.Second)
		if report, err := unlisted.Keys(t.Context(), serfcmm.KeysRotate, ""); err == nil {
			t.Errorf("an unlisted node rotates: %+v", report)
		}
		for _, name := range c.names() {
			if got := c.ring(name); !slices.Equal(got, []string{c.key.String()}) {
				t.Errorf("%s has %v, want the old key alone", name, got)
			}
		}
	})
}

// Goal: ChangeKeyring changes the file and the keys in use of one node, and overwrites no edit.
// Method: the three steps of a rotation on each node; then plans that are invalid, and a file that a person has replaced.
func TestChangeKeyring(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		key, old := keyring.NewKey(), c.key.String()
		change := func(name string, want ...string) error {
			_, err := c.members[name].ChangeKeyring(key, func([]string, string) []string { return want })

			return err
		}
		for _, want := range [][]string{{old, key.String()}, {key.String(), old}, {key.String()}} {
			for _, name := range c.names() {
				c.must(change(name, want...))
				if got := c.ring(name); !slices.Equal(got, want) || !c.reaches("n1", "n3") || !c.reaches("n3", "n1") {
					t.Fatalf("%s has %v on disk, want %v, and that n1 and n3 reach each other", name, got, want)
				}
			}
		}
		for _, bad := range [][]string{nil, {old}, {key.String(), key.String()}} {
			if err := change("n1", bad...); !errors.Is(err, keyring.ErrKeyring) {
				t.Errorf("the plan %v: %v, want ErrKeyring", bad, err)
			}
		}
		edited := keyring.Ring{key, keyring.NewKey()}
		c.must(edited.Save(c.members["n1"].ring))
		if err := change("n1", key.String()); err == nil || !strings.Contains(err.Error(), "cssc reload") {
			t.Errorf("with an edited file: %v, want the advice to reload", err)
		}
		if got := c.ring("n1"); !slices.Equal(got, edited.Fingerprints()) {
			t.Errorf("the edited file has %v", got)
		}
	})
}

// Goal: a node that follows the cluster state lists its keys, but takes no change. Method: n1 rotates while n2 refuses.
func TestKeyCommandsCanBeRefused(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		c.members["n2"].RefuseKeyCommands(true)
		_, err := c.members["n1"].Keys(t.Context(), serfcmm.KeysRotate, "")
		if !errors.Is(err, serfcmm.ErrIncomplete) || !strings.Contains(err.Error(), "n2 follows the cluster state") || len(c.ring("n2")) != 1 {
			t.Errorf("rotate = %v, and n2 has %v; want it refused by n2", err, c.ring("n2"))
		}
		if list, err := c.members["n1"].Keys(t.Context(), serfcmm.KeysList, ""); err != nil || len(list.Nodes[1].Keys) != 1 {
			t.Errorf("list = %+v, %v", list, err)
		}
	})
}
