package pacemaker_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer/pacemaker"
)

const withPromoted = `<rsc_colocation id="c" rsc="g" with-rsc="m" with-rsc-role="Master" score="INFINITY"/>` +
	`<rsc_order id="o" first="m" first-action="promote" then="g" then-action="start"/>`

// pairBase returns a cluster of n1 and n2 with further entries.
func pairBase(t *testing.T, more string) importer.Base {
	t.Helper()
	dir := t.TempDir()
	const own = "[local]\nnode = 'n1'\n[security]\ninsecure = true\n" +
		"[[node]]\nname = 'n1'\naddress = '192.0.2.1'\n[[node]]\nname = 'n2'\naddress = '192.0.2.2'\n"
	if err := os.WriteFile(filepath.Join(dir, "cssc.toml"), []byte(own+more), 0o644); err != nil {
		t.Fatal(err)
	}
	base, err := importer.ReadBase(dir)
	if err != nil {
		t.Fatal(err)
	}

	return base
}

func commandsOf(result importer.Result) string {
	var lines strings.Builder
	for _, match := range regexp.MustCompile(`(?m)^todo: +\d+\. (.*\n)`).FindAllStringSubmatch(result.Verdict(), -1) {
		lines.WriteString(match[1])
	}

	return lines.String()
}

func drbdGroup(members ...string) string {
	return wrap("master", "m", primitive("disk", "ocf:linbit:drbd", "drbd_resource=r0")) + wrap("group", "g", members...)
}

func mount(id string, parameters ...string) string {
	return primitive(id, "ocf:heartbeat:Filesystem", append(parameters, "device=/dev/drbd0", "directory=/srv/"+id+"/")...)
}

func TestServicesOnDRBDWaitForItsAdoption(t *testing.T) {
	t.Parallel()
	text := pair(drbdGroup(mount("data", "options=x-a=$b"), primitive("server", "ocf:heartbeat:nfsserver"), unit("db")), withPromoted)
	result := translate(t, text, pacemaker.Options{Base: pairBase(t, ""), Promoted: map[string]string{"disk": "n2"}, Master: "n1"})
	const want = `n2# cssc switchover --to n2 --yes
w# systemctl enable --now cssc-witness
n2# cssc witness add w=ADDRESS_OF_w --yes
w# cssc-witness add --token -
n2# crm_resource --resource m --meta --set-parameter maintenance --parameter-value true
n2# crm_resource --wait
n1# systemctl disable --now pacemaker
n2# systemctl disable --now pacemaker
n1# systemctl disable --now corosync
n2# systemctl disable --now corosync
n2# cssc-drbd adopt r0 --mount /srv/data --peer n1 --options 'x-a=$b'
n1# cssc-drbd adopt r0 --mount /srv/data --peer n2 --options 'x-a=$b'
n2# cssc import pacemaker >cluster.toml
n2# cssc apply cluster.toml --yes
n2# cssc status
`
	if got := commandsOf(result); got != want || result.IsComplete() || !pacemaker.HasCommands(result) {
		t.Errorf("got\n%s\nwant a loss, and\n%s", result.Verdict(), want)
	}
	if strings.Contains(result.Text, "[[service]]") || strings.Contains(result.Text, "[[resource]]") {
		t.Errorf("got\n%s\nwant no service before the adoption", result.Text)
	}
	check(t, pacemaker.Options{Base: pairBase(t, "[[service]]\nunit = 'srv-data.mount'\nlevel = 0\n")}, []example{
		{"after", text, []string{
			"db.service", "nfsserver", "level = 1", `!agent = "ocf:heartbeat:Filesystem"`, "!cssc-drbd adopt", "!available",
		}},
	})
}

