package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
)

// InitUsage is the form of cssc init.
const InitUsage = "cssc init CLUSTER NODE=ADDRESS …"

// manualFolder has the guides.
const manualFolder = "/usr/share/doc/cssc/docs/"

// endWords are what users type to get rid of a cluster.
const endWords = "destroy reset uninstall teardown purge wipe dissolve"

// expectations has the hints for the words that users of keepalived, Patroni, Pacemaker and systemd type. A hint names the least
// disruptive command.
func expectations() []struct{ words, hint string } {
	return []struct{ words, hint string }{
		{"stop", "stop one service: cssc service stop UNIT; all services of this node: cssc shutdown --noboot"},
		{"leave down", "stop the services of this node until cssc start: cssc shutdown --noboot"},
		{"setup create bootstrap", "found a cluster on this machine: " + InitUsage},
		{
			endWords,
			`end the cluster: "End a trial cluster" in ` + manualFolder + "everyday.md (package cssc-doc); remove one node: cssc node remove NODE",
		},
		{"restart", "restart a service: cssc service restart UNIT"},
		{"poweroff", "stop the services of this node in order first: cssc shutdown --poweroff"},
		{"halt", "stop the services of this node in order first: cssc shutdown --halt"},
		{"top mon monitor", "follow the state of the cluster: cssc watch"},
		{"logs journal why last", "what has happened in the cluster: cssc log"},
		{"replace", "replace a dead node, on any other: " + diagnose.ReplaceSteps("NODE")},
		{
			"promote demote handover move master leader primary relocate --candidate --leader --primary --master",
			"hand over the master role: cssc switchover --to NODE",
		},
		{
			"maintenance maintenance-mode freeze unmanage",
			"take a node out for maintenance: cssc lock NODE; keep all roles and services as they are: cssc pause",
		},
		{"standby lock drain disqualify nofailover", "prevent a node from holding a role: cssc lock NODE"},
		{"qualify unstandby undrain", "allow a node to hold a role again: cssc unlock NODE"},
		{"unpause unfreeze manage", "end the pause: cssc resume"},
		{"enable add", "add to the cluster: cssc service add, cssc address add, cssc node add"},
		{"disable remove", "remove from the cluster: cssc service remove, cssc address remove, cssc node remove"},
		{
			"list ls ps units topology status stat show quorum",
			"show the cluster: cssc status; list one kind: cssc service list, cssc address list, cssc node list, cssc check list",
		},
		{"replica replicas", "list the replicas: cssc insync list"},
		{"services", "did you mean: cssc service list"},
		{"addresses", "did you mean: cssc address list"},
		{"checks", "did you mean: cssc check list"},
		{"reinit", "copy the primary's data again, on the replica: cssc-postgresql copy"},
		{
			"edit-config show-config edit set unset get configure",
			"print the configuration: cssc config show; apply an edited copy: cssc apply FILE; " +
				"for PostgreSQL's settings, edit postgresql.conf on each node, and run there: cssc-postgresql reload",
		},
		{"validate-config config-test --config-test", "check the configuration: cssc verify"},
		{"vip virtual-ip floating-ip virtual-ipaddress ip", "add a virtual IP: cssc address add ADDRESS/LENGTH"},
		{
			"track-script vrrp-script track-interface track-process check-add check-create",
			"check a service: cssc service add UNIT --check URL; other checks: [[check]] in cssc.toml(5)",
		},
		{
			"notify notify-master notify-backup notify-fault on-role-change hook smtp-alert",
			"run a script at a change of role: [[hook]] in cssc.toml(5); send a mail: [[alert]]",
		},
		{
			"priority failover-priority preempt nopreempt failback",
			"the order of [[node]] in cssc.toml(5) is the priority, and only failback preempts; to switch over: cssc switchover --to NODE",
		},
		{"fence-add", "add a fence device: [[fence]] in cssc.toml(5)"},
		{"alerts alert-add alert-create", "send a mail or run a command at an event: [[alert]] in cssc.toml(5)"},
		{"check-remove alert-remove fence-remove", "delete its entry from the output of cssc config show, and run: cssc apply FILE"},
		{"metrics prometheus exporter", "serve metrics over HTTP: [endpoints] in cssc.toml(5); their names: cssc-metrics(7)"},
		{"tiebreaker arbiter qdevice split-brain", "add a third vote: cssc witness add NAME=ADDRESS"},
		{"off", "stop a node in order and switch it off: cssc shutdown NODE --poweroff"},
		{"lag", "the lag of the replicas: cssc insync list"},
		{"stonith", "show the fence devices: cssc fence list; add one: [[fence]] in cssc.toml(5)"},
		{"cleanup", "start a failed service again: cssc service start UNIT; end the back-off of a node: cssc unlock NODE"},
		{"advert-int ttl", "how soon a lost master is replaced: profile in [mastership] of cssc.toml(5)"},
	}
}

