package agent

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

// releasedOnly hides all methods that the released interfaces lack.
func releasedOnly(p Ports) Ports {
	p.Units, p.RoleFiles = struct{ Units }{p.Units}, struct{ RoleFiles }{p.RoleFiles}
	p.System, p.Store = struct{ System }{p.System}, struct{ Store }{p.Store}
	if p.Files != nil {
		p.Files = struct{ ConfigFiles }{p.Files}
	}
	newPeers := p.NewPeers
	p.NewPeers = func(c config.Config) (Peers, error) {
		peers, err := newPeers(c)

		return struct{ Peers }{peers}, err
	}

	return p
}

func TestReleasedPortsRunACluster(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		w := c.nodes["n1"]
		if entries, err := w.agent.NodeLog(c.t.Context(), "", 0); err != nil || len(entries) == 0 {
			c.t.Errorf("NodeLog = %q, %v, want the entries since the start", entries, err)
		}
		var journal string
		w.set(func() { journal = strings.Join(w.journal, "\n") })
		for _, name := range []string{"Units", "RoleFiles", "System", "Store", "Peers"} {
			if !strings.Contains(journal, "agent."+name+" } has only the methods of an earlier release") {
				c.t.Errorf("the journal does not report the incomplete %s:\n%s", name, journal)
			}
		}
	}, func(c *cluster) {
		for _, w := range c.nodes {
			w.wrapPorts = releasedOnly
		}
	})
}

type textPeers struct{ Peers }

func (textPeers) Problems() []string { return []string{"in words"} }

type textUnits struct{ Units }

func (textUnits) Unstartable(context.Context, []string) (map[string]string, error) {
	return map[string]string{"a.service": "in words"}, nil
}

func TestReleasedPortsKeepTheirExtensions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var given Peers = textPeers{}
		l := New(Options{Ports: Ports{
			Units: textUnits{}, Files: struct{ ConfigFiles }{}, NewPeers: func(config.Config) (Peers, error) { return given, nil },
		}}).loop
		l.Shared.Config.Store(&config.Config{Main: "loaded"})
		if text, _ := l.ports.Files.Read(); text != "loaded" {
			t.Errorf("Read = %q, want the loaded text", text)
		}
		if list, _ := l.ports.Units.TypedUnstartable(t.Context(), nil); len(list) != 1 || list[0].Unit != "a.service" {
			t.Errorf("TypedUnstartable = %v, want the text with its unit", list)
		}
		if err := l.ports.Units.Restart(t.Context(), "a.service"); !errors.Is(err, levels.ErrRefused) {
			t.Errorf("Restart = %v, want a refusal", err)
		}
		peers, _ := l.ports.NewPeers(config.Config{})
		if list := peers.TypedProblems(); len(list) != 1 || list[0].Text != "in words" || peers.Keyring() != nil {
			t.Errorf("got %v and the keyring %v, want the text and none", list, peers.Keyring())
		}
		given = struct {
			Peers
			KeyringPeers
		}{}
		if peers, _ = l.ports.NewPeers(config.Config{}); peers.Keyring() == nil {
			t.Error("the keyring of a KeyringPeers is not used")
		}
	})
}
