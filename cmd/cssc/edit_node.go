package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/shell"
	"github.com/cssc-ha/cssc/internal/tomltext"
	"github.com/cssc-ha/cssc/levels"
)

const nodeArray = "node"

func (a *app) nodeCommand() *cobra.Command {
	return groupCommand("node", "Add a node to the cluster, or remove it; cssc nodes lists them", a.nodeAddCommand(), a.nodeRemoveCommand())
}

// nodeOptions are the wanted settings of a node.
type nodeOptions struct {
	name, address string
	// isWitness is nil without --witness.
	isWitness *bool
}

func (a *app) nodeAddCommand() *cobra.Command {
	var (
		flags     editFlags
		isWitness bool
	)
	cmd := &cobra.Command{
		Use:   "add NAME=ADDRESS",
		Short: "List another node, and print the command with which it joins",
		Long: "Add a [[node]] to the agreed cssc.toml, and apply it as cssc apply does. NAME is the host name of\n" +
			"the machine. ADDRESS without a port gets the port of the other nodes. If the node exists, the\n" +
			"address and --witness replace its settings. Addresses on further networks follow after commas.",
		Example: "  cssc node add n4=192.0.2.4\n  cssc node add w=192.0.2.9 --witness\n  cssc node add n4=192.0.2.4,198.51.100.4",
		Args:    arguments(1, "NAME=ADDRESS"),

		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			name, address, _ := strings.Cut(args[0], "=")
			options := nodeOptions{name: strings.TrimSpace(name), address: strings.TrimSpace(address)}
			if options.name == "" || options.address == "" {
				return usageError("node add: want NAME=ADDRESS, like n4=192.0.2.4, got %.80q", args[0])
			}
			if cmd.Flags().Changed("witness") {
				options.isWitness = &isWitness
			}

			return a.addNode(cmd.Context(), options, flags)
		},
	}
	cmd.Flags().BoolVar(&isWitness, "witness", false, "let the node vote, but never take a role")
	a.addEditFlags(cmd, &flags, "")

	return cmd
}

func (a *app) nodeRemoveCommand() *cobra.Command {
	var flags editFlags
	cmd := &cobra.Command{
		Use:   "remove NAME",
		Short: "Stop a node's services and remove it from the cluster",
		Long: "Remove a [[node]] from the agreed cssc.toml, and apply it as cssc apply does. A running node first\n" +
			"stops its services in order; the machine stays up. Run the command on a node that stays. To\n" +
			"remove the master, first run cssc switchover.",
		Example: "  cssc node remove n4",
		Args:    arguments(1, "NAME"),

		ValidArgsFunction: completeFirst(a.nodesThat(func(status *levels.Status, node levels.NodeView) bool {
			return !node.Self && node.Node != status.Master
		})),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.runEdit(cmd.Context(), nodeRemoval(levels.NodeID(strings.TrimSpace(args[0]))), flags)
		},
	}
	a.addEditFlags(cmd, &flags, "most of the remaining voters are unreachable, or ")

	return cmd
}

func nodeEdit(action, name string) configEdit {
	return configEdit{
		action: action, subject: name, array: nodeArray, isSubject: func(entry tomltext.Entry) bool { return entry["name"] == name },
		outcome: func(entries []tomltext.Entry) string {
			if len(entries) == 0 {
				return name + " is removed from the cluster; if that machine stays in use, run there: " + resetCommand
			}

			return name + " is listed in the cluster"
		},
	}
}

// addNode prints the join line also if the node was listed before, so that a repeated run of a playbook gets it.
func (a *app) addNode(ctx context.Context, options nodeOptions, flags editFlags) error {
	edit := nodeEdit("node add", options.name)
	edit.change = options.put
	edit.review = func(status *levels.Status, text *tomltext.Document) ([]string, error) {
		if !slices.ContainsFunc(status.Nodes, func(node levels.NodeView) bool { return node.Address != "" }) {
			return nil, newFailure(exitRefused, errors.New("this machine runs alone, and has founded no cluster"),
				fmt.Sprintf("found one: cssc init CLUSTER %s=ADDRESS %s", status.Node, shell.Quote(options.name+"="+options.address)))
		}

		return voterWarnings(status, text), nil
	}
	edit.amend = func(p *plannedChange, isEdited bool) {
		if !isEdited {
			p.plan.Steps = nil
		}
		p.follower.joinCommand = func() string {
			line, err := a.joinLine(ctx)
			if err != nil {
				a.printWarning("the command with which the node joins is unknown: " + err.Error() + "; to print it later: cssc token")
			}

			return line
		}
	}

	return a.runEdit(ctx, edit, flags)
}

