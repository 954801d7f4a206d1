package units

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/cssc-ha/cssc/levels"
)

// outsideCommand matches the commands that start processes in another control group than that of the caller:
// containers, virtual machines and transient units.
var outsideCommand = regexp.MustCompile(`(?:^|[\s/'"@!+:-])` +
	`((?:docker|podman|nerdctl)(?:\s+-\S+)*\s+(?:run|start|restart|compose|kube|pod)|docker-compose|podman-compose` +
	`|virsh(?:\s+-\S+)*\s+(?:start|create)|(?:lxc|incus)\s+start|lxc-start|machinectl\s+start|systemd-run)(?:\s|$)`)

// outsideStarts finds the services of a role whose commands start something outside of their control group. A slice
// of the same role is taken as the answer.
func (i *Installed) outsideStarts() []Finding {
	hasSlice := map[levels.Role]bool{}
	services := map[string]levels.Role{}
	for _, unit := range sortedUnits(i.Wanted) {
		target, _ := parseTarget(unit)
		role, err := levels.ParseRole(target.Group)
		if err != nil || !role.Leads() {
			continue
		}
		for _, member := range i.withStarted(i.Wanted[unit]) {
			switch unitType(member) {
			case "slice":
				hasSlice[role] = true
			case "service":
				services[member] = role
			}
		}
	}
	var out []Finding
	for _, service := range sortedUnits(services) {
		if command := i.tree.outsideCommand(service); command != "" && !hasSlice[services[service]] {
			out = append(out, Finding{Kind: FindingOutside, Unit: service, Text: fmt.Sprintf(
				"what %q starts is not in its control group, and may run on when the node loses the role; %s",
				command, sliceAdvice(service, command, services[service]))})
		}
	}

	return out
}

// sliceAdvice says how to start the processes of a command in a slice of the role.
func sliceAdvice(service, command string, role levels.Role) string {
	// A dash would nest the slice in another one.
	slice := strings.NewReplacer("-", "_", "@", "_").Replace(strings.TrimSuffix(service, ".service")) + ".slice"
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

// outsideCommand returns the first such command of a unit, or "".
func (t *tree) outsideCommand(name string) string {
	for _, option := range t.options(name) {
		isSplit := strings.Contains(option.Value, "--cgroups=split") || strings.Contains(option.Value, "--cgroups=disabled")
		if match := outsideCommand.FindStringSubmatch(option.Value); match != nil && !isSplit && strings.HasPrefix(option.Name, "ExecStart") {
			return match[1]
		}
	}

	return ""
}
