package pacemaker_test

import (
	"flag"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer/pacemaker"
)

var update = flag.Bool("update", false, "rewrite the golden files")

func readFile(tb testing.TB, path string) string {
	tb.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		tb.Fatal(err)
	}

	return string(data)
}

func translate(t *testing.T, text string, options pacemaker.Options) importer.Result {
	t.Helper()
	result, err := pacemaker.Translate("cib.xml", strings.NewReader(text), options)
	if err != nil {
		t.Fatal(err)
	}

	return result
}

// cib returns a CIB of three nodes. The resources are on line 2, the constraints on line 3, and the rest on line 4.
func cib(resources, constraints, rest string) string {
	return `<cib><configuration><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>` +
		"\n<resources>" + resources + "</resources>\n<constraints>" + constraints + "</constraints>\n" + rest + "</configuration></cib>"
}

func pairs(set string, words ...string) string {
	var b strings.Builder
	for _, word := range words {
		name, value, _ := strings.Cut(word, "=")
		fmt.Fprintf(&b, `<nvpair name="%s" value="%s"/>`, name, value)
	}

	return "<" + set + ">" + b.String() + "</" + set + ">"
}

func primitive(id, agent string, parameters ...string) string {
	parts := strings.Split(agent, ":")
	provider := ""
	if len(parts) == 3 {
		provider = ` provider="` + parts[1] + `"`
	}

	return fmt.Sprintf(`<primitive id="%s" class="%s"%s type="%s">%s</primitive>`,
		id, parts[0], provider, parts[len(parts)-1], pairs("instance_attributes", parameters...))
}

func unit(id string) string { return primitive(id, "systemd:"+id) }

func address(id, ip string) string {
	return primitive(id, "ocf:heartbeat:IPaddr2", "ip="+ip, "cidr_netmask=24")
}

func wrap(tag, id string, members ...string) string {
	return "<" + tag + ` id="` + id + `">` + strings.Join(members, "") + "</" + tag + ">"
}