func (o nodeOptions) put(text *tomltext.Document, found []int) error {
	nodes := text.Entries(nodeArray)
	fields := []tomltext.Field{setting("name", o.name)}
	address, more := splitAddresses(o.address)
	host, port := hostAndPort(address)
	var now tomltext.Entry
	if len(found) > 0 {
		now = nodes[found[0]]
		nodes = []tomltext.Entry{now}
	}
	if port == "" {
		if port = commonPort(nodes); port != strconv.Itoa(config.DefaultPort) {
			address = net.JoinHostPort(host, port)
		}
	}
	if oldHost, _ := hostAndPort(textOf(now, "address")); !strings.EqualFold(oldHost, host) || commonPort(nodes) != port {
		fields = append(fields, setting("address", address))
	}
	changes, err := moreAddressesChanges(now, net.JoinHostPort(host, port), more)
	if err != nil {
		return err
	}
	fields = append(fields, changes...)
	switch isWitness := now["eligible"] == false; {
	case o.isWitness == nil || *o.isWitness == isWitness:
	case isWitness:
		fields = append(fields, setting("eligible", nil))
	default:
		fields = append(fields, setting("eligible", false), setting("vote", nil))
	}

	return putEntry(text, nodeArray, found, fields...)
}

// hostAndPort returns an empty port if the address has none.
func hostAndPort(address string) (host, port string) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return strings.Trim(address, "[]"), ""
	}

	return host, port
}

// commonPort returns the port that all nodes have, or else the default one.
func commonPort(nodes []tomltext.Entry) string {
	standard := strconv.Itoa(config.DefaultPort)
	ports := slices.Compact(mapSlice(nodes, func(node tomltext.Entry) string {
		_, port := hostAndPort(textOf(node, "address"))

		return cmp.Or(port, standard)
	}))
	if len(ports) != 1 {
		return standard
	}

	return ports[0]
}

// listedVoters returns the nodes to which a text gives a vote.
func listedVoters(text *tomltext.Document) (voters []levels.NodeID) {
	for _, node := range text.Entries(nodeArray) {
		if vote, isSet := node["vote"].(bool); vote || !isSet {
			voters = append(voters, levels.NodeID(textOf(node, "name")))
		}
	}

	return voters
}

// voterWarnings warns if a text leaves too few voters to elect a master without the last one.
func voterWarnings(status *levels.Status, text *tomltext.Document) []string {
	const minVoters = 3
	if voters := listedVoters(text); len(voters) < minVoters && status.Voters >= minVoters {
		return []string{"only " + joinNodes(voters) + " will vote, so no node takes over from a lost master " +
			"unless two voters have two_node = \"fence\"; to add a third voter: cssc node add NAME=ADDRESS --witness"}
	}

	return nil
}

func nodeRemoval(name levels.NodeID) configEdit {
	edit := nodeEdit("node remove", string(name))
	edit.change = func(text *tomltext.Document, found []int) error {
		var devices []int
		for i, entry := range text.Entries("fence") {
			if entry["node"] == string(name) {
				devices = append(devices, i)
			}
		}

		return cmp.Or(removeEntries(text, nodeArray, found), removeEntries(text, "fence", devices))
	}
	edit.review = func(status *levels.Status, text *tomltext.Document) ([]string, error) {
		if err := checkRemovable(status, name); err != nil {
			return nil, err
		}

		return append(voterWarnings(status, text),
			string(name)+" keeps the key of the cluster, and with it root access to every node; afterwards run: cssc keys rotate"), nil
	}
	edit.amend = func(p *plannedChange, isEdited bool) {
		// A node that was removed from the files by hand keeps its vote until an apply.
		hasVote := slices.ContainsFunc(p.follower.before.Nodes, func(node levels.NodeView) bool { return node.Node == name && node.Unlisted })
		if !isEdited && !hasVote {
			p.plan.Steps = nil
		}
	}

	return edit
}

// checkRemovable refuses in the terms of the command. The agent would speak of a file that does not list the node.
func checkRemovable(status *levels.Status, name levels.NodeID) error {
	var hints []string
	if status.Master == name {
		hints = append(hints, "first hand over its role: cssc switchover")
	}
	if status.Node == name {
		hints = append(hints, "on a node that stays, run: cssc node remove "+shell.Quote(string(name)))
	}
	switch {
	case len(hints) == 0:
		return nil
	case len(status.Nodes) == 1:
		return newFailure(exitRefused, errors.New("it is the only node"), "to stop its services: cssc shutdown --noboot")
	case status.Master == name:
		return newFailure(exitRefused, errors.New("it is the master"), hints...)
	default:
		return newFailure(exitRefused, errors.New("a node cannot remove itself"), hints...)
	}
}
