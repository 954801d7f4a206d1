//go:build integration

package callbacks_test

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/lab"
)

// The bounds of docs/internals/testing.md.
const (
	// reportDelay is how long a status may be green without a primary: the agent must notice the change and tell the other nodes.
	reportDelay     = 2 * time.Second
	recoveryTimeout = time.Minute
)

// minOutage is the time without an answer after which the monitors read the status. Reading it all the time costs too much CPU time.
const minOutage = 3 * requestInterval

// monitorStatus runs "cssc status --check" on each node while the application does not answer. The returned function ends that, and
// fails the test if a node was green for longer than the limit during one outage.
func (a *application) monitorStatus(limit time.Duration) (judge func()) {
	ctx, cancel := context.WithCancel(a.T.Context())
	from, readings := lab.Now(), make([][]history.Reading, len(a.Members()))
	var monitors sync.WaitGroup
	for i, node := range a.Members() {
		monitors.Go(func() {
			for ticks := time.Tick(2 * requestInterval); ctx.Err() == nil; <-ticks {
				reading := history.Reading{Sent: lab.Now(), Source: "the status of " + node.Name}
				if !a.isServed() && node.Running() && node.PID() != 0 {
					_, code, err := node.Exec("timeout", "2", "cssc", "status", "--check")
					reading.IsGreen = err == nil && code == 0
				}
				reading.Received = lab.Now()
				readings[i] = append(readings[i], reading)
			}
		})
	}

	return func() {
		cancel()
		monitors.Wait()
		observed := history.Service{Watched: history.Span{From: from, To: lab.Now()}, Answers: a.answers(allTiers), Readings: slices.Concat(readings...)}
		report := history.CheckService(observed, history.ServiceRules{MaxGap: minOutage, Detection: limit - minOutage})
		for _, violation := range report.Violations {
			a.T.Error(violation)
		}
		var down time.Duration
		for _, outage := range history.Outages(observed.Watched, observed.Answers, minOutage) {
			down += outage.Length()
		}
		a.Printf("  took %.1f s; down for %.1f s; read as green for %.1f s of that", observed.Watched.Length().Seconds(), down.Seconds(), report.MaxGreen.Seconds())
	}
}

func (a *application) isServed() bool {
	return slices.ContainsFunc(a.clients[allTiers], func(client *lab.WebClient) bool { return lab.Now()-client.Last().Received < minOutage })
}
