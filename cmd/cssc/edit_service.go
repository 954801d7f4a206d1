package main

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/tomltext"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/units"
)

const (
	serviceArray = "service"
	checkArray   = "check"
	// maxCheckStem leaves room for a number in the name of a check.
	maxCheckStem = 60
)

func (a *app) serviceCommand() *cobra.Command {
	return groupCommand("service", "Add a service to the whole cluster, or remove it", a.serviceAddCommand(), a.serviceRemoveCommand())
}

// serviceOptions are the wanted settings of a service. What is not given keeps its value.
type serviceOptions struct {
	unit  string
	roles []string
	level []tomltext.Field
	// check is the kind of the check with its target, or nil. Without a key it stands for no check.
	check *tomltext.Field
}

func (a *app) serviceAddCommand() *cobra.Command {
	var (
		flags        editFlags
		roles        []string
		level, check string
	)
	cmd := &cobra.Command{
		Use:   "add UNIT",
		Short: "Let the cluster run a systemd unit, by default on the master",
		Long: "Add a [[service]] to the agreed cssc.toml, and apply it as cssc apply does. The unit must be\n" +
			"installed on every node that can run it. If the service exists, the given options replace its\n" +
			"settings, and an empty --level or --check removes that setting.",
		Example: "  cssc service add nginx --check http://localhost/\n" +
			"  cssc service add postgresql@17-main --role master,vice --level 1 --check tcp://localhost:5432",
		Args: arguments(1, "UNIT"),

		ValidArgsFunction: completeFirst(completeListed(a.attachable)),
		RunE: func(cmd *cobra.Command, args []string) error {
			options, err := parseServiceOptions(cmd, roles, level, check)
			if err != nil {
				return err
			}
			edit, err := serviceEdit("service add", args[0])
			if err != nil {
				return err
			}
			options.unit, edit.change = edit.subject, options.put

			return a.runEdit(cmd.Context(), edit, flags)
		},
	}
	cmd.Flags().StringSliceVar(&roles, "role", nil, "run it on the node with this `ROLE`: "+oneOf(config.ServiceRoles())+" (default master)")
	cmd.Flags().StringVar(&level, "level", "", "start it at this `LEVEL` (default last)")
	cmd.Flags().StringVar(&check, "check", "", "check it at this `URL`: http://…, https://… or tcp://HOST:PORT")
	setCompletion(cmd, "role", completeFixed(config.ServiceRoles()...))
	setCompletion(cmd, "level", a.completeLevel(levels.Init, levels.Promote))
	noCompletion(cmd, "check")
	a.addEditFlags(cmd, &flags, "the check fails, or ")

	return cmd
}

func (a *app) serviceRemoveCommand() *cobra.Command {
	var flags editFlags
	cmd := &cobra.Command{
		Use:     "remove UNIT",
		Short:   "Remove a service and its checks from the cluster",
		Example: "  cssc service remove nginx",
		Args:    arguments(1, "UNIT"),

		ValidArgsFunction: a.completeEntries(serviceArray, "unit"),
		RunE: func(cmd *cobra.Command, args []string) error {
			edit, err := serviceEdit("service remove", args[0])
			if err != nil {
				return err
			}
			edit.change = func(text *tomltext.Document, found []int) error { return removeService(text, found, edit.subject) }

			return a.runEdit(cmd.Context(), edit, flags)
		},
	}
	a.addEditFlags(cmd, &flags, "")

	return cmd
}

func serviceEdit(action, name string) (configEdit, error) {
	if mount, err := units.UnitName(name); err == nil && strings.HasPrefix(name, "/") {
		name = mount
	}
	unit, err := config.ServiceUnit(name)
	if err != nil {
		return configEdit{}, usageError("%s: %v", action, err)
	}

	edit := configEdit{action: action, subject: unit, array: serviceArray}
	edit.isSubject = func(entry tomltext.Entry) bool {
		other, _ := config.ServiceUnit(textOf(entry, "unit"))

		return other == unit
	}
	edit.outcome = func(entries []tomltext.Entry) string {
		if len(entries) == 0 {
			return unit + " is removed from the cluster"
		}

		return fmt.Sprintf("%s is a service of the cluster, role %s; its state: cssc status", unit, strings.Join(mapSlice(entries, roleOf), ","))
	}

	return edit, nil
}

// removeService keeps the checks of a unit that is no [[service]]. It may be attached in another way.
func removeService(text *tomltext.Document, found []int, unit string) error {
	if err := removeEntries(text, serviceArray, found); err != nil || len(found) == 0 {
		return err
	}

	return removeEntries(text, checkArray, findEntries(text, checkArray, func(check tomltext.Entry) bool { return check["unit"] == unit }))
}

func parseServiceOptions(cmd *cobra.Command, roles []string, level, check string) (_ *serviceOptions, err error) {
	o := &serviceOptions{}
	for _, role := range mapSlice(roles, strings.TrimSpace) {
		if !slices.Contains(config.ServiceRoles(), role) {
			return nil, newFailure(exitUsage, fmt.Errorf("--role %.20s: no such role", role),
				"the roles are: "+strings.Join(config.ServiceRoles(), ", "))
		}
		if !slices.Contains(o.roles, role) {
			o.roles = append(o.roles, role)
		}
	}
	if len(o.roles) > 1 && slices.Contains(o.roles, config.RoleAll) {
		return nil, usageError("--role %s: all includes the other roles", strings.Join(o.roles, ","))
	}
	if o.level, err = levelFields(cmd, level); err != nil {
		return nil, err
	}
	if cmd.Flags().Changed("check") {
		o.check, err = parseCheck(strings.TrimSpace(check))
	}

	return o, err
}

