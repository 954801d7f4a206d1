package sequence

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

func membersCommand(a *cli.App) *cobra.Command {
	return cli.ListCommand(a, cli.Listing[levels.MemberView]{
		Noun: "unit", Name: "members", Short: "List the systemd units of the levels on this node",
		Empty:       "no units; add one with: cssc service add UNIT",
		Entries:     func(status *levels.Status) []levels.MemberView { return status.Members },
		NameOf:      func(member levels.MemberView) string { return member.Unit },
		Completions: cli.MemberOffers,
		Hint: func(status *levels.Status, name string) string {
			if diagnose.FindNode(status.Nodes, levels.NodeID(name)).Node == "" {
				return ""
			}

			return fmt.Sprintf("%s is a node, and members are the units of the levels; for that node and its services: cssc status %[1]s", name)
		},
		Table: func(status *levels.Status, members []levels.MemberView) *cli.Grid {
			g := cli.NewGrid("UNIT", "TARGET", "OUTCOME", "REASON")
			for _, member := range members {
				g.Add(cli.Printable(member.Unit), member.Target.String(), memberCell(a, status, member), cli.Printable(member.Reason))
			}

			return g
		},
	})
}

// memberCell formats the outcome of a member. For a unit that was started, a terminal shows its state instead of how the start went.
func memberCell(a *cli.App, status *levels.Status, member levels.MemberView) string {
	at := slices.IndexFunc(status.Services, func(s levels.ServiceView) bool { return s.Unit == member.Unit && s.Target == member.Target })
	isDone := member.Outcome == levels.OutcomeDone || member.Outcome == levels.OutcomeAlready
	if !a.TerminalOut || !isDone || at < 0 {
		return render.OutcomeCell(a, member.Outcome)
	}
	state := status.Services[at].State
	mark := cmp.Or(map[levels.ServiceState]levels.Outcome{
		levels.ServiceRunning: levels.OutcomeDone, levels.ServiceFailed: levels.OutcomeFailed, levels.ServiceStopped: levels.OutcomeWaiting,
	}[state], levels.OutcomeRunning)

	return render.OutcomeMark(a.Paint(), mark) + " " + cli.Printable(state)
}
