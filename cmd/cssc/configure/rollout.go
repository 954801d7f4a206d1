package configure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/follow"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/secretarg"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// masterTimeout limits the wait for a master if the cluster had one before the apply. Some changes restart the agents or move the role.
const masterTimeout = 10 * time.Second

// foundingTimeout limits the wait for the master of a group, which a sole voter delays by 35 s after a boot.
const foundingTimeout = 45 * time.Second

const rollbackHint = "return to the previous configuration: cssc config rollback"

// rolloutFollower reports how the nodes take up a configuration that a quorum has saved.
type rolloutFollower struct {
	*cli.App

	action string
	// before is the status before the change.
	before *levels.Status
	// isUnchanged is set if the cluster already had the text. A complete rollout then prints nothing.
	isUnchanged bool
	// isQuiet leaves out the lines of progress.
	isQuiet bool
	// outcome, unless empty, is the last line after a complete rollout.
	outcome string
	// partialOutcome, unless empty, replaces it while a node is away.
	partialOutcome string
	// subjects are the units and IP addresses that must work after the change, or a group. groups are those that have them.
	subjects, groups []string
	// invite, unless nil, returns the command for a new voter. It needs the new configuration.
	invite func() (command, purpose string)

	// printed is the last line of progress. masterLostAt is when the master was first found missing.
	printed      string
	masterLostAt time.Time
}

// rollout is one observation of all nodes.
type rollout struct {
	generation uint64
	nodes      []levels.NodeRollout
	status     *levels.Status
	// groupVotes means that the master of a group is still changing its voters.
	groupVotes bool
}

// reportUnchanged reports an empty plan. It also follows the rollout, which an earlier apply may have left incomplete.
func (f *rolloutFollower) reportUnchanged(ctx context.Context, document Document, noWait bool) error {
	if noWait || document.Generation == 0 {
		return f.printDocument(document, noChanges)
	}
	f.isUnchanged = true
	if !f.AsJSON {
		f.Printf("%s", noChanges)
	}

	return f.report(ctx, document, false)
}

// report prints the result of a change. It returns an error unless the change is active on every reachable node.
func (f *rolloutFollower) report(ctx context.Context, document Document, noWait bool) error {
	if noWait {
		return f.printDocument(document,
			fmt.Sprintf("configuration %d: saved by a quorum; it is not known yet where it is active\n", document.Generation))
	}
	last, err := f.wait(ctx, document.Generation)
	document.Generation = last.generation
	document.Nodes = last.nodes
	failed := last.in(levels.RolloutFailed)
	saved := fmt.Sprintf("%s: configuration %d was accepted", f.action, last.generation)
	text := f.PlanText("", last.notes())
	var unserved error
	if err == nil && len(failed) == 0 {
		if unserved = f.awaitGroups(ctx, last, saved); unserved == nil && document.Changed {
			text += f.resultLine(last)
		}
	}
	if printErr := f.printDocument(document, text); printErr != nil {
		return printErr
	}
	switch {
	case len(failed) > 0:
		return cli.Fail(cli.Attention, fmt.Errorf("%s, but has failed on %s", saved, cli.JoinNodes(failed)),
			"details: cssc explain "+string(failed[0]), f.failureHint())
	case errors.Is(err, context.DeadlineExceeded):
		return cli.Fail(cli.Timeout,
			fmt.Errorf("%s: the file was accepted, but not every node has loaded it yet: %s", f.action, last.summary()),
			"watch the remaining nodes load it: cssc node list", "see what a node is waiting for: cssc explain NODE")
	case err != nil:
		return fmt.Errorf("%s, but it is not known where it is active: %w", saved, err)
	default:
		return unserved
	}
}

// failureHint follows a change that has failed on a node. A rollback of a start would stop a service that has moved with the role.
func (f *rolloutFollower) failureHint() string {
	if f.action == "service start" {
		return "that may cause a failover; to see where the service runs: cssc service list"
	}

	return rollbackHint
}

func (f *rolloutFollower) resultLine(last rollout) string {
	switch away := last.in(levels.RolloutAway); {
	case f.partialOutcome != "" && len(away) > 0:
		return f.PlanText("", []string{levels.PlanWarning + "not done on " + cli.JoinNodes(away) + ", where it may still run"}) +
			f.DoneLine(f.partialOutcome) + "\n"
	case f.outcome != "":
		return f.DoneLine(f.outcome) + "\n"
	case f.isQuiet:
		return f.DoneLine(fmt.Sprintf("configuration %d is active on %s", last.generation, cli.JoinNodes(last.in(levels.RolloutActive)))) + "\n"
	default:
		return ""
	}
}

func (f *rolloutFollower) printDocument(document Document, text string) error {
	if f.invite != nil {
		if command, purpose := f.invite(); command != "" {
			document.Join = command
			text = text + purpose + ":\n" + secretarg.Show(cli.Printable(command), "  ", f.TerminalOut) + "\n"
		}
	}

	return f.PrintResult(document, "%s", text)
}

