// Package edit changes the text of cssc.toml for "add" and "remove" of cssc service, address and node. It keeps comments and
// order, and leaves it to the agent to judge the result.
package edit

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/textfile"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/levels"
)

const editByHandHint = "edit the file yourself: cssc config show >cluster.toml; cssc apply cluster.toml"

// Edit is a change of the entries of one service, address or node.
type Edit struct {
	// Action is the command without "cssc", such as "service add". Subject is the unit, address or node.
	Action, Subject string
	// Subjects are the addresses for which Subject stands, if it is about addresses.
	Subjects []string
	// InvalidHints follow the error if a node cannot use the text.
	InvalidHints []string
	// Invite, unless nil, returns the command that the subject must run once the text is active, and what that is for.
	Invite func(text *tomltext.Document) (command, purpose string)
	// Starts means that the subject is a unit or an address that must work afterwards.
	Starts bool
	// IsQuiet means that the command prints only its warnings and its result.
	IsQuiet bool
	// KeepsKeys is levels.ApplyRequest.KeepKeys.
	KeepsKeys bool
	// PartialOutcome, unless empty, replaces the outcome while a node is away.
	PartialOutcome string

	// array is the array of tables with the entries for which isSubject returns true.
	array     string
	isSubject func(tomltext.Entry) bool
	// change edits the text. found are the indexes of the subject's entries.
	change  func(text *tomltext.Document, found []int) error
	outcome func(entries []tomltext.Entry) string
	// notes, review and isUnfinished may be nil.
	notes        func(agreed *tomltext.Document) []string
	review       func(status *levels.Status, text *tomltext.Document) (warnings []string, err error)
	isUnfinished func(status *levels.Status) bool
}

// Apply returns the agreed text with the edit. It refuses to change an entry in one of this node's drop-ins.
func (e Edit) Apply(agreedText string, dropIns []DropIn) (*tomltext.Document, error) {
	text, err := tomltext.Parse(agreedText)
	if err != nil {
		return nil, cli.Refusef("the agreed cssc.toml cannot be read: %w", err).WithHints(editByHandHint)
	}
	for _, file := range dropIns {
		found := findEntries(file.Text, e.array, e.isSubject)
		before := file.Text.String()
		switch {
		case len(found) == 0:
		case e.change(file.Text, found) == nil && file.Text.String() == before:
			return text, nil
		default:
			return nil, cli.Refusef("it is configured in %s, which belongs to this node alone", file.path).
				WithHints("change that file on every node, and run there: cssc reload")
		}
	}
	err = e.change(text, findEntries(text, e.array, e.isSubject))
	if err != nil && !cli.HasStatus(err) {
		return nil, cli.Refusef("the agreed cssc.toml cannot be edited: %w", err).WithHints(editByHandHint)
	}

	return text, err
}

// Review refuses an edit that makes no sense in this cluster, or returns warnings for the plan of the edited text.
func (e Edit) Review(status *levels.Status, text *tomltext.Document) (warnings []string, err error) {
	if e.review == nil {
		return nil, nil
	}

	return e.review(status, text)
}

// IsUnfinished reports whether the cluster needs an apply even if the text has the edit already.
func (e Edit) IsUnfinished(status *levels.Status) bool {
	return e.isUnfinished != nil && e.isUnfinished(status)
}

// Outcome describes the subject in the edited text.
func (e Edit) Outcome(text *tomltext.Document) string {
	return e.outcome(lists.Filter(text.Entries(e.array), e.isSubject))
}

// Wrap adds the command to an error.
func (e Edit) Wrap(err error) error { return fmt.Errorf("%s %s: %w", e.Action, e.Subject, err) }

// DropIn is a file in conf.d.
type DropIn struct {
	path string
	Text *tomltext.Document
}

// ReadDropIns leaves out the files that it cannot read. The agent reports those.
func ReadDropIns(dir string) (files []DropIn) {
	paths, _ := filepath.Glob(filepath.Join(dir, names.DropInName, "[^.]*.toml")) // it fails only for a malformed pattern
	for _, path := range paths {
		data, _ := os.ReadFile(path)
		if text, err := tomltext.Parse(textfile.Decode(data)); err == nil {
			files = append(files, DropIn{path, text})
		}
	}

	return files
}

// Notes points out arguments that look mistyped or forgotten. They change neither the exit status nor whether the command asks, because a
// playbook repeats its removals.
func (e Edit) Notes(agreedText string) []string {
	text, err := tomltext.Parse(agreedText)
	if err != nil || e.notes == nil { // Apply reports the error
		return nil
	}

	return e.notes(text)
}

func unknownSubject(e Edit) func(*tomltext.Document) []string {
	return func(text *tomltext.Document) []string {
		if len(findEntries(text, e.array, e.isSubject)) > 0 {
			return nil
		}

		return []string{fmt.Sprintf("the cluster has no %s %s; to list the %[1]ss: cssc %[1]s list", e.array, e.Subject)}
	}
}

func unknownAddresses(ips []netip.Addr) func(*tomltext.Document) []string {
	return func(text *tomltext.Document) (notes []string) {
		for _, ip := range ips {
			if len(findEntries(text, AddressArray, hasAnyOf(ip))) == 0 {
				notes = append(notes, "the cluster has no address "+ip.String()+"; to list the addresses: cssc address list")
			}
		}

		return notes
	}
}

// unusualLengths names the first address whose length is neither that of its network on this node nor that of a single host.
func unusualLengths(all []addressOptions) func(*tomltext.Document) []string {
	return func(*tomltext.Document) []string {
		for _, o := range all {
			if local, err := o.localNetwork(); err == nil && o.bits >= 0 && o.bits != local.Bits() && o.bits != o.ip.BitLen() {
				return []string{fmt.Sprintf("%s/%d has another length than its network on this node, %s; without a length it gets /%d",
					o.ip, o.bits, local.Masked(), local.Bits())}
			}
		}

		return nil
	}
}
