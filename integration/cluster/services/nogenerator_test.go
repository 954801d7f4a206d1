//go:build integration

package services_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestStandbyWithoutGenerator boots a standby on which two services of the master are enabled. One has a triggering condition.
func TestStandbyWithoutGenerator(t *testing.T) {
	t.Parallel()
	const (
		service = "[Service]\nExecStart=sleep infinity\n[Install]\nWantedBy=multi-user.target\n"
		count   = "echo files: $(ls /etc/systemd/system/*/zz-cssc-member.conf | grep -cE 'app|picky|former')."
	)
	s := fixture.ServiceCluster{Cluster: harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3}, harness.CalmLease)}
	for _, node := range s.Members() {
		node.WriteFile(t, "/etc/systemd/system/app.service", service)
		node.WriteFile(t, "/etc/systemd/system/picky.service", "[Unit]\nConditionPathExists=|/etc\n"+service)
		node.WriteFile(t, "/etc/systemd/system/former.service", service)
	}
	s.Boot(t)
	roles := s.WaitRoles()
	s.WaitVotes(roles.Master)
	standby := s.Spares(roles)[0]
	boot := func() {
		harness.NodeOf(t, standby).End("systemctl", "--no-block", "reboot")
		standby.WaitExit(t)
		standby.PowerOn(t)
		harness.AwaitSuccess(t, standby, "systemctl is-active multi-user.target")
	}
	harness.Shell(t, standby, "systemctl enable app picky former")
	apply(s, roles.Master, "[[service]]\nunit = 'app'\n[[service]]\nunit = 'picky'\n[[service]]\nunit = 'former'\n", 0)
	s.Require(roles.Master, "journalctl -q -n 1 --cursor-file=/run/cursor; cssc service remove former --yes", 0)
	s.Require(roles.Master, "systemctl restart app picky && systemctl is-active app && systemctl is-active picky", 0)
	s.AwaitOutput(roles.Master, "cssc status --check && echo fine", "fine")
	s.Require(standby, count+"; systemctl show -P NeedDaemonReload app former | sort -u | xargs echo reload | tr '\\n' .", 0, "files: 2.\nreload no.")
	s.Require(roles.Master, "echo reloads: $(journalctl -q --cursor-file=/run/cursor | grep -cE 'systemd.1.: Reloading[.]+$').", 0, "reloads: 1.")

	harness.Shell(t, standby, "systemctl disable cssc-agent && mkdir -p /etc/systemd/system-generators && "+
		"ln -s /dev/null /etc/systemd/system-generators/cssc-generator")
	boot()
	s.Require(standby, "systemctl is-active app picky former", 0, "inactive\ninactive\nactive") //nolint:dupword // one line for each unit

	harness.Shell(t, standby, "rm -r /etc/cssc/cssc.toml /etc/cssc/keyring /var/lib/cssc/*")
	boot()
	s.Require(standby, "systemctl is-active app && systemctl is-active picky", 0)
}
