//go:build integration && trials

package everyday_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	serverAddress = "192.0.2.100"
	// A client asks in each serverInterval and waits for serverTimeout, as in the comparison.
	serverInterval, serverTimeout = 100 * time.Millisecond, time.Second
	// serverCalm is how long a state must last to count, which is longer than a check needs to fail.
	serverCalm = 4 * time.Second
	// serverStopLength is how long a stopped server is watched.
	serverStopLength = 15 * time.Second
	// serverGreenLimit is the outage after which a status that passes is wrong, as in the table of behavior.
	serverGreenLimit = 10 * time.Second
)

// serverState is what the client and a monitor see.
type serverState int

const (
	serverIsHealthy  serverState = iota // the client is served, and the status passes on each node
	serverIsImpaired                    // the client is served, and the status reports the node that cannot serve
	serverIsDown                        // the client is not served, and the status fails on each node
)

// serverSite is a lab with one server behind serverAddress.
type serverSite struct {
	debianServer

	t   *testing.T
	lab *lab.Lab
	// hasStatus is false under keepalived.
	hasStatus bool
}

func (s *serverSite) run(node *lab.Node, line string) {
	s.t.Helper()
	s.t.Logf("%s# %s\n%s", node.Name, line, node.Run(s.t, "sh", "-ec", line))
}

// holder returns the one node that has the address.
func (s *serverSite) holder() *lab.Node {
	s.t.Helper()
	nodes := slices.DeleteFunc(slices.Clone(s.lab.Nodes()), func(node *lab.Node) bool { return !node.HasAddress(serverAddress) })
	if len(nodes) != 1 {
		s.t.Fatalf("the address is on %q", harness.Names(nodes))
	}

	return nodes[0]
}

// ask sends the server's request to the address on a new connection.
func (s *serverSite) ask(timeout time.Duration) error {
	deadline := time.Now().Add(timeout)
	conn, err := s.lab.DialTCP(net.JoinHostPort(serverAddress, strconv.Itoa(s.port)), timeout)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	if err = conn.SetDeadline(deadline); err == nil {
		_, err = conn.Write([]byte(s.request))
	}
	var got []byte
	for buffer := make([]byte, 1<<16); err == nil; {
		var n int
		n, err = conn.Read(buffer)
		if got = append(got, buffer[:n]...); bytes.Contains(got, []byte(s.reply)) {
			return nil
		}
	}

	return fmt.Errorf("the client got %q: %w", got, err)
}

// measure causes an event, waits for the state, and returns the outage: serverInterval for each request that has failed.
func (s *serverSite) measure(name string, want serverState, length time.Duration, event func()) time.Duration {
	s.t.Helper()
	ctx, cancel := context.WithCancel(s.t.Context())
	defer cancel()
	var requests sync.WaitGroup
	var failures atomic.Int64
	requests.Go(func() {
		for ticks := time.Tick(serverInterval); ctx.Err() == nil; <-ticks {
			requests.Go(func() {
				if s.ask(serverTimeout) != nil {
					failures.Add(1)
				}
			})
		}
	})
	before := s.holder()
	event()
	s.settle(want, length)
	cancel()
	requests.Wait()
	outage := time.Duration(failures.Load()) * serverInterval
	s.t.Logf("%s: outage %v, address from %s to %s", name, outage, before.Name, s.holder().Name)

	return outage
}

// settle waits until the state has lasted for the length. Meanwhile no status may pass in a long outage.
func (s *serverSite) settle(want serverState, length time.Duration) {
	s.t.Helper()
	since, served := time.Now(), time.Now()
	lab.Eventually(s.t, harness.SettleLimit, "the agreement of client and status", func() error {
		green, said, err := s.readStatus(want)
		outage := s.ask(serverGreenLimit) // a slow answer on a busy machine is no outage
		if outage == nil {
			served = time.Now()
		}
		if green != nil && time.Since(served) > serverGreenLimit {
			s.t.Fatalf("the status passes on %s in an outage: %v\n%s", green.Name, outage, said)
		}
		if (outage != nil) != (want == serverIsDown) {
			err = errors.Join(err, outage, fmt.Errorf("the client is served: %v", outage == nil))
		}
		if err != nil {
			since = time.Now()
		} else if time.Since(since) < length {
			err = errors.New("the state does not last")
		}

		return err
	})
}

// readStatus returns a node whose status passes, with its output, and an error unless the status of each running node fits the state.
func (s *serverSite) readStatus(want serverState) (green *lab.Node, said string, err error) {
	wantCode := notServing
	if want == serverIsHealthy {
		wantCode = 0
	}
	for _, node := range s.lab.Nodes() {
		if !s.hasStatus || !node.Running() {
			continue
		}
		output, code, failure := node.Exec("cssc", "status", "--check")
		if failure == nil && code == 0 {
			green, said = node, output
		}
		if failure != nil || code != wantCode {
			err = errors.Join(err, failure, fmt.Errorf("the status of %s exits with %d, want %d:\n%s", node.Name, code, wantCode, output))
		}
	}

	return green, said, err
}
