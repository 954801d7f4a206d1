//go:build integration

package random_test

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/internal/settings"
	"github.com/cssc-ha/cssc/integration/lab"
)

// settingsPerChange is the number of keys that one step changes.
const settingsPerChange = 8

// needsAllNodes reports whether a node that misses a change of the key cannot catch up on its own, or disagrees on who may have
// an address. Such keys change only in a complete cluster.
func needsAllNodes(key string) bool {
	return slices.Contains([]string{"cluster.name", "node.address", "node.eligible", "node.vote", "address.role", "address.fallback"}, key)
}

// file returns cssc.toml with the settings, for the listed nodes.
func (r *randomChanges) file(s settings.Choice) string {
	return s.Text(strings.Split(harness.Names(r.Members()), ", ")) + harness.AddressText
}

// configure writes the current configuration to a node that is off.
func (r *randomChanges) configure(node *lab.Node) {
	node.WriteFile(r.T, "/etc/cssc/cssc.toml", r.file(r.settings))
}

// shareFile writes the current configuration to a file that all nodes see, and returns its path there.
func (r *randomChanges) shareFile() string {
	if err := os.WriteFile(filepath.Join(r.Shared(), "cssc.toml"), []byte(r.file(r.settings)), 0o600); err != nil {
		r.T.Fatal(err)
	}

	return "/lab/cssc.toml"
}

// someKeys returns up to count of the keys in random order.
func (r *randomChanges) someKeys(values map[string]string, count int) []string {
	keys := slices.Sorted(maps.Keys(values))
	r.Random.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })

	return keys[:min(count, len(keys))]
}

// drawAll changes the keys and describes the changes.
func (r *randomChanges) drawAll(s settings.Choice, keys []string) string {
	var changes []string
	for _, key := range keys {
		if s.Draw(r.T, r.Random, key) {
			changes = append(changes, key+"="+s[key])
		}
	}

	return strings.Join(changes, " ")
}

// changeSettings changes some keys. Each key has its turn before any has a second one.
func (r *randomChanges) changeSettings() {
	if len(r.unchanged) == 0 {
		r.unchanged = settings.Values()
	}
	keys := r.someKeys(r.unchanged, settingsPerChange)
	maps.DeleteFunc(r.unchanged, func(key, _ string) bool { return slices.Contains(keys, key) })
	if slices.ContainsFunc(keys, needsAllNodes) {
		r.addAll()
		r.waitWhole()
		r.Fault("apply %s", r.drawAll(r.settings, keys))
		r.waitFiles()
		r.WaitRoles()
	} else {
		r.tryApply(keys)
	}
	if node := r.bootedTarget(); node != nil && slices.ContainsFunc(keys, func(key string) bool { return strings.HasPrefix(key, "local.") }) {
		node.WriteFile(r.T, "/etc/cssc/conf.d/local.toml", "[local]\n"+strings.ReplaceAll(r.settings.Table("local"), "HOST", node.Name))
		r.try(node, "cssc", "reload")
	}
}

// changeTiming changes the lease twice and isolates a node while the promises of the former leases still hold.
func (r *randomChanges) changeTiming() {
	for range 2 {
		r.tryApply(append(r.someKeys(settings.MastershipValues(), 2), []string{"mastership.profile", "mastership.lease"}[r.Random.IntN(2)]))
	}
	if node := r.target(); node != nil {
		r.isolate(node)
		r.SleepLeases(1)
	}
}

// tryApply changes keys in the middle of other faults, where cssc apply may fail. waitWhole repeats it.
func (r *randomChanges) tryApply(keys []string) {
	if node := r.bootedTarget(); node != nil {
		r.Fault("apply %s", r.drawAll(r.settings, keys))
		r.try(node, "cssc", "apply", r.shareFile(), "--yes")
	}
}

// resetSettings restores the keys that the removal of nodes relies on, the failback, which moves a settled master,
// and the lease, which sets the pace of the test.
func (r *randomChanges) resetSettings() {
	for _, key := range []string{
		"node.eligible", "node.vote", "mastership.self_fence", "mastership.profile", "mastership.lease", "mastership.cease_after",
		"mastership.failback",
	} {
		r.settings[key] = ""
	}
}

// editConfig edits or breaks cssc.toml on one node and reloads systemd. The agent reads the file if a later step restarts it.
func (r *randomChanges) editConfig() {
	node := r.bootedTarget()
	if node == nil {
		return
	}
	var restore func()
	switch r.Random.IntN(3) {
	case 0:
		r.Fault("cssc.toml of %s is broken", node.Name)
		restore = node.BreakConfig(r.T)
	case 1:
		r.Fault("cssc.toml of %s loses its addresses and resources", node.Name)
		restore = node.EditConfig(r.T, func(text string) string { return strings.Split(text, "[[address]]")[0] })
	default:
		edited := maps.Clone(r.settings)
		keys := slices.DeleteFunc(r.someKeys(settings.Values(), settingsPerChange), needsAllNodes)
		r.Fault("cssc.toml of %s is edited: %s", node.Name, r.drawAll(edited, keys))
		restore = node.EditConfig(r.T, func(string) string { return r.file(edited) })
	}
	r.lasting = append(r.lasting, lastingFault{node: node, end: func() {
		restore()
		r.try(node, "cssc", "reload")
	}})
}
