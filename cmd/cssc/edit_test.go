package main

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/names"
	"github.com/cssc-ha/cssc/internal/tomltext"
	"github.com/cssc-ha/cssc/levels"
)

func TestEditLeavesDropInsAlone(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path := filepath.Join(dir, "conf.d", "web.toml")
	err := errors.Join(os.Mkdir(filepath.Dir(path), 0o700), os.WriteFile(path, []byte("\ufeff[[address]]\r\nip = '192.0.2.100/24'"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	ip := netip.MustParseAddr("192.0.2.100")
	add := func(role string) configEdit {
		edit := addressEdit("address add", ip)
		edit.change = (&addressOptions{ip: ip, bits: 24, role: role}).put

		return edit
	}
	if text, err := add("master").edited("# agreed\n", readDropIns(dir)); err != nil || text.String() != "# agreed\n" {
		t.Errorf("adding what the drop-in has: %q, %v; want no change", text, err)
	}
	for _, edit := range []configEdit{add("vice"), addressEdit("address remove", ip)} {
		_, err := edit.edited("", readDropIns(dir))
		if code, _ := classify(err); code != exitRefused || !strings.Contains(err.Error(), path) {
			t.Errorf("%s: %v; want a refusal that names the drop-in", edit.action, err)
		}
	}
}

func TestAddressTakesTheLengthOfItsNetwork(t *testing.T) {
	t.Parallel()
	interfaces := func() ([]config.Interface, error) {
		return []config.Interface{
			{Name: "eth0", Addresses: []netip.Prefix{netip.MustParsePrefix("10.0.0.1/8"), netip.MustParsePrefix("10.1.1.7/32")}},
			{Name: "eth1", Addresses: []netip.Prefix{netip.MustParsePrefix("10.1.1.1/25")}},
		}, nil
	}
	for _, c := range [][3]string{{"10.1.1.7", "", "10.1.1.7/25"}, {"10.1.1.7", "eth0", "10.1.1.7/8"}, {"192.0.2.1", "", "invalid Prefix"}} {
		got, err := (&addressOptions{ip: netip.MustParseAddr(c[0]), link: c[1], localInterfaces: interfaces}).localNetwork()
		if got.String() != c[2] || got.IsValid() != (err == nil) {
			t.Errorf("%s on %q: %s, %v; want %s", c[0], c[1], got, err, c[2])
		}
	}
}

// TestReviewOfANodeRemoval runs on n1. Each letter of a cluster is a voter: M is the master, + runs, and - is unreachable.
func TestReviewOfANodeRemoval(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		cluster string
		node    levels.NodeID
		want    string
	}{
		{cluster: "M+++", node: "n4"},
		{cluster: "M++-", node: "n3"},
		{cluster: "M+", node: "n2"},
		{cluster: "M++", node: "n3", want: "only n1 n2 will vote"},
		{cluster: "M+-", node: "n3", want: "only n1 n2 will vote"},
		{cluster: "+M+", node: "n2", want: "it is the master"},
		{cluster: "+M+", node: "n1", want: "cannot remove itself"},
		{cluster: "M", node: "n1", want: "only node"},
	} {
		status, text := &levels.Status{Voters: len(c.cluster)}, ""
		status.Node = "n1"
		for i, state := range c.cluster {
			name := levels.NodeID(fmt.Sprint("n", i+1))
			status.Nodes = append(status.Nodes, levels.NodeView{Node: name, Vote: true, Alive: state != '-'})
			if state == 'M' {
				status.Master = name
			}
			if name != c.node {
				text += fmt.Sprintf("[[node]]\nname = %q\n", name)
			}
		}
		document, _ := tomltext.Parse(text)
		warnings, err := nodeRemoval(c.node).review(status, document)
		got := strings.Join(warnings[:max(len(warnings)-1, 0)], "") // the last one is about the key
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestRefusalOfAnEditNamesNoPosition(t *testing.T) {
	t.Parallel()
	cause := fmt.Errorf("apply: n1: %w: %s:12:1: address[2].ip: it is the broadcast address", levels.ErrInvalid, names.ConfigFile)
	err := configChange{action: "address add", source: "192.0.2.255", isEdit: true}.refusal(cause)
	want := fmt.Sprintf("address add 192.0.2.255: n1: %v: it is the broadcast address", levels.ErrInvalid)
	if err.Error() != want || !errors.Is(err, levels.ErrInvalid) {
		t.Errorf("got %q, want %q", err, want)
	}
}

func TestEditAsksOnlyBeforeADisruption(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]bool{
		"service nginx.service is added": false, "warning: check nginx was not tried on n2": false, "warning: address 192.0.2.7 is removed": true,
	} {
		planned := &plannedChange{plan: levels.ConfigPlan{Steps: []levels.ConfigStep{oldStep(line)}}}
		if got := needsConfirmation(planned); got != want {
			t.Errorf("%q: asks %v, want %v", line, got, want)
		}
	}
}
