package simulation

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/decide/verdict"
	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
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

// check is one order with the verdict of the real checker.
type check struct {
	checkwire.Order

	verdict *verdict.Machine
	// isDue reports that the next attempt is scheduled.
	isDue bool
	// isUntested reports that the gateway has not answered the check of a port, watchesOneNode that its last answers were from one node.
	isUntested, watchesOneNode bool
	// hasHeardNode reports that another node has ever answered it, hasLostPeer that the other one of two no longer does.
	hasHeardNode, hasLostPeer bool
	// hasLostAnswers reports that no other node answers it.
	hasLostAnswers bool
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
		c.isClosed = true
		c.checks = nil
		c.p.checkers = slices.DeleteFunc(c.p.checkers, func(other *checker) bool { return other == c })
	})
	notify(c.readable)

	return nil
}

func (c *checker) Read(buffer []byte) (size int, err error) {
	for size == 0 && err == nil {
		c.p.world.locked(func() {
			size, _ = c.output.Read(buffer)
			if c.isClosed {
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
		if c.isClosed {
			return net.ErrClosed
		}
		before := c.checks
		c.checks = nil
		for _, order := range request.Orders {
			next := &check{Order: order, verdict: verdict.New(order)}
			if i := slices.IndexFunc(before, func(old *check) bool { return old.ID == order.ID }); i >= 0 {
				next = before[i]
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
	p.followFiles()
}

func (c *checker) follow() {
	for _, k := range c.checks {
		if k.verdict.Result().State == levels.CheckPassing && k.Check.Kind != config.CheckLink {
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
		k.isDue = false
		if c.p.isKilled() || !slices.Contains(c.checks, k) {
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
		result := k.verdict.Result()
		result.Untested = k.isUntested && result.State == levels.CheckPassing
		result.PeerLost = k.hasLostPeer && !k.isUntested && result.State == levels.CheckPassing
		result.HasLostAnswers = k.hasLostAnswers && result.Untested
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
	if k.IsTrial { // the default group tries the checks of all
		s = s.of(s.world.worldOf(history.Step{Words: []string{"unit=" + strings.TrimSuffix(k.Check.Unit, ".service")}}).group)
	}
	zero := time.Unix(0, 0)
	u := s.systemd.unit(k.Check.Unit)
	next := verdict.Attempt{At: zero.Add(s.uptime())}
	if u != nil {
		next.UnitStarted = zero.Add(u.activeAt)
	}
	switch {
	case k.Check.Unit != "" && !u.isActive():
		next.Idle = "its unit is not active"
	case k.Check.Kind == config.CheckPort && !s.hasCarrier(k.port()):
		next.Idle = "it has no carrier"
		k.watchesOneNode = false
	case u != nil && k.Check.Name == "wrong":
		next.Failure = "connection refused"
	case u.works() && u.has(faultErrors):
		next.Failure = "HTTP status 500"
		next.Kind = levels.CheckWrongAnswer
	case k.passes(s, u):
		if u != nil {
			u.hasPassed = true
			s.world.judge.ever["passed"] = true
		}
	case u.works():
		next.Failure = "HTTP status 502"
		next.Kind = levels.CheckBackendFailed
	case u != nil && u.has(faultBusy) && !u.isHung:
		next.Failure = "no answer"
		next.CPUTime = s.uptime()
		next.StopTime = u.delay(faultBusy)
		next.IsOccupied = next.StopTime > 0
	default:
		next.Failure = "the attempt has failed"
	}
	k.verdict.Step(next)

	return k.verdict.IsSteady() && (!u.isActive() || s.uptime() >= u.answersAt)
}

// port returns the interface that the check uses.
func (k *check) port() port { return portOf(cmp.Or(k.Check.Target, k.Check.Network.String())) }

func (k *check) passes(s *system, u *unit) bool {
	switch {
	case u != nil:
		return u.works() && !u.has(faultBackendDown)
	case k.Check.Kind == config.CheckPing && k.Check.Target == history.Gateway:
		return s.reachesGateway(firstPort)
	case k.Check.Kind == config.CheckPort:
		return k.passesPort(s)
	case k.isProbe():
		return k.passesProbe(s)
	case s.world.judge.initial.Has("old_tool") && slices.Contains(k.Check.Command, "--probe"):
		return !s.findsInUse(k.Check.Name)
	case k.Check.Keepalived:
		return s.runScript()
	case k.Check.Kind == config.CheckLink:
		return s.hasCarrier(k.port())
	case k.Check.Kind == config.CheckStandIn:
		return !s.has(faultStandInStopped) || s.world.plant == plantBlindStandIn
	default:
		return k.Check.Name != "space" || !s.has(faultCheckFails)
	}
}
