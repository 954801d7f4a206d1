package applying

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/checker"
	"github.com/cssc-ha/cssc/agent/internal/configchange"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/unitwork"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

// Before an apply changes anything, each reachable node runs the new and changed checks that would run on it now. A wrong check
// would otherwise restart or move a service that works.

// maxTrialFall and maxTrialInterval bring a verdict about soon, without judging by one lost packet.
const (
	maxTrialFall     = 2
	maxTrialInterval = 200 * time.Millisecond
)

const (
	// trialStartTime is the time for the start of the checker, and orderStartTime that for the start of each check on a busy node.
	trialStartTime = 7 * time.Second
	orderStartTime = 500 * time.Millisecond
	// maxVerdictTime bounds the wait for a check with a long timeout.
	maxVerdictTime = time.Minute
)

// trialTime returns the time within which each order has a verdict, even if all of its runs time out.
func trialTime(orders []checkwire.Order) time.Duration {
	var longest time.Duration
	for _, order := range orders {
		check := order.Check
		longest = max(longest, time.Duration(check.Fall)*check.Timeout+time.Duration(check.Fall-1)*check.Interval)
	}

	return trialStartTime + time.Duration(len(orders))*orderStartTime + min(longest, maxVerdictTime)
}

// trialRequest asks a node to try the named checks of a file.
type trialRequest struct {
	File  []byte   `json:"file"`
	Names []string `json:"names"`
}

type trialResponse struct {
	// Checks has the name, the state and the output of each check that applies to the node.
	Checks []levels.CheckView `json:"checks"`
	// HasFault means that the node is unfit already, so that a failure says nothing about the check.
	HasFault bool `json:"has_fault,omitempty"`
}

// changedChecks returns the checks that are new or different in next.
func changedChecks(now, next *config.Config) []config.HealthCheck {
	return lists.Filter(next.Merged().Checks, func(check config.HealthCheck) bool {
		return !slices.ContainsFunc(now.Merged().Checks, func(old config.HealthCheck) bool { return reflect.DeepEqual(old, check) })
	})
}

// tryChecks tries the changed checks on all members, and returns lines for the plan.
//
// A script of keepalived may start a service or stop keepalived. A dry run therefore runs it only within a move, which can undo that.
// The apply of that move does not repeat it.
func (r *run) tryChecks(ctx context.Context) (spared []levels.ConfigStep, _ error) {
	request := trialRequest{File: []byte(r.text)}
	for _, check := range changedChecks(&r.now, &r.next) {
		switch {
		case !check.Keepalived || r.asked.DryRun == r.Facts.IsMoving.Load():
			request.Names = append(request.Names, check.Name)
		case r.asked.DryRun:
			text := "check " + check.Name + " is not tried for a plan, because its script may act"
			spared = append(spared, levels.ConfigStep{Kind: levels.ConfigStepTrial, Text: text})
		}
	}
	if len(request.Names) == 0 {
		return spared, nil
	}
	var answers []trialResponse
	for _, result := range r.calls.tryChecks.All(ctx, r.members, request) {
		answer := result.Answer
		err := result.Err
		for i := 0; err != nil && i < len(request.Names); i++ {
			answer.Checks = append(answer.Checks, levels.CheckView{Name: request.Names[i], State: levels.CheckUnknown, Output: err.Error()})
		}
		answers = append(answers, answer)
	}
	groups := map[string]string{}
	for _, own := range r.next.WithGroups() {
		for _, check := range own.Checks {
			groups[check.Name] = own.Group
		}
	}
	lines, err := judgeTrial(request.Names, groups, r.members, answers, r.asked.Force)

	return append(lines, spared...), err
}

// judgeTrial describes the answers of the nodes. Without force, a check that fails on a node without a fault is an error.
func judgeTrial(checks []string, groups map[string]string, nodes []levels.NodeID, answers []trialResponse, force bool,
) (lines []levels.ConfigStep, _ error) {
	const trial = levels.ConfigStepTrial
	var refusals []error
	for _, name := range checks {
		var passing []levels.NodeID
		refusing := map[string][]levels.NodeID{}
		before := len(lines)
		for i, answer := range answers {
			at := slices.IndexFunc(answer.Checks, func(check levels.CheckView) bool { return check.Name == name })
			if at < 0 {
				continue
			}
			switch check := answer.Checks[at]; check.State {
			case levels.CheckPassing:
				passing = append(passing, nodes[i])
			case levels.CheckFailing:
				text := agreed.FailedTrialPrefix(name, nodes[i]) + peer.Clean(check.Output)
				lines = append(lines, warningStep(agreed.StepFailedTrial(groups[name]), text, nodes[i]))
				if !answer.HasFault && !force {
					refusing[check.Output] = append(refusing[check.Output], nodes[i])
				}
			case levels.CheckIdle, levels.CheckUnknown:
				lines = append(lines, warningStep(trial, fmt.Sprintf("check %s was not tried on %s: %s", name, nodes[i], check.Output)))
			}
		}
		for output, failed := range refusing {
			refusals = append(refusals, fmt.Errorf("check %s fails on %s: %s", name, problems.Names(failed), peer.Clean(output)))
		}
		switch {
		case len(passing) > 0:
			lines = slices.Insert(lines, before, levels.ConfigStep{Kind: trial, Text: "check " + name + " passes on " + problems.Names(passing)})
		case len(lines) == before:
			lines = append(lines, warningStep(trial, "check "+name+" was not tried: it would run on no reachable node now"))
		}
	}
	if len(refusals) > 0 {
		return nil, fmt.Errorf("%w: %w; correct the check or its cause, or apply it with --force", levels.ErrRefused, firstOf(refusals))
	}

	return lines, nil
}

