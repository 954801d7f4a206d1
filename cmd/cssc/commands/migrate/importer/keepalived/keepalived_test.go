package keepalived

import (
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"net/textproto"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
)

// memory has files by their paths without the leading slash.
type memory struct{ files fstest.MapFS }

func relative(path string) string { return strings.TrimPrefix(path, "/") }

func (m memory) Open(path string) (fs.File, error)     { return m.files.Open(relative(path)) }
func (m memory) Stat(path string) (fs.FileInfo, error) { return m.files.Stat(relative(path)) }
func (m memory) Glob(pattern string) ([]string, error) { return m.files.Glob(relative(pattern)) }

// run translates the texts as the files of n1, n2 and so on. "-- NAME --" on a line begins another file.
func run(base importer.Base, texts ...string) (importer.Result, error) {
	files, marker := fstest.MapFS{}, regexp.MustCompile(`(?m)^-- (\S+) --\n`)
	var sources []Source
	for i, text := range texts {
		node := fmt.Sprintf("n%d", i+1)
		sources = append(sources, Source{Node: node, Path: node + ".conf"})
		names := append([][]string{{"", node + ".conf"}}, marker.FindAllStringSubmatch(text, -1)...)
		for n, part := range marker.Split(text, -1)[:len(names)] {
			files[names[n][1]] = &fstest.MapFile{Data: []byte(part)}
		}
	}

	return translate(memory{files}, base, sources)
}

// outcome returns the configuration and the verdict, or the error.
func outcome(base importer.Base, texts ...string) string {
	result, err := run(base, texts...)
	if err != nil {
		return "error: " + err.Error()
	}

	return result.Text + result.Verdict()
}

// expect looks for each text in the output, and for the absence of those that begin with "!". In a text, "…" is any part of a line.
func expect(t *testing.T, got string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		text, isAbsent := strings.CutPrefix(text, "!")
		if regexp.MustCompile(strings.ReplaceAll(regexp.QuoteMeta(text), "…", ".*")).MatchString(got) == isAbsent {
			t.Errorf("want %q to be there: %v; got:\n%s", text, !isAbsent, got)
		}
	}
}

// web returns an instance on the first line, with more lines in it.
func web(lines ...string) string {
	return "vrrp_instance web { interface eth0\nvirtual_router_id 51\nvirtual_ipaddress { 192.0.2.100/24 }\n" + strings.Join(lines, "\n") + "\n}\n"
}

func second(lines ...string) string {
	return strings.NewReplacer("web", "api", "51", "52", ".100", ".101").Replace(web(lines...))
}

func probeScript(lines ...string) string {
	return "vrrp_script chk {\nscript \"/bin/chk -q\"\n" + strings.Join(lines, "\n") + "\n}\n"
}

const (
	tracked = "track_script { chk }"
	oneIP   = `ip = "192.0.2.100/24"`
)

type example struct {
	name  string
	files []string
	want  []string
}

func one(name, file string, want ...string) example { return example{name, []string{file}, want} }

func two(name, first, other string, want ...string) example {
	return example{name, []string{first, other}, want}
}

func check(t *testing.T, base importer.Base, examples []example) {
	t.Helper()
	for _, e := range examples {
		t.Run(e.name, func(t *testing.T) {
			t.Parallel()
			expect(t, outcome(base, e.files...), e.want...)
		})
	}
}

