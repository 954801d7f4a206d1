package keepalived

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/move/keepalivedconf"
)

// supplied is the answer of a node's agent. script is its /bin/chk.
func supplied(t *testing.T, node, text, script string) Source {
	t.Helper()
	disk := memory{fstest.MapFS{relative(DefaultFile): {Data: []byte(text)}, "bin/chk": {Data: []byte(script)}}}
	conf, err := keepalivedconf.NewFiles(disk).Read(DefaultFile, node)
	if err != nil {
		t.Fatal(err)
	}

	return Source{Node: node, Path: DefaultFile, Supply: keepalivedconf.Supply{Config: conf, ScriptUser: "root"}}
}

func TestFilesOfTheAgents(t *testing.T) {
	t.Parallel()
	const (
		sh      = "#!/bin/sh\n"
		secured = "global_defs { enable_script_security }\n"
		voter   = "[[node]]\nname = \"n3\"\naddress = \"192.0.2.3\"\neligible = false\n"
	)
	checked, off := probeScript()+web(tracked), Source{Node: "n2", Supply: keepalivedconf.Supply{Problem: "it is off"}}
	first := supplied(t, "n1", web(), "")
	for name, c := range map[string]struct {
		more    string
		sources []Source
		want    []string
	}{
		"address of one file": {"", []Source{first, supplied(t, "n2", web()+second(), "")}, []string{
			"192.0.2.101/24", "differs: n2:/etc/keepalived/keepalived.conf:6: instance api is not in all files", "!lost:",
		}},
		"script of each node": {"", []Source{supplied(t, "n1", checked, sh), supplied(t, "n2", checked, "true")}, []string{
			"fault:   n2:…/bin/chk does not begin with #!", "!fault:   n1:",
		}},
		"same fault in both": {"", []Source{supplied(t, "n1", web("state X"), ""), supplied(t, "n2", web("state X"), "")}, []string{
			"fault:   n1:…takes BACKUP (in 2 places)", "!fault:   n2:",
		}},
		"secured scripts without a user": {"", []Source{supplied(t, "n1", secured+checked+second("notify /bin/chk"), sh)}, []string{
			"fault: …:2: /bin/chk never runs: enable_script_security…script_user", "![[check]]", "![[hook]]", "!lost:",
		}},
		"secured scripts with a user": {"", []Source{
			supplied(t, "n1", secured+probeScript("user root")+web(tracked, "notify /bin/chk root"), sh),
		}, []string{"[[check]]", "[[hook]]", "!fault:"}},
		"check without a weight": {"", []Source{supplied(t, "n1", checked, sh)}, []string{
			"differs: …keepalived removes the addresses",
		}},
		"no file":   {"", []Source{first, {Node: "n2"}}, []string{oneIP, "differs: n2 has no file"}},
		"no answer": {"", []Source{first, off}, []string{oneIP, "todo:    the file of n2 is not compared: it is off", "!has no file"}},
		"voter":     {voter, []Source{first, supplied(t, "n3", web(), "")}, []string{"n3 only votes", "!lost:"}},
		"address of a voter": {voter, []Source{first, supplied(t, "n3", second(), "")}, []string{
			"lost: …192.0.2.101/24 is only in the file of n3",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			result, err := translate(memory{}, baseOf(t, cluster+c.more), c.sources)
			if err != nil {
				t.Fatal(err)
			}
			expect(t, result.Text+result.Brief(), c.want...)
		})
	}
}

func TestBriefVerdictOfAnOrdinaryPair(t *testing.T) {
	t.Parallel()
	file := "global_defs { enable_script_security\nvrrp_garp_interval 0 }\n" + probeScript("weight -60")
	result, err := run(baseOf(t, cluster), file+web(tracked, "priority 150"), file+web(tracked))
	if err != nil {
		t.Fatal(err)
	}
	expect(t, result.Brief(), "!same:", "differs: …preemption: …clients then wait", "!fails on all nodes",
		"!after a boot", "--all", "translated completely")
	expect(t, result.Verdict(), "same:", "differs: after a boot of all nodes", "!--all")
}

func TestWordsThatLoseNothing(t *testing.T) {
	t.Parallel()
	const routes = "virtual_routes {\n10.0.0.0/8 via 192.0.2.9 dev pub\n172.16.0.0/12 dev pub\n}"
	check(t, importer.Base{}, []example{
		one("definitions", "static_routes { }\ntrack_file f { file /f }\nglobal_defs { snmp_socket a }\n"+web("notify_deleted /bin/x"), "!lost:"),
		one("tracked file", "track_file f { file /f }\n"+web("track_file { f }"), "lost:    n1.conf:5: track_file"),
		one("length of a peer", web("unicast_src_ip 192.0.2.1/24", "unicast_peer { 192.0.2.2/24 }"), `"192.0.2.1"`, `"192.0.2.2"`, "!fault:"),
		one("owner alone", probeScript("weight 2")+web(tracked, "priority 255"), "minor = true", "priority 255 ignores weights"),
		one("name of a virtual MAC", web("use_vmac pub", routes, "track_interface { pub }")+strings.Replace(second(), "/24", "/24 dev pub", 1),
			`routes = ["10.0.0.0/8 via 192.0.2.9", "172.16.0.0/12 dev eth0"]`, `!"pub"`, "!lost:",
			"101/24\"\ninterface = \"eth0\"\nmac = \"00:00:5e:00:01:33\""),
		one("no address", "vrrp_instance a { virtual_router_id 1 }", "todo: …no instance has an address"),
		one("rule of a virtual MAC", web("use_vmac", "virtual_rules { iif vrrp.51 table 7 }"), "lost: …no rule can select"),
	})
}
