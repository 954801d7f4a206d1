package diagnose

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestFailoverComesAfterTheGroupsThatWouldRefuseIt(t *testing.T) {
	t.Parallel()
	const plain = "only if n1 is off, run: cssc failover --fenced n1"
	for ofGroup, want := range map[string]string{
		plain: plain,
		"run: cssc failover --group db --accept-data-loss --fenced n1": "first follow the advice for group db, then run: cssc failover --fenced",
	} {
		status := &levels.Status{Groups: []levels.GroupView{{Name: "db", Diagnosis: []levels.Problem{{Text: ofGroup}}}}}
		if got := afterGroups(status, levels.Problem{Text: plain}).Text; !strings.Contains(got, want) {
			t.Errorf("advice %q, want %q", got, want)
		}
	}
}
