//go:build integration && trials

package everyday_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// longJob outlasts the default time limit of a level.
	longJob  = 100 * time.Second
	shortJob = 30 * time.Second
	// notServing is the status of "cssc status --check".
	notServing = 6
)

// TestTrialRedisKeepsItsData plays planned work and faults on a disk that stalls.
func TestTrialRedisKeepsItsData(t *testing.T) {
	s := newDataSite(t, redis())
	s.playAll()
	s.saveOnAStalledDisk()
	s.startSlowly()
}

// TestTrialRedisOutlastsAShutdownWithoutLogind takes the path of Ctrl-Alt-Del, on which systemd stops the agent beside the services.
func TestTrialRedisOutlastsAShutdownWithoutLogind(t *testing.T) {
	newDataSite(t, redis()).reboot("start --no-block reboot.target")
}

// TestTrialMariaDBKeepsItsData is the same for MariaDB.
func TestTrialMariaDBKeepsItsData(t *testing.T) { newDataSite(t, mariaDB()).playAll() }

func (s *dataSite) playAll() {
	for _, play := range []func(){s.switchOver, s.restore, s.upgrade, s.failOver, func() { s.reboot("reboot") }} {
		play()
		s.WaitCheck(0, "")
	}
}

func (s *dataSite) switchOver() {
	master := s.master()
	s.Fault("a switchover while the disk stalls for %v", longJob)
	s.write(master)
	s.stall(longJob)
	command := master.Background(s.T, "cssc", "switchover")
	for _, node := range []*lab.Node{master, s.other(master)} {
		harness.AwaitSuccess(s.T, node, fmt.Sprintf("cssc status | grep '%s waits for %s.service to stop.*systemctl kill'", master.Name, s.db.unit))
	}
	harness.AwaitSuccess(s.T, s.other(master), "systemctl is-active "+s.db.unit)
	if output, code := command.Wait(s.T); code != 0 {
		s.T.Fatalf("the switchover has ended with status %d: %s", code, output)
	}
	s.requireNumber(s.other(master), s.number)
}

// restore also crashes the application, whose restart would start the database as a dependency.
func (s *dataSite) restore() {
	master, saved := s.master(), s.number
	s.Fault("a restore that takes %v", shortJob)
	s.run(master, "systemctl stop "+s.db.unit, s.db.backUp, "systemctl start "+s.db.unit)
	s.WaitCheck(0, "")
	s.write(master)
	s.run(master, "systemctl stop "+s.db.unit)
	harness.AwaitSuccess(s.T, master, "cssc status | grep 'was stopped.*cssc service start.*cssc switchover'")
	s.WaitCheck(notServing, "cssc service start")
	s.run(master, "systemctl kill --signal=KILL app")
	s.WaitCheck(notServing, "killed by signal 9")
	s.restoreStopped(master, saved)
	s.WaitCheck(0, "")
	s.requireNumber(master, saved)
}

// upgrade installs a package whose scripts stop the server twice, as those of MariaDB do, and do not start a disabled unit.
func (s *dataSite) upgrade() {
	master, invoke := s.master(), "deb-systemd-invoke %s "+s.db.unit+".service\n"
	s.Fault("a package upgrade that takes %v", shortJob)
	file := s.buildUpgrade(master, fmt.Sprintf(invoke+"sleep %v", "stop", shortJob.Seconds()),
		"if systemctl is-active "+s.db.unit+"; then exit 1; fi\n"+fmt.Sprintf(invoke+invoke, "stop", "start"))
	s.write(master)
	command := master.Background(s.T, "dpkg", "-i", file)
	harness.AwaitSuccess(s.T, master, "cssc status | grep 'when the package manager has finished'")
	if output, code := command.Wait(s.T); code != 0 {
		s.T.Fatalf("dpkg has ended with status %d: %s", code, output)
	}
	s.requireNumber(master, s.number)
}

func (s *dataSite) failOver() {
	master := s.master()
	s.Fault("the application crashes while the disk stalls for %v", shortJob)
	s.write(master)
	s.SleepLeases(2) // the grace after the upgrade
	s.stall(shortJob)
	s.run(master, "systemctl kill --signal=KILL app")
	s.requireNumber(s.other(master), s.number)
}

func (s *dataSite) reboot(command string) {
	master := s.master()
	s.Fault("%s while the disk stalls for %v", command, longJob)
	s.write(master)
	wait := s.stall(longJob)
	s.run(master, "systemctl "+command)
	wait()
	s.requireNumber(s.other(master), s.number)
	master.WaitExit(s.T)
	s.Boot(s.T, master)
}

// saveOnAStalledDisk fails the check. A move would have to wait for the same disk.
func (s *dataSite) saveOnAStalledDisk() {
	master := s.master()
	s.Fault("SAVE while the disk stalls for %v", shortJob)
	process := s.mainProcess(master)
	s.write(master)
	wait := s.stall(shortJob)
	command := master.Background(s.T, "redis-cli", "save")
	s.WaitCheck(notServing, "check db")
	wait()
	command.Wait(s.T)
	s.WaitCheck(0, "")
	if now := s.mainProcess(master); now != process {
		s.T.Fatalf("the server on %s is process %q, want still %s", master.Name, now, process)
	}
}

func (s *dataSite) startSlowly() {
	master := s.master()
	next := s.other(master)
	s.Fault("a switchover to a node that loads the data for %v", longJob)
	s.run(next, fmt.Sprintf("echo key-load-delay %d >>/etc/redis/redis.conf", longJob.Microseconds()))
	s.write(master)
	command := master.Background(s.T, "cssc", "switchover")
	harness.AwaitSuccess(s.T, master, "cssc status | grep '"+next.Name+" waits for redis-server.service to start'")
	process := s.mainProcess(next)
	s.requireNumber(next, s.number)
	if output, code := command.Wait(s.T); code != 0 || s.mainProcess(next) != process {
		s.T.Fatalf("the first start has not served; the switchover has ended with status %d: %s", code, strings.TrimSpace(output))
	}
}
