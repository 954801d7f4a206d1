//go:build integration && trials

package operations_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialAdviceCanBeFollowed pastes the commands that the status suggests for an unlisted node, and for a failed unit whose name
// has a backslash.
func TestTrialAdviceCanBeFollowed(t *testing.T) {
	t.Parallel()
	s := fixture.ServiceCluster{Cluster: harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 2}, 4*time.Second)}
	extra := s.AddUnlistedNode(t, "s1")
	s.ConfigureAs(t, extra, s.Key(), fmt.Sprintf("\n[[node]]\nname = %q\naddress = %q\n", extra.Name, extra.Address))
	s.Boot(t)
	master := s.WaitRoles().Master
	s.Boot(t, extra)
	s.AwaitOutput(extra, "cssc status", "this node is not in the node table of n1, n2")
	shown := s.Require(extra, "cssc status; cssc explain; cssc doctor; true", 0)
	if regexp.MustCompile(`silent|is unreachable|voter reset|--fenced`).MatchString(shown) {
		t.Error("the unlisted node takes the members for lost")
	}
	s.Require(master, regexp.MustCompile(`cssc node add [^\s;]+`).FindString(shown), 0)
	s.AwaitOutput(extra, "cssc status | grep self=yes", "ready=yes")

	s.Require(extra, "cssc shutdown --noboot --yes", 0)
	if before, _, _ := strings.Cut(s.Require(extra, "cssc start", 0, "init begins"), "init begins"); strings.Contains(before, "level") {
		t.Errorf("cssc start prints %q before init begins", before)
	}

	const unit = `my\x2ddata.service`
	extra.WriteFile(t, "/etc/systemd/system/"+unit, "[Service]\nType=oneshot\nExecStart=sh -c 'echo the cause; exit 1'\n")
	s.Require(extra, "systemctl daemon-reload; cssc attach '"+unit+"' --init 3; cssc sync; true", 0)
	s.AwaitOutput(extra, "cssc status", "journalctl -b -u")
	inJSON := regexp.MustCompile(`journalctl -b -u [^\s;"]+`).FindString(s.Require(extra, "cssc status --json; true", 0))
	s.AwaitOutput(extra, strings.ReplaceAll(inJSON, `\\`, `\`), "the cause")
}
