//go:build integration && trials

package postgresql_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestTrialReplicaSimulatorFindsPlantedBugs plants bugs in the machine of cssc-postgresql, one at a time and by an overlay of the
// compiler. The simulator must report a violation for each.
func TestTrialReplicaSimulatorFindsPlantedBugs(t *testing.T) {
	t.Parallel()
	folder := harness.SourcePath(t, "cmd/cssc-postgresql/replica")
	for _, bug := range []struct{ name, file, old, planted string }{
		{"added-without-barrier", "leader.go", "p.required != 0 && p.Flushed >= p.required", "true"},
		{"added-before-it-has-caught-up", "leader.go", " && p.Flushed >= p.required", ""},
		{"no-wait-while-joining", "leader.go", "return p.mayBeMember || p.isJoining })", "return p.mayBeMember })"},
		{"no-wait-before-the-removal", "leader.go", "return p.mayBeMember || p.isJoining })", "return !p.isLost && (p.mayBeMember || p.isJoining) })"},
		{"failed-removal-counts", "leader.go", "\t\tcase hasFailed:\n", ""},
		{"failed-addition-is-forgotten", "leader.go", "Add:\n\t\t\tp.isLost = true", "Add:\n\t\t\t*p = peer{name: name, agreedAt: now}"},
		{"old-proof-counts", "leader.go", "*p = peer{name: name, agreedAt: now}", "*p = peer{name: name, agreedAt: now, link: link{required: 1}}"},
		{"strict-commits-alone", "leader.go", "m.config.Mode != Strict,", "true,"},
		{"starts-without-waiting", "leader.go", "m.start(StartPrimary, Settings{})", "m.start(StartPrimary, Settings{MayCommitAlone: true})"},
		{"new-timeline-keeps-members", "leader.go", "; len(others) > 0 {", "; len(others) > 9 {"},
		{"other-history-is-deleted", "follower.go", "Keep: true, Reason: reason}\n\tcase data", "Reason: reason}\n\tcase data"},
		{"shutdown-keeps-members", "handover.go", "isHealthy && m.view.IsShutdown\n", "false\n"},
		{"asynchronous-data-are-rewound", "follower.go", "case m.data.Origin.IsAsynchronous:", "case false:"},
		{"diverged-standby-follows", "follower.go", "case isAncestor && at.LSN > end:", "case isAncestor && false:"},
		{"gap-is-ignored", "follower.go", "case source.IsLogLost && ", "case false && "},
		{"hang-is-ignored", "machine.go", "case m.now-max(since, s.workedAt) >= limit:", "case false:"},
		{"promotion-needs-a-session", "leader.go", "s.sample == nil && !isMute ||", "s.sample == nil || isMute && false ||"},
		{"readers-hold-up-the-promotion", "leader.go", "s.sample.IsBlocked && m.leader.isPromoting:", "false:"},
		{"demote-keeps-the-primary", "machine.go", "m.resigned = m.permit", "m.resigned = 0"},
		{"readers-need-no-replay", "freshness.go", "s.sample.Visible >= k.at", "true"},
		{"age-counts-from-the-replay", "freshness.go", "s.until = k.askedAt + limit", "s.until = m.now + limit"},
		{"old-fault-fails-the-promote", "machine.go", `m.fault = "" // only`, "// only"},
	} {
		t.Run(bug.name, func(t *testing.T) {
			path, temporary := filepath.Join(folder, bug.file), t.TempDir()
			text, err := os.ReadFile(path)
			if count := strings.Count(string(text), bug.old); err != nil || count != 1 {
				t.Fatalf("%q occurs %d times in %s (%v), want once", bug.old, count, bug.file, err)
			}
			overlay, _ := json.Marshal(map[string]any{"Replace": map[string]string{path: temporary + "/planted.go"}})
			for name, content := range map[string]string{"planted.go": strings.Replace(string(text), bug.old, bug.planted, 1), "overlay": string(overlay)} {
				if err := os.WriteFile(filepath.Join(temporary, name), []byte(content), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			output, _ := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-overlay", temporary+"/overlay", folder,
				"-run", "Simulation", "-histories", "12000").CombinedOutput()
			found := regexp.MustCompile(`violation: .*\n.*`).Find(output)
			if found == nil {
				t.Fatalf("the simulator does not find the bug:\n%s", output)
			}
			t.Logf("%s", found)
		})
	}
}
