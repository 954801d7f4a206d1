package diagnose

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestFailoverComesAfterTheGroupsThatWouldRefuseIt(t *testing.T) {
	t.Parallel()
	for master, want := range map[levels.NodeID]bool{"": true, "n2": false} {
		status := &levels.Status{}
		status.State, status.Headless, status.Groups = levels.StateUp, true, []levels.GroupView{{Name: "db", Master: master}}
		if got := fmt.Sprint(Attention(status)); strings.Contains(got, "follow that first") != want {
			t.Errorf("with the master %q in the group: %q", master, got)
		}
	}
}