func syntaxExamples() []example {
	return []example{
		one("braces", "vrrp_instance web\n{\ninterface eth0\nvirtual_router_id 5\nvirtual_ipaddress\n{192.0.2.100/24}}", oneIP, "!fault:"),
		one("comments", "! a\n# b {\n"+web(`notify_master "/bin/x a#b" # }`, "nopreempt! c"), `["/bin/x", "a#b"]`, "!failback", "!fault:"),
		one("no last brace", strings.TrimSuffix(web(), "}\n"), oneIP, "fault:   n1.conf:1: …lacks its }", "!lost:"),
		one("CRLF", strings.ReplaceAll(web(), "\n", "\r\n"), oneIP, "!fault:"),
		one("byte-order mark", "\ufeff"+web(), oneIP, "fault:   n1.conf:1: …byte-order mark"),
		one("Latin-1 comment", "# caf\xe9\n"+web(), oneIP),
		one("variables", "$NET=192.0.2\n$MORE= \\\nnopreempt \\\nuse_vmac\n"+web("$MORE", "virtual_ipaddress { ${NET}.7/24 }"),
			"192.0.2.7/24", "mac = ", "!failback"),
		one("loops", web("virtual_ipaddress {", "~SEQ(A, 1, 2, 3) ~LST({B, C}, {7, 24}, {8, 25}) 10.${A}.0.${B}/${C}", "~SEQx(H, 10, 10) fd00::$H", "}"),
			`"10.1.0.7/24", "10.1.0.8/25", "10.3.0.7/24", "10.3.0.8/25", "fd00::a/128"`),
		one("conditions", web("@a priority 90", "@^a priority 110", "@b unicast_src_ip 192.0.2.2"),
			"name = \"b\"\naddress = \"192.0.2.2\"\n\n# from n1.conf\n[[node]]\nname = \"a\""),
		one("includes", "include d/*.{conf,cfg}\ninclude none/*\n-- d/a.conf --\n"+web("include inner")+"-- d/inner --\nnopreempt\n-- d/.b.conf --\n}",
			"d/a.conf:3: the master has", "!failback", "todo:    n1.conf:2: include none/* adds nothing"),
		two("shared include", web("include role")+"-- role --\npriority 150\n", web("include role"), "todo:    n2.conf:4: n1.conf also includes role"),
		two("name of the node", web(`notify_master "/bin/x ${_INSTANCE}"`), web(`notify_master "/bin/x ${_INSTANCE}"`),
			`["/bin/x", "n1"]`, `["/bin/x", "n2"]`, "!lost:"),
		one("unknown keyword", web("priorty 5"), oneIP, `fault:   n1.conf:4: keepalived does not know "priorty"`),
		one("unknown block", web("track_scripts { a }", "nopreempt"), "takes its } for the end", `lost:    n1.conf:5: "nopreempt"`, "failback"),
		one("quotes", probeScript(`script "/bin/x 'a b' \x41 '{{.State}}'"`)+web(tracked), `["/bin/x", "a b", "A", "{{.State}}"]`),
		one("no quotes", probeScript("script /bin/x arg")+web(tracked), `["/bin/x"]`, "drops the arguments"),
		one("shell", probeScript(`script "/bin/x | grep y"`)+web(tracked), `["/bin/x", "|", "grep", "y"]`, "starts no shell"),
	}
}

func TestSyntax(t *testing.T) {
	t.Parallel()
	check(t, importer.Base{}, syntaxExamples())
}

