package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/units"
)

const (
	// machineCommands concern a whole machine or the cluster. They ignore $CSSC_GROUP, and refuse --group.
	machineCommands = "alert,apply,completion,config,fence,group,help,import,init,join,keys,lock,migrate,node add,node remove," +
		"reboot,reload,shutdown,start,token,version,voter forget,witness"
	// spreadingCommands apply to all groups if the default group gets them. So does failover with --fenced or --last-resort.
	spreadingCommands = "pause,resume,unlock,voter reset"

	agentJournalHint = "to find the cause: journalctl -b -u cssc-agent"
)

// InGroup returns a copy whose connections, units and advice are those of a group. "" is the default group.
func (a *App) InGroup(group string) *App {
	other := *a
	if attacher, isReal := a.Units.(units.Attacher); isReal {
		attacher.Group = group
		other.Units = attacher
	}
	other.Group = group

	return &other
}

// GroupName returns what operators call a group.
func GroupName(group string) string { return cmp.Or(group, names.DefaultGroup) }

func (a *App) addGroupFlag(root *cobra.Command) {
	root.PersistentFlags().Func("group", "select the group with this `NAME` (default $CSSC_GROUP)", func(text string) error {
		group, _ := names.ParseGroup(text) // selectGroup checks it
		*a = *a.InGroup(group)
		a.IsGroupNamed = true

		return nil
	})
	SetCompletion(root, "group", CompleteGroups(a, names.DefaultGroup))
}

// CompleteGroups offers some words, and the names of the groups.
func CompleteGroups(a *App, words ...string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, given []string, begun string) ([]string, cobra.ShellCompDirective) {
		status := cmp.Or(AskBriefly(cmd.Context(), a.InGroup("").Status), &levels.Status{})

		return CompleteFixed(slices.Concat(words, groupNames(status.Groups))...)(cmd, given, begun)
	}
}

func groupNames(groups []levels.GroupView) []string {
	return lists.Map(groups, func(view levels.GroupView) string { return view.Name })
}

// selectGroup applies $CSSC_GROUP, and refuses a group that does not exist, or to which the command would not keep.
func (a *App) selectGroup(cmd *cobra.Command) error {
	path := strings.Fields(cmd.CommandPath())[1:]
	isIn := func(list string) bool {
		return slices.ContainsFunc(strings.Split(list, ","), func(name string) bool {
			return name == FirstArgument(path) || name == strings.Join(path, " ")
		})
	}
	switch {
	case a.IsGroupNamed && isIn(machineCommands):
		return Misuse(cmd, "it concerns a whole machine or the cluster, not one group", "omit --group")
	case a.IsGroupNamed && a.Group == "" && (isIn(spreadingCommands) || cmd.Flags().Changed("fenced") || cmd.Flags().Changed("last-resort")):
		return Misuse(cmd, "it cannot be limited to the default group", "to apply it to all groups, omit --group")
	case !a.IsGroupNamed && cmd.HasParent() && !isIn(machineCommands+",unlock"):
		group, _ := names.ParseGroup(a.Getenv(names.GroupVariable))
		*a = *a.InGroup(group)
	}
	if a.Group == "" || cmd.Name() == cobra.ShellCompRequestCmd {
		return nil
	}

	return a.checkGroup(cmd.Context(), cmd)
}

// checkGroup believes the files first, so that the commands of a group do not depend on the default group.
func (a *App) checkGroup(ctx context.Context, cmd *cobra.Command) error {
	source := map[bool]string{true: "--group", false: "$" + names.GroupVariable}[a.IsGroupNamed]
	if !names.IsGroup(a.Group) {
		return Usagef("%s %.80q: want %s", source, a.Group, names.GroupRule)
	}
	if cmd.Name() == "simulate" { // it plays the group itself, and must not ask the agent
		return nil
	}
	if loaded, _ := config.Load(names.ConfigDir); slices.Contains(loaded.GroupNames(), a.Group) {
		return nil
	}
	if status, err := a.InGroup("").Status(ctx); err == nil && !slices.Contains(groupNames(status.Groups), a.Group) {
		return Refusef("%s %s: the cluster has no such group", source, a.Group).WithHints(
			"the groups are: "+strings.Join(append([]string{names.DefaultGroup}, groupNames(status.Groups)...), ", "),
			"to add it: cssc group add "+a.Group)
	}

	return nil
}

// OtherGroups returns the groups that a command covers beside that of the status: none if one is selected.
func (a *App) OtherGroups(status *levels.Status) []levels.GroupView {
	if a.IsGroupNamed {
		return nil
	}

	return status.Groups
}

// GroupAnswer is what one group has answered.
type GroupAnswer[T any] struct {
	Group string
	Value T
	Err   error
}