// runTrial runs checks on this node until each has a verdict, on a connection of their own.
func (f *Feature) runTrial(ctx context.Context, _ levels.NodeID, asked trialRequest) (answer trialResponse, _ error) {
	f.logCheck(ctx, string(asked.File))
	next, err := f.installer.CheckFile(ctx, string(asked.File))
	if err != nil {
		return answer, err
	}
	var request checkwire.Request
	for _, group := range configchange.ByGroup(f.Config(), &next) {
		changes, err := configchange.Services(ctx, f.Host, group)
		if err != nil {
			return answer, err
		}
		loop := f.Host // a new group has no members yet
		if m, _ := f.Family.Find(group.Next.Group); m.Status() != nil {
			loop = m.Host
		}
		type plan struct {
			orders   []checkwire.Order
			hasFault bool
		}
		planned, err := tasks.Get(ctx, loop.Tasks, func() plan {
			return plan{trialOrders(loop.Units, group.Next, asked.Names, changes), len(loop.View.Faults) > 0}
		})
		if err != nil {
			return answer, err
		}
		for _, order := range planned.orders {
			order.ID = uint64(len(request.Orders))
			answer.HasFault = answer.HasFault || planned.hasFault
			request.Orders = append(request.Orders, order)
		}
	}
	answer.Checks, err = f.runOrders(ctx, request, func(checkwire.Result) {})

	return answer, err
}

// runOrders returns the first verdict of each order, and passes its whole result to observe. The IDs must be the indexes.
func (f *Feature) runOrders(ctx context.Context, request checkwire.Request, observe func(checkwire.Result),
) (checks []levels.CheckView, _ error) {
	if len(request.Orders) == 0 || f.ports.Dial == nil {
		return nil, nil
	}
	for _, order := range request.Orders {
		f.LogRun(ctx, "trial of check "+order.Check.Name, "kind", order.Check.Kind, "user", order.Check.User,
			"target", order.Check.PublicTarget())
	}
	limit := peer.WorkTime(ctx, trialTime(request.Orders))
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	noVerdict := fmt.Sprintf("no result within %s", limit.Round(time.Second))
	checks = lists.Map(request.Orders, func(order checkwire.Order) levels.CheckView {
		return levels.CheckView{Name: order.Check.Name, State: levels.CheckUnknown, Output: noVerdict}
	})
	isOpen := func(check levels.CheckView) bool { return check.State == levels.CheckUnknown }
	hasAnswered := false
	session := checker.Session{Observe: func(results []checkwire.Result, _ error) {
		hasAnswered = true
		for _, result := range results {
			if result.ID < uint64(len(checks)) && result.State != levels.CheckUnknown && isOpen(checks[result.ID]) {
				checks[result.ID].State = result.State
				checks[result.ID].Output = result.Output
				observe(result)
			}
		}
		if !slices.ContainsFunc(checks, isOpen) {
			cancel()
		}
	}}
	// The checker exits when its last connection ends, such as that of the previous trial, and then drops a new one.
	for isRetry := false; ; isRetry = true {
		conn, err := checker.Connect(ctx, f.ports.Dial, f.Units)
		if err == nil {
			err = session.Run(ctx, conn, request)
			if ctx.Err() != nil {
				return checks, nil
			} else if !hasAnswered && !isRetry {
				continue
			}
		}

		return nil, fmt.Errorf("%s: %w", checkwire.Service, err)
	}
}

// trialOrders returns the named checks of a configuration that would run on this node now.
// The check of a changed service runs only where the service keeps running.
func trialOrders(units *unitwork.Units, next *config.Config, named []string, changes []configchange.Service) (orders []checkwire.Order) {
	for _, check := range next.NodeChecks() {
		isMember, mustRun := checker.MustRun(units, check, next)
		if i := slices.IndexFunc(changes, func(c configchange.Service) bool { return c.Name == check.Unit && len(c.Listed) > 0 }); i >= 0 {
			mustRun = changes[i].IsWanted && changes[i].IsActive
		}
		if mustRun && slices.Contains(named, check.Name) {
			check.Fall = min(check.Fall, maxTrialFall)
			check.Interval = min(check.Interval, maxTrialInterval)
			check.StartPeriod = 0
			orders = append(orders, checkwire.Order{Check: check, IsMember: isMember, IsTrial: true})
		}
	}

	return orders
}
