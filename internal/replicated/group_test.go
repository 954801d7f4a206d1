package replicated

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestDataEnterOnlyOneGroup(t *testing.T) {
	t.Parallel()
	cluster := &levels.Status{Groups: []levels.GroupView{{Name: "db"}, {Name: "web"}}}
	for _, c := range []struct {
		own, holder, silent Group
		want                string
	}{
		{"db", "none", "none", ""},
		{"db", "db", "none", ""},
		{"db", "", "none", "give --group default"},
		{"", "web", "none", "give --group web"},
		{"db", "none", "web", "cannot tell whether the group web"},
	} {
		err := c.own.checkSole(cluster, "postgresql", func(asked Group) ([]levels.NodeID, error) {
			return map[Group][]levels.NodeID{c.holder: {"n1"}}[asked], map[Group]error{c.silent: levels.ErrTryAgain}[asked]
		})
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