func badExamples() []example {
	return []example{
		one("Jinja", web("priority {{ prio }}"), "error: n1.conf:4: this template was never rendered"),
		one("Jinja in quotes", web(`notify "{{ path }}"`), "error: n1.conf:4: this template"),
		one("ERB", "<% if x %>\n"+web(), "error: n1.conf:1: this template"),
		one("envsubst", web("interface ${NIC}"), "error: n1.conf:4: …never rendered"),
		one("sed", web("virtual_ipaddress {", "@VIP@ dev eth0", "}"), "error: n1.conf:5: …placeholder"),
		one("missing include", "\ninclude gone.conf", "error: n1.conf:2: include gone.conf: no such file"),
		one("circle", "include a\n-- a --\n\ninclude n1.conf\n", "error: a:2: include n1.conf: the file includes itself"),
		one("open brace", "\nvrrp_instance web {\ntrack_script { a }\n"+second(), `error: n1.conf:2: the block of "vrrp_instance" is not closed`),
		one("extra brace", web()+"}", "error: n1.conf:6: this } closes no block"),
		one("deep braces", strings.Repeat("a {\n", 1000), "error: n1.conf:33: "),
		one("open quote", web(`auth_pass "hunter2`), "error: n1.conf:4: a quotation mark", "!hunter2"),
		one("binary", "a\nb\x00", "error: n1.conf:2: a NUL byte"),
		one("long line", strings.Repeat("a", 5000), "error: n1.conf:1: the line has more"),
		one("variable in itself", "$B=x${B}\n$B", "error: n1.conf:2: …contains itself"),
		one("endless loops", "~SEQ(A, 999) ~SEQ(B, 999) ~SEQ(C, 999) x", "error: n1.conf:1: the configuration exceeds"),
		one("step of zero", "~SEQ(A, 1, 0, 9) x", "error: n1.conf:1: ~SEQ: the step"),
		one("brace bomb", "include "+strings.Repeat("{a,b}", 40), "error: n1.conf:1: …too many names"),
		one("environment", web("interface ${_ENV NIC}"), "error: n1.conf:4: only the running keepalived"),
		one("empty", "", "error: n1.conf: there is no vrrp_instance"),
	}
}

func TestBadInput(t *testing.T) {
	t.Parallel()
	check(t, importer.Base{}, badExamples())
}

func TestHugeFileIsNotRead(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "huge.conf")
	if err := os.WriteFile(path, []byte("a\nb\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(path, 100<<20); err != nil {
		t.Fatal(err)
	}
	_, err := Translate(importer.Base{}, Source{Path: path})
	expect(t, fmt.Sprint(err), "huge.conf:3: the configuration exceeds 4 MiB")
}

func weightExamples() []example {
	pair := func(name, weight, first, other string, want ...string) example {
		return two(name, probeScript(weight)+web(tracked, first), probeScript(weight)+web(tracked, other), want...)
	}
	const never, left = "fault:   n1.conf:8: script chk can never move the address", "![[check]]"
	const kept = "keepalived = true\ncounts = false"
	more := "vrrp_script b {\nscript /bin/b\nweight -6\n}\n" + probeScript("weight -6")

	return []example{
		pair("none", "", "priority 150", "nopreempt", "minor = false", "fall = 1", `user = "root"`, "same:    n1.conf:8: script chk"),
		pair("negative", "weight -51", "priority 150", "", "minor = true", "same:    n1.conf:8: script chk", "flap_limit = 0"),
		pair("positive", "weight 2", "priority 101", "", "minor = true", "same:    n1.conf:8: script chk"),
		pair("tie after a failure", "weight -50", "priority 150", "", never, "n1 at priority 100, which is not below the 100 of n2", kept),
		pair("both at the ceiling", "weight 100", "priority 254", "priority 254", never, kept, "!failback"),
		pair("both at the floor", "weight -200", "priority 2", "priority 1", never, kept),
		pair("nopreempt", "weight -60", "priority 150\nnopreempt", "nopreempt", never, "n2 has nopreempt", kept),
		pair("nopreempt on the first", "weight -60", "priority 150\nnopreempt", "", "minor = true", "differs: n1.conf:8: …n1 has nopreempt"),
		two("program that only looks", probeScript("script pidof", "weight -1")+web(tracked, "priority 150"),
			probeScript("script pidof", "weight -1")+web(tracked), "it is left out", left),
		pair("equal priorities", "weight -1", "", "", "minor = true", "!failback"),
		pair("owner", "weight -200", "priority 255", "", "priority 255 ignores weights", kept),
		pair("reverse", "weight 20 reverse\nfall 3", "priority 110", "", `"! \"$@\"", "not", "/bin/chk", "-q"]`, "rise = 3"),
		two("only together", more+web("track_script { chk\nb }", "priority 110"), more+web("track_script { chk\nb }"),
			"minor = true", "its failure alone does not always"),
		one("one file", probeScript("weight -9")+web("track_script { chk weight -5 }"), "minor = true", "differ by less than 5"),
		one("one file with nopreempt", probeScript("weight -9")+web(tracked, "nopreempt"), "minor = true", "if all nodes have nopreempt"),
		one("sync group", probeScript("weight -9")+web(tracked)+"vrrp_sync_group g { group { web } }", never, left),
		one("weight of a sync group", probeScript("weight -9")+web()+"vrrp_sync_group g { group { web }\n"+tracked+"}", "minor = true"),
		one("not tracked", probeScript()+web(), "fault:   n1.conf:1: script chk never runs", left),
		one("defined too late", web(tracked)+probeScript(), "fault:   n1.conf:4: …defined after its use", left, "!no instance tracks"),
		one("own interface", web("track_interface { eth0 weight -5 }"), "ignores the weight of interface eth0", left),
		one("not defined", web(tracked), "tracked but not defined"),
	}
}

