//go:build integration && trials

package everyday_test

import (
	"fmt"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialRedisIsRestoredBesideOtherWork stops the server at times at which the stop could have another cause.
func TestTrialRedisIsRestoredBesideOtherWork(t *testing.T) {
	s := newDataSite(t, redis())
	for _, play := range []func(){s.restoreDuringAStart, s.restoreBesideAnotherPackage, s.upgradeInAPause} {
		play()
		s.WaitCheck(0, "")
	}
}

func (s *dataSite) restoreDuringAStart() {
	master := s.master()
	next, saved := s.other(master), s.backUp(master)
	s.Fault("a stop while the new master loads the data, and then a restart of its agent")
	s.run(next, fmt.Sprintf("echo key-load-delay %d >>/etc/redis/redis.conf", shortJob.Microseconds()))
	command := master.Background(s.T, "cssc", "switchover")
	harness.AwaitSuccess(s.T, next, "cssc status | grep 'waits for redis-server.service to start'")
	s.run(next, "sed -i /key-load-delay/d /etc/redis/redis.conf", "systemctl stop redis-server", "systemctl restart cssc-agent")
	s.restoreStopped(next, saved)
	command.Wait(s.T)
	harness.AwaitSuccess(s.T, next, "systemctl is-active app")
}

func (s *dataSite) restoreBesideAnotherPackage() {
	master := s.master()
	saved := s.backUp(master)
	s.Fault("a stop while dpkg installs another package")
	s.run(master, "mkfifo /run/begun /run/stopped")
	command := master.Background(s.T, "dpkg", "-i", s.buildPackage(master, "other", "echo >/run/begun; cat /run/stopped", ":"))
	s.run(master, "cat /run/begun", "systemctl stop "+s.db.unit)
	s.WaitCheck(notServing, "")
	s.run(master, "echo >/run/stopped")
	command.Wait(s.T)
	s.restoreStopped(master, saved)
}

func (s *dataSite) upgradeInAPause() {
	master := s.master()
	s.Fault("a package stops the disabled server in a pause")
	s.write(master)
	s.run(master, "cssc pause", "dpkg -i "+s.buildUpgrade(master, "deb-systemd-invoke stop "+s.db.unit+".service", ":"))
	s.requireStopped()
	s.run(master, "cssc resume")
	s.requireNumber(master, s.number)
}

// backUp returns the number that the backup has. The server then gets a later one.
func (s *dataSite) backUp(master *lab.Node) int {
	s.write(master)
	s.run(master, "redis-cli save", s.db.backUp)
	s.write(master)

	return s.number - 1
}

func (s *dataSite) restoreStopped(master *lab.Node, saved int) {
	s.WaitCheck(notServing, "cssc service start")
	s.run(master, fmt.Sprint("sleep ", shortJob.Seconds(), "; ", s.db.restore))
	s.requireStopped()
	s.run(master, "systemctl start "+s.db.unit)
	s.requireNumber(master, saved)
}

func (s *dataSite) requireStopped() {
	s.T.Helper()
	for _, node := range []*lab.Node{s.n1, s.n2} {
		if process := s.mainProcess(node); process != "" {
			s.T.Fatalf("%s runs on %s, as process %s", s.db.unit, node.Name, process)
		}
	}
}

// buildUpgrade installs a package that owns the server's unit, and returns the file of its next version, which has these scripts.
func (s *dataSite) buildUpgrade(node *lab.Node, preinst, postinst string) string {
	const folder = "/srv/server/usr/local/lib/systemd/system"
	s.run(node, fmt.Sprintf("mkdir -p %s && cp /lib/systemd/system/%s.service %[1]s", folder, s.db.unit))
	s.run(node, "dpkg -i "+s.buildPackage(node, "server", ":", ":"))

	return s.buildPackage(node, "server", preinst, postinst)
}

// buildPackage returns the file of a package that has these scripts.
func (s *dataSite) buildPackage(node *lab.Node, name, preinst, postinst string) string {
	dir := "/srv/" + name
	node.WriteFile(s.T, dir+"/DEBIAN/control", "Package: "+name+"\nVersion: 2\nArchitecture: all\nMaintainer: root\nDescription: test\n")
	node.WriteScript(s.T, dir+"/DEBIAN/preinst", "#!/bin/sh -e\n"+preinst+"\n")
	node.WriteScript(s.T, dir+"/DEBIAN/postinst", "#!/bin/sh -e\n"+postinst+"\n")
	s.run(node, "systemctl disable "+s.db.unit) // the presets of the first boot enable it
	s.run(node, "rm -f /usr/sbin/policy-rc.d; dpkg-deb --build "+dir)

	return dir + ".deb"
}
