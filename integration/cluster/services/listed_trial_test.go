//go:build integration && trials

package services_test

import (
	"regexp"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const nginxUnit = "nginx.service"

// TestTrialListedServices follows Debian's nginx, enabled and running on three nodes, through its life as a [[service]], beside
// units of the other kinds and a fourth node that joins without it.
func TestTrialListedServices(t *testing.T) {
	t.Parallel()
	s := fixture.ServiceCluster{Cluster: harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, Extra: lab.WithNginx}, 4*time.Second)}
	s.Boot(t)
	s.HostAddress(t)
	roles := s.WaitRoles()
	master := roles.Master
	s.WaitVotes(master)
	s.RequireRunning(nginxUnit, s.Members()...)

	process := s.Show(master, nginxUnit, "MainPID", "InvocationID")
	requireNoFailedRequest(s, "http://"+master.Address+"/", func() {
		s.Require(roles.Vice, "cssc address add "+harness.SharedAddress+"/24", 0)
		s.Require(roles.Vice, "cssc service add nginx --check http://localhost/", 0, "keeps running on "+master.Name)
		s.RequireRunning(nginxUnit, master)
		s.Require(master, "cssc service add nginx --level 2", 0)
		s.Require(master, "cssc attach nginx --role master", 0, "it already runs, and keeps running")
		s.Require(master, "cssc detach nginx", 0, "attached only by its [[service]]")
		checkOtherKinds(s, master)
	})
	if got := s.Show(master, nginxUnit, "MainPID", "InvocationID"); got != process {
		t.Errorf("the master runs %s, want %s as before", got, process)
	}

	master.Signal(t, harness.AgentUnit, "STOP")
	s.AwaitOutput(master, "grep -qx nginx /proc/[0-9]*/comm || echo killed", "killed")
	s.WaitRoles(s.Without(master)...)
	master.Signal(t, harness.AgentUnit, "CONT")
	master = s.WaitRoles().Master
	s.Require(master, "cssc doctor || true", 0)
	checkLateNode(s, master)

	standby := s.Without(master)[0]
	harness.Shell(t, standby, "cp /etc/cssc/cssc.toml /srv; echo '[typo' >>/etc/cssc/cssc.toml")
	reboot(s, standby)
	s.Require(standby, "systemctl start nginx; systemctl is-active nginx", 3, "inactive")
	harness.Shell(t, standby, "cp /srv/cssc.toml /etc/cssc; systemctl restart cssc-agent")
	s.WaitRoles()

	s.Require(master, "cssc service add nginx --role all", 0, "keeps running on "+master.Name+"; starts on")
	s.Require(master, "cssc switchover --yes", 0)
	s.RequireRunning(nginxUnit, s.Members()...)
	s.Require(master, "cssc service remove nginx --yes", 0, "nginx.service stops on n1, n2, n3", "is enabled on n1, n2, n3")
	s.RequireRunning(nginxUnit)
	reboot(s, master)
	s.RequireRunning(nginxUnit, master)
}

// checkOtherKinds lists an instance, an alias, a timer, a socket and a mount that are enabled and active on all nodes. The
// instance stays listed.
func checkOtherKinds(s fixture.ServiceCluster, master *lab.Node) {
	const daemon, enabled = fixture.SleepingDaemon, "[Install]\nWantedBy=multi-user.target\n"
	for _, node := range s.Members() {
		for name, text := range map[string]string{
			"db@.service": daemon + enabled, "real.service": daemon + enabled + "Alias=other.service\n", "job.service": daemon,
			"job.timer": "[Timer]\nOnActiveSec=1ms\nAccuracySec=1ms\n" + enabled, "api.socket": "[Socket]\nListenStream=9000\n" + enabled,
			"api.service": daemon, "srv-data.mount": "[Mount]\nWhat=tmpfs\nWhere=/srv/data\nType=tmpfs\n" + enabled,
		} {
			node.WriteFile(s.T, "/etc/systemd/system/"+name, text)
		}
		harness.Shell(s.T, node, "systemctl enable --now db@a db@b real job.timer api.socket srv-data.mount")
	}
	s.Require(master, "cssc service add api --dry-run", 0, "run: cssc service add api.socket --role master")
	s.Require(master, "cssc config show >/srv/next.toml; for unit in db@a other job.timer api.socket srv-data.mount; do "+
		`printf '[[service]]\nunit = "%s"\n' $unit; done >>/srv/next.toml; cssc apply --yes /srv/next.toml`, 0)
	for _, unit := range []string{"db@a.service", "real.service", "job.timer", "job.service", "api.socket", "srv-data.mount"} {
		s.RequireRunning(unit, master)
	}
	s.RequireRunning("db@b.service", s.Members()...)
	s.Require(master, "cssc service add other --check tcp://localhost:1", 4, "use the name real.service")
	s.Require(master, "for unit in other job.timer api.socket /srv/data; do cssc service remove --yes $unit || exit; done", 0)
	for _, unit := range []string{"real.service", "job.timer", "job.service", "api.socket", "srv-data.mount"} {
		s.RequireRunning(unit)
	}
}

// checkLateNode lets a node join that runs nginx and lacks db@.service, and removes it again.
func checkLateNode(s fixture.ServiceCluster, master *lab.Node) {
	node := s.AddUnlistedNode(s.T, "")
	s.Boot(s.T, node)
	added := s.Require(master, "cssc node add "+node.Name+"="+node.Address, 0)
	s.Require(node, regexp.MustCompile(`cssc join \S+ --token \S+`).FindString(added)+" --force", 0)
	s.AwaitOutput(node, "systemctl is-active nginx", "inactive")
	s.AwaitOutput(master, "cssc status", node.Name+" is unhealthy: db@a.service cannot be started: there is no such unit; install it")
	s.Require(node, "cssc status; cssc verify", 0, "a [[service]] lists it, but there is no such unit")
	node.WriteFile(s.T, "/etc/systemd/system/db@.service", fixture.SleepingDaemon)
	s.Require(node, "systemctl daemon-reload; systemctl start db@a; systemctl is-active db@a", 3, "inactive")
	s.AwaitOutput(master, "cssc status --check && echo fine", "fine")
	s.Require(master, "cssc node remove --yes "+node.Name, 0)
	node.PowerCut(s.T)
}