func TestWeights(t *testing.T) {
	t.Parallel()
	check(t, importer.Base{}, weightExamples())
}

func featureExamples() []example {
	const mail = "global_defs {\nnotification_email { \"Ops <ops@example.org>\" }\nsmtp_server ::1 2525\n}\n"

	return []example{
		one("addresses", web("virtual_ipaddress {\n192.0.2.101/24\n10.0.0.1 dev eth1 label eth1:a\nfe80::1/64\n}"),
			`ips = ["192.0.2.100/24", "192.0.2.101/24"]`, "ip = \"10.0.0.1/32\"\ninterface = \"eth1\"\nlabel = \"eth1:a\"",
			"lost:    n1.conf:7: address fe80::1/64"),
		one("virtual MAC", web("use_vmac")+second("use_vmac x 02:00:00:00:07"), `"00:00:5e:00:01:33"`, `"02:00:00:00:07:34"`),
		two("other interface", web(), strings.Replace(web(), "eth0", "ens3", 1), "!interface =", "the interfaces of the nodes differ"),
		one("routing", web("virtual_routes {\n10.0.0.0/8 gw 192.0.2.9 no_track\n10.1.0.0/16 via 192.0.2.8 or 192.0.2.9\n}",
			"virtual_rules {\nfrom 10.0.0.1 table 1\nfrom 10.0.0.2 table 2\n}"),
			`routes = ["10.0.0.0/8 gw 192.0.2.9"]`, `rules = ["from 10.0.0.2 table 2", "from 10.0.0.1 table 1"]`, "lost:    n1.conf:6: "),
		one("interfaces", web("track_interface {\neth0\neth1\neth2 weight -5\n}"), `!link = "eth0"`, "link = \"eth1\"\n\n", "\"eth2\"\nminor = true"),
		one("own interface", strings.Replace(web(), "/24", "/24 dev eth1", 1), `link = "eth0"`),
		one("process", "vrrp_track_process p { process my.d }\nvrrp_track_process q { process a b\nquorum 2 }\n"+web("track_process { p\nq }"),
			`["pgrep", "-x", "--", "my\\.d"]`, `pgrep -c -f '^a b$'…-ge 2`),
		one("preempt_delay", web("preempt_delay 7.5"), `failback = "7.5s"`),
		one("state MASTER", web("state MASTER", "nopreempt", "preempt_delay 9"), `failback = "3s"`, "nopreempt has no effect"),
		one("peers", web("priority 50", "unicast_src_ip 192.0.2.1", "unicast_peer { 192.0.2.2\n192.0.2.3 }"),
			"\"192.0.2.2\"\n\n# from n1.conf\n[[node]]\nname = \"n1\"\naddress = \"192.0.2.1\"", `"192.0.2.3"`, "!two_node", "needs a majority"),
		two("peers of two files", web("unicast_peer { 192.0.2.2 }"), web("unicast_peer { 192.0.2.1 }", "priority 101"),
			"\"n2\"\naddress = \"192.0.2.2\"\n\n# from n1.conf", `two_node = "available"`, "!fill in"),
		one("sync group", web("priority 150")+second()+"vrrp_sync_group g { group { web\napi }\nnotify /bin/n }",
			"!vice\"", `stop = ["/bin/n", "GROUP", "g", "STOP", "0"]`),
		two("other ID", web(), web("virtual_router_id 9"), "both nodes take the address"),
		two("notify", web(`notify "/bin/n x" app`, "notify_stop /bin/s"), web(`notify "/bin/n x" app`, "notify_stop /bin/s", "priority 90"),
			"node = \"n2\"\nuser = \"app\"\nkeepalived = true\n"+`master = ["/bin/n", "x", "INSTANCE", "web", "MASTER", "90"]`, "notify_stop…of all nodes"),
		one("notify without quotes", web("notify_master /bin/n MASTER"), "![[hook]]", "notify_master never runs"),
		one("mail", mail+web("smtp_alert"), "[[alert]]", `"smtp://[::1]:2525"`, "\"--mail-rcpt\",\n  \"ops@example.org\""),
		one("no mail", mail+web(), "![[alert]]", "no mail is sent"),
		one("passwords", web("authentication { auth_pass hunter2 }", "auth_pass hunter2"), "!hunter2"),
		one("script that stops keepalived", probeScript()+web(tracked)+"-- bin/chk --\npidof nginx || systemctl stop keepalived\n",
			"keepalived = true", "stand_in = \"keepalived\"\ninterval = \"250ms\"\nrise = 12", "!lost:"),
		one("script that asks systemd", probeScript()+web(tracked)+"-- bin/chk --\nsystemctl -q is-active keepalived && killall keepalived\n",
			"lost:    n1.conf:1: the script asks systemd"),
		one("program that only looks", probeScript(`script "killall -0 nginx"`)+web(tracked), "!keepalived = true", "!stand_in"),
		one("program that looks for keepalived", probeScript(`script "pgrep keepalived"`)+web(tracked), "keepalived = true", "stand_in"),
		one("script that reloads keepalived", web(`notify_master "/bin/systemctl reload keepalived"`), "lost:    n1.conf:4: …reloads it"),
		two("users of a script", probeScript()+web(tracked), "global_defs { script_user app }\n"+probeScript()+web(tracked),
			"differs: n2.conf:2: script chk runs as root on all nodes, and no longer as app on n2"),
		one("redirection", probeScript(`script "</dev/tcp/127.0.0.1/80"`)+web(tracked), `"-c", "</dev/tcp/127.0.0.1/80"]`, "!lost:"),
		one("script without #!", probeScript()+web(tracked)+"-- bin/chk --\ntrue\n", "fault:   n1.conf:1: /bin/chk does not begin with #!"),
		one("script with #!", probeScript()+web(tracked)+"-- bin/chk --\n#!/bin/sh\n", "!fault:"),
	}
}

