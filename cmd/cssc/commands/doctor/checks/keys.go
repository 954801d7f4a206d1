package checks

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// keys checks the keyring of this node, and that every node has the same keys.
func keys(f Facts) []Result {
	c := f.Config.Value
	if c.ClusterOfOne() {
		return []Result{pass("a cluster of one sends no messages")}
	}
	if c.Security.Keyring == "" {
		return []Result{warn("cluster traffic is not encrypted (insecure = true): any host that reaches the port can join and vote",
			"cssc keys generate, copy the file to every node, set [security] keyring")}
	}
	var results []Result
	switch {
	case !f.Keyring.ok() && !f.Root:
		results = append(results, skip("the keyring file", "only root may read it"))
	case !f.Keyring.ok():
		results = append(results, fail("the agent cannot start again: "+f.Keyring.Why,
			"fix the file: it must be identical on every node and have mode 0600"))
	default:
		results = append(results, pass("only the agent can read %s", c.Security.Keyring))
	}
	if !f.Keys.ok() {
		return append(results, skip("the keys of the other nodes", f.Keys.Why))
	}

	return append(results, sharedKeys(f.Keys.Value)...)
}

// sharedKeys finds nodes without the key in use, and incomplete key rotations.
func sharedKeys(all []levels.KeyView) []Result {
	var primaries, old []string
	var results []Result
	for _, key := range all {
		if key.Primary {
			primaries = append(primaries, key.Key)
			results = append(results, missingKey(all, key)...)
		} else {
			old = append(old, key.Key)
		}
	}
	switch {
	case len(primaries) > 1:
		results = append(results, warn("the nodes encrypt with different keys: "+strings.Join(primaries, ", ")+"; a key rotation is not complete",
			"complete it: cssc keys rotate"))
	case len(old) > 0:
		do := []string{"complete it: cssc keys rotate; or:"}
		for _, key := range old {
			do = append(do, "cssc keys remove "+key)
		}
		results = append(results, warn("a key rotation is not complete: old keys are still accepted: "+strings.Join(old, ", "), do...))
	}
	if len(results) > 0 {
		return results
	}

	return []Result{pass("every node has the same key and no other")}
}

// missingKey reports the nodes that lack the key in use. A node that has no key at all has not answered and is skipped;
// the check "nodes" reports it.
func missingKey(all []levels.KeyView, key levels.KeyView) []Result {
	var lacking, silent []levels.NodeID
	for _, node := range key.Missing {
		if slices.ContainsFunc(all, func(other levels.KeyView) bool { return slices.Contains(other.Nodes, node) }) {
			lacking = append(lacking, node)
		} else {
			silent = append(silent, node)
		}
	}
	var results []Result
	if len(lacking) > 0 {
		results = append(results, fail(fmt.Sprintf("key %s is in use, but missing on: %s", key.Key, joined(lacking)),
			"complete the rotation: cssc keys rotate",
			"on a node that was absent during the rotation: copy the keyring file of another node, then run: systemctl restart cssc-agent"))
	}
	if len(silent) > 0 {
		results = append(results, skip("the keys of "+joined(silent), "no answer"))
	}

	return results
}

func joined(nodes []levels.NodeID) string { return diagnose.JoinNodes(nodes, ", ") }
