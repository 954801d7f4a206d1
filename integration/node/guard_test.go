//go:build integration

package node_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestGuardSparesStopCommands checks that systemd runs the stop command of each member without a process
// after the kill, while the guard freezes new processes of their groups. systemd 257, which waits for each,
// is not taken for stuck: all commands run.
func TestGuardSparesStopCommands(t *testing.T) {
	t.Parallel()
	const (
		members = 8
		strikes = 3
	)
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		for i := range members {
			n.InstallUnit(fmt.Sprintf("address-%d.service", i), fmt.Sprintf("[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/touch /run/address-%[1]d\n"+
				"ExecStop=/bin/rm /run/address-%[1]d\nExecStopPost=/bin/true\n[Install]\nWantedBy=cssc-master.target\n", i))
		}
		g := fixture.NewGuardNode(n, fixture.HeartbeatFile)
		for range strikes {
			g.StartMembers()
			r := g.Lease("once", fixture.TrialLease)
			lab.Eventually(t, fixture.GuardLimit, "every command for stopping has run", func() error {
				if left := n.Run(t, "find", "/run", "-maxdepth", "1", "-name", "address-*"); left != "" {
					return fmt.Errorf("left: %s", left)
				}

				return nil
			})
			g.WaitMembersEnd("many commands for stopping", r)
		}
	})
}

// TestGuardRebootsTheNodeWhenSIGKILLDoesNotHelp blocks the member in the kernel by a frozen file system, so
// that no signal ends it. With self-fence all other processes of the node end soon after the lease. The
// kernel releases the node when the file system responds.
func TestGuardRebootsTheNodeWhenSIGKILLDoesNotHelp(t *testing.T) {
	t.Parallel()
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		disk := newDisk(t, n.Root()+"/mnt")
		g := fixture.NewGuardNode(n, "/mnt/life")
		n.WriteFile(t, harness.MasterFile, "")
		n.Run(t, "systemctl", "start", "cssc-master-0.target")
		pid := g.MainPID("stubborn.service")
		lab.Eventually(t, fixture.GuardLimit, "the member writes", func() error {
			_, err := os.Stat(disk.folder + "/life.beat")

			return err
		})
		disk.run(t, "fsfreeze", "-f", disk.folder)
		thaw := sync.OnceFunc(func() { disk.run(t, "fsfreeze", "-u", disk.folder) })
		defer thaw()
		lab.Eventually(t, fixture.GuardLimit, "the member waits for the disk", func() error {
			// Any thread of the process may be the one that writes.
			if status := n.Run(t, "sh", "-c", "cat /proc/"+pid+"/task/*/status"); !strings.Contains(status, "State:\tD") {
				return errors.New("it does not")
			}

			return nil
		})
		r := g.Lease("fence", fixture.TrialLease)
		lab.Eventually(t, fixture.GuardLimit, "nothing can be started in the node", func() error {
			if _, code, err := n.Exec("true"); err == nil && code == 0 {
				return errors.New("it can")
			}

			return nil
		})
		late := time.Duration(new(lease.Clock).Now() - r.Until)
		t.Logf("%s: node gone %v after the end of the lease", n.Suite, late)
		if late > 3*time.Second {
			t.Errorf("%s: the node was gone %v after the end of the lease, want at most 3 s", n.Suite, late)
		}
		thaw()
		if exit := n.WaitExit(t); exit != lab.Rebooted {
			t.Errorf("%s: the node ended as %v, want a reboot", n.Suite, exit)
		}
		journal := n.Journal(t, "-u", "cssc-guard")
		for _, want := range []string{"it survives SIGKILL", "forced reboot of the node"} {
			if !strings.Contains(journal, want) {
				t.Errorf("%s: the journal of the guard lacks %q:\n%s", n.Suite, want, journal)
			}
		}
		n.Boot(t)
		n.Run(t, "systemctl", "start", "cssc-guard.service")
		awaitMessage(g, `forced the last reboot of this node: .* unit=stubborn.service reason="it survives SIGKILL"`)
	})
}

// disk is a separate file system that can be frozen.
type disk struct{ folder string }

func newDisk(t *testing.T, folder string) disk {
	t.Helper()
	image := filepath.Join(t.TempDir(), "image")
	d := disk{folder}
	d.run(t, "truncate", "-s", "32M", image)
	d.run(t, "mkfs.ext4", "-q", image)
	d.run(t, "mkdir", "-p", folder)
	d.run(t, "mount", "-o", "loop", image, folder)
	t.Cleanup(func() { d.run(t, "umount", "-l", folder) })

	return d
}

func (disk) run(t *testing.T, argv ...string) {
	t.Helper()
	if output, err := exec.Command(argv[0], argv[1:]...).CombinedOutput(); err != nil {
		t.Errorf("%v: %v: %s", argv, err, output)
	}
}
