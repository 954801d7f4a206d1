// Package configchange works out what a new configuration means for a node. The feature applying plans with it, and configuring then acts
// on the same answers.
package configchange

import (
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
)

// PollInterval separates the looks at a node or a group for which a change waits.
const PollInterval = 100 * time.Millisecond

// byHand is the author of a configuration that no apply has written.
const byHand = "loaded by hand on all reachable nodes"

// Preview is what the installation of a text would do on this node.
type Preview struct {
	Next config.Config
	// Generation is the one that the node has installed.
	Generation uint64
	// IsActive means that the node has the text in its file and has loaded it.
	IsActive bool
	// Edit is the digest of an edited file that the text would replace.
	Edit string
	// GroupLags means that a group has not loaded the active configuration.
	GroupLags bool
}

// NeedsRestart reports whether the agent must restart to load the next configuration.
func NeedsRestart(now, next *config.Config) bool {
	return now.ClusterOfOne() && !next.ClusterOfOne() ||
		!next.ClusterOfOne() && (now.Security.Keyring != next.Security.Keyring || now.Security.Insecure != next.Security.Insecure)
}

// Adopted describes an active configuration for the cluster state.
func Adopted(c *config.Config) agreed.Configuration {
	described := DescribeFile(SharedFile(c), c)
	described.By = byHand
	described.IsAdopted = true

	return described
}

// DescribeFile describes a shared text and its configuration for the cluster state.
func DescribeFile(shared string, c *config.Config) agreed.Configuration {
	addresses := map[levels.NodeID][]string{}
	for _, node := range WithoutUnlisted(*c).Nodes {
		addresses[node.Name] = []string{node.Address}
	}
	described := agreed.Configuration{Text: shared, Digest: config.SharedDigest(shared), At: time.Now().UTC(), Addresses: addresses}
	if len(c.Groups) > 0 {
		described.Groups = GroupHashes(c)
		described.Owners = c.Owners()
	}

	return described
}

// WithoutUnlisted removes the nodes that are only kept because they still have a vote.
func WithoutUnlisted(c config.Config) config.Config {
	c.Nodes = lists.Without(c.Nodes, func(node config.Node) bool { return node.Unlisted })
	if c.Witness.Unlisted {
		c.Witness = config.Witness{}
	}

	return c
}

// SharedFile returns the text of the active cssc.toml without [local].
func SharedFile(c *config.Config) string {
	shared, _ := config.SplitLocal(c.Main)

	return shared
}