// parseCheck finds the kind of a check; the agent checks the rest. The error omits the URL, which may contain a password.
func parseCheck(url string) (*tomltext.Field, error) {
	switch scheme, rest, _ := strings.Cut(url, "://"); {
	case url == "":
		return &tomltext.Field{}, nil
	case rest != "" && (strings.EqualFold(scheme, "http") || strings.EqualFold(scheme, "https")):
		return new(setting(config.CheckHTTP, url)), nil
	case rest != "" && strings.EqualFold(scheme, "tcp"):
		return new(setting(config.CheckTCP, strings.TrimSuffix(rest, "/"))), nil
	default:
		return nil, newFailure(exitUsage, errors.New("--check: want a URL, like http://localhost/ or tcp://localhost:5432"),
			"for the other kinds of checks, see [[check]] in cssc.toml(5)")
	}
}

// put leaves one entry for each wanted role. An entry of another role is reused, so that it keeps its place and its comments.
func (o *serviceOptions) put(text *tomltext.Document, found []int) error {
	entries := text.Entries(serviceArray)
	present := mapSlice(found, func(index int) string { return roleOf(entries[index]) })
	roles := o.roles
	if len(roles) == 0 {
		roles = present
	}
	if len(roles) == 0 {
		roles = []string{levels.RoleMaster.String()}
	}
	if len(o.level) > 0 && o.level[0].Value != nil && !slices.ContainsFunc(roles, hasLevels) {
		return newFailure(exitUsage, fmt.Errorf("the role %s has no levels", roles[0]), "omit --level")
	}
	unwanted := slices.DeleteFunc(slices.Clone(found), func(index int) bool { return slices.Contains(roles, roleOf(entries[index])) })
	for _, role := range roles {
		target, fields := unwanted, []tomltext.Field{setting("role", role)}
		switch at := slices.Index(present, role); {
		case at >= 0:
			target, fields = found[at:], nil
		case len(unwanted) > 0:
			unwanted = unwanted[1:]
		default:
			fields = slices.Insert(fields, 0, setting("unit", o.unit))
		}
		if err := putEntry(text, serviceArray, target, append(fields, o.levelOf(role)...)...); err != nil {
			return err
		}
	}

	return cmp.Or(removeEntries(text, serviceArray, unwanted), o.putCheck(text))
}

func hasLevels(role string) bool {
	return role != levels.RoleSpare.String() && role != levels.RoleOffline.String()
}

func (o *serviceOptions) levelOf(role string) []tomltext.Field {
	if hasLevels(role) {
		return o.level
	}

	return []tomltext.Field{setting("level", nil)}
}

// putCheck adds, changes or removes the check that is named after the unit. It leaves the other checks of the unit alone.
func (o *serviceOptions) putCheck(text *tomltext.Document) error {
	if o.check == nil {
		return nil
	}
	stem, checks := checkStem(o.unit), text.Entries(checkArray)
	ownName := regexp.MustCompile(`^` + regexp.QuoteMeta(stem) + `(-\d+)?$`)
	found := findEntries(text, checkArray, func(check tomltext.Entry) bool {
		hasURL := check[config.CheckHTTP] != nil || check[config.CheckTCP] != nil

		return hasURL && check["unit"] == o.unit && ownName.MatchString(textOf(check, "name"))
	})
	isWanted := func(check tomltext.Entry) bool {
		return check["unit"] == o.unit && textOf(check, o.check.Key) == o.check.Value
	}
	switch {
	case o.check.Key == "":
		return removeEntries(text, checkArray, found)
	case slices.ContainsFunc(checks, isWanted):
		return nil
	case len(found) == 0:
		return text.Append(checkArray, setting("name", unusedName(checks, stem)), setting("unit", o.unit), *o.check)
	}
	obsolete := []string{config.CheckTCP}
	if url, _ := o.check.Value.(string); o.check.Key == config.CheckTCP {
		obsolete = []string{config.CheckHTTP, "status", "body", "host", "ca_file", "insecure"}
	} else if !strings.HasPrefix(strings.ToLower(url), "https:") {
		obsolete = append(obsolete, "ca_file", "insecure")
	}
	fields := mapSlice(obsolete, func(key string) tomltext.Field { return setting(key, nil) })

	return putEntry(text, checkArray, found, append(fields, *o.check)...)
}

// checkStem returns a valid name for the check of a unit.
func checkStem(unit string) string {
	stem := strings.TrimLeft(regexp.MustCompile(`[^\w.-]`).ReplaceAllString(strings.TrimSuffix(unit, ".service"), "-"), "._-")

	return cmp.Or(stem[:min(len(stem), maxCheckStem)], checkArray)
}

func unusedName(entries []tomltext.Entry, stem string) string {
	name := stem
	for number := 2; slices.ContainsFunc(entries, func(entry tomltext.Entry) bool { return entry["name"] == name }); number++ {
		name = stem + "-" + strconv.Itoa(number)
	}

	return name
}