// ExpectedBy returns the hint for a word that is no command or flag of cssc, or "".
func ExpectedBy(word string) string {
	for _, row := range expectations() {
		if slices.Contains(strings.Fields(row.words), strings.ToLower(strings.ReplaceAll(word, "_", "-"))) {
			return row.hint
		}
	}

	return ""
}

// subcommands checks the arguments of a command that only has subcommands. A word's meaning comes before its spelling: "move" is
// close to "remove".
func subcommands(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	hint := "the commands: " + cmd.CommandPath() + " --help"
	cmd.SuggestionsMinimumDistance = 2
	isRisky := func(name string) bool { // the opposite of the word, or a removal that it does not begin to spell
		return args[0] == "un"+name || (name == "remove" || name == "delete") && !strings.HasPrefix(name, args[0])
	}
	if near := slices.DeleteFunc(cmd.SuggestionsFor(args[0]), isRisky); len(near) > 0 {
		hint = "did you mean: " + cmd.CommandPath() + " " + strings.Join(near, ", ")
	}
	expected := ExpectedBy(args[0])
	if cmd.Name() == "service" && (args[0] == "enable" || args[0] == "disable") {
		hint = "keep a service stopped: cssc service stop UNIT; run it again: cssc service start UNIT"
	}
	const verbs = "add remove stop restart enable disable create setup " + endWords
	if cmd.HasParent() && slices.Contains(strings.Fields(verbs), args[0]) {
		expected = ExpectedBy(cmd.Name() + "-" + args[0]) // the hint for the verb alone is about other things than those of this command
	}

	return Usagef("unknown command %q", args[0]).WithHints(cmp.Or(expected, hint))
}

// flagError adds a hint to a flag error: the most similar flag, if there is one.
func flagError(cmd *cobra.Command, err error) error {
	hints := []string{"all flags: " + cmd.CommandPath() + " --help"}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		if hint := ExpectedBy("--" + unknown.GetSpecifiedName()); hint != "" {
			hints = []string{hint}
		} else if near := nearestFlag(cmd, unknown.GetSpecifiedName()); near != "" {
			hints = []string{"did you mean: --" + near}
		}
	}

	return Misuse(cmd, err.Error(), hints...)
}

func nearestFlag(cmd *cobra.Command, name string) string {
	best := ""
	bestDistance := min(3, 1+len(name)/2) // two edits turn any short word into another
	consider := func(flag *pflag.Flag) {
		if flag.Hidden {
			return
		}
		distance := plaintext.Distance(name, flag.Name)
		if strings.HasPrefix(flag.Name, name) && len(name) > 1 {
			distance = 1
		}
		if distance < bestDistance {
			best = flag.Name
			bestDistance = distance
		}
	}
	cmd.Flags().VisitAll(consider)
	cmd.InheritedFlags().VisitAll(consider)

	return best
}

// TwoNodesPage is the page of the manual that compares the ways in which two nodes fail over.
const TwoNodesPage = manualFolder + "two-nodes.md (package cssc-doc)"

// TwoNodeHints returns the steps that change two_node in a running cluster.
func TwoNodeHints(value string) []string {
	return []string{
		"save the configuration: cssc config show >cluster.toml",
		fmt.Sprintf("set two_node = %q in its [mastership] table, and run: cssc apply cluster.toml", value),
	}
}
