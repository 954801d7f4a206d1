package agent

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

// repeated returns a format once for each number below count.
func repeated(count int, format string) string {
	var text strings.Builder
	for i := range count {
		fmt.Fprintf(&text, format, i)
	}

	return text.String()
}

func fileWithServices(count int) string {
	return tableOf(repeated(count, "[[service]]\nunit = 'job@%d'\n"), "n1", "n2", "n3")
}

// slowDown forms the cluster, and sets the time that a node needs for each changed service.
func (c *cluster) slowDown(id levels.NodeID, perService time.Duration) {
	c.waitFormed()
	time.Sleep(2 * time.Second)
	c.nodes[id].set(func() { c.nodes[id].inspectTime = perService })
}

// TestApplyWaitsForASlowNode adds and removes the most services, for which n2 needs 51 s. The plan must be complete.
func TestApplyWaitsForASlowNode(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.slowDown("n2", 200*time.Millisecond)
		c.applyAs("n1", fileWithServices(256), levels.ApplyRequest{})
		time.Sleep(2 * time.Minute)
		c.holds("n2", "all services", func(c *config.Config) bool { return len(c.Services) == 256 })
		c.nodes["n3"].write(fileWithServices(255))
		plan := strings.Join(c.applyAs("n1", fileWithServices(0), levels.ApplyRequest{}).Plan, "\n")
		if got := strings.Count(plan, "starts there at the next boot"); got != 256 || !strings.Contains(plan, "n3"+agreed.EditNotice) {
			t.Errorf("the plan warns of %d services, want 256 and then the edit on n3; it ends with %q", got, plan[len(plan)-200:])
		}
	}, withFiles)
}

func TestApplyReportsANodeThatIsLostDuringItsCheck(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.slowDown("n3", time.Second)
		const lostAfter = 15 * time.Second
		begin := time.Now()
		time.AfterFunc(lostAfter, func() { c.network.isolate("n3") })
		_, err := c.apply("n1", fileWithServices(256))
		if took := time.Since(begin) - lostAfter; !errors.Is(err, levels.ErrTryAgain) || !strings.Contains(err.Error(), "n3 does not answer") ||
			took < 0 || took > 7*time.Second {
			t.Errorf("%s after the loss: %v; want that n3 does not answer", took, err)
		}
	}, withFiles)
}

// TestApplyNamesTheSlowNode lets a node exceed the time of the caller.
func TestApplyNamesTheSlowNode(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.slowDown("n2", 70*time.Millisecond)
		ctx, cancel := context.WithTimeout(c.t.Context(), 9*time.Second)
		defer cancel()
		_, err := c.nodes["n1"].agent.ApplyConfiguration(ctx, levels.ApplyRequest{File: []byte(fileWithServices(256))})
		if err == nil || !strings.Contains(err.Error(), "n2 answers, but has not finished in time") {
			t.Errorf("at the end of the caller's time: %v", err)
		}
		c.applyAs("n1", fileWithServices(100), levels.ApplyRequest{})
	}, withFiles)
}

// TestTrialWaitsForTheTimeoutOfACheck applies a check that hangs on n2, and so fails only after two runs of 10 s.
func TestTrialWaitsForTheTimeoutOfACheck(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.slowDown("n2", 0)
		_, err := c.apply("n1", tableOf("[[check]]\nname = 'slow'\ntcp = '192.0.2.9:1'\ntimeout = '10s'\ninterval = '10s'\n", "n1", "n2", "n3"))
		if !errors.Is(err, levels.ErrRefused) || !strings.Contains(err.Error(), "check slow fails on n2: timed out") {
			t.Errorf("got %v, want a refusal", err)
		}
	}, withFiles, func(c *cluster) {
		var tasks sync.WaitGroup
		c.t.Cleanup(tasks.Wait)
		c.nodes["n2"].dialChecker = func(context.Context) (net.Conn, error) {
			theirs, conn := net.Pipe()
			tasks.Go(func() { _, _ = io.Copy(io.Discard, conn) })
			tasks.Go(func() {
				var report checkwire.Report
				for end := time.Now().Add(20 * time.Second); json.NewEncoder(conn).Encode(report) == nil; time.Sleep(100 * time.Millisecond) {
					if time.Now().After(end) {
						report.Results = []checkwire.Result{{State: levels.CheckFailing, Output: "timed out"}}
					}
				}
			})

			return theirs, nil
		}
	})
}

// TestLargestFileReachesEveryNode applies files of the maximum size with the most entries of each kind, while n3 is away. They
// compress badly, so that the cluster state must drop its history.
func TestLargestFileReachesEveryNode(t *testing.T) {
	largest := func(runs int) string {
		name := strings.Repeat("x", 60)
		text := tableOf(fmt.Sprintf("[limits]\nhistory_runs = %d\n", runs)+
			repeated(256, "[[service]]\nunit = '"+strings.Repeat("x", 241)+"%03d"+fmt.Sprint(runs%10)+"'\n")+
			repeated(64, "[[check]]\nname = '"+name+"%04d'\ncommand = 'true "+fmt.Sprint(runs)+"'\n")+
			repeated(16, "[[alert]]\nname = '"+name+"%04d'\ncommand = 'true'\n"), "n1", "n2", "n3")
		var filler strings.Builder
		for filler.Len() < config.MaxSize {
			fmt.Fprintf(&filler, "%x", sha256.Sum256(fmt.Append(nil, runs, filler.Len())))
		}

		return text + "#" + filler.String()[:config.MaxSize-len(text)-2] + "\n"
	}
	runClusterTest(t, func(c *cluster) {
		c.slowDown("n2", 0)
		c.network.isolate("n3")
		time.Sleep(time.Minute)
		for runs := 71; runs <= 73; runs++ {
			c.applyAs("n2", largest(runs), levels.ApplyRequest{})
			c.holds("n1", "the file", historyOf(runs))
			c.holds("n2", "the file", historyOf(runs))
		}
		c.network.heal()
		c.holds("n3", "the file", historyOf(73))
		if _, err := c.nodes["n2"].agent.NodeStatus(c.t.Context(), "n1"); err != nil {
			t.Error(err)
		}
		if _, err := c.apply("n2", largest(74)+"\n"); !errors.Is(err, levels.ErrInvalid) || !strings.Contains(err.Error(), "limit 184320") {
			t.Errorf("one byte more: %v", err)
		}
	}, withFiles)
}

// TestStatusOfTheMostNodesFitsIntoAResponse lists 1024 nodes, of which three run.
func TestStatusOfTheMostNodesFitsIntoAResponse(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		time.Sleep(2 * time.Second)
		document, err := c.nodes["n2"].agent.NodeStatus(c.t.Context(), "n1")
		if err != nil || !strings.Contains(document, `"node":"n3"`) || !strings.Contains(document, string(levels.ProblemStatusShortened)) {
			t.Errorf("got %d bytes, %v; want the voters and a notice", len(document), err)
		}
	}, func(c *cluster) {
		for _, w := range c.nodes {
			w.write(tableOf("", "n1", "n2", "n3") + repeated(1021, "[[node]]\nname = 'worker-%d'\naddress = 'worker-%[1]d.example.org'\nvote = false\neligible = false\n"))
		}
	})
}
