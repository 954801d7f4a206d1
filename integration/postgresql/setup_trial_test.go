//go:build integration && trials

package postgresql_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPostgreSQLSetUp checks that TLS can be required, and what the set-up takes over from the distribution.
func TestTrialPostgreSQLSetUp(t *testing.T) {
	t.Parallel()
	playDatabaseCases(t, database.Config{},
		databaseCase{"environment", keepEnvironment},
		databaseCase{"tls", requireTLS},
		databaseCase{"no-clear-text", refuseClearText},
		databaseCase{"another-authority", refuseAnotherAuthority},
		databaseCase{"layout-of-rpm", useLayoutOfRPM},
	)
}

// TestTrialPostgreSQLStopDuringTheStart
//
// Goal: a unit that is stopped before it is ready does not count as failed. A change of roles can cause that at any time.
// Method: the test holds the lock for which the start waits.
func TestTrialPostgreSQLStopDuringTheStart(t *testing.T) {
	t.Parallel()
	d := database.New(t, database.Config{})
	_, vice := d.Settle("at the beginning")
	const lock = "/run/cssc-postgresql/lock"
	vice.Run(t, "cssc", "pause")
	vice.Run(t, "systemctl", "stop", database.Unit, database.SpareUnit)
	vice.Run(t, "systemd-run", "--unit=holder", "flock", lock, "sleep", "infinity")
	harness.AwaitSuccess(t, vice, "! flock -n "+lock+" true")
	vice.Run(t, "systemctl", "start", "--no-block", database.Unit)
	harness.AwaitSuccess(t, vice, "readlink /proc/$(systemctl show -P MainPID "+database.Unit+")/fd/* | grep -x "+lock)
	vice.Run(t, "systemctl", "stop", database.Unit)
	harness.Shell(t, vice, "! systemctl is-failed "+database.Unit)
}

// endReplication follows cssc-postgresql(8), and removes the settings. The data stay.
func endReplication(t *testing.T, master, vice *lab.Node) {
	t.Helper()
	for _, node := range []*lab.Node{vice, master} {
		node.Run(t, "systemctl", "disable", "--now", database.Unit, database.SpareUnit)
		node.Run(t, "rm", "-r", "/etc/cssc-postgresql")
	}
	harness.AwaitSuccess(t, master, "cssc insync delete postgresql --yes")
}

func joinStandby(t *testing.T, master, standby *lab.Node) {
	t.Helper()
	standby.Run(t, "cssc-postgresql", "join", "--token", master.Run(t, "cssc-postgresql", "token"))
}

// requireVariable reads the variable in a program that the server starts.
func requireVariable(t *testing.T, d *database.Database, primary *lab.Node, name, want string) {
	t.Helper()
	got := d.Query(primary, "create temporary table variable (value text); copy variable from program 'printenv "+name+" || echo unset'; table variable")
	if got != want {
		t.Errorf("%s is %q on %s, want %q", name, got, primary.Name, want)
	}
}

func keepEnvironment(t *testing.T, d *database.Database, master, _ *lab.Node) {
	addLine(t, master, settingsFile(d, "environment"), "ARCHIVE_BUCKET = 'it''s here' # a note")
	master.WriteFile(t, "/etc/systemd/system/"+database.Unit+".d/own.conf", "[Service]\nEnvironment=ARCHIVE_KEY=k PGTARGETSESSIONATTRS=standby\n")
	master.Run(t, "sh", "-ec", "systemctl daemon-reload; systemctl restart "+database.Unit)
	d.Settle("after the restart")
	for name, want := range map[string]string{"ARCHIVE_BUCKET": "it's here", "ARCHIVE_KEY": "k", "NOTIFY_SOCKET": "unset", "USER": "postgres"} {
		requireVariable(t, d, master, name, want)
	}
	master.Run(t, "sh", "-ec", "rm /etc/systemd/system/"+database.Unit+".d/own.conf; systemctl daemon-reload")
}

// certify makes an authority, and a certificate for the address of the node.
const certify = `cd /lab; new='openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -x509 -days 2'
test -e $0.crt || $new -subj /CN=$0 -keyout $0.key -out $0.crt
$new -subj /CN=$(hostname) -CA $0.crt -CAkey $0.key -addext subjectAltName=IP:$1 -addext basicConstraints=CA:FALSE -keyout /etc/db.key -out /etc/db.crt
chown postgres /etc/db.key; test -e /etc/ca.crt || cp $0.crt /etc/ca.crt`

// requireTLS sets the cluster up with certificates on both sides, and lets it stream, rewind and copy.
func requireTLS(t *testing.T, d *database.Database, master, vice *lab.Node) {
	const initialize = "cssc-postgresql init --sslmode verify-full --sslrootcert /etc/ca.crt --sslcert /etc/db.crt --sslkey /etc/db.key"
	endReplication(t, master, vice)
	requireRefusal(t, master, initialize, "cannot read /etc/ca.crt")
	for _, node := range d.Servers {
		node.Run(t, "sh", "-ec", certify, "authority", node.Address)
	}
	requireRefusal(t, master, initialize, "needs ssl_ca_file")
	for name, value := range map[string]string{"ssl_ca_file": "/etc/ca.crt", "ssl_cert_file": "/etc/db.crt", "ssl_key_file": "/etc/db.key"} {
		configure(t, d, name, value)
	}
	master.Run(t, "sh", "-c", initialize)
	joinStandby(t, master, vice)
	d.Settle("with TLS")
	cutPowerOfMaster(t, d, master, vice)
	d.EmptyData(master)
	d.AwaitInSync(vice, master, false)
	d.Settle("after the copy")
	d.AwaitQuery(vice, "select ssl, client_dn from pg_stat_ssl join pg_stat_replication using (pid)", "t|/CN="+master.Name)
}

