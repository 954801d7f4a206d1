package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

func (a *app) nodesCommand() *cobra.Command {
	return listCommand(a, listing[levels.NodeView]{
		noun: "node", name: "nodes", short: "List the nodes of the cluster", empty: "no nodes",
		entries:     func(status *levels.Status) []levels.NodeView { return status.Nodes },
		nameOf:      func(node levels.NodeView) string { return string(node.Node) },
		completions: nodeOffers(anyNode),
		table:       a.nodeTable,
	})
}

func (a *app) nodeTable(status *levels.Status, nodes []levels.NodeView) *grid {
	if a.terminalOut {
		return a.narrowNodeTable(status, nodes)
	}
	g := &grid{header: []string{
		"NODE", "ROLE", "STATE", "TERM", "ELIGIBLE", "QUALIFIED", "ADDRESS", "SELF",
		"LEVEL", "VOTE", "ALIVE", "HEARD", "IN-STEP", "VERSION", "WHY",
	}}
	for _, node := range nodes {
		g.add(printable(string(node.Node)), node.Role.String(), stateText(status, node),
			decimal(node.Term), yesNo(node.Eligible), yesNo(node.Qualified),
			printable(node.Address), yesNo(node.Self), reachedLevel(node.Reached, node.ReachedAny), yesNo(node.Vote),
			yesNo(node.Alive), a.lastHeardText(node), yesNo(node.InStep), printable(node.Version), printable(nodeWhy(node, status)))
	}

	return g
}

// narrowNodeTable returns the list for a terminal; it fits into 80 columns.
func (a *app) narrowNodeTable(status *levels.Status, nodes []levels.NodeView) *grid {
	p := a.paint()
	g := &grid{header: []string{"NODE", "ROLE", "STATE", "LEVEL", "VOTE", "HEARD", "CONFIG", "VERSION", "ADDRESS"}}
	for _, node := range nodes {
		config := "same"
		switch {
		case node.ConfigHash == "":
			config = ""
		case !node.InStep:
			config = p.bad("differs")
		}
		g.add(p.name(node.Node), roleText(p, node), presence(p, status, node), reachedLevel(node.Reached, node.ReachedAny), voteText(p, node),
			a.lastHeardText(node), config, printable(node.Version), printable(node.Address))
	}
	if g.render(p, a.width()) != g.render(p, 0) {
		a.moveVersions(g, nodes)
	}

	return g
}

// moveVersions replaces the column VERSION by a line for each version below the table.
func (a *app) moveVersions(g *grid, nodes []levels.NodeView) {
	at := slices.Index(g.header, "VERSION")
	g.header = slices.Delete(g.header, at, at+1)
	for i, node := range nodes {
		g.rows[i] = slices.Delete(g.rows[i], at, at+1)
		names := diagnose.NodeNames(nodes, func(other levels.NodeView) bool { return other.Version == node.Version })
		if node.Version != "" && names[0] == node.Node {
			g.notes = append(g.notes, wrapped(printable("version "+node.Version+": "+diagnose.JoinNodes(names, ", ")), 2, a.width()))
		}
	}
}

// voteText describes the vote of a node as the voters have agreed on it.
func voteText(p painter, node levels.NodeView) string {
	switch {
	case node.Unlisted:
		return p.warn("unlisted")
	case node.VotePending:
		return p.warn("pending")
	default:
		return yesNo(node.Vote)
	}
}

// lastHeardText returns the age of the last message from another node.
func (a *app) lastHeardText(node levels.NodeView) string {
	switch {
	case node.Self:
		return ""
	case node.Alive:
		return "now"
	case node.Heard == 0:
		return "never"
	default:
		return a.since(node.Heard) + " ago"
	}
}

func (a *app) registrationsCommand() *cobra.Command {
	return listCommand(a, listing[levels.Registration]{
		noun: "component", name: "registrations", short: "List the callbacks that services registered on this node",
		empty:       "no callbacks are registered",
		entries:     func(status *levels.Status) []levels.Registration { return status.Registrations },
		nameOf:      func(r levels.Registration) string { return r.Component },
		completions: componentOffers,
		table: func(status *levels.Status, registrations []levels.Registration) *grid {
			g := &grid{header: []string{"ID", "COMPONENT", "SEQUENCE", "LEVEL", "CLIENT", "UNIT", "TIMEOUT", "ON-FAILURE", "INVOKED"}}
			invoked := map[levels.RegistrationID]levels.Instant{}
			for _, invocation := range status.Pending {
				invoked[invocation.Registration.ID] = invocation.Started
			}
			for _, r := range registrations {
				g.add(decimal(r.ID), printable(r.Component), r.Position.Sequence.String(), r.Position.Level.String(),
					printable(string(r.Client)), printable(r.Unit), unlessZero(r.Timeout), unlessZero(r.OnFailure), a.since(invoked[r.ID]))
			}

			return g
		},
	})
}

