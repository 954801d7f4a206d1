//go:build integration && trials

package postgresql_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

// repackScript makes the archive /lab/packages. It has the packages of cssc, and Debian's of nginx and PostgreSQL under a higher version.
// $0 is added to the postinst of nginx.
const repackScript = `mkdir -p /lab/packages /var/tmp/repack; cd /var/tmp/repack; rm -rf *
	for name in nginx postgresql-17; do
		dpkg-repack --generate $name; tree=$(echo dpkg-repack.$name.*)
		sed -i 's/^Version: .*/&+lab1/' $tree/DEBIAN/control
		test $name != nginx || sed -i "1a $0" $tree/DEBIAN/postinst
		dpkg-deb -Znone --build $tree /lab/packages/$name.deb
	done
	cp /var/tmp/new/*.deb /lab/packages; cd /lab/packages; apt-ftparchive packages . >Packages`

// TestTrialPostgreSQLPatchDay
//
// Goal: the command of the manual upgrades nginx, PostgreSQL and cssc on all nodes. No row is lost, and clients are interrupted about as
// long as by a switchover. With a broken package they are not interrupted.
// Method: the test prints the longest pause of a client that writes, beside that of a plain switchover in the same run.
func TestTrialPostgreSQLPatchDay(t *testing.T) {
	t.Parallel()
	for name, config := range map[string]database.Config{"pair": {HasWitness: true}, "groups": {HasThreeServers: true, Group: "db"}} {
		t.Run(name, func(t *testing.T) {
			config.Suite, config.Extra, config.UsesPackages, config.Release = lab.Trixie, lab.WithMaintenance, true, lab.OlderVersion
			d := database.New(t, config)
			preparePatchDay(t, d)
			primary, _ := d.Settle("before the switchover")
			since := time.Now()
			harness.AwaitSuccess(t, primary, "cssc switchover --yes 192.0.2.100")
			d.Settle("after the switchover")
			t.Log("the longest pause of a switchover: ", d.Writers.LongestPause(since))
			failPatchDay(t, d)
			playPatchDay(t, d)
		})
	}
}

func preparePatchDay(t *testing.T, d *database.Database) {
	t.Helper()
	for _, node := range d.Servers {
		node.Copy(t, harness.SourcePath(t, "contrib/examples/patch-day/apt-upgrade.service"), "/etc/systemd/system/apt-upgrade.service")
		harness.Shell(t, node, "rm -f /etc/apt/sources.list.d/*; echo 'deb [trusted=yes] file:/lab/packages ./' >/etc/apt/sources.list")
	}
	copyPackages(t, d.Servers[0], lab.NewerVersion, "new")
	d.Servers[0].Run(t, "cssc", "service", "add", "nginx", "--yes")
}

// failPatchDay lets the postinst of a package fail, and then repairs the node as the status says.
func failPatchDay(t *testing.T, d *database.Database) {
	t.Helper()
	first := d.Servers[0]
	first.Run(t, "sh", "-ec", repackScript, "test ! -e /lab/broken || exit 1")
	first.Run(t, "touch", "/lab/broken")
	primary, _ := d.Settle("before the broken package")
	const state = "systemctl show -p InvocationID nginx " + database.Unit
	before, since := primary.Run(t, "sh", "-c", state), time.Now()
	output, code, err := primary.Exec("sh", "-c", manual.Line(t, "docs/operations.md", "--run apt-upgrade")+" --yes")
	if t.Log(output); code != 1 || err != nil || !strings.Contains(output, "is not rebooted") {
		t.Fatalf("exit status %d, %v, want a failure of the unit", code, err)
	}
	t.Log("the longest pause with a broken package: ", d.Writers.LongestPause(since))
	if after := primary.Run(t, "sh", "-c", state); after != before || d.AwaitWrites("beside the broken package") != primary {
		t.Errorf("the services on %s have changed from\n%sto\n%s", primary.Name, before, after)
	}
	_, rest, _ := strings.Cut(output, "cssc unlock ")
	broken := d.Servers[slices.IndexFunc(d.Servers, func(node *lab.Node) bool { return strings.HasPrefix(rest, node.Name) })]
	awaitBadStatus(t, primary, "cssc unlock "+broken.Name)
	harness.Shell(t, broken, "rm /lab/broken; dpkg --configure -a; cssc unlock")
	d.Settle("after the repair")
}

func playPatchDay(t *testing.T, d *database.Database) {
	t.Helper()
	since, waiting := time.Now(), slices.Clone(d.Servers)
	harness.AwaitSuccess(t, d.Servers[0], manual.Line(t, "docs/operations.md", "--run apt-upgrade")+" --yes --no-wait")
	var last *lab.Node
	for len(waiting) > 0 {
		lab.Eventually(t, 3*harness.SettleLimit, "the next reboot", func() error {
			at := slices.IndexFunc(waiting, func(node *lab.Node) bool { return !node.Running() })
			if at < 0 {
				output, _, err := waiting[0].Exec("cssc", "operations")

				return errors.Join(errors.New(output), err)
			}
			last = waiting[at]
			waiting = slices.Delete(waiting, at, at+1)

			return nil
		})
		last.Boot(t)
	}
	harness.AwaitSuccess(t, last, "cssc operations | grep 'rolling-reboot.* done *$' && cssc status --check")
	d.Settle("after the patch day")
	t.Logf("the longest pause of the patch day, which took %v: %v", time.Since(since).Round(time.Second), d.Writers.LongestPause(since))
	for _, node := range d.Servers {
		requireInstalled(t, node, lab.NewerVersion)
		harness.Shell(t, node, fmt.Sprintf(`test $(dpkg-query -W nginx postgresql-%s | grep -c '+lab1$') = 2`, d.Version))
	}
}