func groupExamples() []example {
	const high, up, route = "priority 150", "notify_master /bin/up", "virtual_routes { 10.0.0.0/8 via 192.0.2.9 }"
	const flat, balancer = "![[group]]", "virtual_server 192.0.2.100 80 { }"
	many := func(count int) string {
		return fmt.Sprintf("$ONE= \\\nvrrp_instance V${N} { \\\ninterface eth${N} \\\nvirtual_router_id ${N} \\\n"+
			"virtual_ipaddress { 10.0.${N}.1/24 } \\\n}\n~SEQ(N, 1, %d) $ONE\n", count)
	}

	return []example{
		two("opposite nodes", probeScript()+web(high, tracked)+second(up, tracked), probeScript()+web(tracked)+second(high, up, tracked),
			"[[group]]\nname = \"api\"\nprefer = \"n2\"\nfailback = \"3s\"\n", "\"192.0.2.101/24\"\ninterface = \"eth0\"\ngroup = \"api\"",
			"[\"/bin/up\"]\ngroup = \"api\"", `name = "chk-2"`, "once for each group",
			"rise = 12\ngroup = \"default\"\n\n", "rise = 12\ngroup = \"api\"",
			`two_node = "available"`, "!vice", "translated completely"),
		two("no preemption", web(high)+second("nopreempt"), web()+second(high, "nopreempt"), "\"n2\"\nfailback = \"0s\""),
		two("the same reasons to move", web(high)+second(high), web()+second(), flat, "always moves together"),
		one("one file", web("state MASTER")+second(), `prefer = "node2"`, "seems to prefer"),
		one("other tracks", probeScript()+web(tracked)+second(), `group = "api"`, "!prefer =", "!chk-2", "translated completely"),
		one("name of a sync group", web()+second()+"vrrp_sync_group Default { group { api } }", `group = "group-default"`),
		one("routes", web(high)+second(route), "192.0.2.9\"]\ngroup = \"api\"", "translated completely"),
		one("routes of both", web(high, route)+second(route), flat, "only one group can have routes"),
		one("one MAC", web(high, "use_vmac v")+second("interface v"), flat, "no group of its own: the MAC"),
		one("no address", web(high)+"vrrp_instance b { virtual_router_id 9 }", flat, "instance b has no address"),
		one("16 groups", many(17), `group = "v17"`),
		one("17 groups", many(18), flat, "more than 16 groups"),
		one("other tracks beside IPVS", probeScript()+web(tracked)+second()+balancer, flat, "lost: …track different things"),
		two("opposite nodes beside IPVS", web(high)+second(up)+balancer, web()+second(high, up)+balancer, flat,
			"\"192.0.2.101/24\"\ninterface = \"eth0\"\nrole = \"vice\"\nfallback = true", `address = "192.0.2.101"`, "translated completely",
			"differs: n2.conf:…gone for about 3 s", "no group of its own: …virtual_server"),
		{"a third node", []string{web(high) + second(), web() + second("priority 120"), web() + second(high)}, []string{
			`prefer = "n3"`, "follows the order of the nodes", "translated completely",
		}},
	}
}

