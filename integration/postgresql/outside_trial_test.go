//go:build integration && trials

package postgresql_test

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// archiveGate precedes the commands of an archive, and runs the fault of breakArchive.
	archiveGate  = "test ! -e /lab/archive-fault || . /lab/archive-fault; "
	archiveFails = "sleep 17; exit 1"
	archiveHangs = "while test -e /lab/archive-fault; do sleep 1; done"
)

func breakArchive(t *testing.T, d *database.Database, script string) (repair func()) {
	t.Helper()
	if err := os.WriteFile(d.Shared()+"/archive-fault", []byte(script), 0o644); err != nil {
		t.Fatal(err)
	}

	return func() { _ = os.Remove(d.Shared() + "/archive-fault") } // another repair may have come first
}

// shareGatedArchive is shareArchive with an archive that can break.
func shareGatedArchive(t *testing.T, d *database.Database) {
	t.Helper()
	shareArchive(t, d)
	for _, node := range d.Servers {
		setOn(t, d, node, "archive_command", archiveGate+carefulArchive)
		setOn(t, d, node, "restore_command", archiveGate+"cp /lab/archive/%f %p 2>/dev/null")
	}
}

// TestTrialPostgreSQLWithoutItsArchive
//
// Goal: a backup host that is down or hangs is reported, and holds up no change of master.
func TestTrialPostgreSQLWithoutItsArchive(t *testing.T) {
	t.Parallel()
	d := database.New(t, database.Config{Suite: lab.Trixie})
	shareGatedArchive(t, d)
	playCasesOn(t, d, databaseCase{"dead", outlastArchive(archiveFails)}, databaseCase{"hung", outlastArchive(archiveHangs)})
}

func outlastArchive(fault string) func(*testing.T, *database.Database, *lab.Node, *lab.Node) {
	return func(t *testing.T, d *database.Database, master, vice *lab.Node) {
		requireShortPause := func(what string, since time.Time) {
			d.AwaitWrites(what)
			pause := d.Writers.LongestPause(since)
			if t.Logf("%s: no writes for %v", what, pause); pause > 15*time.Second {
				t.Error("want writes within 15 s")
			}
		}
		repair := breakArchive(t, d, fault)
		name := d.Query(master, switchSegment)
		awaitBadStatus(t, vice, "the archiving of "+name)
		since := time.Now()
		master.PowerCut(t)
		requireShortPause("after the power cut", since)
		master.Boot(t)
		d.Settle("after the return")
		awaitBadStatus(t, vice, "the archiving of")
		since = time.Now()
		harness.AwaitSuccess(t, vice, "cssc switchover --yes")
		requireShortPause("after the switchover", since)
		repair()
		awaitArchived(t, d, []string{name, d.Query(master, switchSegment)})
		awaitGreen(t, master)
	}
}

// TestTrialPostgreSQLExpiredCertificate
//
// Goal: a switchover finds an expired certificate while the primary still serves, and the status names it.
func TestTrialPostgreSQLExpiredCertificate(t *testing.T) {
	t.Parallel()
	playCasesOn(t, database.New(t, database.Config{Suite: lab.Trixie}), databaseCase{"expired", expireCertificates})
}

func expireCertificates(t *testing.T, d *database.Database, master, vice *lab.Node) {
	const startTime = "select pg_postmaster_start_time()"
	endReplication(t, master, vice)
	for _, node := range d.Servers {
		node.Run(t, "sh", "-ec", certify, "authority", node.Address)
	}
	configure(t, d, "ssl_cert_file", "/etc/db.crt")
	configure(t, d, "ssl_key_file", "/etc/db.key")
	master.Run(t, "cssc-postgresql", "init", "--sslmode", "verify-ca", "--sslrootcert", "/etc/ca.crt")
	joinStandby(t, master, vice)
	d.Settle("with TLS")
	started := d.Query(master, startTime)
	renewVice := expire(t, d, vice)
	requireRefusal(t, master, "cssc switchover --yes", "certificate has expired")
	renewMaster := expire(t, d, master)
	awaitBadStatus(t, master, "certificate has expired")
	if now := d.Query(master, startTime); now != started {
		t.Errorf("the primary has restarted at %s", now)
	}
	renewVice()
	renewMaster()
	harness.AwaitSuccess(t, master, "cssc switchover --yes")
}

// expire gives a server a certificate that has just expired.
func expire(t *testing.T, d *database.Database, node *lab.Node) (renew func()) {
	t.Helper()
	valid := node.ReadFile(t, "/etc/db.crt")
	own, err := tls.X509KeyPair([]byte(valid), []byte(node.ReadFile(t, "/etc/db.key")))
	authority, authorityErr := tls.LoadX509KeyPair(d.Shared()+"/authority.crt", d.Shared()+"/authority.key")
	if err != nil || authorityErr != nil {
		t.Fatal(err, authorityErr)
	}
	own.Leaf.NotAfter = time.Now().Add(-time.Second)
	der, err := x509.CreateCertificate(rand.Reader, own.Leaf, authority.Leaf, own.PrivateKey.(*ecdsa.PrivateKey).Public(), authority.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	install := func(text string) {
		node.WriteFile(t, "/etc/db.crt", strings.TrimSpace(text)+"\n")
		node.Run(t, "cssc-postgresql", "reload")
	}
	install(string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))

	return func() { install(valid) }
}
