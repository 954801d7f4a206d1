package config

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/levels"
)

// fingerprintChars is the number of hash characters for each setting in a fingerprint. A
// fingerprint must fit into a gossip tag.
const fingerprintChars = 2

// setting is one setting that must be equal on all nodes, with its name in the file.
type setting struct {
	name  string
	value string
	// derived reports that the default follows from the lease.
	derived bool
	// unset reports that no file has the setting. It is then not in the hash, so that the hash is equal to that of
	// a version which does not know the setting.
	unset bool
}

const leaseKey = "mastership.lease"

// settings returns the settings that must be equal on every node before a node may get a role. The
// order of the nodes is one of them, because it ranks the candidates. New settings must be added at
// the end, so that fingerprints of two versions remain comparable.
func settings(c *Config) []setting {
	m := c.Mastership
	list := []setting{
		{name: "cluster.name", value: c.Levels.Cluster},
		{name: "cluster.gate_vice", value: fmt.Sprint(c.Levels.GateVice)},
		{name: "node.name", value: nodeSettings(c, func(n Node) any { return n.Name }) + c.Witness.ID},
		{name: "node.address", value: nodeSettings(c, func(n Node) any { return n.AddressesText() })},
		{name: "node.eligible", value: nodeSettings(c, func(n Node) any { return n.Eligible })},
		{name: "node.vote", value: nodeSettings(c, func(n Node) any { return n.Vote })},
		{name: leaseKey, value: m.Lease.String()},
		{name: "mastership.clock_error_permille", value: fmt.Sprint(m.ClockErrorPermille)},
		{name: "mastership.restart_grace", value: m.RestartGrace.String()},
		{name: "mastership.formation_timeout", value: m.FormationTimeout.String()},
		{name: "mastership.two_node", value: m.TwoNode},
		{name: "mastership.self_fence", value: m.SelfFence},
		{name: "mastership.renew_every", value: m.RenewEvery.String(), derived: true},
		{name: "mastership.cease_after", value: m.CeaseAfter.String(), derived: true},
		{name: "mastership.kill_margin", value: m.KillMargin.String(), derived: true},
		{name: "mastership.stagger", value: m.Stagger.String(), derived: true},
		{name: "mastership.flap_limit", value: fmt.Sprint(m.FlapLimit)},
		{name: "mastership.flap_window", value: m.FlapWindow.String()},
	}
	for _, sequence := range levels.Sequences() {
		list = append(list, setting{
			name: "sequence." + sequence.String() + ".levels", value: fmt.Sprint(c.Levels.Sequences[sequence].LevelRange.Top),
		})
	}

	return append(list,
		setting{name: "address", value: fmt.Sprint(c.Addresses), unset: len(c.Addresses) == 0},
		setting{name: "resource", value: resourceSettings(c), unset: len(c.Resources) == 0},
		setting{name: "check", value: checkSettings(c), unset: len(c.Checks) == 0},
		setting{name: "service", value: fmt.Sprint(sortedServices(c.Services)) + c.Routing.hashed(), unset: len(c.Services) == 0},
		setting{name: "mastership.require_stopped", value: fmt.Sprint(m.RequireStopped), unset: !m.RequireStopped},
		setting{name: "fence", value: fenceSettings(c), unset: len(c.Fences) == 0})
}

// resourceSettings returns the resources in the form that released versions hash. A key that they do not know counts only
// if it is set.
func resourceSettings(c *Config) string {
	entries := make([]string, len(c.Resources))
	for i, r := range c.Resources {
		entries[i] = fmt.Sprintf("{%v %v %v %v %v %v %v %v %v}",
			r.Name, r.Agent, r.Target, r.Parameters, r.StartTimeout, r.StopTimeout, r.MonitorTimeout, r.MonitorInterval, r.MonitorDepth)
		if r.SecretsFile != "" {
			entries[i] += fmt.Sprintf("secrets_file=%q", r.SecretsFile)
		}
		if r.Data != "" {
			entries[i] += "data=" + r.Data
		}
	}

	return fmt.Sprint(entries)
}

// nodeSettings returns one key of all [[node]] entries in their order. The witness counts as one, so that a fingerprint keeps
// its length, which nodes compare.
func nodeSettings(c *Config, key func(Node) any) string {
	var text strings.Builder
	for _, node := range c.NodesAndWitness() {
		fmt.Fprintf(&text, "%q\n", fmt.Sprint(key(node)))
	}

	return text.String()
}

// agreementHash returns Hash and Fingerprint. Only the hash decides whether two nodes agree; the
// short fingerprint may miss a difference.
func agreementHash(c *Config) (hash, fingerprint string) {
	sum := sha256.New()
	var marks strings.Builder
	for _, s := range settings(c) {
		if !s.unset {
			_, _ = fmt.Fprintf(sum, "%s %q\n", s.name, s.value)
		}
		mark := sha256.Sum256([]byte(s.value))
		marks.WriteString(base64.RawURLEncoding.EncodeToString(mark[:])[:fingerprintChars])
	}

	return hex.EncodeToString(sum.Sum(nil))[:16], marks.String()
}

// Differences returns the names of the settings in which two fingerprints differ, in the order of
// cssc.toml(5). Settings that follow from a different lease are left out. If the fingerprints have
// different lengths, the result includes "the version of cssc".
func Differences(a, b string) []string {
	var names []string
	for i, s := range settings(&Config{}) {
		from := i * fingerprintChars
		to := (i + 1) * fingerprintChars
		if len(a) < to || len(b) < to {
			break
		}
		if a[from:to] != b[from:to] && (!s.derived || !slices.Contains(names, leaseKey)) {
			names = append(names, s.name)
		}
	}
	if len(a) != len(b) {
		names = append(names, "the version of cssc")
	}

	return names
}