func TestGroups(t *testing.T) {
	t.Parallel()
	check(t, importer.Base{}, groupExamples())
	for more, reason := range map[string]string{
		"[mastership]\nself_fence = \"reboot\"\n": "a cluster with mastership.self_fence",
		"[[address]]\nip = \"192.0.2.101/24\"\n":  "the cluster has 192.0.2.101/24 in the default group",
	} {
		expect(t, outcome(baseOf(t, cluster+more), web("priority 150")+second()), "![[group]]", "no group of its own: "+reason)
	}
}

func TestFeatures(t *testing.T) {
	t.Parallel()
	check(t, importer.Base{}, featureExamples())
}

func TestAddressIsTheSourceAsWithKeepalived(t *testing.T) {
	t.Parallel()
	base := importer.Base{Interfaces: []config.Interface{{Name: "eth0", Addresses: []netip.Prefix{netip.MustParsePrefix("192.0.2.200/24")}}}}
	for line, want := range map[string]bool{
		"192.0.2.9/24": false, "192.0.2.9/25": true, "192.0.2.9": false, "203.0.113.9/25": false,
		"2001:db8::9/64": true, "2001:db8::9/64 preferred_lft 0": false, "2001:db8::9": false, "2001:db8::9 preferred_lft forever": true,
	} {
		if got := outcome(base, web("virtual_ipaddress_excluded {", line, "}")); strings.Contains(got, "source = true") != want {
			t.Errorf("%s: got\n%s\nwant the key source: %v", line, got, want)
		}
	}
}

func TestCommandsAreOnlyInTheConfiguration(t *testing.T) {
	t.Parallel()
	result, err := run(importer.Base{}, probeScript(`script "mysqladmin -phunter2 ping | x"`)+web(tracked, `notify_master "x hunter3"`))
	if err != nil {
		t.Fatal(err)
	}
	expect(t, result.Text, "-phunter2", "hunter3")
	expect(t, result.Verdict(), "!hunter", "!lost:")
}

