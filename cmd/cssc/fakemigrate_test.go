package main

import (
	"context"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cssc-ha/cssc/levels"
)

// Migrate performs nothing.
func (f *fakeAgent) Migrate(_ context.Context, node levels.NodeID, _, _ string) (string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	return f.reports[node], nil
}

// scriptReports is "reports FILE FILE", with the states of n1 and n2 for cssc migrate.
func scriptReports(ts *testscript.TestScript, _ bool, args []string) {
	f := scriptEnvOf(ts).agent
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reports = map[levels.NodeID]string{"n1": ts.ReadFile(args[0]), "n2": ts.ReadFile(args[1])}
}
