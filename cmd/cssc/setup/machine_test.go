package setup

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

func TestShortNameIsAdoptedIfOnlyItIsListed(t *testing.T) {
	t.Parallel()
	const host, limits = "n1.example.test", "[limits]\nhistory_runs = 7\n"
	for name, c := range map[string]struct {
		listed []config.Node
		text   string
		want   levels.NodeID
	}{
		"no file":              {[]config.Node{{Name: "n2"}, {Name: "n1"}}, "", "n1"},
		"other settings":       {[]config.Node{{Name: "n1"}}, "[local]\nlog_level = \"debug\"\n" + limits, "n1"},
		"no last line end":     {[]config.Node{{Name: "n1"}}, "[limits]\nhistory_runs = 7", "n1"},
		"both names":           {[]config.Node{{Name: "n1"}, {Name: host}}, limits, host},
		"neither name":         {[]config.Node{{Name: "n1.example"}, {Name: "n"}}, limits, host},
		"name set by the user": {[]config.Node{{Name: "n1"}}, "[local]\nnode = \"" + host + "\"\n", host},
	} {
		s := machineState{name: host, text: c.text}
		s.shortenName(c.listed)
		if s.name != c.want || s.isShortened != (c.want != host) || s.isShortened == (s.text == c.text) {
			t.Errorf("%s: got %s, shortened %v, and the text %q; want %s", name, s.name, s.isShortened, s.text, c.want)
		}
		before, err1 := config.Check(t.TempDir(), c.text)
		after, err2 := config.Check(t.TempDir(), s.text)
		if err1 != nil || err2 != nil || s.isShortened && after.Levels.Node != c.want || after.Hash != before.Hash || strings.Count(s.text, "debug") != strings.Count(c.text, "debug") {
			t.Errorf("%s: the text %q names %s, or changes more than the name: %v, %v", name, s.text, after.Levels.Node, err1, err2)
		}
	}
}
