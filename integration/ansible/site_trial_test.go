//go:build integration && trials

package ansible_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/internal/wire/token"
)

// site is a copy of contrib/ansible, and the nodes that it reaches by SSH.
type site struct {
	*lab.Lab

	t      *testing.T
	folder string
}

// newSite boots three nodes without cssc, which alternate between the suites. The inventory is that of the example.
func newSite(t *testing.T) *site {
	t.Helper()
	packages, err := lab.Packages(lab.Deb, lab.NewerVersion)
	if err != nil {
		t.Fatal(err)
	}
	s := &site{Lab: lab.New(t), t: t, folder: t.TempDir()}
	if err := errors.Join(os.CopyFS(s.folder, os.DirFS(harness.SourcePath(t, "contrib/ansible"))), os.Symlink(packages, s.path("packages"))); err != nil {
		t.Fatal(err)
	}
	harness.RunOnHost(t, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", s.path("key"))
	s.write("ansible.cfg", fmt.Sprintf(`[defaults]
inventory = inventory.ini
interpreter_python = /usr/bin/python3
local_tmp = %[1]s/tmp
nocolor = true
[ssh_connection]
pipelining = true
control_path_dir = %[1]s
ssh_args = -F none -i %[1]s/key -o IdentityAgent=none -o UserKnownHostsFile=%[1]s/hosts -o StrictHostKeyChecking=accept-new
  -o ControlMaster=auto -o ControlPersist=10s
`, s.folder))
	s.HostAddress(t)
	for i := range 3 {
		node := s.Node(t, lab.NodeConfig{Suite: lab.Suites()[i%2], Extra: lab.WithNginxSSH})
		node.WriteFile(t, "/etc/ssh/keys", s.read("key.pub"))
		node.WriteFile(t, "/etc/ssh/sshd_config.d/lab.conf", "AuthorizedKeysFile /etc/ssh/keys\nUsePAM no\n")
		// The lab has no uplink for the recommended packages.
		node.WriteFile(t, "/etc/apt/apt.conf.d/lab", "APT::Install-Recommends false;\n")
		node.WriteFile(t, "/var/www/html/index.html", node.Name)
		s.boot(node)
	}

	return s
}

func (s *site) boot(node *lab.Node) {
	s.t.Helper()
	node.Boot(s.t)
	node.Run(s.t, "systemctl", "start", "ssh.service")
}

func (s *site) path(name string) string { return filepath.Join(s.folder, name) }

func (s *site) read(name string) string {
	s.t.Helper()
	text, err := os.ReadFile(s.path(name))
	if err != nil {
		s.t.Fatal(err)
	}

	return string(text)
}

func (s *site) write(name, text string) {
	s.t.Helper()
	if err := os.WriteFile(s.path(name), []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// play runs the playbook so verbosely that a token without no_log would show.
func (s *site) play(args ...string) (output string, ok bool) {
	s.t.Helper()
	started := time.Now()
	command := s.Command(s.t.Context(), append([]string{"ansible-playbook", "-vvv", "playbook.yml"}, args...)...)
	command.Dir = s.folder
	command.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + s.folder, "LANG=C.UTF-8"}
	data, err := command.CombinedOutput()
	if _, hasRun := errors.AsType[*exec.ExitError](err); err != nil && !hasRun {
		s.t.Fatal(err)
	}
	if token.IsIn(string(data)) {
		s.t.Error("the output of Ansible has the token")
	}
	// The connections must not outlive a power cut.
	for _, socket := range s.glob(strings.Repeat("[0-9a-f]", 10)) {
		_ = s.Command(s.t.Context(), "ssh", "-F", "none", "-S", socket, "-O", "exit", "unused").Run() // it may have expired
	}
	_, recap, _ := strings.Cut(string(data), "PLAY RECAP")
	s.t.Logf("ansible-playbook %q took %v%s", args, time.Since(started).Round(time.Second), strings.TrimRight(strings.TrimLeft(recap, " *"), "\n"))

	return regexp.MustCompile(`(?m)^(<\S+> |Using module|Pipelining|task path).*\n`).ReplaceAllString(string(data), ""), err == nil
}

func (s *site) glob(pattern string) []string {
	files, _ := filepath.Glob(s.path(pattern)) // the patterns are valid

	return files
}

// converge requires a play that succeeds, and that changes something or nothing.
func (s *site) converge(wantChange bool, args ...string) string {
	s.t.Helper()
	output, ok := s.play(args...)
	if isChanged := regexp.MustCompile(` changed=[1-9]\d* +unreachable=`).MatchString(output); !ok || isChanged != wantChange {
		s.t.Fatalf("success %v and changes %v, want success and changes %v:\n%s", ok, isChanged, wantChange, output)
	}

	return output
}

// requireRefusal requires a play that fails with the text.
func (s *site) requireRefusal(text string, args ...string) {
	s.t.Helper()
	output, ok := s.play(args...)
	if _, failure, _ := strings.Cut(output, "FAILED!"); ok || !strings.Contains(failure, text) {
		s.t.Fatalf("success %v, want a failure with %q:\n%s", ok, text, output)
	}
}

// requireCluster waits until the nodes have the text and a vote, and no problem.
func (s *site) requireCluster(text string, nodes ...*lab.Node) {
	s.t.Helper()
	for _, node := range nodes {
		if got := node.Run(s.t, "cssc", "config", "show"); got != text {
			s.t.Fatalf("%s has the configuration\n%s\nwant\n%s", node.Name, got, text)
		}
		harness.AwaitOutput(s.t, node, fmt.Sprintf("voters=%d voters_heard=%[1]d", len(nodes)), "cssc", "status")
		if token.IsIn(node.Journal(s.t)) {
			s.t.Errorf("the journal of %s has the token", node.Name)
		}
	}
}

// requireOutside requires that the nodes have never had an agent.
func (s *site) requireOutside(nodes ...*lab.Node) {
	s.t.Helper()
	for _, node := range nodes {
		if found := node.Run(s.t, "find", "/etc", "/var/lib", "-type", "f", "-path", "*/cssc/*"); found != "" {
			s.t.Fatalf("%s has:\n%s", node.Name, found)
		}
	}
}

// processes returns the IDs of the processes that a needless change would restart.
func (s *site) processes(nodes ...*lab.Node) (all string) {
	s.t.Helper()
	for _, node := range nodes {
		all += node.Run(s.t, "systemctl", "show", "-p", "Id,MainPID,InvocationID", "cssc-agent", "cssc-guard", "cssc-address", "nginx")
	}

	return all
}

// reinstall replaces the node by a machine without cssc, on which nginx starts at boot.
func (s *site) reinstall(node *lab.Node) {
	s.t.Helper()
	node.PowerCut(s.t)
	harness.RunOnHost(s.t, append([]string{"chroot", node.Root()}, node.Apt("purge", "cssc", "cssc-agent")...)...)
	node.WriteFile(s.t, "/etc/machine-id", fmt.Sprintf("%032x\n", time.Now().UnixNano()))
	s.boot(node)
	s.requireOutside(node)
}
