package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
)

// Verdict says whether the services that a node has just started can be used. The zero value means that they can.
type Verdict struct {
	// Failure describes the first service or check that has failed, and Hints what to do.
	Failure string
	Hints   []string
	// Pending names the first one that has no verdict yet.
	Pending string
}

// MasterVerdict judges all services of a new master by its own status, and the way of the clients to them.
func MasterVerdict(status *levels.Status) Verdict {
	isRestarting := map[string]bool{}
	for _, service := range status.Services { // a client on all nodes may have exited because the old master has left
		isRestarting[service.Unit] = service.State == levels.ServiceStarting && service.Target.Group == levels.Init.String()
	}
	verdict := ServiceVerdict(status, func(unit string) bool { return !isRestarting[unit] })
	switch {
	case verdict.Failure != "":
	case status.Role != levels.RoleMaster:
		return Verdict{Failure: strings.TrimSuffix(fmt.Sprintf("%s has given up the master role again: %s", status.Node,
			cmp.Or(levels.DescribeFaults(status.Faults), status.Outage, lastHandover(status))), ": ")}
	case !status.MasterReady:
		verdict.Pending = cmp.Or(verdict.Pending, "the services on "+string(status.Node))
	}

	return verdict
}

// lastHandover names the cause of the node's last operation, if that was a fault. The faults of a master vanish with its role.
func lastHandover(status *levels.Status) string {
	if all := status.Operations; len(all) > 0 && all[len(all)-1].By == levels.ByFailedMember {
		return "it last handed over because " + all[len(all)-1].Reason
	}

	return ""
}

// ServiceVerdict judges some services of a node by its own status. counts receives the name of a unit, or an IP address.
func ServiceVerdict(status *levels.Status, counts func(subject string) bool) (verdict Verdict) {
	add := func(next Verdict) {
		if verdict.Failure == "" && (next.Failure != "" || verdict.Pending == "") {
			verdict = next
		}
	}
	for _, service := range slices.SortedStableFunc(slices.Values(status.Services), causesFirst) {
		ip, _, _ := strings.Cut(service.Name, "/")
		if !service.Wanted || service.Optional || !counts(service.Unit) && !counts(ip) {
			continue
		}
		for _, check := range status.Checks {
			if check.Unit != "" && check.Unit == service.Unit {
				add(checkVerdict(status, check))
			}
		}
		add(unitVerdict(status.Node, service))
	}
	for _, probe := range status.ClientProbes {
		ip := strings.Trim(probe.Target[:max(0, strings.LastIndex(probe.Target, ":"))], "[]")
		if counts(probe.Unit) || counts(ip) {
			add(probeVerdict(status, probe))
		}
	}

	return verdict
}

// probeVerdict judges the test of a port by another node.
func probeVerdict(status *levels.Status, probe levels.CheckView) Verdict {
	refusal := slices.IndexFunc(status.Diagnosis, func(p levels.Problem) bool {
		return p.Kind == levels.ProblemPortRefused && p.Unit == probe.Unit
	})
	switch {
	case probe.State == levels.CheckUnknown:
		return Verdict{Pending: "a connection from another node to " + probe.Target}
	case probe.State != levels.CheckFailing:
		return Verdict{}
	case refusal >= 0:
		return Verdict{Failure: status.Diagnosis[refusal].Text}
	default:
		return Verdict{Failure: probe.Output, Hints: []string{
			"open the port in the firewall of " + string(status.Node), "if it is closed on purpose, set probe = false in its [[check]]",
		}}
	}
}

// causesFirst puts a failure first, because it stops the other services of its role. An address may only be waiting for one of those.
func causesFirst(a, b levels.ServiceView) int {
	rank := func(service levels.ServiceView) int {
		hasFailed := service.State == levels.ServiceFailed

		return slices.Index([]bool{hasFailed && service.Kind != levels.ServiceAddress, hasFailed, true}, true)
	}

	return cmp.Compare(rank(a), rank(b))
}

func unitVerdict(node levels.NodeID, service levels.ServiceView) Verdict {
	switch state := service.State; {
	case (state == levels.ServiceStarting || state == levels.ServiceStopping) && service.Reason == "",
		state == levels.ServiceStarting && service.Kind == levels.ServiceComponent: // it registers or catches up
		return Verdict{Pending: fmt.Sprintf("%s on %s", service.Name, node)}
	case state == levels.ServiceStarting, state == levels.ServiceStopping, state == levels.ServiceFailed, state == levels.ServiceStopped:
		return Verdict{
			Failure: fmt.Sprintf("%s does not run on %s: %s", service.Name, node, cmp.Or(service.Reason, string(state))),
			Hints:   journalHints(node, service.Unit),
		}
	default:
		return Verdict{}
	}
}

func checkVerdict(status *levels.Status, check levels.CheckView) Verdict {
	subject := fmt.Sprintf("check %s (%s)", check.Name, check.Target)
	switch {
	case check.State == levels.CheckFailing:
		return Verdict{
			Failure: fmt.Sprintf("%s fails on %s: %s", subject, status.Node, check.Output),
			Hints:   append(journalHints(status.Node, check.Unit), fmt.Sprintf(advice.RaiseStartPeriod, shell.Quote(check.Unit))),
		}
	case check.State == levels.CheckPassing, check.State == levels.CheckIdle && check.Output != "": // its unit has the verdict
		return Verdict{}
	case slices.ContainsFunc(status.Diagnosis, func(p levels.Problem) bool { return p.Kind == levels.ProblemCheckerFailed }):
		return Verdict{Failure: fmt.Sprintf("%s cannot run on %s: %s", subject, status.Node, check.Output)}
	default:
		return Verdict{Pending: strings.TrimSuffix(fmt.Sprintf("%s on %s: %s", subject, status.Node, check.Output), ": ")}
	}
}

func journalHints(node levels.NodeID, unit string) []string {
	if unit == "" {
		return nil
	}

	return []string{JournalHint(node, unit)}
}

// JournalHint says where to find why a unit has failed.
func JournalHint(node levels.NodeID, unit string) string {
	return fmt.Sprintf("to find the cause, run on %s: journalctl -b -u %s", node, shell.Quote(unit))
}
