package agent

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/linux/needs"
	"github.com/cssc-ha/cssc/internal/linux/nodecheck"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// etcFiles are the configuration files of a node. They can end the agent before or after a replacement.
type etcFiles struct{ w *testEnv }

func (t *testEnv) files() port.ConfigFiles {
	if t.etc == "" {
		return nil
	}

	return etcFiles{t}
}

func (f etcFiles) Check(_ context.Context, text string) (config.Config, error) {
	return config.Check(f.w.etc, text)
}

func (f etcFiles) HasNewKeys(string) (bool, error) {
	f.w.mu.Lock()
	defer f.w.mu.Unlock()

	return f.w.newKeys, f.w.badKeyring
}

func (f etcFiles) Read() (string, error) {
	text, err := os.ReadFile(filepath.Join(f.w.etc, "cssc.toml"))

	return string(text), err
}

var errReadOnly = errors.New("read-only file system")

func (f etcFiles) CheckReplace(string) (err error) {
	f.w.set(func() {
		if f.w.readOnly {
			err = errReadOnly
		}
	})

	return err
}

func (f etcFiles) AdoptCompatFiles(texts map[string]string) error {
	return nodecheck.AdoptCompatFiles(f.w.etc, texts)
}

func (f etcFiles) KeepEdit(text string) (string, error) {
	path := filepath.Join(f.w.etc, "cssc.toml.edited-"+config.SharedDigest(text))

	return path, os.WriteFile(path, []byte(text), 0o600)
}

func (f etcFiles) KeepLost(text string) (string, error)                   { return f.KeepEdit(text) }
func (etcFiles) MakePrivate() error                                       { return nil }
func (etcFiles) MissingAddresses(context.Context, config.Config) []string { return nil }

func (etcFiles) ValidateResources(context.Context, config.Config, []string) ([]config.Problem, error) {
	return nil, nil
}

// Findings finds that each started service whose name begins with db has its own data.
func (etcFiles) Findings(_ context.Context, c *config.Config, group string) []serviceunit.Finding {
	own, _ := c.OfGroup(group)

	return lists.FilterMap(own.Services, func(s config.Service) (serviceunit.Finding, bool) {
		if s.Unit == "compose.service" {
			return serviceunit.Finding{Kind: serviceunit.FindingOutside, Subject: s.Unit, Text: "works outside"}, true
		}

		return serviceunit.Finding{Kind: serviceunit.FindingCheck, Subject: s.Unit, Text: "own data"}, strings.HasPrefix(s.Unit, "db") && !s.Stopped
	})
}

// MissingNames lacks the programs below /missing/NODE.
func (etcFiles) MissingNames(_ context.Context, c config.Config) ([]needs.Missing, error) {
	return lists.FilterMap(needs.Of(&c, c.Levels.Node), func(need needs.Need) (needs.Missing, bool) {
		return needs.Missing{Need: need, Reason: "it is missing"}, strings.HasPrefix(need.Text, "/missing/"+string(c.Levels.Node))
	}), nil
}

func (f etcFiles) KeptEdits() []string {
	paths, _ := filepath.Glob(filepath.Join(f.w.etc, "cssc.toml.edited-*"))

	return paths
}

func (f etcFiles) Replace(text string) error {
	if err := f.CheckReplace(text); err != nil {
		return err
	}
	f.w.mu.Lock()
	before, after := f.w.dieBeforeReplace, f.w.dieAfterReplace
	f.w.dying = f.w.dying || before || after
	f.w.mu.Unlock()
	if before {
		runtime.Goexit()
	}
	err := os.WriteFile(filepath.Join(f.w.etc, "cssc.toml"), []byte(text), 0o600)
	if after {
		runtime.Goexit()
	}

	return err
}

func (etcFiles) RemovedNodes() string         { return "" }
func (etcFiles) SetRemovedNodes(string) error { return nil }

// askAt sends a request to the node that has the address.
func (t *testEnv) askAt(ctx context.Context, _, address string, from levels.NodeID, data []byte) ([]byte, error) {
	node, _, _ := strings.Cut(address, ":")
	t.network.mu.Lock()
	box := t.network.asked[election.NodeID(node)]
	cut := !t.streams && t.network.cut[[2]election.NodeID{election.NodeID(from), election.NodeID(node)}]
	isElsewhere := t.network.checksTables && t.network.tables[election.NodeID(node)][election.NodeID(node)] != address
	t.network.outside++
	t.network.mu.Unlock()
	if box == nil || cut || isElsewhere {
		return nil, levels.ErrUnreachable
	}
	answers := make(chan []byte, 1)
	box <- port.PeerRequest{From: from, Outside: true, Data: data, Respond: func(answer []byte) error {
		answers <- answer

		return nil
	}}
	select {
	case answer := <-answers:
		return answer, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}
