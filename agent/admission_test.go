package agent

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// TestUnlistedNodeIsToldSo removes n3 while it is off. It boots with its old file, and is then added again.
func TestUnlistedNodeIsToldSo(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		h, n3 := c.machines(), c.nodes["n3"]
		isRejected := func(s *levels.Status) bool { return hasDiagnosis(s, levels.ProblemNotListed, "") }
		h.cut("n3")
		time.Sleep(10 * testLease)
		c.mustApply("n1", tableOf("", "n1", "n2"))
		h.boot("n3")
		status := n3.waitStatus("the rejection", isRejected)
		shown := fmt.Sprint(status.Why, status.Nodes, status.Diagnosis, diagnose.Explainer{}.Node(status, diagnose.FindNode(status.Nodes, "n3")))
		for text, isWanted := range map[string]bool{
			"not in the node table of n1, n2": true, "run on n1: cssc node add n3=n3:7946": true,
			"silent": false, "voter reset": false, "--fenced": false,
		} {
			if strings.Contains(shown, text) != isWanted {
				c.t.Errorf("%q is wanted: %t, in %s", text, isWanted, shown)
			}
		}
		c.mustApply("n1", tableOf("", "n1", "n2", "n3"))
		n3.waitStatus("the admission", func(s *levels.Status) bool { return s.Master == "n1" && !isRejected(s) })
	}, withFiles, withTables)
}

func TestRejectionsOfAllReleasesCount(t *testing.T) {
	t.Parallel()
	refusal := func(text string) error {
		return decodeError("n", &errorEnvelope{Kind: "refused", Text: "refused: " + text})
	}
	of02 := refusal(`no node "n4" is in the node table; add it to the file, run "cssc apply FILE" on a member, then join again`)
	of03 := refusal(`no node "n4" is in the node table; run on a member: cssc node add n4=ADDRESS; then join again`)
	asked := []config.Node{{Name: "n1"}, {Name: "n2"}, {Name: "n3"}}
	for _, c := range []struct {
		answers []error
		want    []levels.NodeID
	}{
		{[]error{of02, of03, decodeError("n", encodeError(checkJoiner(&levels.Status{}, "n4")))}, []levels.NodeID{"n1", "n2", "n3"}},
		{[]error{errors.New("no route"), of03, refusal("a machine that is called n4 is a member already")}, []levels.NodeID{"n2"}},
		{[]error{of03, nil, of03}, nil},
	} {
		if got := rejecters(asked, c.answers); !slices.Equal(got, c.want) {
			t.Errorf("%v: got %v, want %v", c.answers, got, c.want)
		}
	}
}