// refuseClearText turns TLS off on the primary, whose last rule admits everybody.
func refuseClearText(t *testing.T, d *database.Database, master, vice *lab.Node) {
	removeRule := addLine(t, master, settingsFile(d, "pg_hba.conf"), "host all,replication all 0.0.0.0/0 trust")
	repair := addLine(t, master, settingsFile(d, "postgresql.conf"), "ssl = off")
	master.Run(t, "systemctl", "restart", database.Unit)
	d.AwaitWrites("without TLS")
	awaitReport(t, d, master, vice, "refused TLS")
	d.AwaitInSync(master, vice, false)
	d.AwaitQuery(master, "select count(*) from pg_stat_replication", "0")
	requireRefusal(t, vice, "psql 'user=cssc dbname=postgres replication=true host="+master.Address+"' -c IDENTIFY_SYSTEM", "pg_hba.conf rejects")
	removeRule()
	repair()
	master.Run(t, "cssc-postgresql", "reload")
}

// refuseAnotherAuthority gives first the standby and then the primary a certificate that the other does not trust.
func refuseAnotherAuthority(t *testing.T, d *database.Database, master, vice *lab.Node) {
	for _, c := range []struct {
		node    *lab.Node
		failure string
	}{{vice, "certificate"}, {master, "unknown authority"}} {
		c.node.Run(t, "sh", "-ec", certify+"; systemctl restart "+database.Unit, "other", c.node.Address)
		d.AwaitInSync(master, vice, false)
		awaitReport(t, d, master, vice, c.failure)
		d.AwaitQuery(master, "select count(*) from pg_stat_replication", "0")
		c.node.Run(t, "sh", "-ec", certify+"; cssc-postgresql reload", "authority", c.node.Address)
		d.Settle("with the right certificate")
	}
}

// useLayoutOfRPM gives Debian's programs the units and directories of RPM packages: those of the distribution on the master, and
// those of the PostgreSQL project, without data, on the standby.
func useLayoutOfRPM(t *testing.T, d *database.Database, master, vice *lab.Node) {
	const value = `100% "text" $HOME`
	endReplication(t, master, vice)
	programs, ownData, projectData := "/usr/lib/postgresql/"+d.Version+"/bin", "/var/lib/pgsql/data", "/var/lib/pgsql/"+d.Version+"/data"
	unit := func(data string) string {
		return fmt.Sprintf("[Service]\nType=notify\nUser=postgres\nEnvironment=PGDATA=%s 'NOTE=%s'\nEnvironmentFile=-/etc/variables\n"+
			"ExecStart=%s/postgres -D ${PGDATA}\nKillSignal=SIGINT\nKillMode=mixed\n[Install]\nWantedBy=multi-user.target\n",
			data, strings.ReplaceAll(value, "%", "%%"), programs)
	}
	master.WriteFile(t, "/etc/systemd/system/postgresql.service", unit(ownData))
	vice.WriteFile(t, "/etc/systemd/system/postgresql-"+d.Version+".service", unit(projectData))
	master.Run(t, "sh", "-ec", fmt.Sprintf(`install -d -o postgres /var/lib/pgsql; mv %s %s; cd %[2]s; cp -p %s .; install -o postgres /dev/null postgresql.conf
		rm -r /etc/postgresql; echo FROM_FILE=yes >/etc/variables; systemctl daemon-reload; systemctl enable postgresql; systemctl restart postgresql`,
		d.Data, ownData, settingsFile(d, "pg_hba.conf")))
	vice.Run(t, "sh", "-ec", "rm -r /etc/postgresql "+d.Data+"; install -d -o postgres -m 700 /var/lib/pgsql "+projectData+"/.. "+projectData+
		"; systemctl daemon-reload")
	requireRefusal(t, master, "cssc-postgresql init", "--sslmode disable")
	master.Run(t, "cssc-postgresql", "init", "--sslmode", "disable")
	joinStandby(t, master, vice)
	d.Settle("in the new directories")
	requireRefusal(t, master, "systemctl is-enabled postgresql", "disabled")
	requireRefusal(t, master, "systemctl restart postgresql", "refuse manual")
	requireRefusal(t, vice, "systemctl stop postgresql-"+d.Version, "refuse manual")
	requireVariable(t, d, master, "FROM_FILE", "yes")
	cutPowerOfMaster(t, d, master, vice)
	requireVariable(t, d, vice, "NOTE", value)
	d.AwaitQuery(vice, "show data_directory", projectData)
}
