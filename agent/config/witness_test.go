package config_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	firstOfPair  = "[local]\nnode = \"n1\"\n[security]\nkeyring = \"/etc/cssc/keyring\"\n[[node]]\nname = \"n1\"\naddress = \"192.0.2.1\"\n"
	pairOfNodes  = firstOfPair + "[[node]]\nname = \"n2\"\naddress = \"192.0.2.2\"\n"
	witnessEntry = "[[witness]]\nname = \"w\"\naddress = \"2001:db8::9\"\nid = \"0123456789abcdef\"\n"
)

func TestWitnessVotesAndIsNoNode(t *testing.T) {
	t.Parallel()
	without, _ := config.Check(t.TempDir(), pairOfNodes)
	c, err := config.Check(t.TempDir(), pairOfNodes+witnessEntry)
	if err != nil || len(c.Nodes) != 2 || len(c.Warnings) > 0 || c.Witness.Address != "[2001:db8::9]:7948" ||
		!slices.Contains(c.Election().Nodes, election.Node{ID: "w", Vote: true}) {
		t.Fatalf("got %+v with %v, %v", c.Witness, c.Warnings, err)
	}
	if c.Hash == without.Hash || len(c.Fingerprint) != len(without.Fingerprint) {
		t.Errorf("the fingerprints are %s and %s", c.Fingerprint, without.Fingerprint)
	}
	if got := config.Changes(c, without); !slices.Equal(got, []string{"witness w is removed"}) {
		t.Errorf("got the changes %q", got)
	}
	for _, votes := range []bool{true, false} {
		if kept := without.WithVoters(c, func(levels.NodeID) bool { return votes }).Witness; kept.Unlisted != votes || kept.IsListed() {
			t.Errorf("a removed witness, with a vote: %t: got %+v", votes, kept)
		}
	}
}

func TestInvalidWitnesses(t *testing.T) {
	t.Parallel()
	changed := func(from, to string) string { return strings.Replace(pairOfNodes+witnessEntry, from, to, 1) }
	for text, want := range map[string]string{
		firstOfPair + witnessEntry:                                              "needs at least two nodes",
		pairOfNodes + witnessEntry + witnessEntry:                               "at most one witness",
		pairOfNodes + witnessEntry + "[mastership]\ntwo_node = \"fence\"\n":     "for two nodes without a witness",
		pairOfNodes + witnessEntry + "[mastership]\ntwo_node = \"available\"\n": "for two nodes without a witness",
		changed(`"w"`, `"n2"`):                                                  "is the name of a node",
		changed(`keyring = "/etc/cssc/keyring"`, "insecure = true"):             "needs security.keyring",
		changed("abcdef", "ABCDEF"):                                             "want 16 hexadecimal digits",
		changed("id = ", "# "):                                                  "cssc witness add NAME=ADDRESS",
		changed("2001:db8::9", "nas:0"):                                         "is not an address",
	} {
		if _, err := config.Check(t.TempDir(), text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q for\n%s", err, want, text)
		}
	}
}
