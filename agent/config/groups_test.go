package config

import (
	"fmt"
	"strings"
	"testing"
)

const groupNodes = `[security]
insecure = true
[[node]]
name = "n1"
address = "192.0.2.1"
[[node]]
name = "n2"
address = "192.0.2.2"
[[service]]
unit = "nginx"
`

const groupDB = `[[group]]
name = "db"
prefer = "n2"
failback = "30s"
[[service]]
unit = "mariadb"
group = "db"
[[address]]
ips = ["192.0.2.101/24"]
group = "db"
`

func loadGroups(t *testing.T, tables string) Config {
	t.Helper()
	c, err := load(write(t, "cssc.toml", groupNodes+tables), "n1")
	if err != nil {
		t.Fatal(err)
	}

	return c
}

func TestGroupIsAClusterOfItsOwn(t *testing.T) {
	t.Parallel()
	c := loadGroups(t, groupDB)
	db, _ := c.OfGroup("db")
	got := fmt.Sprintln(c.Services, c.Nodes[0].Name, db.Services, db.Nodes[0].Name, db.Levels.Recovery.Failback, db.Addresses[0].Unit())
	if want := "[{nginx.service master-last}] n1 [{mariadb.service master-last}] n2 30s cssc-addresses@db.master.service\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if c.Hash != loadGroups(t, "").Hash {
		t.Error("the group has changed the hash of the default group")
	}
	if other := loadGroups(t, "[[service]]\nunit = \"cron\"\ngroup = \"default\"\n"+groupDB).Groups[0]; other.Digest != db.Digest {
		t.Error("a service of the default group has changed the digest of db")
	}
	if got := SalvageServices(write(t, "cssc.toml", groupNodes+groupDB+"[broken")); len(got) != 2 {
		t.Errorf("an invalid file guards only %v", got)
	}
}

func TestInvalidGroups(t *testing.T) {
	t.Parallel()
	var many strings.Builder
	for i := range MaxGroups {
		fmt.Fprintf(&many, "[[group]]\nname = \"g%d\"\n", i)
	}
	const disk = "[[resource]]\nagent = \"ocf:heartbeat:Filesystem\"\nparameters = { device = \"/dev/sdb\" }\n"
	for tables, want := range map[string]string{
		"[[resource]]\nname = \"a\"\nagent = \"ocf:heartbeat:IPaddr2\"\nparameters = { ip = \"192.0.2.101\" }": "address 192.0.2.101 is in",
		many.String():                                                                "more than 16 groups",
		"[[group]]\nname = \"db\"":                                                   `group "db" is listed twice`,
		"[[group]]\nname = \"../x\"":                                                 "is not the name of a group",
		"[[group]]\nname = \"default\"":                                              "stands for the entries without a group",
		"[[group]]\nname = \"a\"\nprefer = \"n3\"":                                   "not an eligible [[node]]",
		"[[service]]\nunit = \"cron\"\ngroup = \"bd\"":                               `there is no group "bd"`,
		"[[service]]\nunit = \"cron\"\ngroup = \"db\"\nrol = \"vice\"":               `did you mean "role"`,
		"[[service]]\nunit = \"mariadb\"\nrole = \"vice\"":                           "service mariadb.service is in the default group and in group db",
		"[[address]]\nip = \"192.0.2.101/25\"":                                       "address 192.0.2.101 is in the default group and in group db",
		disk + "name = \"a\"\n" + disk + "name = \"b\"\ngroup = \"db\"":              `disk "/dev/sdb" is in the default group and in group db`,
		"[[check]]\nname = \"a\"\nunit = \"mariadb.service\"\ntcp = \"127.0.0.1:1\"": `set group = "db" for the check`,
		"[mastership]\nwatchdog = \"/dev/watchdog\"":                                 "mastership.watchdog cannot have groups",
		"[mastership]\nself_fence = \"reboot\"":                                      "mastership.self_fence cannot have groups",
		"[[fence]]\nnode = \"n2\"\nagent = \"fence_ipmilan\"":                        "fence devices cannot have groups",
	} {
		if _, err := load(write(t, "cssc.toml", groupNodes+groupDB+tables), "n1"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngot %v, want %q", tables, err, want)
		}
	}
}

func TestDropInGivesAGroupNothingThatMustBeInOnePlace(t *testing.T) {
	t.Parallel()
	for tables, isRefused := range map[string]bool{
		"[[group]]\nname = \"www\"":                                                   true,
		"[[service]]\nunit = \"cron\"\ngroup = \"db\"":                                true,
		"[[address]]\nip = \"192.0.2.102/24\"\ngroup = \"db\"":                        true,
		"[[resource]]\nname = \"a\"\nagent = \"ocf:heartbeat:Dummy\"\ngroup = \"db\"": true,
		"[[service]]\nunit = \"cron\"\ngroup = \"default\"":                           false,
		"[[component]]\nname = \"a\"\ngroup = \"db\"":                                 false,
	} {
		_, err := load(write(t, "cssc.toml", groupNodes+groupDB, "conf.d/a.toml", tables), "n1")
		if (err != nil) != isRefused || isRefused && !strings.Contains(err.Error(), "move this entry to cssc.toml") {
			t.Errorf("%s\ngot %v, want a refusal: %v", tables, err, isRefused)
		}
	}
}

func TestManyGroupsOfAPairNeedAHigherARPRate(t *testing.T) {
	t.Parallel()
	var tables strings.Builder
	tables.WriteString("[mastership]\ntwo_node = \"available\"\n[[address]]\nip = \"192.0.2.99/24\"\n")
	for i := range 4 {
		fmt.Fprintf(&tables, "[[group]]\nname = \"g%d\"\n[[address]]\nip = \"192.0.2.10%[1]d/24\"\ngroup = \"g%[1]d\"\n", i)
		if got := fmt.Sprint(loadGroups(t, tables.String()).Warnings); strings.Contains(got, "arp_rate = 12") != (i == 3) {
			t.Errorf("%d groups have the warnings %s", i+2, got)
		}
	}
}

func TestEntriesOfTheNode(t *testing.T) {
	t.Parallel()
	entries := `[[service]]
unit = "haproxy"
role = "all"
[[service]]
unit = "named"
role = "all"
group = "default"
`
	for _, keys := range []string{
		`"proxy"; unit = "haproxy.service"`, `"dns"; unit = "named.service"`, `"web"; unit = "nginx.service"`, `"node"`,
		`"own"; group = "default"`,
	} {
		entries += "[[check]]\ntcp = \"localhost:1\"\nname = " + strings.ReplaceAll(keys, "; ", "\n") + "\n"
	}
	c := loadGroups(t, groupDB+entries)
	got := c.OfNode.Units
	for _, check := range c.Groups[0].OfNode.Checks {
		got = append(got, check.Name)
	}
	if want := "[haproxy.service proxy node]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
	if c.Groups[0].Hash != loadGroups(t, groupDB).Groups[0].Hash {
		t.Error("the entries of the node change the hash of a group, which nodes of 0.7 compare")
	}
}
