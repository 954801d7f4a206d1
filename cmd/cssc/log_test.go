package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/levels"
)

// NodeLog returns the log that the test has set for the node. A node without one does not answer.
func (f *fakeAgent) NodeLog(_ context.Context, node levels.NodeID, _ int) ([]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	texts, isKnown := f.logs[node]
	if !isKnown {
		return nil, fmt.Errorf("log of %s: %w: no answer", node, levels.ErrUnreachable)
	}
	texts = slices.Clone(texts)
	slices.Reverse(texts)

	return texts, nil
}

// scriptLogged is "logged FILE NODE…". It gives the nodes the lines of the file as their log.
func scriptLogged(ts *testscript.TestScript, _ bool, args []string) {
	f := scriptEnvOf(ts).agent
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.logs == nil {
		f.logs = map[levels.NodeID][]string{}
	}
	for _, node := range args[1:] {
		f.logs[levels.NodeID(node)] = slices.Collect(strings.Lines(ts.ReadFile(args[0])))
	}
}

func TestSinceLiftsTheDefaultLimit(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]int{"log": 40, "log -n 0": 50, "log --since 2026-03-01": 50} {
		agent := newFakeAgent(clitest.ScenarioUp())
		entry := `{"time":"2026-03-02T12:00:00Z","kind":"boot","text":"n1 has booted","seen_by":["n1"]}`
		agent.logs = map[levels.NodeID][]string{"n1": slices.Repeat([]string{entry}, 50)}
		r := onTerminalWith(t, agent, nil, strings.Fields(args)...)
		r.WaitExit(cli.OK)
		if got := strings.Count(r.Output(), "has booted"); got != want || strings.Contains(r.Output(), "10 older entries") != (want == 40) {
			t.Errorf("%s: got %d entries, want %d:\n%s", args, got, want, r.Output())
		}
	}
}

// TestLogOnATerminal compares the output without color: days, witnesses, users, long lines and foreign text.
func TestLogOnATerminal(t *testing.T) {
	t.Parallel()
	agent := newFakeAgent(clitest.ScenarioUp())
	agent.logs = map[levels.NodeID][]string{"n1": {
		`{"time":"2026-03-01T10:00:00Z","kind":"boot","text":"n1 has booted"}`,
		`{"time":"2026-03-01T23:59:58.5Z","kind":"node-lost","node":"n3","text":"n3 is down or unreachable","seen_by":["n2","n1"]}`,
		`{"time":"2026-03-02T00:00:01Z","kind":"operation","text":"lock of n1","by":"uid 0"}`,
		`{"time":"2026-03-02T00:00:02Z","kind":"failure","text":"bad\u001b[2J\u0007\r\nfaked line","by":"eve\u009b2J"}`,
		`{"time":"2026-03-02T00:00:03Z","kind":"boot","text":"n1 has booted; it had gone down without leaving the cluster, as in a power cut, a reset or a crash"}`,
	}}
	r := onTerminalWith(t, agent, []string{"NO_COLOR=1", "TZ=UTC"}, "log", "-n", "4")
	r.WaitExit(cli.OK)
	const want = `Sunday, 2026-03-01 (UTC)
23:59:58.500  n3 is down or unreachable (seen by n1, n2)
Monday, 2026-03-02 (UTC)
00:00:01.000  lock of n1 (by root)
00:00:02.000  bad [2J faked line (by eve 2J)
00:00:03.000  n1 has booted; it had gone down without leaving the cluster, as in a power cut, a
              reset or a crash
`
	_, got, _ := strings.Cut(strings.ReplaceAll(r.Output(), "\r\n", "\n"), "cssc log -n 0\n")
	if got != want {
		t.Errorf("the screen is\n%s\nwant a hint at older entries, and\n%s", r.Output(), want)
	}
}
