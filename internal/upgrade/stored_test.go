package upgrade_test

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/levels/recovery"
	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

// The first releases that have each kind of data.
const (
	firstApply      = "0.2"
	firstState      = "0.3"
	firstCheckpoint = "0.4"
	lastRelease     = "0.7"
)

var releases = []string{"0.1", "0.2", "0.3", "0.4", "0.5", "0.6", lastRelease}

// node is the unpacked files of one node. integration/cmd/stored has recorded them, and says what the cluster did.
type node struct {
	*store.Store

	release, name, root string
	// reported is the status of the release at that time.
	reported struct {
		Term       uint64 `json:"term"`
		Master     string `json:"master"`
		ConfigHash string `json:"config_hash"`
		Generation uint64 `json:"config_generation"`
	}
}

func (n *node) since(release string) bool {
	return slices.Index(releases, n.release) >= slices.Index(releases, release)
}

func (n *node) read(t *testing.T, path string) []byte {
	t.Helper()

	return must(os.ReadFile(filepath.Join(n.root, path)))(t)
}

// record returns the JSON of a file with one record.
func (n *node) record(t *testing.T, path string) []byte {
	t.Helper()
	text := n.read(t, path)

	return text[bytes.IndexByte(text, '{'):]
}

func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}

		return value
	}
}

func decode[T any](t *testing.T, text []byte) (value T) {
	t.Helper()
	if err := json.Unmarshal(text, &value); err != nil {
		t.Fatalf("%v: %s", err, text)
	}

	return value
}

func unpack(t *testing.T, release string) (nodes []*node) {
	t.Helper()
	archive := must(zip.OpenReader("testdata/" + release + ".zip"))(t)
	defer func() { _ = archive.Close() }()
	folder := t.TempDir()
	if err := os.CopyFS(folder, archive); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"n1", "n2", "n3"} {
		n := &node{release: release, name: name, root: filepath.Join(folder, name)}
		if err := json.Unmarshal(n.read(t, "reported/status.json"), &n.reported); err != nil {
			t.Fatal(err)
		}
		boot := decode[struct{ Incarnation string }](t, n.record(t, "run/cssc/snapshot.json"))
		n.Store = store.New(store.Options{
			RunDir: n.root + "/run/cssc", StateDir: n.root + "/var/lib/cssc", Node: name, Incarnation: boot.Incarnation, HistoryRuns: 100,
		})
		nodes = append(nodes, n)
	}

	return nodes
}

// requireWhole checks that today's JSON has each value of the stored one.
func requireWhole(t *testing.T, what string, stored, today []byte) {
	t.Helper()
	var compare func(path string, was, is any)
	compare = func(path string, was, is any) {
		wasTable, isTable := was.(map[string]any)
		wasList, isList := was.([]any)
		table, _ := is.(map[string]any)
		list, _ := is.([]any)
		switch {
		case isTable:
			for key, value := range wasTable {
				compare(path+"."+key, value, table[key])
			}
		case isList && len(list) == len(wasList):
			for i, value := range wasList {
				compare(fmt.Sprint(path, ".", i), value, list[i])
			}
		case !reflect.DeepEqual(was, is):
			t.Errorf("%s was stored as %v, and is now %v", path, was, is)
		}
	}
	compare(what, decode[any](t, stored), decode[any](t, today))
}

// TestFilesOfEachReleaseOpenWhole compares what today's code finds with what the release has reported, and with what the cluster did.
func TestFilesOfEachReleaseOpenWhole(t *testing.T) {
	t.Parallel()
	for _, release := range releases {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			var first *election.State
			for _, n := range unpack(t, release) {
				vote := checkVote(t, n)
				if first == nil {
					first = vote
				}
				if vote.Cluster != first.Cluster || !slices.Equal(vote.Record.Voters, first.Record.Voters) {
					t.Errorf("%s has the record %+v of cluster %v, and n1 %+v of %v", n.name, vote.Record, vote.Cluster, first.Record, first.Cluster)
				}
				checkDurable(t, n)
				checkConfiguration(t, n)
				checkHistory(t, n)
				if n.since(firstState) {
					checkClusterState(t, n, vote)
				}
			}
		})
	}
}

func checkVote(t *testing.T, n *node) *election.State {
	t.Helper()
	vote := must(n.LoadVote())(t)
	if vote == nil {
		t.Fatalf("%s has no vote", n.name)
	}
	var voters []string
	for _, voter := range vote.Record.Voters {
		voters = append(voters, fmt.Sprint(voter.Node, ":", voter.Votes))
		if string(voter.Node) == n.name && voter.ID != vote.Voter {
			t.Errorf("%s is the voter %v, but its record lists %v", n.name, vote.Voter, voter.ID)
		}
	}
	got := fmt.Sprintf("term %d, promised to %s, voters %s", vote.Term, vote.Promised.Node, voters)
	want := fmt.Sprintf("term %d, promised to %s, voters [n1:1 n2:1 n3:1]", n.reported.Term, n.reported.Master)
	if got != want || vote.Term < 2 || vote.PromiseLength < 4*time.Second {
		t.Errorf("%s has %s, and a promise of %v; want %s, after a switchover with a lease of 4 s", n.name, got, vote.PromiseLength, want)
	}

	return vote
}

func checkDurable(t *testing.T, n *node) {
	t.Helper()
	const path = "var/lib/cssc/state.json"
	stored := n.record(t, path)
	state := must(n.LoadDurable())(t)
	if uint64(state.Term) != n.reported.Term || state.Qualified != (n.name != "n3") {
		t.Errorf("%s has the state %+v; want term %d, and only n3 locked", n.name, state, n.reported.Term)
	}
	if err := n.SaveDurable(state); err != nil {
		t.Fatal(err)
	}
	requireWhole(t, n.name+": state.json", stored, n.record(t, path))
}

