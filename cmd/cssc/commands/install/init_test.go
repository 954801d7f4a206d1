package install

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/setup"
)

func TestInitRefusesBadInput(t *testing.T) {
	t.Parallel()
	m := newTestMachine(t)
	busy, self := listenOnLoopback(t).Addr().String(), " n2="+m.address
	for line, pattern := range map[string]string{
		"init":                                  `name of the cluster is missing\nhint: example`,
		"init" + self:                           `name of the cluster is missing`,
		"init web":                              `NODE=ADDRESS is missing`,
		"init web n1" + self:                    `"n1" is not NODE=ADDRESS`,
		"init web n1=192.0.2.1/24" + self:       `without a prefix length`,
		"init web n2=127.0.0.2" + self:          `n2 is listed twice`,
		"init web n1=" + m.address + self:       `n1 and n2 have the same address`,
		"init web --witness n3" + self:          `--voting-only n3: no such node`,
		"init web n1=127.0.0.256" + self:        `"127.0.0.256" is neither an IP address nor a host name`,
		"init web n1=127.0.0.2 --port 0" + self: `port "0" is not a number`,
		"init web --two-node available" + self:  `exactly two nodes`,
		"init web --two-node available --witness n1 n1=127.0.0.2" + self: `neither is voting-only`,
		"init web --two-node yes n1=127.0.0.2" + self:                    `want available or hold`,
		"init web --two-node fence n1=127.0.0.2" + self:                  `needs a fence device first.*without --two-node.*two-nodes.md`,
		`init we"b` + self: `"we\\"b" is not a name`,
	} {
		m.expectNoChange(cli.Usage, line, pattern)
	}
	for line, pattern := range map[string]string{
		"init web n1=127.0.0.2":                         `is called n2, and no listed node has that name\nhint: list it as n2=ADDRESS`,
		"init web --voting-only n2 n1=127.0.0.2" + self: `n2 is voting-only`,
		"init web n1=127.0.0.2:1" + self:                `only the first listed node.*run this command on n1`,
		"init web n2=" + busy:                           `another program uses the port.*--port PORT`,
		"init web n2=localhost":                         `localhost resolves to .*other machines cannot reach`,
		"init web n1=" + busy + self:                    `n1 already listens.*run on n1: cssc token`,
	} {
		m.expectNoChange(cli.Refused, line, pattern)
	}
	m.write("etc/cssc.toml", "[cluster]\nname = \"old\"\n")
	m.expectNoChange(cli.Refused, "init web"+self, `does not fit the settings.*cssc apply`)
	m.expectNoChange(cli.OK, "init old --dry-run --json"+self, `"changed": true`)
	m.state.LoadState = "masked"
	m.expectNoChange(cli.Refused, "init old"+self, `systemctl unmask`)
	m.sys.machine.IsRoot = false
	m.expectNoChange(cli.Refused, "init old"+self, `only root.*sudo cssc init`)
}

func TestInitOfAnAvailablePair(t *testing.T) {
	t.Parallel()
	m := newTestMachine(t)
	line := "init web --dry-run --two-node available n2=" + m.address + " n1=127.0.0.2:1"
	m.expectNoChange(cli.OK, line, `the only voter until others join\n$`)
	m.write("etc/cssc.toml", "[mastership]\nrequire_stopped = true\n")
	m.expectNoChange(cli.Refused, line, `require_stopped forbids.*without --two-node`)
}

func TestInitNamesTheAddressAsTheNextStep(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	a := &cli.App{Out: &out, Size: func() (int, int) { return 0, 0 }}
	if err := showInit(a, setup.InitResult{NeedsAddress: true}, false); err != nil || !strings.Contains(out.String(), "cssc address add") {
		t.Errorf("got %q, %v; want the command that adds an address", out.String(), err)
	}
}

func TestInitOnAMember(t *testing.T) {
	t.Parallel()
	m := newTestMachine(t)
	m.makeMember(7)
	nodes := " n2=" + m.address + " n1=127.0.0.2 --port 7950"
	m.expectNoChange(cli.OK, "init web --dry-run"+nodes, `^enable cssc-agent.service\nstart cssc-agent.service\nwarning: two nodes`)
	m.expectNoChange(cli.OK, "init web --dry-run"+nodes, `two-nodes.md \(package cssc-doc\)\n[^\n]*"available"[^\n]*\n[^\n]*witness[^\n]*\n[^\n]*"fence"[^\n]*\n$`)
	m.expectNoChange(cli.OK, "init web --dry-run --two-node hold"+nodes, `two-nodes.md \(package cssc-doc\)\n$`)
	m.expectNoChange(cli.Refused, "init web --two-node available"+nodes, `exists already, with two_node = "hold".*cssc apply cluster.toml`)
	for _, other := range []string{"db" + nodes, "web n3=127.0.0.3" + nodes, "web --witness n1" + nodes} {
		m.expectNoChange(cli.Refused, "init "+other, `n2 is already a member of the cluster web.*cssc node add`)
	}
	m.write("etc/cssc.toml", "[[node]\n")
	m.expectNoChange(cli.Refused, "init web"+nodes, `cssc.toml:1.*cssc verify`)
}

func TestTokenPrintsTheJoinLine(t *testing.T) {
	t.Parallel()
	m := newTestMachine(t)
	m.expectNoChange(cli.Refused, "token", `not in a cluster.*cssc init`)
	m.makeMember(7)
	for address, want := range map[string]string{"192.0.2.2": "192.0.2.2", "n2:7950": "n2:7950", "[2001:db8::2]:7950": `'\[2001:db8::2\]:7950'`} {
		m.write("etc/cssc.toml", strings.Replace(m.file, m.address, address, 1))
		line := m.expect(cli.OK, "token", `^cssc join `+want+` --token cssc1_\w+\n$`)
		if strings.HasSuffix(address, ":7950") != strings.Contains(line, m.token()) {
			t.Errorf("%s: the token in %q has the wrong port or keys", address, line)
		}
	}
	m.write("etc/cssc.toml", strings.Replace(m.file, "keyring =", "insecure = true #", 1))
	m.expect(cli.OK, "token --json", `"token": "",\s+"command": "cssc join \S+ --keyring ''"`)
}
