package edit

import (
	"cmp"
	"fmt"
	"net"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/nodeaddr"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

const (
	nodeArray        = "node"
	moreAddressesKey = "more_addresses"
)

// nodeOptions are the wanted settings of a node.
type nodeOptions struct {
	name, address string
	// isVotingOnly is nil without --voting-only.
	isVotingOnly *bool
}

// AddNode returns the edit that adds NAME=ADDRESS or changes its settings. isVotingOnly is nil without --voting-only.
func AddNode(argument string, isVotingOnly *bool) (Edit, error) {
	name, address, _ := strings.Cut(argument, "=")
	options := nodeOptions{name: strings.TrimSpace(name), address: strings.TrimSpace(address), isVotingOnly: isVotingOnly}
	if options.name == "" || options.address == "" {
		return Edit{}, cli.Usagef("node add: want NAME=ADDRESS, like n4=192.0.2.4, got %.80q", argument)
	}
	e := nodeEdit("node add", options.name)
	e.change = options.put
	e.review = func(status *levels.Status, text *tomltext.Document) ([]string, error) {
		if !slices.ContainsFunc(status.Nodes, func(node levels.NodeView) bool { return node.Address != "" }) {
			return nil, cli.Refusef("this machine runs alone, and has founded no cluster").
				WithHints(fmt.Sprintf("found one: cssc init CLUSTER %s=ADDRESS %s", status.Node, shell.Quote(options.name+"="+options.address)))
		}
		if len(text.Entries(nodeArray)) > 2 || isVotingOnly != nil && *isVotingOnly {
			if err := checkNotAvailable(status); err != nil {
				return nil, err
			}
		}

		return VoterWarnings(status, Voters(text)), nil
	}

	return e, nil
}

// checkNotAvailable refuses a third node or a witness beside two_node = "available".
func checkNotAvailable(status *levels.Status) error {
	if s := status.Succession; s == nil || !s.ByProbe {
		return nil
	}

	return cli.Refusef(`two_node = "available" allows no third node and no witness; three voters fail over without it`).
		WithHints(append(cli.TwoNodeHints(config.TwoNodeHold), "then repeat this command")...)
}

func nodeEdit(action, name string) Edit {
	return Edit{
		Action: action, Subject: name, array: nodeArray, isSubject: hasValue("name", name),
		outcome: func(entries []tomltext.Entry) string {
			if len(entries) == 0 {
				return name + " is removed from the cluster; if that machine stays in use, run there: " + cli.ResetCommand
			}

			return name + " is listed in the cluster"
		},
	}
}

func (o nodeOptions) put(text *tomltext.Document, found []int) error {
	nodes := text.Entries(nodeArray)
	fields := []tomltext.Field{setting("name", o.name)}
	address, more := nodeaddr.SplitList(o.address)
	host, port := nodeaddr.HostAndPort(address)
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
	if oldHost, _ := nodeaddr.HostAndPort(TextOf(now, "address")); !strings.EqualFold(oldHost, host) || commonPort(nodes) != port {
		fields = append(fields, setting("address", address))
	}
	changes, err := furtherAddresses(now, net.JoinHostPort(host, port), more)
	if err != nil {
		return err
	}
	fields = append(fields, changes...)
	switch isVotingOnly := now["eligible"] == false; {
	case o.isVotingOnly == nil || *o.isVotingOnly == isVotingOnly:
	case isVotingOnly:
		fields = append(fields, setting("eligible", nil))
	default:
		fields = append(fields, setting("eligible", false), setting("vote", nil))
	}

	return putEntry(text, nodeArray, found, fields...)
}

// furtherAddresses returns the fields that give an entry the further addresses. If more is nil, it keeps those that it has.
func furtherAddresses(entry tomltext.Entry, first string, more []string) ([]tomltext.Field, error) {
	parsed, err := config.ParseMoreAddresses(first, more)
	if err != nil {
		return nil, cli.Usagef("node add: %v", err)
	}
	field := setting(moreAddressesKey, nil)
	if list := nodeaddr.Further(config.Node{Address: first, MoreAddresses: parsed}); len(list) > 0 {
		field.Value = lists.Map(list, func(address string) any { return address })
	}
	if more == nil || reflect.DeepEqual(field.Value, entry[field.Key]) {
		return nil, nil
	}

	return []tomltext.Field{setting(field.Key, nil), field}, nil // a list cannot be changed in place
}

// commonPort returns the port that all nodes have, or else the default one.
func commonPort(nodes []tomltext.Entry) string {
	standard := strconv.Itoa(config.DefaultPort)
	ports := slices.Compact(lists.Map(nodes, func(node tomltext.Entry) string {
		_, port := nodeaddr.HostAndPort(TextOf(node, "address"))

		return cmp.Or(port, standard)
	}))
	if len(ports) != 1 {
		return standard
	}

	return ports[0]
}

// Voters returns the nodes to which a text gives a vote.
func Voters(text *tomltext.Document) (voters []levels.NodeID) {
	for _, node := range text.Entries(nodeArray) {
		if vote, isSet := node["vote"].(bool); vote || !isSet {
			voters = append(voters, levels.NodeID(TextOf(node, "name")))
		}
	}
	if name, _ := WitnessOf(text); name != "" {
		voters = append(voters, name)
	}

	return voters
}

// VoterWarnings warns if the voters of a text are too few to elect a master without the last one.
func VoterWarnings(status *levels.Status, voters []levels.NodeID) []string {
	const minVoters = 3
	if len(voters) > 0 && len(voters) < minVoters && status.Voters >= minVoters {
		return []string{"only " + diagnose.JoinNodes(voters, " ") + " will vote, so no node takes over from a lost master " +
			"unless two voters have two_node = \"fence\" or \"available\"; to add a third voter: cssc witness add NAME=ADDRESS"}
	}

	return nil
}

// RemoveNode returns the edit that removes a node, its fence devices, and the preference of groups for it.
func RemoveNode(name levels.NodeID, keepsKeys bool) Edit {
	e := nodeEdit("node remove", string(name))
	e.KeepsKeys = keepsKeys
	prefers := hasValue("prefer", string(name))
	e.notes = func(text *tomltext.Document) []string {
		return append(unknownSubject(e)(text), lists.FilterMap(text.Entries(groupKey), func(group tomltext.Entry) (string, bool) {
			return fmt.Sprintf("group %s will prefer no node; to choose one: cssc group add %[1]s --prefer NODE", group["name"]), prefers(group)
		})...)
	}
	e.change = func(text *tomltext.Document, found []int) error {
		if witness, _ := WitnessOf(text); witness == name {
			return cli.Refusef("it is the witness, and no node").WithHints("run: cssc witness remove")
		}
		devices := findEntries(text, "fence", hasValue("node", string(name)))

		return cmp.Or(removeEntries(text, nodeArray, found), removeEntries(text, "fence", devices),
			putAll(text, groupKey, findEntries(text, groupKey, prefers), setting("prefer", nil)))
	}
	e.review = func(status *levels.Status, text *tomltext.Document) ([]string, error) {
		if err := checkRemovable(status, name); err != nil {
			return nil, err
		}

		return VoterWarnings(status, Voters(text)), nil
	}
	// A node that was removed from the files by hand keeps its vote until an apply.
	e.isUnfinished = func(status *levels.Status) bool {
		return slices.ContainsFunc(status.Nodes, func(node levels.NodeView) bool { return node.Node == name && node.Unlisted })
	}

	return e
}

// checkRemovable refuses in the terms of the command. The agent would speak of a file that does not list the node.
func checkRemovable(status *levels.Status, name levels.NodeID) error {
	var hints []string
	if status.Master == name {
		hints = append(hints, "first hand over its role: cssc switchover")
	}
	led := lists.Filter(status.Groups, func(group levels.GroupView) bool { return group.Master == name })
	for _, group := range led {
		hints = append(hints, "first hand over its role: cssc switchover --group "+group.Name)
	}
	if status.Node == name {
		hints = append(hints, "on a node that stays, run: cssc node remove "+shell.Quote(string(name)))
	}
	switch {
	case len(hints) == 0:
		return nil
	case len(status.Nodes) == 1:
		return cli.Refusef("it is the only node").WithHints("to stop its services: cssc shutdown --noboot")
	case status.Master == name:
		return cli.Refusef("it is the master").WithHints(hints...)
	case len(led) > 0:
		return cli.Refusef("it is the master of group %s", led[0].Name).WithHints(hints...)
	default:
		return cli.Refusef("a node cannot remove itself").WithHints(hints...)
	}
}
