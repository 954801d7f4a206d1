package migrate

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/release"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/levels"
)

func TestMoveAcceptsOnlyACheckOfOneNode(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		kind, failsOn, keys, version string
		isSet                        bool
	}{
		"primary":            {kind: config.CheckCommand, failsOn: "n2 n3", isSet: true},
		"one broken standby": {kind: config.CheckCommand, failsOn: "n2"},
		"fails everywhere":   {kind: config.CheckCommand, failsOn: "n1 n2 n3"},
		"dead links":         {kind: config.CheckLink, failsOn: "n2 n3"},
		"the file objects":   {kind: config.CheckCommand, failsOn: "n2 n3", keys: "one_node = false\n"},
		"another version":    {kind: config.CheckCommand, failsOn: "n2 n3", version: "-old"},
	} {
		m := &move{text: []byte("[[check]]\nname = \"db\"\n" + c.keys)}
		m.Cluster = &levels.Status{Nodes: []levels.NodeView{{Version: release.Version() + c.version}}}
		m.Next.Nodes = []config.Node{{Name: "n1", Eligible: true}, {Name: "n2", Eligible: true}, {Name: "n3", Eligible: true}, {Name: "w"}}
		m.Next.Checks = []config.HealthCheck{{Name: "db", Kind: c.kind}}
		var steps []levels.ConfigStep
		for node := range strings.FieldsSeq(c.failsOn) {
			steps = append(steps, levels.ConfigStep{Text: "warning: check db fails on " + node + ": exit status 1"})
		}
		warnings := m.acceptOneNode(&migration.Plan{Holder: "n1"}, steps)
		if strings.Contains(string(m.text), "one_node = true") != c.isSet || (len(warnings) > 0) != (c.isSet || c.version != "") {
			t.Errorf("%s: got %q and:\n%s", name, warnings, m.text)
		}
	}
}
