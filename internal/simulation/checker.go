package simulation

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

// checker is the agent's connection to cssc-check. That program is never silent here, so it needs neither heartbeats nor
// deadlines.
type checker struct {
	net.Conn

	p      *process
	checks []*check
	// sent is the last report, and output the part of the reports that the agent has not read.
	sent     []checkwire.Result
	output   bytes.Buffer
	readable chan struct{}
	isClosed bool
}

// check counts the attempts of one order, as cmd/cssc-check/verdict.go does.
type check struct {
	checkwire.Order

	streak int
	// startedAt is the start of the unit to which the verdict refers. hasPassed reports that an attempt has passed since.
	startedAt time.Duration
	hasPassed bool
	// isDue reports that the next attempt is scheduled.
	isDue bool
}

func (p *process) dialChecker(context.Context) (net.Conn, error) {
	c := &checker{p: p, readable: make(chan struct{}, 1)}
	err := p.do(func() error {
		p.checkers = append(p.checkers, c)

		return nil
	})
	if err != nil {
		return nil, err
	}

	return c, nil
}

func (*checker) SetReadDeadline(time.Time) error { return nil }
func (*checker) SetDeadline(time.Time) error     { return nil }

func (c *checker) Close() error {
	c.p.world.locked(func() {
		c.isClosed, c.checks = true, nil
		c.p.checkers = slices.DeleteFunc(c.p.checkers, func(other *checker) bool { return other == c })
	})
	notify(c.readable)

	return nil
}

func (c *checker) Read(buffer []byte) (size int, err error) {
	for size == 0 && err == nil {
		c.p.world.locked(func() {
			if size, _ = c.output.Read(buffer); c.isClosed {
				err = io.EOF
			}
		})
		if size == 0 && err == nil {
			<-c.readable
		}
	}

	return size, err
}

// Write takes one complete request.
func (c *checker) Write(text []byte) (int, error) {
	var request checkwire.Request
	if err := json.Unmarshal(text, &request); err != nil {
		return 0, err
	}

	return len(text), c.p.do(func() error {
		before := c.checks
		c.checks = nil
		for _, order := range request.Orders {
			next := &check{Order: order}
			if i := slices.IndexFunc(before, func(old *check) bool { return old.ID == order.ID }); i >= 0 {
				next = before[i]
			} else if order.State == "" {
				next.State = levels.CheckUnknown
			}
			c.checks = append(c.checks, next)
		}
		c.follow()
		c.report()

		return nil
	})
}

// followChecks schedules the attempts that may have another result than the last one.
func (p *process) followChecks() {
	for _, c := range p.checkers {
		c.follow()
	}
}

func (c *checker) follow() {
	for _, k := range c.checks {
		if k.State == levels.CheckPassing && k.Check.Kind != config.CheckLink {
			c.schedule(k, k.Check.Interval/2)
		} else {
			c.schedule(k, 3*time.Millisecond)
		}
	}
}

// schedule plans an attempt. A verdict that the attempt confirms needs no further one until the machine changes.
func (c *checker) schedule(k *check, delay time.Duration) {
	if k.isDue {
		return
	}
	k.isDue = true
	c.p.after(delay, func() {
		if k.isDue = false; c.p.isKilled() || !slices.Contains(c.checks, k) {
			return
		}
		if isSteady := k.attempt(c.p.system); !isSteady {
			c.schedule(k, k.Check.Interval)
		}
		c.report()
	})
}

func (c *checker) report() {
	results := []checkwire.Result{}
	for _, k := range c.checks {
		result := checkwire.Result{ID: k.ID, State: k.State, Output: k.Output}
		if k.State == levels.CheckPassing {
			result.Failures = k.streak
		}
		results = append(results, result)
	}
	if c.sent == nil || !slices.Equal(results, c.sent) {
		c.sent = results
		_ = json.NewEncoder(&c.output).Encode(checkwire.Report{Results: results}) // a buffer accepts everything
		notify(c.readable)
	}
}

// attempt runs the check once. It reports whether more attempts would change nothing.
func (k *check) attempt(s *system) (isSteady bool) {
	u := s.systemd.unit(k.Check.Unit)
	if k.Check.Unit != "" && !u.isActive() {
		k.enter(levels.CheckIdle, "its unit is not active")

		return true
	}
	if u != nil && u.activeAt != k.startedAt {
		if k.startedAt != 0 || k.State == levels.CheckIdle {
			k.enter(levels.CheckUnknown, "")
		}
		k.startedAt, k.hasPassed = u.activeAt, k.State == levels.CheckPassing
	}
	if !k.passes(s, u) {
		k.fail(u != nil && !k.hasPassed && s.uptime() < u.activeAt+k.Check.StartPeriod)

		return k.State == levels.CheckFailing && (u == nil || s.uptime() >= u.answersAt)
	}
	k.hasPassed = true
	if k.streak++; k.State != levels.CheckFailing || k.streak >= k.Check.Rise {
		k.enter(levels.CheckPassing, "")
	}

	return k.State == levels.CheckPassing
}

func (k *check) passes(s *system, u *unit) bool {
	switch {
	case u != nil:
		return u.works() && !u.has(faultBackendDown)
	case k.isProbe():
		return k.passesProbe(s)
	case k.Check.Kind == config.CheckLink:
		return !s.has(faultNoCarrier)
	default:
		return k.Check.Name != "space" || !s.has(faultCheckFails)
	}
}

func (k *check) fail(isStarting bool) {
	switch {
	case k.State == levels.CheckFailing:
		k.streak = 0
	case isStarting:
		k.enter(levels.CheckUnknown, "still starting: the attempt has failed")
	default:
		if k.streak++; k.streak >= k.Check.Fall {
			k.enter(levels.CheckFailing, "the attempt has failed")
		}
	}
}

func (k *check) enter(state levels.CheckState, output string) {
	k.State, k.Output, k.streak = state, output, 0
}
