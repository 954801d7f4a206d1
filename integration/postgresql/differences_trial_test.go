//go:build integration && trials

package postgresql_test

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPostgreSQLDifferences
//
// Goal: no switchover goes to a standby that would lock clients out or endanger data, and servers may differ in all else.
func TestTrialPostgreSQLDifferences(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{},
		databaseCase{"harmless", differHarmlessly},
		databaseCase{"rewritten-rules", rewriteRules},
		databaseCase{"library", lackLibrary},
		databaseCase{"collation", differInCollation},
		databaseCase{"failover", failOverWithoutRule},
	)
}

// TestTrialPostgreSQLLateRule
//
// Goal: a rule may reach the nodes a minute apart. One that stays away fails the status, and the other standby takes over.
func TestTrialPostgreSQLLateRule(t *testing.T) {
	t.Parallel()
	playCasesOn(t, database.New(t, database.Config{Suite: lab.Trixie, HasThreeServers: true}), databaseCase{"rule", lackRule})
}

func isGreen(node *lab.Node) bool {
	_, code, err := node.Exec("cssc", "status", "--check")

	return code == 0 && err == nil
}

func awaitGreen(t *testing.T, node *lab.Node) {
	t.Helper()
	harness.AwaitSuccess(t, node, "cssc status --check && ! cssc insync list | grep -E 'lack|missing|collation'")
}

func differHarmlessly(t *testing.T, d *database.Database, master, vice *lab.Node) {
	const secret = "hunter2"
	defer setOn(t, d, master, "statement_timeout", "1h")()
	defer setOn(t, d, master, "shop.password", secret)()
	defer setOn(t, d, vice, "effective_cache_size", "77MB")()
	defer addLine(t, vice, settingsFile(d, "pg_hba.conf"), "host all ann 10.9.0.0/16 ldap ldapserver=a ldapbasedn=b ldapbindpasswd="+secret)()
	d.Query(master, "alter system set work_mem = '9MB'")
	d.Query(master, "select pg_reload_conf()")
	const names = "effective_cache_size, shop.password, statement_timeout, work_mem"
	awaitReport(t, d, master, vice, names)
	awaitReport(t, d, master, vice, "10.9.0.0/16")
	shown := master.Run(t, "sh", "-ec", "cssc status --check --json; cssc switchover --dry-run") + vice.Journal(t, "-u", "cssc*")
	if strings.Contains(shown, secret) || !strings.Contains(shown, "postgresql on "+vice.Name+": differs from the primary in "+names) {
		t.Errorf("want the names in the plan, and no password:\n%s", shown)
	}
	d.Query(master, "alter system reset all")
}

func lackLibrary(t *testing.T, d *database.Database, master, vice *lab.Node) {
	library := "/usr/lib/postgresql/" + d.Version + "/lib/citext.so"
	vice.Run(t, "mv", library, "/srv")
	d.Query(master, "create extension citext; create table names as select 'Ann'::citext")
	awaitReport(t, d, master, vice, "citext is missing")
	requireRefusal(t, master, "cssc switchover --yes", "citext is missing")
	vice.Run(t, "mv", "/srv/citext.so", library)
	awaitGreen(t, master)
	master.Run(t, "cssc", "switchover", "--yes")
	d.AwaitQuery(vice, "select count(*) from names where citext = 'ann'", "1")
}

// differInCollation lets the C library of the standby claim another version.
func differInCollation(t *testing.T, d *database.Database, master, vice *lab.Node) {
	build := exec.CommandContext(t.Context(), "cc", "-shared", "-fPIC", "-nostdlib", "-xc", "-", "-o", d.Shared()+"/version.so")
	build.Stdin = strings.NewReader(`const char *gnu_get_libc_version(void) { return "2.99"; }`)
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatal(err, string(output))
	}
	for _, node := range d.Servers {
		node.Run(t, "cp", "-r", "/usr/lib/locale/C.utf8", "/usr/lib/locale/xx_XX.utf8")
	}
	d.Query(master, "create database sorted template template0 encoding 'UTF8' locale 'xx_XX.utf8'")
	repair := addLine(t, vice, settingsFile(d, "environment"), "LD_PRELOAD = '/lab/version.so'")
	vice.Run(t, "systemctl", "restart", database.Unit)
	awaitReport(t, d, master, vice, "of the collation xx_XX.utf8, but this machine has 2.99")
	d.AwaitInSync(master, vice, true)
	requireRefusal(t, master, "cssc switchover --yes", "collation")
	repair()
	vice.Run(t, "systemctl", "restart", database.Unit)
	awaitGreen(t, master)
}

// admitGuest adds a rule by which only this node admits a new client.
func admitGuest(t *testing.T, d *database.Database, node *lab.Node) {
	t.Helper()
	addLine(t, node, settingsFile(d, "pg_hba.conf"), "host postgres guest 192.0.2.0/24 trust")
	node.Run(t, "cssc-postgresql", "reload")
}

const (
	lacksGuest = `lacks the rule "host postgres guest 192.0.2.0/24 trust"`
	askAsGuest = "psql -Xc 'select 1' 'host=192.0.2.100 user=guest dbname=postgres target_session_attrs=read-write'"
)

func failOverWithoutRule(t *testing.T, d *database.Database, master, vice *lab.Node) {
	d.Query(master, "create role guest login")
	admitGuest(t, d, master)
	awaitReport(t, d, master, vice, lacksGuest)
	requireRefusal(t, master, "cssc switchover --yes", lacksGuest)
	master.PowerCut(t)
	d.AwaitWrites("after the power cut")
	master.Boot(t)
	d.AwaitInSync(vice, master, true)
	requireRefusal(t, master, askAsGuest, "no pg_hba.conf entry")
	awaitBadStatus(t, master, "clients lack what the last primary had")
	admitGuest(t, d, vice)
	awaitGreen(t, master)
	harness.AwaitSuccess(t, master, askAsGuest)
}

func lackRule(t *testing.T, d *database.Database, master, vice *lab.Node) {
	spare := thirdServer(d, master, vice)
	d.Query(master, "create role guest login")
	admitGuest(t, d, master)
	spare.Run(t, "systemctl", "restart", "cssc-postgresql-spare")
	d.Settle("after the restart")
	d.Hold(time.Minute, "a green status", func() bool { return isGreen(master) })
	admitGuest(t, d, spare)
	awaitBadStatus(t, master, "refuses a switchover to "+vice.Name)
	harness.AwaitSuccess(t, master, "cssc status | grep ' vice="+spare.Name+" '")
	harness.AwaitSuccess(t, spare, "systemctl is-active "+database.Unit+" && cssc insync list | grep '"+spare.Name+".yes.*streaming'")
	master.PowerCut(t)
	d.AwaitWrites("after the power cut")
	vice.Run(t, "sh", "-c", askAsGuest)
	admitGuest(t, d, vice)
	master.Boot(t)
}

// rewriteRules writes pg_hba.conf in place and in parts, as a generator does.
func rewriteRules(t *testing.T, d *database.Database, master, _ *lab.Node) {
	path := settingsFile(d, "pg_hba.conf")
	master.Run(t, "sh", "-ec", `grep -v 'managed by' $0 >/srv/rules; { sleep 3; head -n 5 /srv/rules; sleep 1; tail -n +6 /srv/rules; } >$0`, path)
	harness.AwaitSuccess(t, master, "grep 'managed by' "+path)
	master.Run(t, "sh", "-c", "grep -v 'managed by' $0 | cmp - /srv/rules", path)
}
