package edit

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/units"
)

const (
	// ServiceArray is the name of the entries of services.
	ServiceArray   = "service"
	checkArray     = "check"
	componentArray = "component"
	// maxCheckStem leaves room for a number in the name of a check.
	maxCheckStem = 60
)

// quadletFile matches the files from which Podman generates a service that keeps running.
var quadletFile = regexp.MustCompile(`^(.+)\.(container|kube|pod)$`)

// unitFile matches the files of the units that a cluster can run.
var unitFile = regexp.MustCompile(`\.(service|socket|timer|path|mount|target|slice|container|kube|pod)$`)

// ServiceFlags are the flags of cssc service add. Those that are not given are nil.
type ServiceFlags struct {
	Roles                           []string
	Level, Check, StartPeriod, Data *string
	// Group is that of a new service. IsGroupNamed keeps one of all nodes from counting for the other groups.
	Group        string
	IsGroupNamed bool
}

// AddService returns the edit that adds a unit or changes its settings.
func AddService(name string, flags ServiceFlags) (Edit, error) {
	options, err := parseServiceOptions(flags)
	if err != nil {
		return Edit{}, err
	}
	hasOnlyData := flags.Data != nil && len(flags.Roles) == 0 && cmp.Or(flags.Level, flags.Check, flags.StartPeriod) == nil
	if resource, isResource := strings.CutPrefix(strings.TrimSuffix(name, ".service"), names.ResourcePrefix); isResource && hasOnlyData {
		return declareResourceData(resource, options.data), nil
	}
	e, err := serviceEdit("service add", name)
	e.change = options.put
	options.unit = e.Subject
	e.Starts = true

	return e, err
}

// declareResourceData returns the edit that sets the key data of a [[resource]].
func declareResourceData(name string, data []tomltext.Field) Edit {
	e := Edit{Action: "service add", Subject: names.ResourcePrefix + name, array: "resource"}
	e.isSubject = hasValue("name", name)
	e.change = func(text *tomltext.Document, found []int) error {
		if len(found) == 0 {
			return cli.Refusef("the cluster has no such [[resource]]").WithHints("list the resources: cssc service list")
		}

		return putEntry(text, e.array, found, data...)
	}
	e.outcome = func([]tomltext.Entry) string {
		return fmt.Sprint("the data of ", name, " are ", cmp.Or(data[0].Value, any("observed")))
	}

	return e
}

// RemoveService returns the edit that removes a unit and its checks.
func RemoveService(name string) (Edit, error) {
	e, err := serviceEdit("service remove", name)
	e.change = func(text *tomltext.Document, found []int) error { return removeService(text, found, e.Subject) }
	e.notes = unknownSubject(e)

	return e, err
}

// StopService returns the edit that keeps a service stopped on all nodes, or with stops false the one that ends that.
func StopService(name string, stops bool) (Edit, error) {
	e, err := serviceEdit(map[bool]string{true: "service stop", false: "service start"}[stops], name)
	e.Starts = !stops
	e.IsQuiet = true
	if stops {
		e.PartialOutcome = e.Subject + " is stopped on the reachable nodes, until you run: " + serviceunit.StartCommand(e.Subject)
	}
	e.change = func(text *tomltext.Document, found []int) error {
		if len(found) == 0 {
			return cli.Refusef("the cluster has no such [[service]]").WithHints(
				"if the unit is only attached to a level, add it first, with its --role and --level: cssc service add "+shell.Quote(e.Subject),
				"list the services: cssc service list")
		}

		return putAll(text, ServiceArray, found, unlessEmpty("stopped", stops))
	}
	e.outcome = func([]tomltext.Entry) string {
		if stops {
			return e.Subject + " is stopped on all nodes, until you run: " + serviceunit.StartCommand(e.Subject)
		}

		return e.Subject + " is started"
	}

	return e, err
}

// serviceOptions are the wanted settings of a service. What is not given keeps its value.
type serviceOptions struct {
	unit, group string
	// namedGroup is "default" if a new entry must say so.
	namedGroup  string
	roles       []string
	level, data []tomltext.Field
	// check is the kind of the check with its target, or nil. Without a key it stands for no check.
	check *tomltext.Field
	// startPeriod is for all checks of the unit, or nil.
	startPeriod *tomltext.Field
}

// ServiceUnit returns the unit that the argument of a command names.
func ServiceUnit(action, name string) (string, error) {
	e, err := serviceEdit(action, name)

	return e.Subject, err
}

