package config

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// witnessIDLength is the number of hexadecimal digits of Witness.ID.
const witnessIDLength = 16

// Witness is the [[witness]] entry: a cssc-witness, which votes without being a node. The zero value means none.
type Witness struct {
	Name levels.NodeID
	// Address is host:port.
	Address string
	// ID names this cluster at the witness, and goes into its key. It is no secret.
	ID string
	// Unlisted reports that the witness is no longer in the file but still votes.
	Unlisted bool `json:",omitempty"`
}

// IsListed reports whether the files have the entry.
func (w Witness) IsListed() bool { return w.Name != "" && !w.Unlisted }

// NodesAndWitness returns the nodes, and the witness as one that votes and is not eligible. The caller must not change the result.
func (c Config) NodesAndWitness() []Node {
	if c.Witness.Name == "" {
		return c.Nodes
	}

	return append(slices.Clip(c.Nodes), Node{Name: c.Witness.Name, Address: c.Witness.Address, Vote: true, Unlisted: c.Witness.Unlisted})
}

// witness reads a [[witness]] entry.
func (r *reader) witness(t *table) {
	const create = advice.CreateWitness
	var w Witness
	for _, key := range []string{"name", "address", "id"} {
		t.require(key, create)
	}
	r.name(t, "name", (*string)(&w.Name))
	if text := ""; t.text("address", &text) {
		var err error
		if w.Address, err = hostPort(withWitnessPort(text)); err != nil {
			t.problem("address", "%q is not an address: %v; want a host or host:port", text, err)
		}
	}
	if t.text("id", &w.ID) && (len(w.ID) != witnessIDLength || strings.Trim(w.ID, "0123456789abcdef") != "") {
		t.problem("id", "want %d hexadecimal digits in lower case; %s", witnessIDLength, create)
	}
	if r.config.Witness.Name != "" {
		t.tooMany("name", "a cluster has at most one witness, and %q is listed at %s:%d; remove one",
			r.config.Witness.Name, r.witnessPlace.File, r.witnessPlace.Line)

		return
	}
	r.config.Witness = w
	r.witnessPlace = t.position("name")
}

func withWitnessPort(address string) string {
	host := strings.TrimSuffix(strings.TrimPrefix(address, "["), "]")
	if _, err := netip.ParseAddr(host); err != nil && strings.Contains(address, ":") {
		return address
	}

	return net.JoinHostPort(host, strconv.Itoa(names.WitnessPort))
}

func (r *reader) checkWitness() {
	const remove = advice.RemoveWitness
	c := &r.config
	switch _, isNode := r.nodes[c.Witness.Name]; {
	case c.Witness.Name == "":
	case isNode:
		r.relation(r.witnessPlace, "witness.name", "%q is the name of a node; give the witness another one", c.Witness.Name)
	case c.ClusterOfOne():
		r.relation(r.witnessPlace, "witness", "a witness needs at least two nodes, between which it decides%s", remove)
	case c.Security.Keyring == "":
		r.relation(r.witnessPlace, "witness", "a witness needs security.keyring, from which its key is derived%s", remove)
	case c.Mastership.TwoNode != TwoNodeHold:
		r.relation(r.witnessPlace, "witness", "mastership.two_node = %q is for two nodes without a witness; remove that key%s",
			c.Mastership.TwoNode, remove)
	}
}

func witnessChanges(from, to Witness) (lines []string) {
	if from.Name == to.Name && from.ID == to.ID {
		if from.Address != to.Address {
			lines = append(lines, fmt.Sprintf("witness %s: address %s → %s", to.Name, from.Address, to.Address))
		}

		return lines
	}
	if from.Name != "" {
		lines = append(lines, fmt.Sprintf("witness %s is removed", from.Name))
	}
	if to.Name != "" {
		lines = append(lines, fmt.Sprintf("witness %s is added: %s", to.Name, to.Address))
	}

	return lines
}
