package units

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// outsideCommand matches the commands that start processes in another control group than that of the caller:
// containers, virtual machines and transient units.
var outsideCommand = regexp.MustCompile(`(?:^|[\s/'"@!+:-])` +
	`((?:docker|podman|nerdctl)(?:\s+-\S+|\s+container)*\s+(?:run|start|restart|compose|kube|pod)|docker-compose|podman-compose` +
	`|virsh(?:\s+-\S+)*\s+(?:start|create)|(?:lxc|incus)\s+start|lxc-start|machinectl\s+start|systemd-run)(?:\s|$)`)

var (
	dockerCommand  = regexp.MustCompile(`(?:^|[\s/(])docker\s(?:.*\s)?(?:run|start|up)(?:\s|$)`)
	composeCommand = regexp.MustCompile(`(?:^|[\s/(])docker[ -]compose\s(?:.*\s)?(?:run|start|up)(?:\s|$)`)
)

// outsideStarts finds the services of a role whose commands start something outside of their control group. A slice of the same role is
// the answer if the unit names it, or has its name.
func (i *Installed) outsideStarts() []Finding {
	slicesOf := map[levels.Role][]string{}
	services := map[string]levels.Role{}
	for _, name := range sortedUnits(i.Wanted) {
		role, isLeading := leadingRole(name)
		if !isLeading {
			continue
		}
		for _, member := range i.withStarted(i.Wanted[name]) {
			switch unitType(member) {
			case "slice":
				slicesOf[role] = append(slicesOf[role], member)
			case "service":
				services[member] = role
			}
		}
	}
	var out []Finding
	for _, service := range sortedUnits(services) {
		role := services[service]
		command := i.tree.outsideCommand(service)
		kind := FindingOutside
		mayBeItsSlice := slices.ContainsFunc(slicesOf[role], func(slice string) bool { // a file that cssc does not read may name it
			return !slices.ContainsFunc(sortedUnits(services), func(other string) bool { return i.tree.usesSlice(other, slice) })
		})
		if command == "" || mayBeItsSlice || i.tree.runsCallback(service) {
			command = cmp.Or(command, i.tree.dockerClient(service))
			kind = FindingMaybeOutside
		}
		if command != "" && !slices.ContainsFunc(slicesOf[role], func(slice string) bool { return i.tree.usesSlice(service, slice) }) {
			out = append(out, Finding{Kind: kind, Unit: service, Text: fmt.Sprintf(
				"what %q starts is %snot in its control group, and may run on when the node loses the role; %s",
				command, map[FindingKind]string{FindingMaybeOutside: "probably "}[kind], sliceAdvice(service, command, role))})
		}
	}

	return out
}

func (t *tree) usesSlice(service, slice string) bool {
	return slice == serviceunit.SliceFor(service) ||
		slices.ContainsFunc(t.options(service), func(option *unit.UnitOption) bool { return strings.Contains(option.Value, slice) })
}

// dockerClient covers a script or a form of the command that outsideCommand does not know. A unit that only waits for Docker counts if
// its script starts a container, or if it needs no process of its own to stay active, unless it is a script without the word docker.
func (t *tree) dockerClient(service string) string {
	options := t.options(service)
	waits := slices.Contains(unitsIn(options, "After"), "docker.service")
	isClient := slices.Contains(unitsIn(options, startOptions()...), "docker.service")
	needsNoProcess := waits && isTrue(settingsIn(options, "Service")["RemainAfterExit"])
	for _, option := range lists.Filter(options, func(option *unit.UnitOption) bool { return strings.HasPrefix(option.Name, "ExecStart") }) {
		lines := t.commandLines(option.Value, waits)
		mayCall := len(lines) == 1 || strings.Contains(strings.ToLower(strings.Join(lines, "")), "docker")
		isClient = isClient || needsNoProcess && mayCall
		if slices.ContainsFunc(lines, composeCommand.MatchString) {
			return "docker compose"
		}
		isClient = isClient || slices.ContainsFunc(lines, dockerCommand.MatchString)
	}

	return map[bool]string{true: "docker"}[isClient]
}

// commandLines returns a command, and with withScripts the lines of the scripts that it names.
func (t *tree) commandLines(command string, withScripts bool) []string {
	lines := []string{command}
	if withScripts {
		lines = append(lines, slices.Concat(lists.Map(anyPath.FindAllString(command, -1), t.scriptLines)...)...)
	}

	return lines
}

// scriptLines returns the commands of a script, and nothing for another file.
func (t *tree) scriptLines(path string) []string {
	text := string(t.readText(t.root + path))
	if !strings.HasPrefix(text, "#!") && !strings.HasSuffix(path, ".sh") {
		return nil
	}

	return strings.Split(strings.ReplaceAll(comment.ReplaceAllString(text, ""), "\\\n", " "), "\n")
}

// sliceAdvice says how to start the processes of a command in a slice of the role.
func sliceAdvice(service, command string, role levels.Role) string {
	slice := serviceunit.SliceFor(service)
	add := ", and run: " + serviceCommand(slice, levels.RoleTarget(role, 1)) + "; see containers.md of the manual"
	switch {
	case strings.Contains(command, "compose"):
		return "give every service in the Compose file the lines cgroup_parent: " + slice + ` and restart: "no"` + add
	case strings.HasPrefix(command, "docker"), strings.HasPrefix(command, "podman"):
		return "create the container with --cgroup-parent=" + slice + " and --restart=no" + add
	default:
		return "start it in a slice that belongs to the role, see cssc-units(7)"
	}
}

// outsideCommand returns the first such command of a unit or of its start script, or "".
func (t *tree) outsideCommand(name string) string {
	for _, option := range t.options(name) {
		for _, line := range t.commandLines(option.Value, option.Name == "ExecStart") {
			isSplit := strings.Contains(line, "--cgroups=split") || strings.Contains(line, "--cgroups=disabled")
			if match := outsideCommand.FindStringSubmatch(line); match != nil && !isSplit && strings.HasPrefix(option.Name, "ExecStart") {
				return strings.Join(strings.Fields(match[1]), " ")
			}
		}
	}

	return ""
}

// runsCallback reports whether a service is cssc run-callback, whose demote command ends what its promote command starts.
func (t *tree) runsCallback(service string) bool {
	return slices.ContainsFunc(t.options(service), func(option *unit.UnitOption) bool {
		return option.Name == "ExecStart" && strings.Contains(option.Value, " run-callback ")
	})
}
