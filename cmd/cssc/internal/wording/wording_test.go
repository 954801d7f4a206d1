package wording_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/internal/wording"
)

// compare takes pairs of a plan and its wording, with one step on each line.
func compare(t *testing.T, reword func([]string) []string, cases [][2]string) {
	t.Helper()
	for _, c := range cases {
		if got := strings.Join(reword(strings.Split(c[0], "\n")), "\n"); got != c[1] {
			t.Errorf("the plan\n%s\nbecomes\n%s\nwant\n%s", c[0], got, c[1])
		}
	}
}

func TestOperationNamesWhoDoesWhat(t *testing.T) {
	t.Parallel()
	compare(t, func(plan []string) []string { return wording.Change(wording.Operation("n1", plan)) }, [][2]string{
		{
			"demote (master → spare)\n  level 0: stop master (cssc-address@192.0.2.100.service); stop master-last (mariadb.service)\n" +
				"release the role to n2\nwait until n2 is master and ready (time limit 6 min)",
			"n1 removes 192.0.2.100, and stops mariadb\nn1 hands its role over to n2\nwait until n2 is master and ready (time limit 6 min)",
		},
		{
			"demote (master → spare)\n  level 1: call app; stop master (cssc-addresses@master.service); " +
				"stop master-3 (a.mount, cssc-resource@db.service)",
			"n1 calls app (demote, level 1), removes its virtual IPs, and stops a.mount, the resource db",
		},
		{
			"shut\n  level 1: skip store, because store.service has failed: crashed; stop it (now); stop store.service",
			"n1 skips store (shut, level 1), because store.service has failed: crashed; stop it (now), and stops store",
		},
		{
			"group www: demote (vice → spare)\ngroup www:   level 0: stop web.service\ngroup www: release the role\n" +
				"group www: mark the node as locked\n" +
				"release the role; no other node can take over now (n2: locked)\ndisqualify (spare → offline)\nmark the node as locked",
			"group www: n1 stops web\ngroup www: n1 gives up its role\n" +
				"n1 gives up its role\nn1 takes no role until cssc unlock\n" +
				"warning: the service ends, because no other node can take over now (n2: locked)",
		},
		{"shut\n  level 0: call cssc-groups\nleave the cluster\npoweroff", "n1 leaves the cluster\nn1 powers off"},
		{"cancel promote at level 0\nreboot", "n1 cancels promote at level 0\nn1 reboots"},
		{
			"group www: n1 (master): shutdown (noboot)\nstart (vice): shutdown (poweroff); voting until n1 has stopped: start\n" +
				"n1 (master): shutdown (halt)",
			"group www: n1 (master): stop the services\n" +
				"start (vice): stop the services, and power off; start will keep voting until n1 has stopped\nn1 (master): stop the services, and halt",
		},
		{"warning: reboot it\na step of a later release", "warning: reboot it\na step of a later release"},
	})
}

func TestChangeSpeaksOfEntries(t *testing.T) {
	t.Parallel()
	const keep = "n1, n2: check the file, put it in force, and keep services and roles"
	compare(t, wording.Change, [][2]string{
		{
			`address."192.0.2.107/24".interface: "eth0" → default` + "\n" + `address."192.0.2.107/24".ip: "192.0.2.107/24" → default` +
				"\nn1, n2: check the file and put it in force\nwarning: address 192.0.2.107 is removed from the master: its connections end",
			"remove the address 192.0.2.107\nwarning: address 192.0.2.107 is removed from the master: its connections end",
		},
		{
			"group www: service web.service is added: runs on the master\n" +
				`check.web.http: default → "http://localhost/"` + "\n" + `check.web.name: default → "web"` + "\n" + keep,
			"group www: add the service web.service, which runs on the master\nadd the check web\n" + `  http = "http://localhost/"` +
				"\nno service is interrupted",
		},
		{
			"node n3 is removed\nn3: stops its services in order and leaves (shutdown --noboot)\n" + keep,
			"remove the node n3\nn3: stops its services in order and leaves the cluster\nno service is interrupted on n1, n2",
		},
		{"group www is removed\n" + `group.www.prefer: "n2" → default`, "remove the group www"},
		{
			"limits.history_runs: 7 → default\n" + `mastership.lease: default → "4s"` + "\ncheck.web.fall: 2 → 3\n" +
				"resource.db.parameters.name: default → [left out]",
			"reset limits.history_runs from 7 to its default\n" + `set mastership.lease to "4s"` +
				"\nchange fall of the check web from 2 to 3\nset parameters.name of the resource db to [left out]",
		},
		{ // the address stays, and only moves into a list
			`address."192.0.2.7/24".ip: "192.0.2.7/24" → default` + "\n" + `address."192.0.2.7/24".ips: default → "192.0.2.7/24"`,
			`reset ip of the address 192.0.2.7/24 from "192.0.2.7/24" to its default` + "\n" +
				`set ips of the address 192.0.2.7/24 to "192.0.2.7/24"`,
		},
		{`check.web.http: "a → default" → "$1 <b>"`, `change http of the check web from "a → default" to "$1 <b>"`},
		{"warning: a → b\nwarning: node n3 is removed", "warning: a → b\nwarning: node n3 is removed"},
	})
}

func TestCheckOfAServiceThatStartsIsNoWarning(t *testing.T) {
	t.Parallel()
	const (
		unit, added = `check.shop.unit: default → "shop.service"` + "\n", `set unit of the check shop to "shop.service"` + "\n"
		untried     = "\nwarning: check shop was not tried: it would run on no reachable node now"
		later       = "\ncheck shop begins when shop.service has started"
	)
	compare(t, wording.Change, [][2]string{
		{unit + "shop.service starts on n1" + untried, added + "shop.service starts on n1" + later},
		{unit + "group a: shop.service starts on n1" + untried, added + "group a: shop.service starts on n1" + later},
		{unit + "workshop.service starts on n1" + untried, added + "workshop.service starts on n1" + untried},
	})
}

// TestPlansOfTheMachinesAreReworded takes the plans from the golden scenarios, so that it fails if their lines change.
func TestPlansOfTheMachinesAreReworded(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../../../levels/machine/testdata/scenarios/operation.txt")
	if err != nil {
		t.Fatal(err)
	}
	var plan []string
	for _, m := range regexp.MustCompile(`(?m)^ *plan: (.*)$`).FindAllStringSubmatch(string(text), -1) {
		plan = append(plan, m[1])
	}
	if len(plan) == 0 {
		t.Fatal("the scenarios have no plan")
	}
	for _, line := range wording.Operation("n1", plan) {
		if !regexp.MustCompile(`^(n1 \w+s\b|wait )`).MatchString(line) || regexp.MustCompile(`→|-(last|\d+) \(`).MatchString(line) {
			t.Errorf("not reworded: %s", line)
		}
	}
}
