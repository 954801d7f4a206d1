// Package activeconfig gives the programs around the agent the configuration that the agent has loaded. The files in
// /etc/cssc are only input for the agent: an edit has no effect until the agent loads it.
package activeconfig

import (
	"crypto/sha256"
	"fmt"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/names"
	"github.com/cssc-ha/cssc/internal/serviceunit"
)

// Load returns the configuration that the agent has saved in runDir. Without one, as at boot, it reads the files in
// configDir, which the agent is about to load.
func Load(runDir, configDir string) (config.Config, error) {
	if saved, err := store.New(store.Options{RunDir: runDir}).LoadConfig(); err == nil {
		return saved, nil
	}

	return config.LoadEarly(configDir)
}

// Marker returns the name of an empty unit that cssc-generator writes for this configuration only. If systemd can load it,
// all generated units match the configuration.
func Marker(c *config.Config) string {
	// The same files give other units if the host gets its name late, or while an unlisted node still votes.
	sum := sha256.Sum256(fmt.Appendln(nil, c.Digest, c.Levels.Eligible, c.ClusterOfOne()))

	return names.ConfigPrefix + fmt.Sprintf("%x.target", sum[:8])
}

// NeedsGuard reports whether the node may hold a lease that ends, so that cssc-guard must run.
func NeedsGuard(c *config.Config) bool { return c.Levels.Eligible && !c.ClusterOfOne() }

// Services returns what the [[service]] entries attach on this node.
func Services(c *config.Config) serviceunit.List {
	list := serviceunit.List{IsWitness: !c.Levels.Eligible}
	for _, service := range c.NodeServices() {
		if service.Stopped {
			list.Stopped = append(list.Stopped, service.Unit)
		} else {
			list.Entries = append(list.Entries, serviceunit.Entry{Unit: service.Unit, Target: service.Target})
		}
	}

	return list
}
