package simulation

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	nodeneeds "github.com/cssc-ha/cssc/internal/linux/needs"
	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// configDir is where the loader looks for further files. It does not exist.
const configDir = "/nonexistent/cssc"

// etcFiles is /etc/cssc, and the links of systemd.
type etcFiles struct {
	text     string
	settings history.Settings
	// keys are the keyring, the encrypting key first. A key is its own fingerprint.
	keys      []string
	keptEdits []string
	// startsOldTool reports that the old tool is enabled.
	startsOldTool bool
	// attached has the target of each unit that "cssc attach" has linked.
	attached     map[string]levels.Target
	removedNodes string
}

// writeConfig replaces cssc.toml. It adds a missing [local], which stands for the name of the host.
func (m *machine) writeConfig(text string) {
	if !strings.Contains(text, "[local]") {
		text = config.JoinLocal(text, fmt.Sprintf("node = %q\n", m.name))
	}
	m.etc.text = text
	m.etc.settings = history.SettingsOf(text)
	for _, view := range m.views {
		view.own = m.etc.settings.Of(view.world.group)
		view.world.judge.noteFile(view)
	}
}

// parse runs the real loader.
func (m *machine) parse(text string) (config.Config, error) {
	if c, known := m.parsed[text]; known {
		return c, nil
	}
	c, err := config.Check(configDir, text)
	if err == nil {
		m.parsed[text] = c
	}

	return c, err
}

// filesPort is the agent's access to /etc/cssc.
type filesPort struct{ p *process }

func (f filesPort) Check(_ context.Context, text string) (c config.Config, err error) {
	err = f.p.do(func() error {
		c, err = f.p.parse(text)

		return err
	})

	return c, err
}

func (f filesPort) Replace(text string) error {
	return f.p.do(func() error {
		f.p.writeConfig(text)
		f.p.world.log("%s: cssc.toml has %v", f.p.name, f.p.etc.settings)

		return nil
	})
}

func (f filesPort) HasNewKeys(string) (bool, error) {
	return read(f.p, func() bool { return f.p.peers != nil && !slices.Equal(f.p.peers.keys, f.p.etc.keys) })
}

func (f filesPort) Read() (string, error) { return read(f.p, func() string { return f.p.etc.text }) }

// A simulated node has no permissions, and it has its addresses and what its resources need.
func (filesPort) CheckReplace(string) error                                { return nil }
func (filesPort) AdoptCompatFiles(map[string]string) error                 { return nil }
func (filesPort) MakePrivate() error                                       { return nil }
func (filesPort) MissingAddresses(context.Context, config.Config) []string { return nil }

func (filesPort) ValidateResources(context.Context, config.Config, []string) ([]config.Problem, error) {
	return nil, nil
}

func (filesPort) Findings(context.Context, *config.Config, string) []serviceunit.Finding { return nil }

func (filesPort) MissingNames(context.Context, config.Config) ([]nodeneeds.Missing, error) {
	return nil, nil
}

func (f filesPort) KeepEdit(text string) (string, error) { return f.keep(".edited-", text) }
func (f filesPort) KeepLost(text string) (string, error) { return f.keep(".lost-", text) }

func (f filesPort) keep(suffix, text string) (string, error) {
	return read(f.p, func() string {
		path := "/etc/cssc/cssc.toml" + suffix + config.SharedDigest(text)
		f.p.etc.keptEdits = append(slices.Clone(f.p.etc.keptEdits), path)

		return path
	})
}

func (f filesPort) KeptEdits() []string {
	paths, _ := read(f.p, func() []string { return f.p.etc.keptEdits })

	return paths
}

func (f filesPort) RemovedNodes() string {
	text, _ := read(f.p, func() string { return f.p.etc.removedNodes })

	return text
}

func (f filesPort) SetRemovedNodes(text string) error {
	return f.p.do(func() error {
		f.p.etc.removedNodes = text

		return nil
	})
}