func baseOf(t *testing.T, text string) importer.Base {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "cssc.toml"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	base, err := importer.ReadBase(dir)
	if err != nil {
		t.Fatal(err)
	}

	return base
}

const cluster = "# ours\n[security]\ninsecure = true\n[local]\nnode = \"n1\"\n" +
	"[[node]]\nname = \"n1\"\naddress = \"192.0.2.1\"\n[[node]]\nname = \"n2\"\naddress = \"192.0.2.2\"\n"

func TestClusterIsExtended(t *testing.T) {
	t.Parallel()
	check(t, baseOf(t, cluster), []example{
		two("same order", web("priority 101"), web(), "# ours", oneIP, "agrees with the priorities", `two_node = "available"`, "!todo"),
		two("other order", web(), web("priority 101"), "!lost:", "\"n2\"\naddress = \"192.0.2.2\"\n[[node]]\nname = \"n1\"\naddress"),
		two("the first instance prefers n2", web()+second("priority 150"), web("priority 150")+second(), "\"web\"\nprefer = \"n2\"", "!lost:"),
		one("conditions", web("@n2 priority 200"), "the order of the priorities: n2, n1"),
		one("conditions of other nodes", web("@x priority 200"), "error: n1.conf: the conditional lines name"),
		{"unknown node", []string{web(), web(), web()}, []string{`error: n3.conf: "n3" is not a node`}},
		one("check of one node", probeScript(`script "curl http://192.0.2.1:80/"`)+web(tracked), "lost:    n1.conf:1: 192.0.2.1 is one node"),
		one("hook of one node", web(`notify_master "/bin/up n1"`), "lost:    n1.conf:4: n1 is one node"),
		one("route of one node", web("virtual_routes { 10.0.0.0/8 via 192.0.2.9 src 192.0.2.1 }"), "lost:    n1.conf:4: 192.0.2.1 is one node"),
		one("check of the address", probeScript(`script "/opt/n1/chk 192.0.2.100"`)+web(tracked), "!lost:"),
		two("the same node in all files", web(`notify_master "/bin/up n1"`), web(`notify_master "/bin/up n1"`), "!lost:"),
		one("address of a node", web("virtual_ipaddress { 192.0.2.2/24 }"), oneIP, "lost:    n1.conf:4: address 192.0.2.2/24"),
	})
	expect(t, outcome(baseOf(t, strings.NewReplacer("n1", "n2", "n2", "n1").Replace(cluster)), web()), "differs: …that of n2 decides it")
	const inline = `node = [{ name = "n1", address = "192.0.2.1" }, { name = "n2", address = "192.0.2.2" }]` +
		"\nlocal.node = \"n1\"\nsecurity.insecure = true\n"
	expect(t, outcome(baseOf(t, inline), web(), web("priority 101")), "lost:    n2.conf:4: the priorities prefer n2 to n1")
	expect(t, outcome(baseOf(t, cluster+"[mastership]\ntwo_node = \"hold\"\n"), web()), "a lost master is not replaced", `!= "available"`+"\n")
}

func TestSecondImportAddsNothing(t *testing.T) {
	t.Parallel()
	file := probeScript() + web(tracked, "notify /bin/n", "virtual_routes { 10.0.0.0/8 via 192.0.2.9 }") + second("priority 50", tracked)
	first, err := run(baseOf(t, cluster), file)
	if err != nil {
		t.Fatal(err)
	}
	if again, err := run(baseOf(t, first.Text), file); err != nil || again.Text != first.Text || !again.IsComplete() {
		t.Errorf("got %v and:\n%s%s\nwant:\n%s", err, again.Text, again.Verdict(), first.Text)
	}
}