func checkConfiguration(t *testing.T, n *node) {
	t.Helper()
	// The name of the node comes from its machine.
	own := fmt.Appendf(nil, "[local]\nnode = %q\n", n.name)
	if err := os.WriteFile(n.root+"/etc/cssc/conf.d/local.toml", own, 0o600); err != nil {
		t.Fatal(err)
	}
	c := must(config.Load(n.root + "/etc/cssc"))(t)
	if c.Hash != n.reported.ConfigHash || len(c.Nodes) != 3 || c.Mastership.Lease != 4*time.Second || c.Levels.Components["db"].Timeout != 17*time.Second {
		t.Errorf("%s has the configuration %+v; want its settings, and the hash %s", n.name, c, n.reported.ConfigHash)
	}
	if _, hasFile := c.CompatFiles["compat.toml"]; hasFile != n.since("0.4") || hasFile && c.Levels.OnMemberFailure[levels.RoleVice] != recovery.FailureReport {
		t.Errorf("%s has on_member_failure %v; want the setting of compat.toml, which the sets have since 0.4", n.name, c.Levels.OnMemberFailure)
	}
	if keys := must(keyring.Parse(string(n.read(t, "etc/cssc/keyring"))))(t); len(keys) != 1 {
		t.Errorf("%s has %d keys, want one", n.name, len(keys))
	}
	applied := must(n.LoadApplied())(t)
	if applied.Generation != n.reported.Generation || n.since(firstApply) && (applied.Generation == 0 || c.Limits.HistoryRuns != 71) {
		t.Errorf("%s has generation %d with history_runs = %d; want %d from the apply", n.name, applied.Generation, c.Limits.HistoryRuns, n.reported.Generation)
	}
}

func checkHistory(t *testing.T, n *node) {
	t.Helper()
	reported := decode[[]json.RawMessage](t, n.read(t, "reported/history.json"))
	runs := must(n.History(0))(t)
	if len(runs) != len(reported) || len(runs) < 2 {
		t.Fatalf("%s has %d runs in its history, and the release has shown %d; want at least two", n.name, len(runs), len(reported))
	}
	for _, run := range runs {
		i := slices.IndexFunc(reported, func(text json.RawMessage) bool { return decode[levels.RunRecord](t, text).Run == run.Run })
		if i < 0 {
			t.Fatalf("%s has run %d, which the release has not shown", n.name, run.Run)
		}
		requireWhole(t, fmt.Sprint(n.name, ": run ", run.Run), reported[i], must(json.Marshal(run))(t))
	}
}

func checkClusterState(t *testing.T, n *node, vote *election.State) {
	t.Helper()
	state := must(agreed.Decode(vote.Value))(t)
	if !state.Locks["n3"].IsLocked || state.Locks["n1"].IsLocked || state.Locks["n2"].IsLocked {
		t.Errorf("%s has the locks %v, want only that of n3", n.name, state.Locks)
	}
	if got := state.InSync["db"].Nodes(); !slices.Equal(got, []levels.NodeID{"n1", "n2"}) {
		t.Errorf("%s has the in-sync set %v, want n1 and n2", n.name, got)
	}
	if got := string(state.Checkpoints["counter"].Data); n.since(firstCheckpoint) && got != "42" {
		t.Errorf("%s has the checkpoint %q, want 42", n.name, got)
	}
	if c := state.Configuration; c.Generation != n.reported.Generation || !strings.Contains(c.Text, "history_runs = 71") || len(state.History) != 1 {
		t.Errorf("%s has the agreed configuration %+v after %d others; want the applied one after the first", n.name, c, len(state.History))
	}
	requireWhole(t, n.name+": cluster state", uncompressed(t, vote.Value.Data), uncompressed(t, must(state.Encode())(t)))
}

func uncompressed(t *testing.T, data string) []byte {
	t.Helper()
	if strings.HasPrefix(data, "{") {
		return []byte(data)
	}

	return must(io.ReadAll(must(gzip.NewReader(strings.NewReader(data)))(t)))(t)
}

// TestBootLogOfTheLastReleaseReplays plays what an upgraded agent finds after its predecessor was killed. That one had all compat files.
func TestBootLogOfTheLastReleaseReplays(t *testing.T) {
	t.Parallel()
	for _, n := range unpack(t, lastRelease) {
		c := must(n.LoadConfig())(t)
		if c.Hash != n.reported.ConfigHash {
			t.Errorf("%s has the active configuration %s, want %s", n.name, c.Hash, n.reported.ConfigHash)
		}
		boot := must(n.LoadBoot())(t)
		if boot.Machine == nil || len(boot.Events) == 0 {
			t.Fatalf("%s has no snapshot with later events", n.name)
		}
		m := must(machine.Restore(c.Levels, *boot.Machine))(t)
		for _, event := range boot.Events {
			m.Step(event.Now, event.Event)
			if err := m.Check(); err != nil {
				t.Fatalf("%s, event %d: %v", n.name, event.Serial, err)
			}
		}
		type state struct {
			State, Role      string
			Term             uint64
			Qualified, Ready bool
		}
		got, want := decode[state](t, must(json.Marshal(m.View()))(t)), decode[state](t, n.read(t, "reported/status.json"))
		if got != want {
			t.Errorf("%s resumes as %+v, want %+v", n.name, got, want)
		}
	}
}
