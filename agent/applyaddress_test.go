package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

// probingChecker answers the probes for addresses with these outputs, and lets all other checks pass.
func probingChecker(t *testing.T, outputs map[string]string) func(context.Context) (net.Conn, error) {
	t.Helper()
	var tasks sync.WaitGroup
	t.Cleanup(tasks.Wait)

	return func(context.Context) (net.Conn, error) {
		theirs, conn := net.Pipe()
		tasks.Go(func() {
			var request checkwire.Request
			var report checkwire.Report
			_ = json.NewDecoder(conn).Decode(&request)
			for _, order := range request.Orders {
				result := checkwire.Result{ID: order.ID, State: levels.CheckPassing, Output: outputs[order.Check.Name]}
				if result.Output != "" {
					result.State = levels.CheckFailing
					_, _ = fmt.Sscanf(result.Output, "exit status %d", &result.ExitStatus)
				}
				report.Results = append(report.Results, result)
			}
			_ = json.NewEncoder(conn).Encode(report)
			_, _ = io.Copy(io.Discard, conn)
		})

		return theirs, nil
	}
}

// TestApplyProbesForNewAddresses applies on a spare, for which the master probes.
func TestApplyProbesForNewAddresses(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(2 * time.Second)
		const inUse = "n1 cannot take 192.0.2.7: it is used by another machine"
		for _, test := range []struct {
			ip      string
			force   bool
			refusal string
			warning string
		}{
			{ip: "192.0.2.7", refusal: inUse},
			{ip: "192.0.2.7", force: true, warning: inUse},
			{ip: "192.0.2.8", warning: "n1 cannot tell whether 192.0.2.8 is in use: its interface has no carrier"},
			{ip: "192.0.2.9"},
		} {
			text := tableOf("[[address]]\nip = \""+test.ip+"/24\"\n", "n1", "n2", "n3")
			plan, err := c.nodes["n3"].agent.Apply(c.t.Context(), levels.ApplyRequest{File: []byte(text), Force: test.force, DryRun: test.refusal == ""})
			if (err != nil) != (test.refusal != "") || err != nil && (!errors.Is(err, levels.ErrRefused) || !strings.Contains(err.Error(), test.refusal)) {
				c.t.Errorf("%+v: %v", test, err)
			}
			warnings := slices.DeleteFunc(plan, func(line string) bool { return !strings.HasPrefix(line, levels.PlanWarning) })
			if got := strings.TrimPrefix(strings.Join(warnings, "\n"), levels.PlanWarning); got != test.warning {
				c.t.Errorf("%+v: the plan warns %q", test, got)
			}
		}
		if got := c.nodes["n3"].agent.loop.Config().Addresses; len(got) > 0 {
			c.t.Errorf("n3 has the addresses %v", got)
		}
	}, withFiles, func(c *cluster) {
		c.nodes["n1"].dialChecker = probingChecker(c.t, map[string]string{
			"192.0.2.7": "exit status 3: cssc-address: 192.0.2.7: it is used by another machine",
			"192.0.2.8": "exit status 1: cssc-address: 192.0.2.8: its interface has no carrier",
		})
	})
}

// TestApplyKeepsTheLineEndingsOfAnEditedText applies the agreed text with more lines, as cssc service add does.
func TestApplyKeepsTheLineEndingsOfAnEditedText(t *testing.T) {
	text := strings.ReplaceAll(tableOf("", "n1", "n2", "n3"), "\n", "\r\n")
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		time.Sleep(2 * time.Second)
		edited := text + "[limits]\r\nhistory_runs = 77\r\n"
		if _, err := c.apply("n2", edited); err != nil {
			c.t.Fatal(err)
		}
		c.holds("n3", "the text", func(c *config.Config) bool { return strings.HasPrefix(c.Main, edited) })
	}, func(c *cluster) {
		for _, w := range c.nodes {
			w.write(text)
		}
	})
}
