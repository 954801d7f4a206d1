package report

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// TestReportLeavesOutTheClusterState requires that no file of the vote brings a configuration into a report.
func TestReportLeavesOutTheClusterState(t *testing.T) {
	t.Parallel()
	const data = `{"configuration":{"text":"password = 'hunter2'"}}`
	dir := t.TempDir()
	vote := election.State{
		Voter: 1, Cluster: 2, Term: 47,
		Record: election.Record{RecordNumber: election.RecordNumber{Term: 47, Version: 1}, Voters: []election.Voter{{ID: 1, Node: "n1", Votes: 1}}},
		Value:  election.Value{Stamp: election.Stamp{Term: 47, Serial: 1, Digest: election.DigestOf(data)}, Data: data},
	}
	if err := store.New(store.Options{RunDir: t.TempDir(), StateDir: dir}).SaveVote(&vote); err != nil {
		t.Fatal(err)
	}
	if err := os.Link(filepath.Join(dir, "vote.data"), filepath.Join(dir, "vote.data.damaged-1")); err != nil {
		t.Fatal(err)
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	for _, entry := range entries {
		text, _ := statePart("state/"+entry.Name(), filepath.Join(dir, entry.Name())).Collect(t.Context())
		all.Write(text)
	}
	if text := all.String(); strings.Contains(text, "hunter2") || !strings.Contains(text, `"term":47`) {
		t.Errorf("the report has %.500q, want the vote without the configuration", text)
	}
}

func TestReportHasTheMoveWithoutItsSecrets(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "migration.json")
	const record = `{"previous":"[[hook]]\nmaster = 'attach hunter2'\n","probes":[{"url":"http://192.0.2.100/up?auth=hunter2"}]}`
	if err := os.WriteFile(path, []byte(record), 0o600); err != nil {
		t.Fatal(err)
	}
	text, err := statePart("state/migration.json", path).Collect(t.Context())
	if got := string(text); err != nil || strings.Contains(got, "hunter2") || !strings.Contains(got, "http://192.0.2.100/up") {
		t.Errorf("the report has %q, %v; want the record without its secrets", got, err)
	}
}

func TestConfigurationIsRedactedInAnyEncoding(t *testing.T) {
	t.Parallel()
	const text = "[[resource]]\n[resource.parameters]\npassword = 'hunter2'\n"
	wide := strings.Join(strings.Split(text, ""), "\x00") + "\x00"
	for _, file := range []string{text, "# caf\xe9\n" + text, "\xff\xfe" + wide, wide} {
		redacted, err := redactConfig([]byte(file))
		if got := strings.ReplaceAll(string(redacted), "\x00", ""); err != nil || strings.Contains(got, "hunter2") {
			t.Errorf("%q gives %q, %v; want it without the password", file, got, err)
		}
	}
}
