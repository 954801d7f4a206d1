//go:build integration && trials

package migration_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

const (
	// makeBox fills the root file system of a container with keepalived, and leaves the node without the program and its file.
	makeBox = `systemctl disable keepalived; mkdir -p /srv/box/run /srv/box/tmp
		cp -L --parents /usr/sbin/keepalived /usr/bin/dash /etc/passwd /etc/group /etc/keepalived/keepalived.config-opts \
			$(ldd /usr/sbin/keepalived | grep -o '/[^ ]*') /srv/box
		rm /usr/sbin/keepalived /usr/lib/systemd/system/keepalived.service /etc/init.d/keepalived; systemctl daemon-reload`
	boxCommand = "/usr/sbin/keepalived --dont-fork --log-console --vrrp --use-file /etc/vip.conf"
	// The shell of this container passes no signal on, so Podman kills keepalived, which leaves its address.
	runBox = "podman run --detach --restart always --log-driver journald --privileged --network host --ulimit host " +
		"--stop-timeout 1 --rootfs /srv/box /usr/bin/dash -c '" + boxCommand + "; exit'"
	// A node may not load the BPF program for the devices of a control group.
	boxQuadlet = "[Container]\nRootfs=/srv/box\nExec=" + boxCommand + "\nNetwork=host\nCgroupsMode=disabled\n" +
		"PodmanArgs=--ulimit=host --privileged\n[Service]\nRestart=always\n[Install]\nWantedBy=multi-user.target\n"
)

// TestTrialMoveFromAContainer
//
// Goal: the commands that cssc migrate prints end keepalived for good, and the cluster then serves and fails over.
// Method: Podman runs keepalived, by podman run on n1, which has the address, and by Quadlet on n2. The test types the output.
func TestTrialMoveFromAContainer(t *testing.T) {
	t.Parallel()
	l := lab.New(t)
	server := lab.NodeConfig{Suite: lab.Trixie, Extra: lab.WithKeepalivedPodman}
	manual.Boot(t, l, []lab.NodeConfig{server, server})
	l.HostAddress(t)
	s := &site{&fixture.AddressCluster{Cluster: &harness.Cluster{Cluster: &lab.Cluster{Lab: l}, T: t}}, l.Nodes()[0], l.Nodes()[1]}
	for i, node := range s.servers() {
		node.WriteFile(t, "/var/www/html/index.html", node.Name)
		node.WriteFile(t, "/etc/containers/storage.conf", "[storage]\ndriver = 'vfs'\nrunroot = '/run/containers'\ngraphroot = '/srv/containers'\n")
		node.WriteFile(t, "/etc/containers/containers.conf", "[containers]\nkeyring = false\npids_limit = 0\n")
		node.WriteFile(t, "/srv/box/etc/vip.conf", typicalFile{text: instance("web", 100, "")}.textFor(i))
		harness.Shell(t, node, makeBox)
	}
	harness.Shell(t, s.n1, "systemctl enable podman-restart; "+runBox)
	fixture.AwaitPage(t, l, s.n1)
	s.n2.WriteFile(t, "/etc/containers/systemd/vip.container", boxQuadlet)
	harness.Shell(t, s.n2, "systemctl daemon-reload; systemctl start vip")
	s.formCluster()
	s.WatchAddress(harness.SharedAddress)
	t.Cleanup(func() { s.CheckAnswers(harness.SharedAddress) })

	s.Expect(s.n2, 4, "cssc migrate keepalived --yes", "run this command on n1")
	output, code, err := s.n1.Exec("cssc", "migrate", "keepalived", "--yes")
	if t.Log(output); code != 4 || !strings.Contains(output, "on n1 as the Podman container") || !strings.Contains(output, "vip.service") {
		t.Fatalf("status %d, %v; want a refusal that names the container and the unit", code, err)
	}
	wait := s.longestWait(func() {
		for _, step := range regexp.MustCompile(`(?m)^hint: on (n\d): (.*)$`).FindAllStringSubmatch(output, -1) {
			s.Expect(map[string]*lab.Node{"n1": s.n1, "n2": s.n2}[step[1]], 0, "cd /root; "+step[2])
		}
	})
	t.Logf("clients have waited for %v", wait)
	for _, node := range s.servers() {
		fixture.AwaitPage(t, l, s.n1)
		harness.AwaitOutput(t, s.n2, "two masters only", "cssc", "status")
		node.PowerCut(t)
		fixture.AwaitPage(t, l, map[*lab.Node]*lab.Node{s.n1: s.n2, s.n2: s.n1}[node])
		node.Boot(t)
		node.Run(t, "cssc", "status", "--wait")
		s.Expect(node, 1, "pgrep keepalived")
	}
}
