package main

import (
	"context"
	"io"
	"testing"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/levels"
)

func TestACommandWaitsUntilTheCopyIsInSync(t *testing.T) {
	const waiting = "interrupted"
	for name, c := range map[string]struct {
		state, obstacle string
		isInSync        bool
		want            string
	}{
		"a standby":             {"secondary", "", true, ""},
		"a master":              {"primary, disconnected", "", true, ""},
		"a resync":              {"resyncing, 5 %", "", false, waiting},
		"no member yet":         {"secondary", "", false, waiting},
		"a disconnected member": {"secondary, disconnected", "", true, waiting},
		"an obstacle":           {"secondary", "its disk is kept", true, "its disk is kept"},
	} {
		t.Run(name, func(t *testing.T) {
			n := newCluster(t, "n2", "n2")
			changed(func(s *levels.Status) {
				own := &s.Replication[0].Replicas[0]
				own.State = c.state
				own.Obstacle = c.obstacle
				own.InSync = c.isInSync
			})(n)
			ctx, cancel := context.WithCancel(t.Context())
			command := &cobra.Command{}
			command.SetContext(ctx)
			command.SetOut(interrupter(cancel))
			n.wantError(inGroup(command, "", func(ctx context.Context, s *session) error { return s.await(ctx, "data") }), c.want)
		})
	}
}

// interrupter ends a command when that says something.
type interrupter func()

func (i interrupter) Write(text []byte) (int, error) {
	i()

	return io.Discard.Write(text)
}

func TestTheProgramStartsLastInAnInstallation(t *testing.T) {
	for failure, want := range map[string][]string{
		"systemctl enable": {creating, "systemctl enable --no-reload srv.mount cssc-drbd@data.service"},
		"agent Reload":     {creating, enabling},
		"cssc service":     {creating, enabling, "cssc service add --yes --level 0 -- srv.mount"},
		"systemctl start":  {creating, installingStandby},
	} {
		t.Run(failure, func(t *testing.T) {
			n := newCluster(t, "n2", "n2")
			changed(showInSync)(n)
			n.fail(failure)
			n.wantError(n.runJoin("n1", minSize, "/dev/disk"), "it is broken")
			n.wantChanges(want...)
		})
	}
}
