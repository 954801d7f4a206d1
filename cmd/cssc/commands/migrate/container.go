package migrate

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer/keepalived"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/levels"
)

// savedTranslation is the file that the printed commands write.
const savedTranslation = "cluster.toml"

// These match the control groups that the engines create, with systemd's driver or their own.
var (
	podGroup       = regexp.MustCompile(`kubepods.*pod([[:xdigit:]_-]{32,36})`)
	containerGroup = regexp.MustCompile(`/(docker|libpod)[-/]([[:xdigit:]]{12})[[:xdigit:]]{52}`)
	// sharedService matches the services that run more than keepalived, and so must stay.
	sharedService = regexp.MustCompile(`^(containerd|crond?|docker|kubelet|monit|rc-local|runit|sshd?|supervisord?|user)[.@]`)
)

// runner is what runs a keepalived that cssc does not control.
type runner struct {
	name string
	// stop is the command that ends it for good. It is empty for a pod, which its kubelet would create again.
	stop string
}

func runnerOf(process *migration.Process) runner {
	pod := podGroup.FindStringSubmatch(process.Group)
	container := containerGroup.FindStringSubmatch(process.Group)
	unit := process.Service()
	switch pid := strconv.FormatUint(uint64(process.PID), 10); {
	case pod != nil:
		return runner{name: "the pod with the UID " + strings.ReplaceAll(pod[1], "_", "-")}
	case unit != "" && !sharedService.MatchString(unit):
		// A generated unit, such as Quadlet's, cannot be disabled.
		verb := map[string]string{"enabled": "disable --now", "generated": "mask --now"}[process.UnitFileState]

		return runner{"the unit " + unit, "systemctl " + cmp.Or(verb, "stop") + " " + shell.Quote(unit)}
	case container != nil && container[1] == "docker":
		return runner{"the Docker container " + container[2], fmt.Sprintf("docker update --restart=no %[1]s && docker stop %[1]s", container[2])}
	case container != nil: // Podman before 5.1 cannot change the restart policy
		return runner{"the Podman container " + container[2], "podman rm --force " + container[2]}
	default:
		return runner{"the process " + pid, "kill " + pid}
	}
}

// runnersOn returns one runner for each control group, because keepalived's children end with their parent.
func runnersOn(report *migration.Report) (runners []runner) {
	for i, process := range report.Outside {
		if !slices.ContainsFunc(report.Outside[:i], func(other migration.Process) bool { return other.Group == process.Group }) {
			runners = append(runners, runnerOf(&process))
		}
	}

	return runners
}

// fileOf returns a path by which the node reads the keepalived.conf of a process, while that runs.
func fileOf(process *migration.Process) string {
	file := cmp.Or(process.FileOption(), keepalived.DefaultFile)
	if path.IsAbs(file) {
		return fmt.Sprintf("/proc/%d/root%s", process.PID, file)
	}

	return fmt.Sprintf("/proc/%d/cwd/%s", process.PID, file)
}