func TestFileServerWithFenceDevices(t *testing.T) {
	t.Parallel()
	text := readFile(t, "testdata/nfs.xml")
	for _, spelling := range []string{text, "\uFEFF" + strings.ReplaceAll(text, "\n", "\r\n")} {
		result := translate(t, spelling, pacemaker.Options{SecretsDir: pacemaker.SecretsDir})
		shared, _ := config.SplitLocal(result.Text)
		got := strings.TrimSpace(shared) + "\n-- verdict --\n" + result.Verdict()
		for _, secret := range result.Secrets {
			got += "-- " + secret.Path + " --\n" + secret.Text
		}
		if *update {
			if err := os.WriteFile("testdata/nfs.txt", []byte(got), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if want := readFile(t, "testdata/nfs.txt"); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
}

type example struct {
	name, cib string
	// want are parts of the configuration and the verdict. Those that begin with "!" must not occur.
	want []string
}

func check(t *testing.T, options pacemaker.Options, examples []example) {
	t.Helper()
	for _, one := range examples {
		result := translate(t, one.cib, options)
		got := result.Text + result.Verdict()
		for _, want := range one.want {
			if part, isAbsent := strings.CutPrefix(want, "!"); strings.Contains(got, part) == isAbsent {
				t.Errorf("%s: got\n%s\nwant %q", one.name, got, want)
			}
		}
	}
}

func TestOrderAndColocation(t *testing.T) {
	t.Parallel()
	const set = `<resource_set id="s"><resource_ref id="b"/><resource_ref id="a"/></resource_set>`
	var many []string
	for i := range 13 {
		many = append(many, unit(fmt.Sprint("u", i)))
	}
	check(t, pacemaker.Options{}, []example{
		{
			"the default order needs no levels", cib(wrap("group", "g", unit("web"), address("ip", "192.0.2.9")), "", ""),
			[]string{"!level =", "translated completely"},
		},
		{
			"an address before its service", cib(wrap("group", "g", address("ip", "192.0.2.9"), unit("web")), "", ""),
			[]string{"ip = \"192.0.2.9/24\"\nlevel = 0\n", "unit = \"web.service\"\n\n"},
		},
		{
			"sets", cib(unit("a")+unit("b"), wrap("rsc_order", "o", set)+`<rsc_colocation id="c" score="INFINITY">`+set+`</rsc_colocation>`, ""),
			[]string{"unit = \"b.service\"\nlevel = 0\n", "translated completely"},
		},
		{
			"an order of stops", cib(unit("a")+unit("b"), `<rsc_order id="o" first="a" then="b" first-action="stop"/>`, ""),
			[]string{"unit = \"b.service\"\nlevel = 0\n"},
		},
		{
			"more levels than the default", cib(wrap("group", "g", many...), "", ""),
			[]string{"[sequence.demote]\nlevels = 11", "level = 11", "translated completely"},
		},
		{
			"a loop", cib(wrap("group", "g", unit("a"), unit("b")), `<rsc_order id="o" first="b" then="a"/>`, ""),
			[]string{"loop of order constraints", "![[service]]\n"},
		},
		{
			"an order alone", cib(unit("a")+unit("b"), `<rsc_order id="o" first="a" then="b"/>`, ""),
			[]string{"lost:    cib.xml:2: a and b can run on different nodes", `"a.service"`, `"b.service"`},
		},
		{
			"groups that avoid each other", cib(unit("a")+unit("b"), `<rsc_colocation id="c" rsc="b" with-rsc="a" score="-INFINITY"/>`, ""),
			[]string{"unit = \"b.service\"\nrole = \"vice\"", "translated completely"},
		},
		{
			"a clone", cib(wrap("clone", "c", unit("proxy"))+address("ip", "192.0.2.9"),
				`<rsc_colocation id="x" rsc="ip" with-rsc="c" score="INFINITY"/>`, ""),
			[]string{"unit = \"proxy.service\"\nrole = \"all\"", "translated completely"},
		},
		{
			"clones that follow an address", cib(wrap("clone", "d", unit("log"))+wrap("clone", "c", unit("proxy"))+address("ip", "192.0.2.9"),
				`<rsc_colocation id="y" rsc="d" with-rsc="c" score="INFINITY"/><rsc_colocation id="x" rsc="c" with-rsc="ip" score="INFINITY"/>`+
					`<rsc_order id="o" first="ip" then="c"/>`, ""),
			[]string{`!role = "all"`, "ip = \"192.0.2.9/24\"\nlevel = 0\n", "same:    cib.xml:3: o ", "translated completely"},
		},
		{
			"a clone after an address", cib(wrap("clone", "c", unit("proxy"))+address("ip", "192.0.2.9"),
				`<rsc_order id="o" first="ip" then="c"/>`, ""),
			[]string{`role = "all"`, "differs: cib.xml:3: o does not hold"},
		},
		{
			"a ban", cib(unit("a"), `<rsc_location id="l" rsc="a" node="n1" score="-INFINITY"/>`, ""),
			[]string{"address = \"n1\"\neligible = false", "!failback"},
		},
		{
			"a move by hand", cib(unit("a"), `<rsc_location id="cli-ban-a" rsc="a" node="n1" score="-INFINITY"/>`, ""),
			[]string{"fault:   cib.xml:3: cli-ban-a", "!eligible = false"},
		},
		{
			"stickiness outweighs a preference", cib(unit("a"), `<rsc_location id="l" rsc="a" node="n3" score="50"/>`,
				wrap("rsc_defaults", "d", pairs("meta_attributes", "resource-stickiness=100"))),
			[]string{"keyring\"\n\n[[node]]\nname = \"n3\"", "!failback"},
		},
	})
}

func TestLossesSayWhatToDoInstead(t *testing.T) {
	t.Parallel()
	promotable := pairs("meta_attributes", "promotable=true")
	check(t, pacemaker.Options{}, []example{
		{
			"PostgreSQL", cib(wrap("clone", "c", promotable, primitive("db", "ocf:heartbeat:pgsqlms"))+address("rw", "192.0.2.8")+
				address("ro", "192.0.2.9"), `<rsc_colocation id="x" rsc="rw" with-rsc="c" with-rsc-role="Promoted" score="INFINITY"/>`+
				`<rsc_colocation id="y" rsc="ro" with-rsc="c" with-rsc-role="Slave" score="INFINITY"/>`, ""),
			[]string{"cssc-postgresql", "192.0.2.8/24\"\n\n", "192.0.2.9/24\"\nrole = \"vice\"", "![[resource]]\n"},
		},
		{
			"no service without its DRBD", cib(wrap("master", "m", primitive("r0", "ocf:linbit:drbd"))+wrap("group", "g",
				primitive("fs", "ocf:heartbeat:Filesystem", "device=/dev/drbd0"), address("ip", "192.0.2.9"), unit("db")), "", ""),
			[]string{"see adopt in cssc-drbd(8)", `"db" (systemd:db) is left out: it needs "fs"`, "![[service]]\n", "![[resource]]\n"},
		},
		{
			"a disabled resource", cib(wrap("group", "g", pairs("meta_attributes", "target-role=Stopped"), unit("a")), "", ""),
			[]string{"disabled", "![[service]]\n"},
		},
		{"a ticket", cib(unit("a"), `<rsc_ticket id="t" rsc="a" ticket="site"/>`, ""), []string{"lost:    cib.xml:3: ", "![[service]]\n"}},
		{
			"a rule", cib(unit("a"), `<rsc_location id="l" rsc="a"><rule id="r" score="9"><date_expression id="d"/></rule></rsc_location>`, ""),
			[]string{"lost:    cib.xml:3: the rule r"},
		},
		{"a bundle", cib(wrap("bundle", "b", `<podman image="x"/>`), "", ""), []string{"no bundles; run the container by a systemd unit"}},
		{
			"IPVS", cib(primitive("ip", "ocf:heartbeat:IPaddr2", "ip=192.0.2.9", "lvs_support=true"), "", ""),
			[]string{"virtual_server", "is a guess"},
		},
		{
			"a shared disk", cib(primitive("fs", "ocf:heartbeat:Filesystem", "device=/dev/sdb")+primitive("sbd", "stonith:fence_sbd"), "", ""),
			[]string{"require_stopped = true", "SBD is not supported", "needs an operator"},
		},
		{"a ping without a rule", cib(primitive("p", "ocf:pacemaker:ping", "host_list=a"), "", ""), []string{"fault: ", "![[check]]\n"}},
		{
			"harmless words", cib(primitive("ip", "ocf:heartbeat:IPaddr2", "ip=192.0.2.9", "broadcast=192.0.2.255", "preferred_lft=forever",
				"unique_clone_address=true", "network_namespace="), "", `<acls><acl_role id="r"/></acls>`), []string{"translated completely"},
		},
		{"unknown parts", cib(strings.Replace(unit("a"), ">", ` color="red">`+pairs("meta_attributes", "mood=good"), 1), "<rsc_new rsc='a'/>",
			`<acls><acl_role id="r"/></acls><crm_config>`+pairs("cluster_property_set", "enable-acl=true")+"</crm_config>"), []string{
			"lost:    cib.xml:2: the attribute color of a", "lost:    cib.xml:2: mood of a",
			"lost:    cib.xml:3: <rsc_new>", "lost:    cib.xml:4: <acls>",
		}},
		{"shell syntax", cib(wrap("group", "g", primitive("$(reboot)", "ocf:heartbeat:Dummy"), unit("b"))+primitive("c", "systemd:x;reboot")+
			primitive("d", "ocf:..:`id`"), "", ""), []string{`cib.xml:2: "$(reboot)"`, "is not a unit name", "![[service]]\n", "![[resource]]\n"}},
		{
			"a value stays text", cib(primitive("a", "ocf:heartbeat:Dummy", "state=&quot;$(id)&#10;[x] {{.State}}"), "", ""),
			[]string{`{ state = "\"$(id)\n[x] {{.State}}" }`},
		},
	})
}

func TestFenceDevicesAreNeverGuessed(t *testing.T) {
	t.Parallel()
	strip := primitive("a", "stonith:fence_apc", "ip=a", "pcmk_host_map=n1:1")
	check(t, pacemaker.Options{}, []example{
		{"a board without its node", cib(primitive("f", "stonith:fence_ipmilan", "ip=a"), "", ""), []string{"pcmk_host_list", "![[fence]]\n"}},
		{"one plug for two nodes", cib(primitive("f", "stonith:fence_apc", "port=1", "pcmk_host_list=n1 n2"), "", ""), []string{"![[fence]]\n"}},
		{
			"a hypervisor", cib(primitive("f", "stonith:fence_virsh", "ip=a"), "", ""),
			[]string{`plug = "n1"`, `plug = "n3"`, "require_stopped = true"},
		},
		{"half of a level", cib(strip+primitive("b", "stonith:external/rackpdu"), "",
			wrap("fencing-topology", "t", `<fencing-level id="l" target="n1" index="1" devices="a,b"/>`)), []string{"![[fence]]\n"}},
		{"a level of which cssc refuses a device", cib(strip+primitive("b", "stonith:fence_apc", "pcmk_host_map=n1:1", "ip=a&#10;b"), "",
			wrap("fencing-topology", "t", `<fencing-level id="l" target="n1" index="1" devices="a,b"/>`)), []string{"![[fence]]\n"}},
		{
			"fencing is off", cib(strip, "", "<crm_config>"+pairs("cluster_property_set", "stonith-enabled=false")+"</crm_config>"),
			[]string{"fencing is off", "![[fence]]\n"},
		},
	})
}

func TestSecretsAreOnlyInTheirFiles(t *testing.T) {
	t.Parallel()
	text := cib(wrap("group", "g", primitive("db", "ocf:heartbeat:mysql", "test_passwd=hunter2"),
		primitive("fs", "ocf:heartbeat:Filesystem", "fstype=cifs", "options=user=a,password=hunter2"),
		primitive("web", "ocf:heartbeat:apache", "statusurl=http://a:hunter2@localhost/"), primitive("u", "systemd:u", "key=hunter2"))+
		primitive("f", "stonith:fence_virsh", "passwd=hunter2"), "", `<alerts><alert id="a"><recipient value="hunter2"/></alert></alerts>`)
	for dir, files := range map[string]int{"": 0, "/keys": 4} {
		result := translate(t, text, pacemaker.Options{SecretsDir: dir})
		if got := result.Text + result.Verdict(); strings.Contains(got, "hunter2") || strings.Contains(got, "--secrets") != (dir == "") {
			t.Errorf("with the directory %q: got\n%s\nwant no password, and the flag only if it is missing", dir, got)
		}
		if len(result.Secrets) != files {
			t.Errorf("with the directory %q: got %v, want %d files", dir, result.Secrets, files)
		}
	}
}

func TestPasswordsWithinValues(t *testing.T) {
	t.Parallel()
	for parameter, isSecret := range map[string]bool{
		"options=username=bob%hunter2,rw": true, "args=--requirepass hunter2": true, "args=-v --os-password hunter2": true,
		"run_opts=-e API_KEY=hunter2": true, "erlang_cookie=hunter2": true, "monitor_cmd=mysql -uroot -phunter2": true,
		"monitor_cmd=curl -u bob:hunter2 localhost": true, "passwd_script=/bin/echo hunter2": true,
		"passwd_script=/etc/hunter2.sh": false, "run_opts=--name hunter2 -u 0:0 -p80:80": false, "args=--password-file /etc/hunter2": false,
	} {
		result := translate(t, cib(primitive("a", "ocf:heartbeat:anything", parameter), "", ""), pacemaker.Options{})
		if got := result.Text + result.Verdict(); strings.Contains(got, "hunter2") == isSecret {
			t.Errorf("%s: got\n%s\nwant it to be secret: %v", parameter, got, isSecret)
		}
	}
}

func TestTranslationExtendsTheCluster(t *testing.T) {
	t.Parallel()
	base := pairBase(t, "")
	base.Interfaces = []config.Interface{{Name: "lan", Addresses: []netip.Prefix{netip.MustParsePrefix("192.0.2.1/25")}}}
	noFencing := "<crm_config>" + pairs("cluster_property_set", "stonith-enabled=false") + "</crm_config>"
	check(t, pacemaker.Options{Base: base}, []example{
		{
			"the network of this machine", cib(primitive("ip", "ocf:heartbeat:IPaddr2", "ip=192.0.2.9"), "", noFencing),
			[]string{"address = '192.0.2.2'", "192.0.2.9/25", `two_node = "available"`, "cssc node add n3=ADDRESS"},
		},
		{
			"a host address", cib(primitive("ip", "ocf:heartbeat:IPaddr2", "ip=192.0.2.9", "cidr_netmask=32"), "", ""),
			[]string{"192.0.2.9/32\"\ninterface = \"lan\"", "!available", "cssc witness add"},
		},
		{"a narrower network", cib(primitive("ip", "ocf:heartbeat:IPaddr2", "ip=192.0.2.9", "cidr_netmask=26"), "", ""), []string{"source = true"}},
		{"a ban", cib(unit("a"), `<rsc_location id="l" rsc="a" node="n2" score="-INFINITY"/>`, ""), []string{"keeps the services off n2"}},
	})
}

func TestIPv6AddressIsTheSourceAsWithItsAgent(t *testing.T) {
	t.Parallel()
	const older, newer = "OCF_RESKEY_lvs_ipv6_addrlabel_default=false", "OCF_RESKEY_lvs_ipv6_addrlabel_default=true"
	for _, c := range []struct{ name, agent, parameter, want string }{
		{"IPaddr2", older, "cidr_netmask=64", "\nsource = true"},
		{"IPaddr2", older, "preferred_lft=0", "!source = true"},
		{"IPaddr2", older, "lvs_ipv6_addrlabel=true", "!source = true"},
		{"IPaddr2", newer, "preferred_lft=forever", "!source = true"},
		{"IPaddr2", newer, "lvs_ipv6_addrlabel=false", "\nsource = true"},
		{"IPaddr2", "", "cidr_netmask=64", "if it was, add source = true"},
		{"IPv6addr", newer, "cidr_netmask=64", "\nsource = true"},
	} {
		text := cib(primitive("ip", "ocf:heartbeat:"+c.name, "ip=2001:db8::9/64", c.parameter), "", "")
		check(t, pacemaker.Options{AddressAgent: c.agent}, []example{{c.parameter, text, []string{c.want, "translated completely"}}})
	}
}

// pair returns a CIB of two nodes without fencing.
func pair(resources, constraints string) string {
	return strings.Replace(cib(resources, constraints, "<crm_config>"+pairs("cluster_property_set", "stonith-enabled=false")+"</crm_config>"),
		`<node id="3" uname="n3"/>`, "", 1)
}

func TestAgentsWithoutDataMakeAnAvailablePair(t *testing.T) {
	t.Parallel()
	ip, nginx := address("ip", "192.0.2.9"), primitive("web", "ocf:heartbeat:nginx")
	moves := []string{`agent = "ocf:heartbeat:nginx"`, `two_node = "available"`, "!\nrole =", "translated completely"}
	daemon := primitive("daemon", "ocf:heartbeat:anything")
	cloned := []string{`role = "all"`, `two_node = "available"`, "translated completely"}
	lost := []string{"is left out", "!two_node", "![[resource]]\n"}
	check(t, pacemaker.Options{}, []example{
		{"a group", pair(wrap("group", "g", ip, nginx), ""), moves},
		{"a clone", pair(ip+wrap("clone", "c", nginx), ""), append([]string{"nothing needs the clone web", `on_failure = "continue"`}, cloned...)},
		{"a clone of any agent", pair(ip+wrap("clone", "c", daemon), ""), cloned},
		{"a cloned group", pair(ip+wrap("clone", "c", wrap("group", "g", daemon, nginx)), ""), cloned},
		{
			"an address that follows a clone", pair(ip+wrap("clone", "c", nginx),
				`<rsc_colocation id="x" rsc="ip" with-rsc="c" score="INFINITY"/><rsc_order id="o" first="c" then="ip"/>`),
			append([]string{"!nothing needs", "!on_failure"}, cloned...),
		},
		{
			"a resource after a clone", pair(wrap("group", "g", nginx, ip)+wrap("clone", "c", daemon), `<rsc_order id="o" first="c" then="g"/>`),
			append([]string{"nginx\"\nlevel = 1"}, cloned...),
		},
		{
			"a clone that follows an address",
			pair(ip+wrap("clone", "c", nginx), `<rsc_colocation id="x" rsc="c" with-rsc="ip" score="INFINITY"/>`), moves,
		},
		{
			"a clone behind two addresses", pair(ip+address("ip2", "192.0.2.8")+wrap("clone", "c", nginx),
				`<rsc_colocation id="x" rsc="ip2" with-rsc="ip" score="-INFINITY"/>`), []string{`role = "all"`, `role = "vice"`, "translated completely"},
		},
		{"a route of all nodes", pair(ip+wrap("clone", "c", primitive("r", "ocf:heartbeat:Route")), ""), cloned},
		{"unique instances", pair(ip+wrap("clone", "c", pairs("meta_attributes", "globally-unique=true"), daemon), ""), lost},
		{"fewer instances than nodes", pair(ip+wrap("clone", "c", pairs("meta_attributes", "clone-max=1"), daemon), ""), lost},
		{"a banned clone", pair(ip+wrap("clone", "c", daemon), `<rsc_location id="l" rsc="c" node="n2" score="-INFINITY"/>`), lost},
		{
			"a clone away from the address",
			pair(ip+wrap("clone", "c", daemon), `<rsc_colocation id="x" rsc="c" with-rsc="ip" score="-INFINITY"/>`), lost,
		},
		{
			"a disabled clone", pair(ip+wrap("clone", "c", pairs("meta_attributes", "target-role=Stopped"), daemon), ""),
			[]string{`two_node = "available"`, "translated completely", "![[resource]]\n"},
		},
		{"a cloned volume group", pair(ip+wrap("clone", "c", primitive("vg", "ocf:heartbeat:LVM-activate")), ""), lost},
		{"a clone that reports to Pacemaker", pair(ip+wrap("clone", "c", primitive("s", "ocf:heartbeat:storage-mon")), ""), lost},
		{"a database", pair(wrap("group", "g", ip, primitive("db", "ocf:heartbeat:mysql")), ""), []string{"db may hold data", "!two_node"}},
		{"an unknown agent", pair(wrap("group", "g", ip, primitive("app", "ocf:local:nginx")), ""), []string{"app may hold data", "!two_node"}},
		{"a cloned database", pair(ip+wrap("clone", "c", primitive("db", "ocf:heartbeat:mysql")), ""), lost},
	})
}

func TestIndependentResourcesBecomeGroups(t *testing.T) {
	t.Parallel()
	const (
		flat     = "![[group]]"
		location = `<rsc_location id="l" rsc="DB" node="n2" score="50"/>`
		follows  = `<rsc_colocation id="x" rsc="DB" with-rsc="c" score="INFINITY"/>`
		rule     = `<rsc_location id="p" rsc-pattern="web|DB"><rule id="r" score="-INFINITY">` +
			`<expression id="e" attribute="pingd" operation="not_defined"/></rule></rsc_location>`
	)
	both := wrap("group", "web", unit("a"), address("ip", "192.0.2.8")) + wrap("group", "DB", unit("b"), address("ip2", "192.0.2.9"))
	clone, ping := wrap("clone", "c", unit("proxy")), wrap("clone", "c", primitive("gw", "ocf:pacemaker:ping", "host_list=192.0.2.254"))
	sticky := wrap("rsc_defaults", "d", pairs("meta_attributes", "resource-stickiness=100"))
	var many []string
	for i := range config.MaxGroups + 2 {
		many = append(many, unit(fmt.Sprint("u", i)))
	}
	check(t, pacemaker.Options{}, []example{
		{"a preference", pair(both, location), []string{
			"[[group]]\nname = \"db\"\nprefer = \"n2\"\nfailback = \"10s\"", "\"a.service\"\n\n", "\"b.service\"\ngroup = \"db\"",
			"9/24\"\ngroup = \"db\"", `two_node = "available"`, "translated completely",
		}},
		{"stickiness", cib(both, location, sticky), []string{"\"n2\"\nfailback = \"0s\""}},
		{"no preference", pair(both, ""), []string{"!prefer =", "does not spread"}},
		{"a ping for both", pair(both+ping, rule), []string{`name = "gw"`, `name = "gw-db"`, "translated completely"}},
		{"a clone of one", pair(both+clone, follows), []string{"role = \"all\"\ngroup = \"db\""}},
		{"a clone of both", pair(both+clone, follows+strings.Replace(follows, "DB", "web", 1)), []string{flat, "a clone ties them"}},
		{"a ban", pair(both, strings.Replace(location, "50", "-INFINITY", 1)), []string{flat, "it needs other nodes"}},
		{"no address", pair(both+unit("cron"), ""), []string{flat, "each group needs an address", `two_node = "available"`}},
		{"fencing", cib(both+primitive("f", "stonith:fence_virsh", "ip=a"), "", ""), []string{flat, "[[fence]]\n", "with fence devices cannot"}},
		{"a disk", pair(both+primitive("fs", "ocf:heartbeat:Filesystem", "device=/dev/sdb"), ""), []string{flat, "the disk of fs"}},
		{"too many", cib(strings.Join(many, ""), "", ""), []string{flat, "more than 16 groups"}},
	})
	check(t, pacemaker.Options{Base: pairBase(t, "")}, []example{
		{"the first prefers n2", pair(both, strings.Replace(location, "DB", "web", 1)), []string{"\"web\"\nprefer = \"n2\"", "!todo"}},
	})
}
