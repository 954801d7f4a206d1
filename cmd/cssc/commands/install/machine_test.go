package install

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/cmd/cssc/setup"
	"github.com/cssc-ha/cssc/internal/wire/peerwire"
	"github.com/cssc-ha/cssc/internal/wire/token"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm"
	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
	"github.com/cssc-ha/cssc/units"
)

// testMachine is a machine called n2 in a temporary directory, whose agent cannot start, and a member n1 of cluster 7 that answers it.
// The tests on real nodes cover what follows a successful start.
type testMachine struct {
	t    *testing.T
	sys  installer
	root string

	state units.AgentServiceState
	// calls are the requests to systemd that change something. atStart runs when the agent would start.
	calls   []string
	atStart func()

	// keys and file are those of the member, address is that of this machine in the file.
	keys          keyring.Ring
	file, address string
	asked         []string
	// compat has the compat files of the member.
	compat map[string]string
}

func newTestMachine(t *testing.T) *testMachine {
	t.Helper()
	m := &testMachine{t: t, root: t.TempDir(), keys: keyring.Ring{keyring.NewKey(), keyring.NewKey()}, atStart: func() {}}
	m.state.LoadState, m.sys.App = "loaded", clitest.NewApp(nil, nil)
	m.sys.machine = setup.Machine{ConfigDir: m.path("etc"), StateDir: m.path("var"), RunDir: m.path("run"), IsRoot: true, Service: m, Ask: m.answer}
	m.sys.machine.LockFile = filepath.Join(t.TempDir(), "lock")
	m.write("etc/conf.d/name.toml", "[local]\nnode = \"n2\"\n")
	// Below the ports that the kernel hands to other tests. A closed listener's port may also live on in a forked process.
	m.address = fmt.Sprint("127.0.0.1:", 12_000+rand.IntN(20_000))
	m.file = fmt.Sprintf("[cluster]\nname = \"web\"\n[security]\nkeyring = %q\n[[node]]\nname = \"n1\"\naddress = \"127.0.0.2:7950\"\n"+
		"[[node]]\nname = \"n2\"\naddress = %q\n", m.path("etc/keyring"), m.address)

	return m
}

func listenOnLoopback(t *testing.T) net.Listener {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })

	return listener
}

func (m *testMachine) path(name string) string { return filepath.Join(m.root, name) }

func (m *testMachine) token() string { return token.Token{Keys: m.keys, Port: 7950}.Text() }

func (m *testMachine) store() *store.Store {
	return store.New(store.Options{RunDir: m.path("run"), StateDir: m.path("var")})
}

func (m *testMachine) write(name, text string) {
	m.t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(m.path(name)), 0o755), os.WriteFile(m.path(name), []byte(text), 0o600)); err != nil {
		m.t.Fatal(err)
	}
}

// makeMember gives the machine the files of a member of a cluster.
func (m *testMachine) makeMember(cluster election.ClusterID) {
	m.t.Helper()
	m.write("etc/cssc.toml", m.file)
	m.write("etc/keyring", m.keys.Text())
	m.write("var/state.json", "")
	record := election.Record{Term: 1, Version: 1, Voters: []election.Voter{{ID: 1, Node: "n2", Votes: 1}}}
	if err := m.store().SaveVote(&election.State{Voter: 1, Cluster: cluster, Record: record}); err != nil {
		m.t.Fatal(err)
	}
}

func (m *testMachine) files() map[string]string {
	all := map[string]string{}
	_ = filepath.WalkDir(m.root, func(path string, _ fs.DirEntry, _ error) error {
		if data, err := os.ReadFile(path); err == nil {
			all[strings.TrimPrefix(path, m.root+"/")] = string(data)
		}

		return nil
	})

	return all
}

func (m *testMachine) State(context.Context) (units.AgentServiceState, error) { return m.state, nil }

func (m *testMachine) Enable(context.Context) error { return m.record("enable") }

func (m *testMachine) Disable(context.Context) error { return m.record("disable") }

func (m *testMachine) Stop(context.Context) error { return m.record("stop") }

func (m *testMachine) Start(context.Context) error {
	m.atStart()

	return errors.Join(m.record("start"), errors.New("the agent has failed"))
}

func (m *testMachine) record(call string) error {
	m.calls = append(m.calls, call)

	return nil
}

func (m *testMachine) answer(_ context.Context, address string, keys keyring.Ring, _ levels.NodeID, _ []byte) ([]byte, error) {
	if m.asked = append(m.asked, address); !keys.Has(m.keys[0]) {
		return nil, serfcmm.ErrNoAnswer
	}
	c, _ := config.Check(m.path("etc"), m.file) // a test may give it a file that this machine refuses
	answer := peerwire.FileResponse{Generation: 2, Cluster: 7, File: []byte(m.file), Hash: c.Hash, Compat: m.compat}

	return json.Marshal(map[string]any{"body": answer})
}

// expect runs a command line, and compares the exit status and the output.
func (m *testMachine) expect(status int, line, pattern string) string {
	m.t.Helper()
	var out bytes.Buffer
	m.sys.Out, m.sys.Err = &out, &out
	if got := clitest.Run(m.sys.App, strings.Fields(line), m.sys.initCommand(), m.sys.joinCommand(), m.sys.tokenCommand()); got != status || !regexp.MustCompile("(?s)"+pattern).Match(out.Bytes()) {
		m.t.Errorf("cssc %s: status %d and\n%s\nwant %d and %s", line, got, &out, status, pattern)
	}

	return out.String()
}

// expectNoChange is expect for a command that must change no file and no unit, and must not print the token.
func (m *testMachine) expectNoChange(status int, line, pattern string) {
	m.t.Helper()
	before := m.files()
	if output := m.expect(status, line, pattern); strings.Contains(output, m.token()[20:40]) {
		m.t.Errorf("cssc %s prints the token:\n%s", line, output)
	}
	if after := m.files(); !maps.Equal(after, before) || len(m.calls) > 0 {
		m.t.Errorf("cssc %s has called %v, and left the files %v; want no change", line, m.calls, slices.Sorted(maps.Keys(after)))
	}
}