// AskGroups calls a function with the invocation and the status of each group, and returns the answers in the same order.
func AskGroups[T any](ctx context.Context, a *App, groups []levels.GroupView, ask func(*App, *levels.Status) (T, error)) []GroupAnswer[T] {
	const atOnce = 8 // each may open maxAsked connections

	return async.MapParallel(groupNames(groups), atOnce, func(name string) (answer GroupAnswer[T]) {
		own := a.InGroup(name)
		status, err := own.Status(ctx)
		if errors.Is(err, dbusapi.ErrNoAgent) {
			err = Fail(Unreachable, errors.New("it has not started on this node"), agentJournalHint)
		} else if err == nil {
			answer.Value, err = ask(own, status)
		}
		answer.Group = name
		answer.Err = own.GroupError(err)

		return answer
	})
}

// GroupError names the group in an error and its advice, for a command that covers several.
func (a *App) GroupError(err error) error {
	if err == nil || a.Group == "" {
		return err
	}
	code, hints := Classify(err)

	return Fail(code, fmt.Errorf("group %s: %w", a.Group, err), lists.Map(hints, a.Advice)...)
}

// Advice makes the commands in a text select the group. Printf and PrintError do that by themselves.
func (a *App) Advice(text string) string { return advice.InGroup(a.Group, text) }

// GroupStatuses returns the status of each group on this node.
func GroupStatuses(ctx context.Context, a *App, groups []levels.GroupView) []GroupAnswer[*levels.Status] {
	return AskGroups(ctx, a, groups, func(_ *App, status *levels.Status) (*levels.Status, error) { return status, nil })
}

// Covers reports whether a command that examines all groups includes this one.
func (a *App) Covers(group string) bool { return group == a.Group || a.Group == "" && !a.IsGroupNamed }

// SelectOwner selects the group that has a unit, unless --group names one. It fails if a group that may have the unit does not answer.
// Without an agent it changes nothing, because some commands need none.
func (a *App) SelectOwner(ctx context.Context, name string) error {
	if a.IsGroupNamed {
		return nil
	}
	_, err := a.FindOwner(ctx, name)

	return err
}

// FindOwner selects the group that has a unit, an address or a resource, and reports whether there is one.
func (a *App) FindOwner(ctx context.Context, name string) (isFound bool, _ error) {
	cluster, err := a.InGroup("").Status(ctx)
	if IsAny(err, context.DeadlineExceeded, dbusapi.ErrTimeout, levels.ErrTryAgain, levels.ErrBusy) {
		return false, err
	} else if err != nil {
		return false, nil // a command that needs the agent reports the same error
	}
	unit, _ := units.UnitName(name)
	spellings := []string{name, cmp.Or(unit, name)}
	if len(cluster.Groups) == 0 {
		return hasAny(cluster, spellings), nil
	}
	limited, cancel := context.WithTimeout(ctx, SystemTimeout)
	defer cancel()
	if found, _ := a.Units.Inspect(limited, unit); found.Unit != "" { // only an alias needs it
		spellings = append(spellings, found.Unit)
	}
	all := append([]levels.GroupView{{}}, cluster.Groups...)
	for _, answer := range AskGroups(ctx, a, all, func(own *App, s *levels.Status) (bool, error) {
		if !diagnose.FindNode(s.Nodes, s.Node).Eligible { // it has no units of a role
			s = cmp.Or(AskNodes(ctx, own, s)[s.Master], s)
		}

		return hasAny(s, spellings), nil
	}) {
		err = cmp.Or(err, answer.Err)
		if answer.Value {
			*a = *a.InGroup(answer.Group)

			return true, nil
		}
	}

	return false, err
}

// hasAny reports whether a group has a unit, an address or a resource with one of the names.
func hasAny(status *levels.Status, spellings []string) bool {
	return slices.ContainsFunc(status.Members, func(m levels.MemberView) bool { return slices.Contains(spellings, m.Unit) }) ||
		slices.ContainsFunc(status.Services, func(s levels.ServiceView) bool {
			ip, _, _ := strings.Cut(s.Name, "/")

			return slices.Contains(spellings, s.Unit) || slices.Contains(spellings, s.Name) || slices.Contains(spellings, ip)
		})
}

// AddGroups adds the column GROUP with the group of each row, unless all are the default one. For scripts it comes last.
func (g *Grid) AddGroups(a *App, groups []string) {
	if cmp.Or(groups...) == "" {
		return
	}
	at := map[bool]int{true: 1, false: len(g.Header)}[a.TerminalOut]
	g.Header = slices.Insert(g.Header, at, "GROUP")
	for i, group := range groups {
		g.Rows[i] = slices.Insert(g.Rows[i], at, Printable(GroupName(group)))
	}
}
