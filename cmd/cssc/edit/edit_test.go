package edit

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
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
	add := func(role string) Edit {
		e, options := addressEdit("address add", []netip.Addr{ip}), addressOptions{ip: ip, bits: 24, role: role}
		e.change = func(text *tomltext.Document, _ []int) error { return options.put(text) }

		return e
	}
	if text, err := add("master").Apply("# agreed\n", ReadDropIns(dir)); err != nil || text.String() != "# agreed\n" {
		t.Errorf("adding what the drop-in has: %q, %v; want no change", text, err)
	}
	for _, e := range []Edit{add("vice"), addressEdit("address remove", []netip.Addr{ip})} {
		_, err := e.Apply("", ReadDropIns(dir))
		if code, _ := cli.Classify(err); code != cli.Refused || !strings.Contains(err.Error(), path) {
			t.Errorf("%s: %v; want a refusal that names the drop-in", e.Action, err)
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
		warnings, err := RemoveNode(c.node, false).Review(status, document)
		got := strings.Join(warnings, "")
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestNodeRemovalTakesItsFenceDevices(t *testing.T) {
	const kept = "[[node]]\nname = \"n1\"\n\n[[fence]]\nnode = \"n1\"\n"
	text, err := tomltext.Parse(kept + "\n[[fence]]\nnode = \"n2\"\n[fence.options]\nip = \"b\"\n\n[[node]]\nname = \"n2\"\n\n[[fence]]\nnode = \"n2\"\n")
	if err == nil {
		err = RemoveNode("n2", false).change(text, []int{1})
	}
	if err != nil || strings.TrimSpace(text.String()) != strings.TrimSpace(kept) {
		t.Errorf("got %v and\n%s\nwant\n%s", err, text, kept)
	}
}

func TestNodeAddChangesFurtherAddressesOnlyIfGiven(t *testing.T) {
	t.Parallel()
	const entry, more = "[[node]]\nname = \"n1\"\naddress = \"192.0.2.1\"\n", "more_addresses = [\"203.0.113.1\"]\n"
	for addresses, want := range map[string]string{
		"192.0.2.1":                  more,
		"192.0.2.1,203.0.113.1:7946": more,
		"192.0.2.1,":                 "",
		"192.0.2.1,,2001:db8::1":     "more_addresses = [\"\", \"2001:db8::1\"]\n",
	} {
		text, err := tomltext.Parse(entry + more)
		if err == nil {
			err = nodeOptions{name: "n1", address: addresses}.put(text, []int{0})
		}
		if err != nil || text.String() != entry+want {
			t.Errorf("%s: got\n%s%v", addresses, text, err)
		}
	}
}