// AwaitRollout waits in silence until no node is pending, and returns their last known states. before is the status before the change.
func AwaitRollout(ctx context.Context, a *cli.App, before *levels.Status, generation uint64) ([]levels.NodeRollout, error) {
	last, err := (&rolloutFollower{App: a, before: before, isQuiet: true, isUnchanged: true}).wait(ctx, generation)

	return last.nodes, err
}

// wait prints the progress until no node and no vote is pending, and returns the last observation. The agent may restart meanwhile.
func (f *rolloutFollower) wait(ctx context.Context, generation uint64) (rollout, error) {
	ctx, cancel := f.Limited(ctx, ApplyTimeout)
	defer cancel()
	last := rollout{generation: generation, status: f.before}
	err := cli.Poll(ctx, "the agent to answer", 0, func(wait *cli.Wait) (bool, error) {
		now, err := cli.Ask(ctx, f.App, cli.CallTimeout, func(ctx context.Context, agent *cli.Agent) (rollout, error) {
			return f.observe(ctx, agent, generation)
		})
		switch {
		case err == nil:
			last = now
			wait.Set(now.awaited())
			f.printProgress(now)

			return f.isSettled(now), nil
		case ctx.Err() != nil, cli.IsTransient(err), cli.IsAny(err, dbusapi.ErrNoBus, context.DeadlineExceeded):
			return false, nil //nolint:nilerr // the agent may restart
		default:
			return true, err
		}
	})

	return last, err
}

func (f *rolloutFollower) printProgress(now rollout) {
	isSilent := f.AsJSON || f.isQuiet || f.isUnchanged && f.printed == "" && len(now.in(levels.RolloutActive)) == len(now.nodes)
	if summary := now.summary(); summary != f.printed && !isSilent {
		f.Printf("%s\n", cli.Printable(summary))
		f.printed = summary
	}
}

// isSettled reports whether no node is pending, and no vote that a master could change.
func (f *rolloutFollower) isSettled(now rollout) bool {
	switch {
	case len(now.in(levels.RolloutPending)) > 0:
		return false
	case f.isUnchanged, len(now.in(levels.RolloutFailed)) > 0:
		return true
	case now.groupVotes:
		return false
	case now.status.Master != "":
		return !now.hasPendingVotes()
	case f.masterLostAt.IsZero():
		f.masterLostAt = time.Now()
	}

	return f.before.Master == "" || time.Since(f.masterLostAt) > masterTimeout
}

// observe reads the status after the rollout, so that its votes are those of a loaded configuration.
func (f *rolloutFollower) observe(ctx context.Context, agent *cli.Agent, generation uint64) (now rollout, err error) {
	now.generation = generation
	if now.nodes, err = agent.Rollout(ctx, generation); err != nil {
		return now, err
	}
	if now.status, err = agent.Status(ctx); err != nil {
		return now, err
	}
	now.groupVotes = slices.ContainsFunc(cli.GroupStatuses(ctx, f.App, now.status.Groups), func(g cli.GroupAnswer[*levels.Status]) bool {
		return g.Err == nil && g.Value.Master != "" && rollout{status: g.Value}.hasPendingVotes()
	})

	return now, nil
}

// in returns the nodes in a state. A state of a later release counts as pending.
func (r rollout) in(wanted levels.RolloutState) []levels.NodeID {
	final := []levels.RolloutState{levels.RolloutActive, levels.RolloutAway, levels.RolloutFailed}

	return lists.FilterMap(r.nodes, func(node levels.NodeRollout) (levels.NodeID, bool) {
		return node.Node, node.State == wanted || wanted == levels.RolloutPending && !slices.Contains(final, node.State)
	})
}

func (r rollout) hasPendingVotes() bool {
	return slices.ContainsFunc(r.status.Nodes, func(node levels.NodeView) bool {
		return node.Unlisted || node.VotePending && node.Alive && !node.OtherCluster
	})
}

// awaited says what a rollout that is not settled waits for.
func (r rollout) awaited() string {
	switch pending := r.in(levels.RolloutPending); {
	case len(pending) > 0:
		return cli.JoinNodes(pending) + " to load the configuration"
	case r.status.Master == "":
		return "a master"
	default:
		return "the master to change the voters"
	}
}

// summary returns the line of progress, which scripts may read.
func (r rollout) summary() string {
	voters := diagnose.NodeNames(r.status.Nodes, func(node levels.NodeView) bool { return node.Vote && !node.Unlisted })

	return fmt.Sprintf("configuration %d: active on %s%s; voters: %s", r.generation, cli.OrDash(cli.JoinNodes(r.in(levels.RolloutActive))),
		cli.Optional("; pending on ", cli.JoinNodes(r.in(levels.RolloutPending))), cli.OrDash(cli.JoinNodes(voters)))
}

