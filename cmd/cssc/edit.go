package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/internal/names"
	"github.com/cssc-ha/cssc/internal/tomltext"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// maxEditAttempts bounds how often an edit is planned. Each attempt that is overtaken has let another operator's change through.
	maxEditAttempts = 20
	// editRetryDelay is the delay after the agent has asked to try again.
	editRetryDelay = 250 * time.Millisecond

	editByHandHint = "edit the file yourself: cssc config show >cluster.toml; cssc apply cluster.toml"
)

// configEdit is a command that edits the agreed cssc.toml.
type configEdit struct {
	// action is the command without "cssc", such as "service add". subject is the unit, address or node.
	action, subject string
	// array is the array of tables with the entries for which isSubject returns true.
	array     string
	isSubject func(tomltext.Entry) bool
	// change edits the text. found are the indexes of the subject's entries.
	change func(text *tomltext.Document, found []int) error
	// review, unless nil, can refuse a text before it is planned, or return warnings for its plan.
	review func(status *levels.Status, text *tomltext.Document) (warnings []string, err error)
	// amend, unless nil, completes the planned change. isEdited reports whether the text differs from the agreed one.
	amend func(p *plannedChange, isEdited bool)
	// outcome describes the subject after the change, given its entries.
	outcome func(entries []tomltext.Entry) string
	// invalidHints follow the error if a node cannot use the text.
	invalidHints []string
}

// editFlags are the flags that all edits have.
type editFlags struct {
	operationFlags

	// base is nil without --base.
	base *uint64
}

// addEditFlags adds the flags. forced begins the list of what --force overrides.
func (a *app) addEditFlags(cmd *cobra.Command, flags *editFlags, forced string) {
	flags.add(cmd, false)
	a.addBaseFlag(cmd, &flags.base)
	addYesFlag(cmd, &flags.yes)
	cmd.Flags().BoolVar(&flags.force, "force", false, "proceed even if "+forced+"a node's cssc.toml was edited by hand")
}

// runEdit applies an edit to the agreed text. If another change comes first, it edits the new text, so that both take effect.
func (a *app) runEdit(ctx context.Context, e configEdit, flags editFlags) error {
	flags.reason = cmp.Or(flags.reason, e.action+" "+e.subject)

	return a.withAgent(ctx, operationTimeout, func(ctx context.Context, agent *connection) error {
		for attempt := 1; ; attempt++ {
			if mayRetry, err := a.attemptEdit(ctx, agent, e, flags); !mayRetry || attempt == maxEditAttempts {
				return err
			}
		}
	})
}

// attemptEdit plans and makes the edit once. mayRetry means that nothing has changed, and that another attempt may succeed.
func (a *app) attemptEdit(ctx context.Context, agent *connection, e configEdit, flags editFlags) (mayRetry bool, _ error) {
	base, err := agreedEntry(ctx, agent)
	if err != nil {
		return false, e.wrap(err)
	}
	if flags.base != nil && *flags.base > base.Generation {
		return false, newFailure(exitRefused, e.wrap(fmt.Errorf("--base %d: the newest known generation is %d", *flags.base, base.Generation)),
			"list the generations: cssc config history")
	}
	planned, err := a.planEdit(ctx, agent, e, base, flags)
	if isAny(err, levels.ErrTryAgain, levels.ErrBusy) {
		return sleep(ctx, editRetryDelay), err
	}
	isRefused := errors.Is(err, errEditedByHand) // a node may have installed a newer text during the check
	if err == nil {
		flags.yes = flags.yes || !needsConfirmation(planned)
		err = a.carryOut(ctx, agent, planned, flags.operationFlags)
	}
	if mayRetry = (isRefused || errors.Is(err, levels.ErrRefused)) && flags.base == nil && isOvertaken(ctx, agent, base); mayRetry {
		a.printErrorf("the configuration has changed meanwhile; planning again\n")
	}

	return mayRetry, err
}

func (e configEdit) wrap(err error) error { return fmt.Errorf("%s %s: %w", e.action, e.subject, err) }

