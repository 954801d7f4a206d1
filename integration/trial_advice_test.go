//go:build integration && trials

package integration_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialAdviceCanBeFollowed pastes the commands that the status suggests for an unlisted node, and for a failed unit whose name
// has a backslash.
func TestTrialAdviceCanBeFollowed(t *testing.T) {
	t.Parallel()
	s := serviceCluster{newStoppedCluster(t, lab.ClusterConfig{Size: 2}, 4*time.Second)}
	extra := s.AddUnlistedNode(t, "s1")
	s.ConfigureAs(t, extra, s.Key(), fmt.Sprintf("\n[[node]]\nname = %q\naddress = %q\n", extra.Name, extra.Address))
	s.Boot(t)
	master := s.waitRoles().master
	s.Boot(t, extra)
	s.awaitOutput(extra, "cssc status", "this node is not in the node table of n1, n2")
	shown := s.require(extra, "cssc status; cssc explain; cssc doctor; true", 0)
	if regexp.MustCompile(`silent|voter reset|--fenced`).MatchString(shown) {
		t.Error("the unlisted node takes the members for lost")
	}
	s.require(master, regexp.MustCompile(`cssc node add [^\s;]+`).FindString(shown), 0)
	s.awaitOutput(extra, "cssc status | grep self=yes", "ready=yes")

	s.require(extra, "cssc shutdown --noboot --yes", 0)
	if before, _, _ := strings.Cut(s.require(extra, "cssc start", 0, "init begins"), "init begins"); strings.Contains(before, "level") {
		t.Errorf("cssc start prints %q before init begins", before)
	}

	const unit = `my\x2ddata.service`
	extra.WriteFile(t, "/etc/systemd/system/"+unit, "[Service]\nType=oneshot\nExecStart=sh -c 'echo the cause; exit 1'\n")
	s.require(extra, "systemctl daemon-reload; cssc attach '"+unit+"' --init 3; cssc sync; true", 0)
	s.awaitOutput(extra, "cssc status", "journalctl -b -u")
	inJSON := regexp.MustCompile(`journalctl -b -u [^\s;"]+`).FindString(s.require(extra, "cssc status --json; true", 0))
	s.awaitOutput(extra, strings.ReplaceAll(inJSON, `\\`, `\`), "the cause")
}
