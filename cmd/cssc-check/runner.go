package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"time"
	"unicode"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/internal/decide/verdict"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/units"
)

const (
	// firstRetryDelay is the delay after the first attempt on a unit that is coming up. It grows to the interval of the check.
	firstRetryDelay = 25 * time.Millisecond
	// unitQueryTimeout bounds the delay of a verdict by a busy systemd.
	unitQueryTimeout = 2 * time.Second
	// maxOutput bounds the text of a result, in bytes.
	maxOutput = 240
)

// host is what the checks use of the node. It is safe for concurrent use.
type host struct {
	// groups and scripts are nil if commands get no control groups.
	groups    *controlGroups
	scripts   *scriptGroups
	startUnit func(ctx context.Context, name string) error
	unit      func(ctx context.Context, name string) (units.Activity, error)
	// portDir has the memory of the checks of ports, and rateDir the budgets of the interfaces.
	portDir, rateDir string

	authorities systemAuthorities
	listeners   listeners
	ports       sharedPorts
	files       fileWatches
}

// repeat runs a check until ctx ends, and reports the result after each attempt. Attempts never overlap.
func (h *host) repeat(ctx context.Context, order checkwire.Order, report func(checkwire.Result)) {
	v := verdict.New(order)
	probe := &prober{check: order.Check, groups: h.groups, scripts: h.scripts, authorities: &h.authorities}
	defer probe.link.close()
	for retryDelay := firstRetryDelay; ; {
		if awaitStandIn(ctx, order, report) {
			order.State = levels.CheckUnknown
			order.Output = ""
			order.Failure = ""
			v = verdict.New(order)
			report(v.Result())
		}
		next := h.attempt(ctx, order, probe, v.Result().State)
		if ctx.Err() != nil {
			return
		}
		before := v.Result().State
		v.Step(next)
		result := v.Result()
		result.ExitStatus = probe.exitStatus
		result.Interface = probe.link.found
		report(result)
		if v.Result().State != before {
			retryDelay = firstRetryDelay
		}
		delay := order.Check.Interval
		if v.AwaitsUnit() {
			delay = min(retryDelay, delay)
			retryDelay = delay * 3 / 2
		}
		due := time.After(time.Until(next.At.Add(delay)))
		if v.IsSteady() && next.Failure == "" && order.Check.Kind == config.CheckLink && order.Check.Unit == "" {
			due = nil // the kernel reports a change
		}
		if !probe.link.wait(ctx, order.Check, due, next.Failure == "") {
			return
		}
	}
}

// attempt runs the check once. It asks systemd only if the state of the unit can change the verdict.
func (h *host) attempt(ctx context.Context, order checkwire.Order, probe *prober, state levels.CheckState) verdict.Attempt {
	next := verdict.Attempt{At: time.Now()}
	if state != levels.CheckPassing {
		if isChanging := h.inspectUnit(ctx, order, &next); next.Idle != "" || next.Failure != "" {
			next.ServesAnyway = isChanging && order.IsCompared && probe.run(ctx) == "" // a request could start a unit that is at rest

			return next
		}
		next.At = time.Now() // after the start of the unit
	}
	if next.Failure = probe.run(ctx); next.Failure != "" {
		port, hasPort := checkwire.ProbedPort(order.Check)
		next.Kind = probe.kind
		next.HasBacklog = hasPort && probe.kind == "" && socketFor(port).hasBacklog
		h.inspectUnit(ctx, order, &next) // it may have been stopped during the attempt
	}

	return next
}

// inspectUnit adds the state of the check's unit to an attempt. Without an answer of systemd, the attempt counts as it is. It reports
// whether the unit is starting or stopping.
func (h *host) inspectUnit(ctx context.Context, order checkwire.Order, into *verdict.Attempt) (isChanging bool) {
	name := order.Check.Unit
	if name == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, unitQueryTimeout)
	defer cancel()
	switch unit, err := h.unit(ctx, name); {
	case err != nil:
	case unit.ActiveState == "active" || unit.ActiveState == "reloading" || unit.ActiveState == "refreshing":
		into.UnitStarted = time.Now().Add(-unit.Age)
		into.IsReloading = unit.ActiveState != "active"
		into.CPUTime = unit.CPUTime
		into.IsOccupied = unit.IsOccupied
		into.IsDormant = unit.IsDormant
		into.StartTime = unit.StartTime
		into.StopTime = unit.StopTime
	case strings.HasPrefix(unit.SubState, "auto-restart"):
		into.Failure = name + " has exited and waits for its restart"
		into.UnitStarted = time.Time{}
		into.HasExited = true
	case unit.LoadState == "not-found" && !order.IsMember:
		into.Failure = name + " does not exist; correct the unit of the check"
	case unit.ActiveState == "failed" && !order.IsMember:
		into.Failure = name + " has failed"
		into.UnitStarted = time.Time{}
		into.HasExited = true
	default:
		into.Idle = name + " is " + unit.ActiveState
		isChanging = unit.ActiveState == "activating" || unit.ActiveState == "deactivating"
	}

	return isChanging
}

// prober makes the attempts of one check.
type prober struct {
	check   config.HealthCheck
	groups  *controlGroups
	scripts *scriptGroups
	link    linkWatch
	// authorities is shared with the other checks.
	authorities *systemAuthorities
	// outputDir, unless empty, replaces defaultOutputDir.
	outputDir string
	// exitStatus and kind are those of the last attempt.
	exitStatus int
	kind       levels.CheckFailure
}

// run makes one attempt, and returns why it has failed, or "".
func (p *prober) run(ctx context.Context) string {
	err := p.test(ctx)
	p.exitStatus = 0
	p.kind = kindOf(p.check, err)
	if err == nil {
		return ""
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		p.exitStatus = exit.ExitCode()
	}

	return cmp.Or(plainText(err.Error()), "failed")
}

func (p *prober) test(ctx context.Context) error {
	if p.check.Keepalived {
		return checkScript(ctx, p.check, p.scripts)
	}
	ctx, cancel := context.WithTimeout(ctx, p.check.Timeout)
	defer cancel()
	switch p.check.Kind {
	case config.CheckHTTP:
		return checkHTTP(ctx, p.check, p.authorities)
	case config.CheckTCP:
		return checkTCP(ctx, p.check)
	case config.CheckPing:
		return checkPing(ctx, p.check)
	case config.CheckLink:
		return p.link.check(p.check)
	case config.CheckCommand:
		return checkCommand(ctx, p.check, p.groups, cmp.Or(p.outputDir, defaultOutputDir))
	default:
		return fmt.Errorf("this version of cssc-check knows no check by %s", p.check.Kind)
	}
}

// kindOf tells an answer from silence.
func kindOf(check config.HealthCheck, err error) levels.CheckFailure {
	answer, isAnswer := errors.AsType[*answerError](err)
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	switch {
	case isAnswer && (answer.status == http.StatusBadGateway || answer.status == http.StatusGatewayTimeout):
		return levels.CheckBackendFailed
	case isAnswer || isUntrusted:
		return levels.CheckWrongAnswer
	case check.Kind == config.CheckCommand && !errors.Is(err, errCommandTimeout):
		return levels.CheckCommandFailed
	default:
		return ""
	}
}

// plainText returns one short line of valid UTF-8 without control characters.
func plainText(text string) string {
	text = strings.Join(strings.FieldsFunc(strings.ToValidUTF8(text, "?"), func(c rune) bool { return c == ' ' || !unicode.IsPrint(c) }), " ")

	return plaintext.Shorten(text, maxOutput, plaintext.Ellipsis)
}