// agreedEntry returns the agreed text. Before there is one, the agent returns the text that it has loaded, which may be empty.
func agreedEntry(ctx context.Context, agent *connection) (levels.ConfigEntry, error) {
	history, err := agent.ConfigHistory(ctx)
	if err != nil || len(history.Entries) == 0 {
		return levels.ConfigEntry{}, err
	}

	return history.Entries[0], nil
}

func isOvertaken(ctx context.Context, agent *connection, base levels.ConfigEntry) bool {
	now, err := agreedEntry(ctx, agent)

	return err == nil && now.Generation != base.Generation
}

// planEdit edits a text and asks for the plan. It also asks if the text stays the same, because that confirms the generation.
func (a *app) planEdit(ctx context.Context, agent *connection, e configEdit, base levels.ConfigEntry, flags editFlags,
) (*plannedChange, error) {
	status, err := agent.Status(ctx)
	if err != nil {
		return nil, e.wrap(err)
	}
	if split, exists := diagnose.SplitOf(status); exists { // only one of the clusters would get the edit
		return nil, newFailure(exitRefused, e.wrap(errors.New(split.Text)), split.Advice)
	}
	text, err := e.edited(base.Text, readDropIns(names.ConfigDir))
	var warnings []string
	if err == nil && e.review != nil && text.String() != base.Text {
		warnings, err = e.review(status, text)
	}
	if err != nil {
		return nil, e.wrap(err)
	}
	change := configChange{action: e.action, source: e.subject, text: []byte(text.String()), base: &base.Generation, isEdit: true}
	if flags.base != nil && *flags.base < base.Generation {
		change.base = flags.base // the agent refuses it, unless the same text has got its first number since
	}
	p, err := a.planChange(ctx, agent, change, flags.operationFlags, status)
	if errors.Is(err, levels.ErrInvalid) {
		return nil, newFailure(exitRefused, err, e.invalidHints...)
	} else if err != nil {
		return nil, err
	}
	if err := checkHandEdits(p.plan); err != nil && !flags.force {
		return nil, e.wrap(err)
	}
	for _, warning := range warnings {
		p.plan.Steps = append(p.plan.Steps, levels.ConfigStep{Text: levels.PlanWarning + warning})
	}
	e.complete(p, text, text.String() != base.Text)

	return p, nil
}

// complete adds what the command knows to the agent's plan for a text.
func (e configEdit) complete(p *plannedChange, text *tomltext.Document, isEdited bool) {
	entries := text.Entries(e.array)
	p.follower.outcome = e.outcome(mapSlice(findEntries(text, e.array, e.isSubject), func(i int) tomltext.Entry { return entries[i] }))
	if e.amend != nil {
		e.amend(p, isEdited)
	} else if !isEdited {
		p.plan.Steps = nil // a node may still be loading the agreed text
	}
}

// edited returns the agreed text with the edit. It refuses to change an entry in one of this node's drop-ins.
func (e configEdit) edited(agreedText string, dropIns []dropIn) (*tomltext.Document, error) {
	text, err := tomltext.Parse(agreedText)
	if err != nil {
		return nil, newFailure(exitRefused, fmt.Errorf("the agreed cssc.toml cannot be read: %w", err), editByHandHint)
	}
	for _, file := range dropIns {
		found, before := findEntries(file.text, e.array, e.isSubject), file.text.String()
		switch {
		case len(found) == 0:
		case e.change(file.text, found) == nil && file.text.String() == before:
			return text, nil
		default:
			return nil, newFailure(exitRefused, fmt.Errorf("it is configured in %s, which belongs to this node alone", file.path),
				"change that file on every node, and run there: cssc reload")
		}
	}
	err = e.change(text, findEntries(text, e.array, e.isSubject))
	if _, isExplained := errors.AsType[*failure](err); err != nil && !isExplained {
		return nil, newFailure(exitRefused, fmt.Errorf("the agreed cssc.toml cannot be edited: %w", err), editByHandHint)
	}

	return text, err
}

var errEditedByHand = errors.New("the cluster has not agreed on that text")

