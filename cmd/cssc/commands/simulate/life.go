package simulate

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const (
	self levels.NodeID = "n1"
	peer levels.NodeID = "n2"

	// pollInterval is the resolution of the time limits.
	pollInterval = 20 * time.Millisecond
	// settleDelay follows a registration, so that the next role does not overtake the program's other registrations and its catch-up.
	settleDelay = 300 * time.Millisecond
	// interruptTimeout limits the demote and the stop after Ctrl-C.
	interruptTimeout = 5 * time.Second
)

func shutdown() machine.OperationRequested {
	return machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModePoweroff, By: "cssc simulate", Force: true}
}

// lifeEvents returns what happens to the node, each when it has finished with the one before.
func lifeEvents() []machine.Event {
	return []machine.Event{
		machine.RoleChanged{Role: levels.RoleSpare, Term: 1, Master: peer},
		machine.RoleChanged{Role: levels.RoleVice, Term: 1, Master: peer, Vice: self},
		machine.RoleChanged{Role: levels.RoleMaster, Term: 2, Master: self, Vice: peer},
		shutdown(),
	}
}

// live runs the node until it has shut down.
func (n *node) live(ctx context.Context) error {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // a closed output must not end this process before its children
	go n.readNotifications()
	wait := cli.BeginWait(ctx, "")
	defer wait.End()
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for isOver := false; !isOver; <-ticker.C {
		n.locked(func() {
			n.reap()
			n.observeUnits()
			n.advance(ctx.Err() != nil)
			wait.Set(n.awaited())
			isOver = n.isOver
		})
	}
	n.mu.Lock()
	defer n.mu.Unlock()

	return n.verdict()
}

// advance applies the passing of time, and continues the life of the node. After a failure or Ctrl-C that is its shutdown, which
// demotes what has been promoted.
func (n *node) advance(isInterrupted bool) {
	now := n.app.Boot()
	if n.wake != 0 && now >= n.wake {
		n.push(machine.Ticked{})
	}
	if isInterrupted && n.interruptedAt == 0 {
		n.interruptedAt = now
	}
	switch s := &n.service; {
	case n.isOver:
	case isInterrupted && now.Sub(n.interruptedAt) > interruptTimeout:
		n.app.Say("  kill the program; what it has promoted elsewhere may still be primary")
		n.isOver = true
	case isInterrupted, n.failure != nil:
		if len(n.life) > 0 {
			n.life = nil
			n.push(shutdown())
		}
	case s.pid != 0 && n.registeredAt == 0:
		if now.Sub(n.startedAt) > n.timeout-time.Second/10 { // before the machine, which would only say that the start has timed out
			n.fail("the program has registered no callback within %s", cli.DurationText(n.timeout))
		}
	case s.startTask != 0 && now.Sub(max(n.registeredAt, n.startedAt)) > min(readyDelay, n.timeout/2):
		n.app.Say("  the program has not sent READY=1, which Type=notify needs; continuing")
		n.finishStart()
	case len(n.life) > 0 && n.view.Run == nil && len(n.calls) == 0 && now.Sub(n.registeredAt) > settleDelay:
		n.push(n.life[0])
		n.life = n.life[1:]
	}
}

// awaited continues "waiting for".
func (n *node) awaited() string {
	switch s := &n.service; {
	case len(n.calls) > 0:
		return "the answer of " + describeCall(&n.calls[0])
	case len(s.stopResults) > 0:
		return "the program to exit"
	case s.pid != 0 && n.registeredAt == 0:
		return "the program to register a callback"
	default:
		return ""
	}
}

func (n *node) verdict() error {
	if n.interruptedAt != 0 {
		return cli.Fail(cli.Interrupted, errors.New("simulate: interrupted"))
	}
	n.failure = cmp.Or(n.failure, n.missed)
	for _, r := range n.registered {
		switch sequence := r.Position.Sequence; {
		case n.isCalled[keyOf(r)], sequence.IsNotification():
		case sequence == levels.Qualify:
			n.app.Say("not simulated: %s at %v", r.Component, r.Position)
		case sequence == levels.Init && (r.PartOf != 0 || n.service.target.Group != levels.Init.String()):
			// only a node that boots into its role makes this call
		default:
			n.fail("%s at %v was never called: by then the program had stopped, unregistered or closed its connection", r.Component, r.Position)
		}
	}
	if len(n.isCalled) == 0 {
		n.fail("none of the program's callbacks was called")
	}
	if n.failure != nil {
		return cli.Failedf("simulate: %w", n.failure)
	}
	n.app.Say("all calls have succeeded")

	return nil
}