// refuseOutside refuses the move if a node runs keepalived outside a unit of its own, and names the commands of a move by hand.
// Such a keepalived would keep the addresses, or take them when its peers stop.
func (m *move) refuseOutside(ctx context.Context) error {
	self := m.Cluster.Node
	nodes := listedNodes(m.Cluster)
	affected := lists.Filter(nodes, func(node levels.NodeID) bool { return len(m.Reports[node].Outside) > 0 })
	if len(affected) == 0 || m.flags.force {
		return nil
	}
	cause := fmt.Errorf("cssc stops keepalived only as the main process of one installed unit, but it runs %s",
		strings.Join(lists.Map(affected, func(node levels.NodeID) string {
			return fmt.Sprintf("on %s as %s", node, runnersOn(m.Reports[node])[0].name)
		}), ", and "))
	const unrelated = "if that keepalived has nothing to do with these addresses, proceed with --force"
	referTo := func(node levels.NodeID) error {
		return cli.Fail(cli.Refused, cause, fmt.Sprintf("for the commands of a move by hand, run this command on %s", node), unrelated)
	}
	if !slices.Contains(affected, self) {
		return referTo(affected[0])
	}
	file := m.source
	text := string(m.text)
	hints := []string{"copy the scripts that keepalived runs to the same paths on each node, and move by hand, in this order; " +
		"clients wait for some seconds"}
	if m.text == nil {
		source := keepalived.Source{Node: string(self), Path: fileOf(&m.Reports[self].Outside[0])}
		result, err := translate(ctx, m.App, func(base importer.Base) (importer.Result, error) { return keepalived.Translate(base, source) })
		if err != nil {
			return cli.Refusef("%w; %w", cause, err).WithHints("translate a copy with cssc import keepalived, and pass that as FILE")
		}
		file = savedTranslation
		text = result.Text
		hints = append(hints, fmt.Sprintf("on %s: cssc import keepalived %s >%s", self, shell.Quote(source.Node+"="+source.Path), file))
		for _, node := range lists.Except(affected, self) {
			hints = append(hints, fmt.Sprintf("to keep the priorities, copy %[2]s from %[1]s to %[1]s.conf, and add %[1]s=%[1]s.conf to that import",
				node, shell.Quote(fileOf(&m.Reports[node].Outside[0]))))
		}
	}
	next, err := config.Check(names.ConfigDir, text)
	if err != nil {
		return cli.Refusef("%s: %w", file, err)
	}
	holds := func(node levels.NodeID) bool {
		return m.Reports[node].Holds(lists.Map(next.Merged().Addresses, planned))
	}
	if holder, exists := lists.Find(affected, holds); exists && !holds(self) { // its keepalived must end last
		return referTo(holder)
	}

	return cli.Fail(cli.Refused, cause, slices.Concat(hints, stepsByHand(self, nodes, m.Reports, file, next.Merged().Addresses),
		[]string{"remove keepalived also from whatever would create it again, such as a Compose file or a supervisor", unrelated})...)
}

// stepsByHand ends keepalived on all nodes, last on the one that has the file, and applies that. A keepalived that its engine has to kill
// leaves its addresses behind. The apply is forced, because a refusal, as for a check that passes only on a leader, would leave no service.
// For the same reason, the last keepalived ends only in a healthy cluster. A dry run would refuse the addresses that it still has.
func stepsByHand(self levels.NodeID, nodes []levels.NodeID, reports migration.Reports, file string, addresses []config.Address) []string {
	steps := []string{fmt.Sprintf("on %s: cssc verify %s", self, shell.Quote(file))}
	others := lists.Except(nodes, self)
	if len(others) > 0 {
		steps = append(steps, fmt.Sprintf("copy the file to %s and verify it there too, which finds a missing script", nodeList(others)))
	}
	for _, node := range append(others, self) {
		commands := lists.FilterMap(reports[node].Units, func(unit migration.Unit) (string, bool) {
			return "systemctl disable --now " + shell.Quote(unit.Name), unit.IsActive || unit.IsEnabled
		})
		runners := runnersOn(reports[node])
		for _, r := range runners {
			if r.stop == "" {
				steps = append(steps, fmt.Sprintf("end %s of %s: move its manifest out of /etc/kubernetes/manifests, "+
					"or delete its DaemonSet; then at once", r.name, node))
			} else {
				commands = append(commands, r.stop)
			}
		}
		if len(runners) > 0 {
			commands = append(commands, lists.Map(addresses, flushCommand)...)
		}
		if node == self {
			commands = slices.Concat([]string{"cssc status --check"}, commands, []string{"cssc apply " + shell.Quote(file) + " --yes --force"})
		}
		if len(commands) > 0 {
			steps = append(steps, fmt.Sprintf("on %s: %s", node, strings.Join(commands, " && ")))
		}
	}

	return steps
}

func flushCommand(address config.Address) string {
	words := []string{"ip", "address", "flush", "to", address.IP.Addr().String()}
	if address.Interface != "" {
		words = append(words, "dev", address.Interface)
	}

	return shell.Quote(words...)
}