// checkHandEdits refuses a plan that replaces an edited file. Unlike the user of cssc apply, this one has not chosen a whole text.
func checkHandEdits(plan levels.ConfigPlan) error {
	nodes := plan.Nodes(levels.ConfigStepReplaceEdit)
	if len(nodes) == 0 {
		return nil
	}

	return newFailure(exitRefused,
		fmt.Errorf("cssc.toml was edited on %s, and %w", diagnose.JoinNodes(nodes, ", "), errEditedByHand),
		"to keep the edit, run on "+string(nodes[0])+": cssc apply "+names.ConfigFile, "to discard it: cssc config show | cssc apply -")
}

// needsConfirmation reports whether a plan stops a node or warns of anything but the trial of a check.
func needsConfirmation(p *plannedChange) bool {
	return len(p.leaving) > 0 || slices.ContainsFunc(p.plan.Steps, func(step levels.ConfigStep) bool {
		return step.IsWarning() && step.Kind != levels.ConfigStepTrial
	})
}

// dropIn is a file in conf.d.
type dropIn struct {
	path string
	text *tomltext.Document
}

// readDropIns leaves out the files that it cannot read. The agent reports those.
func readDropIns(dir string) (files []dropIn) {
	paths, _ := filepath.Glob(filepath.Join(dir, names.DropInName, "[^.]*.toml")) // it fails only for a malformed pattern
	for _, path := range paths {
		data, _ := os.ReadFile(path)
		decoded, _ := config.Decode(data)
		if text, err := tomltext.Parse(decoded); err == nil {
			files = append(files, dropIn{path, text})
		}
	}

	return files
}

func findEntries(text *tomltext.Document, array string, matches func(tomltext.Entry) bool) (indexes []int) {
	for i, entry := range text.Entries(array) {
		if matches(entry) {
			indexes = append(indexes, i)
		}
	}

	return indexes
}

func removeEntries(text *tomltext.Document, array string, indexes []int) error {
	for _, index := range slices.Backward(indexes) {
		if err := text.Remove(array, index); err != nil {
			return err
		}
	}

	return nil
}

// putEntry sets the fields of the first of the found entries, or adds an entry if there is none.
func putEntry(text *tomltext.Document, array string, found []int, fields ...tomltext.Field) error {
	if len(found) == 0 {
		return text.Append(array, fields...)
	}
	for _, field := range fields {
		if err := text.Set(array, found[0], field); err != nil {
			return err
		}
	}

	return nil
}

func setting(key string, value any) tomltext.Field { return tomltext.Field{Key: key, Value: value} }

// textOf returns the value of a key, or "" if it is absent or no string.
func textOf(entry tomltext.Entry, key string) string {
	text, _ := entry[key].(string)

	return text
}

// roleOf returns the role of a [[service]] or an [[address]].
func roleOf(entry tomltext.Entry) string {
	return cmp.Or(textOf(entry, "role"), levels.RoleMaster.String())
}

// levelFields returns the field for --level, or none without that flag. An empty value removes the key.
func levelFields(cmd *cobra.Command, text string) ([]tomltext.Field, error) {
	text = strings.TrimSpace(text)
	switch level, err := levels.ParseLevel(text); {
	case !cmd.Flags().Changed("level"):
		return nil, nil
	case text == "":
		return []tomltext.Field{setting("level", nil)}, nil
	case err != nil:
		return nil, usageError("--level %.20s: no such level; levels are 0, 1, … up to %d, then last", text, levels.MaxLevel)
	case level == levels.Last:
		return []tomltext.Field{setting("level", level.String())}, nil
	default:
		return []tomltext.Field{setting("level", int64(level))}, nil
	}
}

// completeEntries offers the values of a key in an array of the agreed text.
func (a *app) completeEntries(array, key string) cobra.CompletionFunc {
	return completeFirst(func(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
		var list []completion
		if entries := askBriefly(cmd.Context(), a.configHistory).Entries; len(entries) > 0 {
			if text, err := tomltext.Parse(entries[0].Text); err == nil {
				list = mapSlice(text.Entries(array), func(entry tomltext.Entry) completion { return completion{textOf(entry, key), roleOf(entry)} })
			}
		}

		return completeFrom(slices.CompactFunc(list, func(a, b completion) bool { return a.text == b.text }), begun)
	})
}