func (a *app) membersCommand() *cobra.Command {
	return listCommand(a, listing[levels.MemberView]{
		noun: "unit", name: "members", short: "List the systemd units of the levels on this node",
		empty:       "no units; add one with: cssc service add UNIT",
		entries:     func(status *levels.Status) []levels.MemberView { return status.Members },
		nameOf:      func(member levels.MemberView) string { return member.Unit },
		completions: memberOffers,
		hint: func(status *levels.Status, name string) string {
			if diagnose.FindNode(status.Nodes, levels.NodeID(name)).Node == "" {
				return ""
			}

			return fmt.Sprintf("%s is a node, and members are the units of the levels; for that node and its services: cssc status %[1]s", name)
		},
		table: func(status *levels.Status, members []levels.MemberView) *grid {
			g := &grid{header: []string{"UNIT", "TARGET", "OUTCOME", "REASON"}}
			for _, member := range members {
				g.add(printable(member.Unit), member.Target.String(), a.memberCell(status, member), printable(member.Reason))
			}

			return g
		},
	})
}

// memberCell formats the outcome of a member. For a unit that was started, a terminal shows its state instead of how the start went.
func (a *app) memberCell(status *levels.Status, member levels.MemberView) string {
	at := slices.IndexFunc(status.Services, func(s levels.ServiceView) bool { return s.Unit == member.Unit && s.Target == member.Target })
	isDone := member.Outcome == levels.OutcomeDone || member.Outcome == levels.OutcomeAlready
	if !a.terminalOut || !isDone || at < 0 {
		return a.outcomeCell(member.Outcome)
	}
	state := status.Services[at].State
	mark := cmp.Or(map[levels.ServiceState]levels.Outcome{
		levels.ServiceRunning: levels.OutcomeDone, levels.ServiceFailed: levels.OutcomeFailed, levels.ServiceStopped: levels.OutcomeWaiting,
	}[state], levels.OutcomeRunning)

	return outcomeMark(a.paint(), mark) + " " + printable(string(state))
}

// outcomeCell formats an outcome for a table, with its mark on a terminal.
func (a *app) outcomeCell(outcome levels.Outcome) string {
	if a.terminalOut {
		return outcomeMark(a.paint(), outcome) + " " + outcome.String()
	}

	return outcome.String()
}

func (a *app) operationsCommand() *cobra.Command {
	return listCommand(a, listing[levels.OperationView]{
		noun: "operation", name: "operations", short: "List running and recent operations",
		empty:       "no operations since the agent started",
		entries:     func(status *levels.Status) []levels.OperationView { return status.Operations },
		nameOf:      func(operation levels.OperationView) string { return decimal(operation.ID) },
		completions: operationOffers,
		table: func(_ *levels.Status, operations []levels.OperationView) *grid {
			g := &grid{header: []string{"ID", "OPERATION", "NODE", "MODE", "BY", "STARTED", "TOOK", "RESULT", "STEP"}}
			for _, o := range operations {
				took, about := a.since(o.Started), o.Step
				if o.Result != levels.ResultRunning {
					took, about = durationText(o.Ended.Sub(o.Started)), o.Error
				}
				g.add(decimal(o.ID), o.Kind.String(), printable(string(o.Node)), unlessZero(o.Mode), printable(o.By),
					a.calendar(o.Started).Format(time.TimeOnly), took, o.Result.String(), printable(about))
			}

			return g
		},
	})
}

// listing describes a command that prints one list of the status, complete or by name.
type listing[T any] struct {
	// name is the command, and noun is what its arguments name.
	name, noun, short string
	// empty is the text for an empty list.
	empty       string
	entries     func(*levels.Status) []T
	nameOf      func(T) string
	completions func(*levels.Status) []completion
	table       func(*levels.Status, []T) *grid
	// hint, if set, returns advice about a name that is not in the list, or "".
	hint func(*levels.Status, string) string
}

func listCommand[T any](a *app, l listing[T]) *cobra.Command {
	return &cobra.Command{
		Use:               fmt.Sprintf("%s [%s ...]", l.name, strings.ToUpper(l.noun)),
		Short:             l.short,
		Long:              fmt.Sprintf("%s. With %s, list only the named ones.", l.short, strings.ToUpper(l.noun)),
		Example:           "  cssc " + l.name + "\n  cssc " + l.name + " --json",
		ValidArgsFunction: a.fromStatus(l.completions),
		RunE: func(cmd *cobra.Command, args []string) error {
			status, err := a.status(cmd.Context())
			if err != nil {
				return err
			}
			entries, err := l.named(status, args)
			if err != nil {
				return err
			}

			return a.printList(entries, l.table(status, entries), l.empty)
		},
	}
}

// named returns the named entries, or all if there are no names. For an unknown name, the error lists the available ones.
func (l listing[T]) named(status *levels.Status, names []string) ([]T, error) {
	entries := l.entries(status)
	var known []string
	for _, entry := range entries {
		if name := l.nameOf(entry); !slices.Contains(known, name) {
			known = append(known, name)
		}
	}
	for _, name := range names {
		switch err := fmt.Errorf("%s %q: not found", l.noun, name); {
		case !slices.Contains(known, name) && l.hint != nil && l.hint(status, name) != "":
			return nil, cli.Fail(cli.Refused, err, l.hint(status, name))
		case len(known) == 0:
			return nil, cli.Fail(cli.Refused, err)
		case !slices.Contains(known, name):
			return nil, cli.Fail(cli.Refused, err, "available: "+strings.Join(known, ", "))
		}
	}

	return slices.DeleteFunc(entries, func(entry T) bool { return len(names) > 0 && !slices.Contains(names, l.nameOf(entry)) }), nil
}
