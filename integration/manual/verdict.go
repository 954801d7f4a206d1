package manual

import (
	"regexp"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/integration/lab"
)

// OpenVerdict returns a reader of the numbered commands in the output of cssc import. It fills in the addresses of the lab's nodes.
func OpenVerdict(t lab.TB, l *lab.Lab, verdict string) *Reader {
	t.Helper()
	for _, node := range l.Nodes() {
		verdict = strings.ReplaceAll(verdict, "ADDRESS_OF_"+node.Name, node.Address)
	}
	r := &Reader{t: t, lab: l}
	for _, match := range regexp.MustCompile(`(?m)^todo: +(\d+)\. (\S+)# (.*)$`).FindAllStringSubmatch(verdict, -1) {
		c := command{place: "command " + match[1], node: match[2], command: match[3]}
		if !slices.ContainsFunc(l.Nodes(), c.runsOn) {
			t.Fatalf("%s of the verdict is for no node of the lab:\n%s", c.place, verdict)
		}
		r.commands = append(r.commands, c)
	}
	if len(r.commands) == 0 {
		t.Fatalf("the verdict has no commands:\n%s", verdict)
	}

	return r
}
