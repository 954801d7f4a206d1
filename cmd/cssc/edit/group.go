package edit

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/levels"
)

// groupKey is the name of the entries of groups, and the key by which others belong to one.
const groupKey = "group"

// AddGroup returns the edit that adds a group or changes its settings. A flag that is not given is nil.
func AddGroup(name string, prefer, failback *string) (Edit, error) {
	e, err := groupEdit("group add", name)
	fields := []tomltext.Field{setting("name", e.Subject)}
	if prefer != nil {
		fields = append(fields, unlessEmpty("prefer", strings.TrimSpace(*prefer)))
	}
	if failback != nil {
		text := strings.TrimSpace(*failback)
		if delay, err := time.ParseDuration(cmp.Or(text, "0s")); err != nil || delay < 0 {
			return e, cli.Usagef("--failback %.20s: want a duration, like 30s or 5m; 0s means never", text)
		}
		fields = append(fields, unlessEmpty("failback", text))
	}
	e.Starts = true
	e.change = func(text *tomltext.Document, found []int) error { return putEntry(text, groupKey, found, fields...) }

	return e, err
}

// RemoveGroup returns the edit that removes a group without entries. mayRun means that units or callbacks may have joined it otherwise.
func RemoveGroup(name string, mayRun bool) (Edit, error) {
	e, err := groupEdit("group remove", name)
	e.notes = unknownSubject(e)
	e.change = func(text *tomltext.Document, found []int) error {
		var left []string
		for _, array := range []string{ServiceArray, AddressArray, "resource", checkArray, "hook", componentArray} {
			for _, entry := range lists.Filter(text.Entries(array), func(entry tomltext.Entry) bool { return groupOf(entry) == e.Subject }) {
				label := cmp.Or(TextOf(entry, "name"), TextOf(entry, "unit"), cmp.Or(AddressesOf(entry)...))
				left = lists.AppendNew(left, array+cli.Optional(" ", label))
			}
		}
		if len(left) > 0 {
			return cli.Refusef("it still has %s", strings.Join(left, ", ")).WithHints(
				"remove that first: cssc service remove UNIT; cssc address remove IP",
				"or "+editByHandHint)
		}

		return removeEntries(text, groupKey, found)
	}
	if mayRun {
		e.review = func(*levels.Status, *tomltext.Document) ([]string, error) {
			return []string{"the units and callbacks that have joined its levels stop; to list them: cssc members --group " + e.Subject}, nil
		}
	}

	return e, err
}

func groupEdit(action, name string) (Edit, error) {
	if !names.IsGroup(name) {
		return Edit{}, cli.Usagef("%s %.80q: want %s, other than %q", action, name, names.GroupRule, names.DefaultGroup)
	}

	return Edit{
		Action: action, Subject: name, array: groupKey, isSubject: hasValue("name", name),
		outcome: func(entries []tomltext.Entry) string {
			if len(entries) == 0 {
				return "group " + name + " is removed from the cluster"
			}

			return name + " is a group of the cluster; to give it a service: cssc service add UNIT --group " + name
		},
	}, nil
}

func groupOf(entry tomltext.Entry) string {
	group, _ := names.ParseGroup(TextOf(entry, groupKey)) // the agent checks it

	return group
}

func isOfNode(entry tomltext.Entry) bool {
	return entry[groupKey] == nil && RoleOf(entry) == config.RoleAll
}

// CheckGroup refuses the edit if its subject is in another group.
func (e Edit) CheckGroup(agreedText, group string) error {
	for _, owner := range groupsOf(agreedText, e.array, e.isSubject) {
		if owner != group && len(groupsOf(agreedText, e.array, func(t tomltext.Entry) bool { return e.isSubject(t) && isOfNode(t) })) > 0 {
			return cli.Refusef("it runs on all nodes, and counts for every group already").WithHints("omit --group")
		} else if owner != group {
			return cli.Refusef("it is in %s", config.DescribeGroup(owner)).WithHints(
				fmt.Sprintf("omit --group; to move it to another group, first run: cssc %s remove %s", e.array,
					shell.Quote(cmp.Or(cmp.Or(e.Subjects...), e.Subject))))
		}
	}

	return nil
}

// GroupsOf returns the groups in which a text has some units or IP addresses, or that have their names.
func GroupsOf(text string, subjects []string) (groups []string) {
	isSubject := func(entry tomltext.Entry) bool {
		unit, _ := config.ServiceUnit(TextOf(entry, "unit"))

		return slices.Contains(subjects, unit) ||
			slices.ContainsFunc(AddressesOf(entry), func(ip string) bool { return slices.Contains(subjects, addressOf(ip).String()) })
	}
	for _, array := range []string{ServiceArray, AddressArray, checkArray} {
		groups = lists.AppendNew(groups, groupsOf(text, array, isSubject)...)
	}

	return lists.AppendNew(groups, lists.Filter(subjects, names.IsGroup)...)
}

func groupsOf(text, array string, matches func(tomltext.Entry) bool) []string {
	return lists.Map(lists.Filter(EntriesOf(text, array), matches), groupOf)
}

// adopt gives the group of a new service to the [[component]] of its unit, and to its checks that name none.
func adopt(text *tomltext.Document, unit, group string) error {
	checks := findEntries(text, checkArray, func(e tomltext.Entry) bool { return e["unit"] == unit && e[groupKey] == nil && group != "" })
	components := findEntries(text, componentArray, func(e tomltext.Entry) bool { return e["name"] == unit && groupOf(e) != group })
	field := unlessEmpty(groupKey, group)

	return cmp.Or(putAll(text, checkArray, checks, field), putAll(text, componentArray, components, field))
}
