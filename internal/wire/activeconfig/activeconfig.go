// Package activeconfig gives the programs around the agent the configuration that the agent has loaded. The files in
// /etc/cssc are only input for the agent: an edit has no effect until the agent loads it.
package activeconfig

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
)

// Load returns the configuration that the agent has saved in runDir. Without one, as at boot, it reads the files in
// configDir, which the agent is about to load. Each group loads and saves its part by itself, and a removed one stays until it has stopped.
func Load(runDir, configDir string) (config.Config, error) {
	c, err := loadSaved(runDir)
	if err != nil {
		if c, err = config.LoadEarly(configDir); err != nil {
			return c, err
		}
	}
	for _, saved := range SavedGroups(runDir) {
		c.Groups = append(slices.DeleteFunc(c.Groups, func(own config.Config) bool { return own.Group == saved.Group }), saved)
	}

	return c, nil
}

// LoadMerged is Load with the entries of all groups.
func LoadMerged(runDir, configDir string) (config.Config, error) {
	c, err := Load(runDir, configDir)

	return c.Merged(), err
}

// SavedGroups returns the configurations of the groups that have started in this boot.
func SavedGroups(runDir string) []config.Config {
	entries, _ := os.ReadDir(filepath.Join(runDir, names.GroupsName)) // most nodes have none

	return lists.FilterMap(entries, func(entry os.DirEntry) (config.Config, bool) {
		saved, err := loadSaved(names.DirOf(entry.Name(), runDir))

		return saved, err == nil && saved.Group == entry.Name()
	})
}

func loadSaved(runDir string) (config.Config, error) {
	return store.New(store.Options{RunDir: runDir}).LoadConfig()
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
	list := serviceunit.List{Group: c.Group, IsWitness: !c.Levels.Eligible}
	for _, service := range c.NodeServices() {
		if service.Stopped {
			list.Stopped = append(list.Stopped, service.Unit)
		} else {
			list.Entries = append(list.Entries, serviceunit.Entry{Unit: service.Unit, Target: service.Target})
		}
	}

	return list
}

// Foreign returns serviceunit.List.Foreign for a group of the cluster.
func Foreign(cluster *config.Config, group string) map[string]string {
	foreign := map[string]string{}
	for _, other := range cluster.WithGroups() {
		for _, service := range other.Services {
			if other.Group != group {
				foreign[service.Unit] = other.Group
			}
		}
	}

	return foreign
}
