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

// Goal: the list has the keys of every node, although queries are lost. Method: five nodes at 10 % packet loss.
func TestListKeys(t *testing.T) {
	t.Parallel()
	bubble(t, 5, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		c.network.SetConditions(0.1, time.Millisecond)
		list, err := c.members["n5"].ListKeys(t.Context())
		if err != nil || len(list.Nodes) != 5 {
			t.Fatalf("list = %+v, %v", list, err)
		}
		for _, holder := range list.Nodes {
			if !slices.Equal(holder.Keys, []string{c.key.String()}) {
				t.Errorf("%s lists %v, want %s", holder.Node, holder.Keys, c.key)
			}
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
		list, err := c.members["n1"].ListKeys(t.Context())
		if took := time.Since(began); took > 3*time.Second || !errors.Is(err, serfcmm.ErrIncomplete) || list.Nodes[1].Problem != "" || list.Nodes[2].Problem == "" {
			t.Errorf("list with n3 down = %+v, %v after %v; want the other nodes after one query", list, err, took)
		}
	})
}

// Goal: an unlisted node with the key learns no fingerprints. Method: it asks for the list.
func TestUnlistedNodesCannotListKeys(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		unlisted := c.startUnlisted()
		time.Sleep(10 * time.Second)
		list, err := unlisted.ListKeys(t.Context())
		if err == nil {
			t.Errorf("an unlisted node gets %+v", list)
		}
	})
}

// Goal: ChangeKeyring changes the file and the keys in use of one node, and overwrites no edit.
// Method: the three steps of a rotation on each node, and a restart; then plans that are invalid, and a file that a person has replaced.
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
		for _, name := range c.names() {
			c.members[name].stop()
			c.start(name)
			c.formed(40*time.Second, c.names()...)
		}
		if n1 := c.members["n1"]; !n1.HasKeys(keyring.Ring{key}) || n1.HasKeys(keyring.Ring{c.key}) || n1.HasKeys(keyring.Ring{c.key, key}) {
			t.Error("the keys in use do not match the file, or match another one")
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