// refuseFile recognizes the path of a unit file or of a program, which would otherwise stand for a mount point.
func refuseFile(action, name string) error {
	info, err := os.Stat(name)
	base := shell.Quote(filepath.Base(name))
	switch {
	case !strings.Contains(name, "/"), err == nil && info.IsDir():
		return nil
	case unitFile.MatchString(name):
		return cli.Usagef("%s: want the name of a unit, not the path of its file", action).WithHints("did you mean: cssc " + action + " " + base)
	case err == nil && info.Mode()&0o111 != 0:
		return cli.Usagef("%s: want the name of a unit, not a program", action).
			WithHints("find the unit that runs it: systemctl list-unit-files | grep " + base)
	default:
		return nil
	}
}

func serviceEdit(action, name string) (Edit, error) {
	if err := refuseFile(action, name); err != nil {
		return Edit{}, err
	}
	if mount, err := units.UnitName(name); err == nil && strings.HasPrefix(name, "/") {
		name = mount
	}
	if match := quadletFile.FindStringSubmatch(name); match != nil {
		name = match[1] + map[string]string{"pod": "-pod"}[match[2]] + ".service"
	}
	unit, err := config.ServiceUnit(name)
	if err != nil {
		return Edit{}, cli.Usagef("%s: %v", action, err)
	}

	e := Edit{Action: action, Subject: unit, array: ServiceArray}
	e.isSubject = func(entry tomltext.Entry) bool {
		other, _ := config.ServiceUnit(TextOf(entry, "unit"))

		return other == unit
	}
	e.outcome = func(entries []tomltext.Entry) string {
		if len(entries) == 0 {
			return unit + " is removed from the cluster"
		}

		if entries[0]["stopped"] == true {
			return unit + " is a service of the cluster, and stopped until you run: " + serviceunit.StartCommand(unit)
		}

		return fmt.Sprintf("%s is a service of %s, role %s; its state: cssc status", unit,
			cmp.Or(cli.Optional("group ", groupOf(entries[0])), "the cluster"), strings.Join(lists.Map(entries, RoleOf), ","))
	}

	return e, nil
}

// removeService keeps the checks of a unit that is no [[service]]. It may be attached in another way.
func removeService(text *tomltext.Document, found []int, unit string) error {
	if err := removeEntries(text, ServiceArray, found); err != nil || len(found) == 0 {
		return err
	}

	return removeEntries(text, checkArray, findEntries(text, checkArray, hasValue("unit", unit)))
}

func parseServiceOptions(flags ServiceFlags) (_ *serviceOptions, err error) {
	o := &serviceOptions{group: flags.Group}
	for _, role := range lists.Map(flags.Roles, strings.TrimSpace) {
		if !slices.Contains(config.ServiceRoles(), role) {
			return nil, cli.Usagef("--role %.20s: no such role", role).WithHints("the roles are: " + strings.Join(config.ServiceRoles(), ", "))
		}
		o.roles = lists.AppendNew(o.roles, role)
	}
	if len(o.roles) > 1 && slices.Contains(o.roles, config.RoleAll) {
		return nil, cli.Usagef("--role %s: all includes the other roles", strings.Join(o.roles, ","))
	}
	if flags.IsGroupNamed && slices.Contains(o.roles, config.RoleAll) {
		o.namedGroup = cli.GroupName(o.group)
	}
	if o.level, err = levelFields(flags.Level); err != nil {
		return nil, err
	}
	if flags.Data != nil {
		if *flags.Data != "" && !slices.Contains(config.DataKinds(), *flags.Data) {
			return nil, cli.Usagef("--data %.20s: want %s", *flags.Data, cli.OneOf(config.DataKinds()))
		}
		o.data = []tomltext.Field{unlessEmpty("data", *flags.Data)}
	}
	if flags.StartPeriod != nil {
		if o.startPeriod, err = parseStartPeriod(strings.TrimSpace(*flags.StartPeriod)); err != nil {
			return nil, err
		}
	}
	if flags.Check != nil {
		o.check, err = parseCheck(strings.TrimSpace(*flags.Check))
	}

	return o, err
}

func parseStartPeriod(text string) (*tomltext.Field, error) {
	if text == "" {
		return new(setting("start_period", nil)), nil
	}
	if period, err := time.ParseDuration(text); err != nil || period < 0 {
		return nil, cli.Usagef("--start-period %.20s: want a duration, like 30s or 2m", text)
	}

	return new(setting("start_period", text)), nil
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
		return nil, cli.Usagef("--check: want a URL, like http://localhost/ or tcp://localhost:5432").
			WithHints("for the other kinds of checks, see [[check]] in cssc.toml(5)")
	}
}

