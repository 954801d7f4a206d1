package agent

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/internal/wire/peerwire"
	"github.com/cssc-ha/cssc/levels"
)

// refusedMethods returns the methods that a node refuses to a member if its cssc.toml has the text.
func refusedMethods(t *testing.T, text string) string {
	t.Helper()
	c, err := config.Check(t.TempDir(), text)
	if err != nil {
		t.Fatal(err)
	}
	var refused []string
	peers := New(Options{}).loop.Peers
	for _, method := range peers.Names() {
		request := peerwire.Request{Ask: method, By: "uid 0", Body: json.RawMessage(`{"kind":"shutdown"}`)}
		if peers.Permit(request, false, c.Security) != nil {
			refused = append(refused, method)
		}
	}
	slices.Sort(refused)

	return strings.Join(refused, " ")
}

func TestRemoteOperationsCoverEveryChange(t *testing.T) {
	t.Parallel()
	const apply = `"apply", "shutdown", "start"`
	for list, want := range map[string]string{
		``: "check-configuration check-fence-devices confirm-keys confirm-off merge migrate migration-state operation pause " +
			"probe-addresses remove-voters run-unit start-service stop-clients try-checks validate-configuration",
		apply:                           "check-fence-devices confirm-keys confirm-off pause run-unit",
		apply + `, "pause", "keys"`:     "check-fence-devices confirm-off run-unit",
		apply + `, "fence", "failover"`: "confirm-keys pause run-unit",
		`"apply", "pause", "keys", "fence", "failover"`: "merge operation run-unit stop-clients",
	} {
		if got := refusedMethods(t, "[security]\nremote_operations = ["+list+"]\n"); got != want {
			t.Errorf("[%s] refuses %q, want %q", list, got, want)
		}
	}
	if got := refusedMethods(t, ""); got != "" {
		t.Errorf("the default refuses %s", got)
	}
}

// TestServersThatAllowNothingStillFailOver has remote_operations = [] on n1 and n2, and gives the commands on n3.
func TestServersThatAllowNothingStillFailOver(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		_, err := c.nodes["n3"].agent.Pause(c.t.Context(), levels.PauseRequest{Length: time.Hour, By: "alice"})
		requireRefusal(t, "pause", err, "pause is not what other nodes may ask of this one")
		_, err = c.nodes["n3"].agent.Fence(c.t.Context(), levels.FenceRequest{Action: levels.FenceActionStatus})
		requireRefusal(t, "check the fence devices", err, "n2: refused: fence is not what other nodes may ask")
		c.machines().powerOff("n1")
		c.nodes["n2"].waitStatus("the takeover", func(s *levels.Status) bool { return s.Role == levels.RoleMaster && s.MasterReady })
		if _, err := c.nodes["n3"].agent.loop.Register.Read(c.t.Context()); err != nil {
			t.Errorf("read the cluster state: %v", err)
		}
		if _, err := c.nodes["n2"].agent.Pause(c.t.Context(), levels.PauseRequest{Length: time.Hour, By: "alice"}); err != nil {
			t.Errorf("pause on the master: %v", err)
		}
	}, withFiles, func(c *cluster) {
		for _, id := range []levels.NodeID{"n1", "n2"} {
			dir, own := filepath.Join(c.nodes[id].etc, "conf.d"), []byte("[security]\nremote_operations = []\n")
			if err := errors.Join(os.Mkdir(dir, 0o755), os.WriteFile(filepath.Join(dir, "own.toml"), own, 0o644)); err != nil {
				t.Fatal(err)
			}
		}
	})
}

func TestNodeThatForbidsKeysKeepsThem(t *testing.T) {
	runKeyTest(t, []string{"a", "b"}, func(c keyCluster) {
		c.requireRefused(levels.KeysRotate, "", "n3: refused: keys is not what other nodes may ask of this one")
		c.requireRefused(levels.KeysRemove, "b", "n3: refused: keys is not what other nodes may ask of this one")
		if ring := c.requireSettled(); !slices.Equal(ring, []string{"a", "b"}) {
			t.Errorf("the keys are %v", ring)
		}
		if err := c.run("n3", levels.KeysRotate, ""); err != nil {
			t.Errorf("a rotation on that node: %v", err)
		}
	}, func(c *cluster) {
		c.nodes["n3"].config.Security.RemoteOperations, c.nodes["n3"].config.Security.RemoteApply = nil, false
	})
	anonymous := peerwire.Request{Ask: "confirm-keys", Body: json.RawMessage(`{"version":2,"secret":"x"}`)}
	if err := New(Options{}).loop.Peers.Permit(anonymous, false, config.Security{}); err == nil {
		t.Error("a new key without a requester is accepted")
	}
}

func TestRequestedRunsAreLoggedWithTheirRequester(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		check := "[[check]]\nname = \"who\"\ncommand = \"id -un\"\nuser = \"root\"\n"
		c.applyAs("n3", tableOf(check, "n1", "n2", "n3"), levels.ApplyRequest{DryRun: true, Force: true})
		if _, err := c.nodes["n3"].agent.Fence(c.t.Context(), levels.FenceRequest{Action: levels.FenceActionStatus, By: "test"}); err != nil {
			t.Fatal(err)
		}
		for id, w := range c.nodes {
			for _, want := range []string{
				`what="check of a configuration" by="test on n3" digest=`, `what="check of the fence devices" by="test on n3"`,
				`what="trial of check who" by="test on n3" kind=command user=root target="id …"`,
			} {
				isWanted := func(line string) bool {
					return strings.HasPrefix(line, journal.RunRequested.ID) && strings.Contains(line, want)
				}
				w.set(func() {
					if !slices.ContainsFunc(w.journal, isWanted) {
						t.Errorf("the journal of %s lacks %s:\n%s", id, want, strings.Join(w.journal[len(w.journal)-5:], "\n"))
					}
				})
			}
		}
	}, withFiles, func(c *cluster) {
		for _, w := range c.nodes {
			w.dialChecker = func(context.Context) (net.Conn, error) { return nil, errors.New("no checker") }
		}
	})
}