func TestCommandsAreNeverGuessed(t *testing.T) {
	t.Parallel()
	other := wrap("master", "m2", primitive("disk2", "ocf:linbit:drbd", "drbd_resource=r1"))
	withBoth := withPromoted + `<rsc_colocation id="d" rsc="g" with-rsc="m2" with-rsc-role="Master" score="INFINITY"/>`
	byName := func(id string) string {
		return strings.Replace(mount(id), "/dev/drbd0", "/dev/drbd/by-res/"+id+"/0", 1)
	}
	const none = "!cssc-drbd adopt r"
	check(t, pacemaker.Options{}, []example{
		{"an unknown primary", pair(drbdGroup(mount("a")), withPromoted), []string{"PRIMARY# cssc-drbd adopt r0", "STANDBY# cssc join"}},
		{"three nodes", cib(drbdGroup(mount("a")), withPromoted, ""), []string{none, "ban it from the other nodes"}},
		{
			"a third voter", cib(drbdGroup(mount("a")), withPromoted+`<rsc_location id="l" rsc="m" node="n3" score="-INFINITY"/>`, ""),
			[]string{"--voting-only n3", "n3# systemctl disable --now pacemaker", "!witness"},
		},
		{"two volumes", pair(drbdGroup(mount("a"), mount("b")), withPromoted), []string{none, "only a resource with one file system"}},
		{"two disks", pair(other+drbdGroup(mount("a"), mount("b")), withBoth), []string{none, "/dev/drbd/by-res/RESOURCE/0"}},
		{
			"two disks by name", pair(other+drbdGroup(byName("r1"), byName("r0")), withBoth),
			[]string{"adopt r0 --mount /srv/r0 ", "adopt r1 --mount /srv/r1 "},
		},
		{"a password", pair(drbdGroup(mount("a", "options=password=hunter2")), withPromoted), []string{none, "!hunter2"}},
		{"a line break", pair(drbdGroup(mount("a", "options=a&#10;b")), withPromoted), []string{none, "control character"}},
		{
			"a loss after the adoption", pair(drbdGroup(mount("a"), primitive("app", "upstart:app")), withPromoted),
			[]string{"write a unit for it"},
		},
		{
			"fence devices", strings.Replace(pair(drbdGroup(mount("a"))+primitive("f", "stonith:fence_virsh", "password=hunter2"), withPromoted),
				`"false"`, `"true"`, 1),
			[]string{"!cssc-witness", "!hunter2", "STANDBY# cssc import pacemaker --secrets /etc/cssc/secrets"},
		},
	})
}

func TestPostgreSQLCommandsFollowTheAgent(t *testing.T) {
	t.Parallel()
	database := func(agent string, parameters ...string) string {
		return pair(wrap("master", "m", primitive("db", "ocf:heartbeat:"+agent, parameters...))+
			wrap("group", "g", address("ip", "192.0.2.9"), unit("pool")), withPromoted)
	}
	const none = "!cssc-postgresql init"
	check(t, pacemaker.Options{Base: pairBase(t, ""), Promoted: map[string]string{"db": "n1"}, Master: "n1"}, []example{
		{"pgsql", database("pgsql", "pgctl=/usr/pgsql-16/bin/pg_ctl", "pgdata=/srv/my db", "rep_mode=async", "start_opt=-p 5433"), []string{
			"n1# cssc-postgresql init --data-directory '/srv/my db' --config-file '/srv/my db/postgresql.conf' " +
				"--bin-directory /usr/pgsql-16/bin --port 5433 --mode asynchronous\n",
			"n2# cssc-postgresql join", "n2# sed -i", "!switchover", "![[service]]\n",
		}},
		{"PAF", database("pgsqlms", "pgdata=/srv/db", "start_opts=-c config_file=/etc/db.conf"), []string{
			"init --data-directory /srv/db --config-file /etc/db.conf --bin-directory /usr/bin\n", "!sed -i",
		}},
		{"an old version", database("pgsqlms", "bindir=/usr/lib/postgresql/9.6/bin"), []string{none, "upgrade the database first"}},
		{"another user", database("pgsql", "pgdba=edb"), []string{none}},
		{"options", database("pgsql", "start_opt=-c fsync=off"), []string{none, "move them to postgresql.conf"}},
		{"SQL in a name", database("pgsql", "replication_slot_name=a';drop"), []string{none}},
	})
	check(t, pacemaker.Options{Base: pairBase(t, "[[component]]\nname = 'cssc-postgresql.service'\nrestart_on_demote = true\n")}, []example{
		{"after", database("pgsql"), []string{none, "pool.service", "192.0.2.9/24", "!available"}},
	})
}
