// Package checker is the client of cssc-check.service, for the checks that run all the time and for the trials of an apply.
package checker

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/unitwork"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// checkerSilence is the time without a report after which the checker counts as silent.
	checkerSilence = 4 * checkwire.HeartbeatInterval
	// checkerStartTimeout bounds the start of the checker and the connection to it.
	checkerStartTimeout = 5 * time.Second
	// checkerStartAttempts allows for a checker that is just exiting.
	checkerStartAttempts = 3
	// RetryDelay is the delay between the attempts.
	RetryDelay = 100 * time.Millisecond
)

var errCheckerSilent = fmt.Errorf("it has sent nothing for %s", checkerSilence)

// Dialer is agent.Ports.DialChecker.
type Dialer func(ctx context.Context) (net.Conn, error)

// IsInService reports whether this node runs checks at all.
func IsInService(units *unitwork.Units) bool {
	return !units.View.State.HasLeft() && !units.IsLeftToSystemd
}

// MustRun reports whether a check of a configuration applies now. The check of a unit that no level starts runs on all eligible nodes.
// A listed service is no member while a reload removes it.
func MustRun(units *unitwork.Units, check config.HealthCheck, c *config.Config) (isMember, mustRun bool) {
	if check.Unit != "" {
		isMember, mustRun = units.Levels.Expects(check.Unit)
	}
	isListed := slices.ContainsFunc(c.Services, func(service config.Service) bool { return service.Unit == check.Unit })

	return isMember, IsInService(units) && (mustRun || !isMember && !isListed && c.Levels.Eligible)
}

// Connect connects to the checker, which it starts if necessary.
func Connect(ctx context.Context, dial Dialer, units *unitwork.Units) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, checkerStartTimeout)
	defer cancel()
	conn, err := dial(ctx)
	for attempt := 0; err != nil && attempt < checkerStartAttempts && (attempt == 0 || async.Sleep(ctx, RetryDelay)); attempt++ {
		started, startErr := units.StartService(ctx, checkwire.Service)
		if startErr != nil {
			return nil, fmt.Errorf("it cannot be started: %w", startErr)
		}
		if len(started) > 0 && started[0].Outcome == levels.OutcomeFailed {
			return nil, fmt.Errorf("it cannot be started: %s", started[0].Reason)
		}
		conn, err = dial(ctx)
	}

	return conn, err
}

// Session is one connection to the checker.
type Session struct {
	// Requests receives the requests to send after the first.
	Requests <-chan checkwire.Request
	// Observe is called when the results have changed, with errCheckerSilent while there are none.
	Observe func([]checkwire.Result, error)
}

// Run sends the requests and passes on the reports, until ctx or the connection ends. It closes the connection.
func (s Session) Run(ctx context.Context, conn net.Conn, first checkwire.Request) error {
	ctx, cancel := context.WithCancel(ctx)
	var writer sync.WaitGroup
	defer writer.Wait()
	defer cancel()
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	writer.Go(func() {
		for request, encoder := first, json.NewEncoder(conn); encoder.Encode(request) == nil; {
			select {
			case request = <-s.Requests:
			case <-ctx.Done():
				return
			}
		}
	})
	reader := &heartbeatReader{conn: conn}
	var last []checkwire.Result
	isKnown := false
	reader.onSilence = func() {
		isKnown = false
		s.Observe(nil, errCheckerSilent)
	}
	for decoder := json.NewDecoder(bufio.NewReader(reader)); ; {
		var report checkwire.Report
		if err := decoder.Decode(&report); errors.Is(err, io.EOF) {
			return errors.New("it has exited")
		} else if err != nil {
			return err
		}
		if !isKnown || !slices.Equal(report.Results, last) {
			isKnown = true
			last = report.Results
			s.Observe(last, nil)
		}
	}
}

// heartbeatReader reads without a time limit, and calls onSilence once for each read that takes too long.
type heartbeatReader struct {
	conn      net.Conn
	onSilence func()
}

// Read measures the silence in two halves: after a pause of this process, the first deadline has passed although data wait.
func (r *heartbeatReader) Read(buffer []byte) (int, error) {
	for halves := 1; ; halves++ {
		_ = r.conn.SetReadDeadline(time.Now().Add(checkerSilence / 2)) // Read reports a closed connection
		size, err := r.conn.Read(buffer)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return size, err
		}
		if halves == 2 {
			r.onSilence()
		}
	}
}