// put leaves one entry for each wanted role. An entry of another role is reused, so that it keeps its place and its comments.
func (o *serviceOptions) put(text *tomltext.Document, found []int) error {
	entries := text.Entries(ServiceArray)
	present := lists.Map(found, func(index int) string { return RoleOf(entries[index]) })
	group := o.group
	if len(found) > 0 {
		group = groupOf(entries[found[0]])
	} else if err := adopt(text, o.unit, group); err != nil {
		return err
	}
	roles := o.roles
	if len(roles) == 0 {
		roles = present
	}
	if len(roles) == 0 {
		roles = []string{levels.RoleMaster.String()}
	}
	if len(o.level) > 0 && o.level[0].Value != nil && !slices.ContainsFunc(roles, hasLevels) {
		return cli.Usagef("the role %s has no levels", roles[0]).WithHints("omit --level")
	}
	unwanted := lists.Without(found, func(index int) bool { return slices.Contains(roles, RoleOf(entries[index])) })
	for _, role := range roles {
		target := unwanted
		fields := []tomltext.Field{setting("role", role)}
		switch at := slices.Index(present, role); {
		case at >= 0:
			target = found[at:]
			fields = nil
		case len(unwanted) > 0:
			unwanted = unwanted[1:]
		default:
			isStopped := len(found) > 0 && entries[found[0]]["stopped"] == true
			fields = append(slices.Insert(fields, 0, setting("unit", o.unit)), unlessEmpty(groupKey, cmp.Or(group, o.namedGroup)),
				unlessEmpty("stopped", isStopped))
		}
		if err := putEntry(text, ServiceArray, target, slices.Concat(fields, o.levelOf(role), o.data)...); err != nil {
			return err
		}
	}

	return cmp.Or(removeEntries(text, ServiceArray, unwanted), o.putCheck(text, group), o.putStartPeriod(text))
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
func (o *serviceOptions) putCheck(text *tomltext.Document, group string) error {
	if o.check == nil {
		return nil
	}
	stem := checkStem(o.unit)
	checks := text.Entries(checkArray)
	ownName := regexp.MustCompile(`^` + regexp.QuoteMeta(stem) + `(-\d+)?$`)
	found := findEntries(text, checkArray, func(check tomltext.Entry) bool {
		hasURL := check[config.CheckHTTP] != nil || check[config.CheckTCP] != nil

		return hasURL && groupOf(check) == group && check["unit"] == o.unit && ownName.MatchString(TextOf(check, "name"))
	})
	isWanted := func(check tomltext.Entry) bool {
		return groupOf(check) == group && check["unit"] == o.unit && TextOf(check, o.check.Key) == o.check.Value
	}
	switch {
	case o.check.Key == "":
		return removeEntries(text, checkArray, found)
	case slices.ContainsFunc(checks, isWanted):
		return nil
	case len(found) == 0:
		return text.Append(checkArray, setting("name", unusedName(checks, stem)), setting("unit", o.unit), unlessEmpty(groupKey, group), *o.check)
	}
	obsolete := []string{config.CheckTCP}
	if url, _ := o.check.Value.(string); o.check.Key == config.CheckTCP {
		obsolete = []string{config.CheckHTTP, "status", "body", "host", "ca_file", "insecure"}
	} else if !strings.HasPrefix(strings.ToLower(url), "https:") {
		obsolete = append(obsolete, "ca_file", "insecure")
	}
	fields := lists.Map(obsolete, func(key string) tomltext.Field { return setting(key, nil) })

	return putEntry(text, checkArray, found, append(fields, *o.check)...)
}

func (o *serviceOptions) putStartPeriod(text *tomltext.Document) error {
	if o.startPeriod == nil {
		return nil
	}
	found := findEntries(text, checkArray, hasValue("unit", o.unit))
	if len(found) == 0 && o.startPeriod.Value != nil {
		return cli.Usagef("--start-period: the unit has no check").WithHints("add one with --check URL")
	}

	return putAll(text, checkArray, found, *o.startPeriod)
}

// NewlyChecked returns the units whose checks are new or changed in the second text. The agent reports a text that is not valid.
func NewlyChecked(before, after string) (checked []string) {
	known := EntriesOf(before, checkArray)
	for _, check := range EntriesOf(after, checkArray) {
		isKnown := slices.ContainsFunc(known, func(old tomltext.Entry) bool { return reflect.DeepEqual(old, check) })
		if unit := TextOf(check, "unit"); unit != "" && !isKnown {
			checked = append(checked, unit)
		}
	}

	return checked
}

// checkStem returns a valid name for the check of a unit.
func checkStem(unit string) string {
	stem := strings.TrimLeft(regexp.MustCompile(`[^\w.-]`).ReplaceAllString(strings.TrimSuffix(unit, ".service"), "-"), "._-")

	return cmp.Or(stem[:min(len(stem), maxCheckStem)], checkArray)
}

func unusedName(entries []tomltext.Entry, stem string) string {
	name := stem
	for number := 2; slices.ContainsFunc(entries, hasValue("name", name)); number++ {
		name = stem + "-" + strconv.Itoa(number)
	}

	return name
}