// notes returns a line for each node on which the change is not active, and for what else remains.
func (r rollout) notes() (lines []string) {
	newest := r.generation
	for _, node := range r.nodes {
		newest = max(newest, node.Generation)
		detail := node.Detail
		if node.State == levels.RolloutAway && detail == "" {
			detail = "it installs the configuration when it returns"
		}
		if node.State != levels.RolloutActive || detail != "" {
			lines = append(lines, fmt.Sprintf("%s: %s%s", node.Node, node.State, cli.Optional(": ", detail)))
		}
	}
	if newest > r.generation {
		lines = append(lines, fmt.Sprintf("configuration %d has replaced it meanwhile; see: cssc config history", newest))
	}
	if len(r.nodes) > 0 && r.status.Master == "" && r.hasPendingVotes() {
		lines = append(lines, "the votes change when the cluster has a master; see: cssc explain")
	}

	return lines
}

// awaitGroups is awaitSubjects in each group that has one. A new group needs some time to elect a master and gather its voters.
func (f *rolloutFollower) awaitGroups(ctx context.Context, last rollout, done string) error {
	if len(f.groups) == 0 || slices.Contains(f.groups, "") {
		if err := f.awaitSubjects(ctx, last, done); err != nil {
			return err
		}
	}
	for _, group := range lists.Filter(f.groups, names.IsGroup) {
		own := *f
		own.App = f.InGroup(group)
		last.status = &levels.Status{}
		waiting, cancel := f.Limited(ctx, foundingTimeout)
		_ = cli.PollStatus(waiting, "a master of group "+group, own.Status, func(now *levels.Status) bool { // awaitSubjects reports its lack
			last.status = now

			return now.MasterReady && !last.hasPendingVotes() || now.Outage != ""
		})
		cancel()
		if err := cmp.Or(ctx.Err(), own.awaitSubjects(ctx, last, done)); err != nil {
			return own.GroupError(err)
		}
	}

	return nil
}

// awaitSubjects waits for the verdict on the subjects of a change, on each node that has it. A failure is entered in the rollout.
func (f *rolloutFollower) awaitSubjects(ctx context.Context, last rollout, done string) error {
	switch {
	case len(f.subjects) == 0:
		return nil
	case last.status.Master == "":
		return cli.Fail(cli.Attention, fmt.Errorf("%s, but there is no master, so clients are not served", done), "details: cssc explain")
	}

	return f.WithAgent(ctx, cli.OperationTimeout, func(ctx context.Context, agent *cli.Agent) error {
		wait := follow.Verdict{Progress: &cli.Progress{App: f.App}, Agent: agent, Done: done, FailedCode: cli.Attention}
		if !f.isUnchanged {
			wait.Hints = []string{f.failureHint()}
		}
		unreachable := map[levels.MissedCallback]bool{}
		for i := range last.nodes {
			node := &last.nodes[i]
			if node.State != levels.RolloutActive {
				continue
			}
			var runsSince time.Time
			wait.Judge = func(status *levels.Status) diagnose.Verdict {
				f.warnOfUnreachable(status, unreachable)
				verdict := diagnose.ServiceVerdict(status, func(subject string) bool { return slices.Contains(f.subjects, subject) })
				if node.Node == last.status.Master && status.Role != levels.RoleMaster && len(status.Faults) > 0 {
					verdict = diagnose.MasterVerdict(status)
				}
				if verdict.Failure != "" {
					node.State = levels.RolloutFailed
					node.Detail = verdict.Failure
				}

				return f.awaitEarlyExit(verdict, status, &runsSince)
			}
			if err := wait.Run(ctx, node.Node); err != nil {
				return err
			}
		}

		return nil
	})
}

// awaitEarlyExit holds back a good verdict while a new service has shown nothing but its start. It sets runsSince at the first one.
func (f *rolloutFollower) awaitEarlyExit(verdict diagnose.Verdict, status *levels.Status, runsSince *time.Time) diagnose.Verdict {
	unit := f.subjects[0]
	isNew := f.action == "service add" && !f.isUnchanged && strings.HasSuffix(unit, ".service")
	isWanted := slices.ContainsFunc(status.Services, func(s levels.ServiceView) bool { return s.Unit == unit && s.Wanted })
	isChecked := slices.ContainsFunc(status.Checks, func(check levels.CheckView) bool { return check.Unit == unit })
	if verdict.Failure+verdict.Pending != "" || !isNew || !isWanted || isChecked {
		return verdict
	}
	if *runsSince = cmp.Or(*runsSince, time.Now()); time.Since(*runsSince) < levels.MinRunTime {
		verdict.Pending = unit + " on " + string(status.Node)
	}

	return verdict
}

// warnOfUnreachable prints each callback of the subjects that no run can reach, unless it is in printed.
func (f *rolloutFollower) warnOfUnreachable(status *levels.Status, printed map[levels.MissedCallback]bool) {
	for _, missed := range status.MissedCallbacks {
		if missed.IsUnreachable && slices.Contains(f.subjects, missed.Unit) && !printed[missed] {
			printed[missed] = true
			f.PrintWarning(diagnose.MissedText(status.Node, missed))
		}
	}
}