func TestMailReachesTheServer(t *testing.T) {
	t.Parallel()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	received := make(chan string, 1)
	go func() { received <- receiveMail(listener) }()
	words := mail{server: listener.Addr().String(), sender: "lb@example.org", recipients: []string{"$(id) <ops@example.org>"}}.command()
	command := exec.CommandContext(t.Context(), words[0], words[1:]...) //nolint:gosec // the command is the subject of the test
	command.Env = []string{"PATH=" + os.Getenv("PATH"), "CSSC_CLUSTER=web", "CSSC_EVENT=test", "CSSC_TEXT=100%s `id`"}
	if output, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	expect(t, <-received, "MAIL FROM:<lb@example.org>", "RCPT TO:<ops@example.org>", "To: $(id) <ops@", "Subject: [web] test\n\n100%s `id`")
}

// receiveMail accepts one mail, and returns what the client has sent.
func receiveMail(listener net.Listener) (sent string) {
	raw, err := listener.Accept()
	if err != nil {
		return err.Error()
	}
	conn := textproto.NewConn(raw)
	defer func() { _ = conn.Close() }()
	for reply := "220 hello"; conn.PrintfLine("%s", reply) == nil; reply = "250 ok" {
		line, err := conn.ReadLine()
		if line == "DATA" && conn.PrintfLine("354 go on") == nil {
			body, _ := conn.ReadDotBytes()
			line = string(body)
		}
		if sent += line + "\n"; err != nil || line == "QUIT" {
			break
		}
	}

	return sent
}

func TestShellSyntaxStaysText(t *testing.T) {
	t.Parallel()
	const name = "a;$(id)`id`'\\\x1b[2J"
	result, err := run(importer.Base{}, strings.Replace(probeScript(), "chk", name, 1)+
		strings.Replace(web("notify /bin/n", "track_script { "+name+" }"), "web", name, 1))
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := config.Check(t.TempDir(), result.Text)
	if err != nil {
		t.Fatal(err)
	}
	if got := loaded.Hooks[0].Command["master"]; !slices.Equal(got, []string{"/bin/n", "INSTANCE", name, "MASTER", "100"}) {
		t.Errorf("the hook runs %q", got)
	}
	expect(t, result.Text+result.Verdict(), "!\x1b", `name = "a-id-id-2J"`)
}

// FuzzTranslate requires a valid configuration, or an error that names a file.
func FuzzTranslate(f *testing.F) {
	for _, e := range slices.Concat(syntaxExamples(), badExamples(), weightExamples(), featureExamples(), groupExamples()) {
		if len(e.files[0]) < 1000 && e.name != "endless loops" {
			f.Add(e.files[0], strings.Join(e.files[1:], ""))
		}
	}
	f.Fuzz(func(t *testing.T, first, other string) {
		texts := []string{first}
		if other != "" {
			texts = append(texts, other)
		}
		result, err := run(importer.Base{}, texts...)
		if err != nil {
			if strings.HasPrefix(err.Error(), "the translation is not") {
				t.Fatal(err)
			}

			return
		}
		if verdict := result.Verdict(); strings.Count(verdict, "\n") != len(result.Findings)+1 || strings.Contains(verdict+result.Text, "\x1b") {
			t.Fatalf("a text has escaped:\n%s%s", result.Text, verdict)
		}
	})
}

func TestManyAddressesAreAnnouncedAsKeepalivedDid(t *testing.T) {
	t.Parallel()
	six := web("virtual_ipaddress {", "192.0.2.101/24", "192.0.2.102/24", "192.0.2.103/24", "192.0.2.104/24", "192.0.2.105/24", "}")
	expect(t, outcome(importer.Base{}, web()), "!arp_rate")
	expect(t, outcome(importer.Base{}, "global_defs { vrrp_garp_interval 0 }\n"+six), "\narp_rate = 1000\n")
	expect(t, outcome(importer.Base{}, "global_defs { vrrp_garp_interval 0.1 }\n"+six), "!arp_rate = ", "raise limits.arp_rate")
}
