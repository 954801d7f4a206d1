package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/shell"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

const (
	initUsage = "cssc init CLUSTER NODE=ADDRESS …"
	// probeTimeout limits the attempt to connect to the other nodes. It allows for one lost packet.
	probeTimeout = 1500 * time.Millisecond
)

// initDocument is the output of cssc init. The invitation is empty after --dry-run, and if the cluster has one node.
type initDocument struct {
	Action   string        `json:"action"`
	Changed  bool          `json:"changed"`
	Cluster  string        `json:"cluster"`
	Node     levels.NodeID `json:"node"`
	Plan     []string      `json:"plan"`
	Warnings []string      `json:"warnings"`

	invitation
}

func (a *app) initCommand() *cobra.Command {
	var (
		dryRun    bool
		witnesses []string
		port      uint16
	)
	cmd := &cobra.Command{
		Use:   "init CLUSTER NODE=ADDRESS …",
		Short: "Found a cluster on this machine, and print the command with which the others join",
		Long: "Found a cluster of the listed nodes, with this machine as its first master. Create the key and\n" +
			"/etc/cssc/cssc.toml, enable and start the agent, and print the command for the other nodes.\n" +
			"NODE is a host name. List the nodes in order of preference for roles, this machine first.\n" +
			"For several networks, give each node its addresses with commas between them.",
		Example: "  cssc init web n1=192.0.2.1 n2=192.0.2.2 n3=192.0.2.3\n" +
			"  cssc init db n1=192.0.2.1 n2=192.0.2.2 pi=192.0.2.3 --witness pi\n" +
			"  cssc init db n1=192.0.2.1,198.51.100.1 n2=192.0.2.2,198.51.100.2",
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			wanted, err := parseNewCluster(args, witnesses, port)
			if err != nil {
				return err
			}
			if !a.machine.isRoot {
				return notRoot("init", "set up the agent")
			}
			ctx, cancel := a.limited(cmd.Context(), operationTimeout)
			defer cancel()

			return interruptible(ctx, "init", a.initCluster(ctx, wanted, dryRun))
		},
	}
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "print the plan and do nothing")
	cmd.Flags().StringSliceVar(&witnesses, "witness", nil, "this `NODE` only votes, and runs no services")
	cmd.Flags().Uint16Var(&port, "port", config.DefaultPort, "the `PORT` for cluster traffic, TCP and UDP")
	noCompletion(cmd, "witness", "port")

	return cmd
}

// interruptible replaces the error of a command that a signal has ended. No agent continues its work.
func interruptible(ctx context.Context, what string, err error) error {
	if errors.Is(ctx.Err(), context.Canceled) && errors.Is(err, context.Canceled) {
		return newFailure(exitInterrupted, errors.New(what+": interrupted"), "to continue, run the same command again")
	}

	return err
}

// founding is one run of cssc init.
type founding struct {
	*app

	wanted newCluster
	before machineState
	// text is the next cssc.toml, or empty if the file has the cluster already. config is the result.
	text   string
	config config.Config
	// needsKey reports that the keyring file does not exist yet.
	needsKey bool
}

func (a *app) initCluster(ctx context.Context, wanted newCluster, dryRun bool) error {
	before, unlock, err := a.inspectMachine(ctx, "init")
	if err != nil {
		return err
	}
	defer unlock()
	f := &founding{app: a, wanted: wanted, before: before, config: before.config}
	if len(before.config.Nodes) > 0 || before.isMember() || before.configErr != nil {
		err = f.checkRepetition()
	} else {
		err = f.prepare(ctx)
	}
	if err != nil {
		return prefixed("init", err)
	}
	document := initDocument{Action: "init", Cluster: wanted.name, Node: before.name, Plan: f.plan(), Warnings: f.warnings()}
	if document.Changed = len(document.Plan) > 0; dryRun {
		return f.show(document, true)
	}
	if err := f.perform(ctx); err != nil {
		return prefixed("init", err)
	}
	if !f.config.ClusterOfOne() {
		if document.invitation, err = a.machine.invitation(); err != nil {
			return err
		}
	}

	return f.show(document, false)
}

// checkRepetition refuses on a machine that has a node table, unless that is the wanted one.
func (f *founding) checkRepetition() error {
	c := &f.before.config
	switch {
	case f.before.configErr != nil:
		return newFailure(exitRefused, f.before.configErr, "correct or remove that file, and check the result with: cssc verify")
	case len(c.Nodes) == 0:
		return newFailure(exitRefused, errors.New("this machine is a member of a cluster, but its cssc.toml lists no node"),
			"fetch the file again: cssc join ADDRESS")
	case c.Levels.Cluster == f.wanted.name && f.wanted.hasNodes(c.Nodes):
		return nil
	}
	names := mapSlice(c.Nodes, func(node config.Node) string { return string(node.Name) + "=" + node.AddressesText() })

	return newFailure(exitRefused,
		fmt.Errorf("%s is already a member of the cluster %s (%s)", f.before.name, orDash(c.Levels.Cluster), strings.Join(names, " ")),
		"change its nodes: cssc node add NODE=ADDRESS, cssc node remove NODE; anything else: cssc apply FILE",
		"move this machine to another cluster: cssc join ADDRESS --force", "only if that cluster has removed it: "+resetCommand)
}

// prepare checks all that a new cluster needs, and changes nothing.
func (f *founding) prepare(ctx context.Context) error {
	self, err := f.wanted.founder(f.before.name)
	if err != nil {
		return err
	}
	now := &f.before.config
	f.text = f.wanted.appendTo(f.before.text, now, filepath.Join(f.machine.configDir, "keyring"))
	if _, err := config.Check(f.machine.configDir, f.text); err != nil {
		return f.explainInvalid(err)
	}
	if err := checkFounderAddress(ctx, self); err != nil {
		return err
	}
	if f.config, err = f.machine.check(ctx, f.text); err != nil {
		return newFailure(exitRefused, err, "correct that, and run the command again")
	}
	if path := f.config.Security.Keyring; path != "" {
		_, err := keyring.Load(path)
		if f.needsKey = errors.Is(err, fs.ErrNotExist); err != nil && !f.needsKey {
			return newFailure(exitRefused, err, "correct or remove that file, and run the command again")
		}
	}

	return cmp.Or(f.checkOthers(ctx), f.wanted.checkFirst(self.Name))
}

// explainInvalid distinguishes a wrong command line from a conflict with the existing files.
func (f *founding) explainInvalid(err error) error {
	alone := f.wanted.appendTo(config.JoinLocal("", fmt.Sprintf("node = %q\n", f.before.name)), &config.Config{}, "/keyring")
	_, own := config.Check(f.machine.configDir, alone)
	if invalid, ok := errors.AsType[*config.InvalidError](own); ok {
		return newFailure(exitUsage, errors.New(invalid.Problems[0].Text), "usage: "+initUsage)
	}

	return newFailure(exitRefused, fmt.Errorf("the cluster does not fit the settings in %s: %w", f.machine.configFile(), err),
		"remove [cluster] and [security] from that file, or add the nodes by hand and run: cssc apply "+shell.Quote(f.machine.configFile()))
}

func checkFounderAddress(ctx context.Context, self config.Node) error {
	host, port := splitNodeAddress(self.Address)
	if _, err := netip.ParseAddr(host); err != nil {
		found, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // tryAddress reports the error
		if len(found) > 0 && found[0].IsLoopback() {
			return newFailure(exitRefused, fmt.Errorf("%s resolves to %s, which other machines cannot reach", host, found[0].Unmap()),
				fmt.Sprintf("write %s=ADDRESS with one of: %s", self.Name, ownAddresses()))
		}
	}
	err := tryAddress(ctx, self.Address)
	for _, address := range self.MoreAddresses {
		if err == nil && address != "" {
			err = tryAddress(ctx, address)
		}
	}
	switch {
	case errors.Is(err, errPortInUse):
		return newFailure(exitRefused, err, fmt.Sprintf("find it: ss -lntup sport = :%d", port),
			"or choose another port: cssc init … --port PORT")
	case err != nil:
		return newFailure(exitRefused, err, fmt.Sprintf("run cssc init again with an address of this machine in %s=ADDRESS", self.Name))
	default:
		return nil
	}
}

// checkOthers refuses if the cluster port of another listed node accepts connections. An agent that listens there is in a cluster,
// and a second one would have a second master.
func (f *founding) checkOthers(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	listens := make([][config.MaxNetworks]bool, len(f.config.Nodes))
	var probes sync.WaitGroup
	for i, node := range f.config.Nodes {
		for network, address := range node.Addresses() {
			probes.Go(func() { listens[i][network] = node.Name != f.before.name && acceptsStreams(ctx, address) })
		}
	}
	probes.Wait()
	at := slices.IndexFunc(listens, func(on [config.MaxNetworks]bool) bool { return slices.Contains(on[:], true) })
	if at < 0 {
		return nil
	}
	node := f.config.Nodes[at]

	return newFailure(exitRefused, fmt.Errorf("%s already listens on %s, so it seems to be in a cluster; cssc init is for one node only",
		node.Name, node.Addresses()[slices.Index(listens[at][:], true)]),
		fmt.Sprintf("to join that cluster, run on %s: cssc token; then run here the command that it prints", node.Name),
		"if another program has that port, choose a different one: cssc init … --port PORT")
}

func (f *founding) plan() (plan []string) {
	if f.needsKey {
		plan = append(plan, "write a new key to "+f.config.Security.Keyring)
	}
	plan = append(plan, serviceSteps(f.before.service)...)
	if f.isRenamed() {
		plan = append(plan, "start the agent anew, because its vote has the former host name "+string(f.before.soleVoter))
	}
	if f.text != "" {
		plan = append(plan, fmt.Sprintf("write the cluster %s with %s to %s", f.wanted.name, f.nodeNames(""), f.machine.configFile()),
			fmt.Sprintf("%s is the master, and the only voter until others join", f.before.name))
	}

	return plan
}

// isRenamed reports whether the host has run alone under another name. Its only vote would stay with that name.
func (f *founding) isRenamed() bool {
	return f.text != "" && f.before.soleVoter != "" && f.before.soleVoter != f.before.name
}

// nodeNames lists the nodes but one.
func (f *founding) nodeNames(without levels.NodeID) string {
	names := mapSlice(f.config.Nodes, func(node config.Node) string { return string(node.Name) })

	return strings.Join(slices.DeleteFunc(names, func(name string) bool { return name == string(without) }), ", ")
}

func (f *founding) warnings() (texts []string) {
	for _, warning := range f.config.Warnings {
		switch count := len(f.config.Nodes); {
		case warning.Key != "node" && warning.Key != config.MoreAddressesKey:
		case warning.Key == "node" && count == 2:
			texts = append(texts, "two nodes do not fail over automatically; add a third: cssc node add NODE=ADDRESS --witness")
		default:
			texts = append(texts, warning.Text)
		}
	}

	return texts
}

// perform starts the agent as a cluster of one, and then applies the file. The node so is master before any other has answered, and
// a service that already runs under its agent is not interrupted.
func (f *founding) perform(ctx context.Context) error {
	if f.needsKey {
		if err := writeKeyring(f.config.Security.Keyring, false); err != nil {
			return err
		}
	}
	service := f.before.service
	if f.isRenamed() {
		err := f.machine.service.Stop(ctx)
		if err == nil {
			err = errors.Join(f.machine.forgetBoot(), f.machine.resetVote(0))
		}
		if err != nil {
			return err
		}
		service.IsActive = false
	}
	status, err := f.startAgent(ctx, service)
	if err != nil || f.text == "" {
		return err
	}
	if err := f.silent().startIfDown(ctx, status, "init"); err != nil {
		return err
	}
	if _, err := f.awaitStatus(ctx, operationTimeout, "the services of this node have not started", isSettled); err != nil {
		return err
	}
	applied, err := ask(ctx, f.app, applyTimeout, func(ctx context.Context, agent *connection) (levels.ApplyResult, error) {
		return agent.ApplyConfiguration(ctx, levels.ApplyRequest{File: []byte(f.text), Reason: "cssc init"})
	})
	if err != nil {
		return err
	}
	_, err = f.awaitStatus(ctx, joinTimeout, "the agent has not become the master of the new cluster", func(now *levels.Status) bool {
		return now.Generation >= applied.Generation && len(now.Nodes) == len(f.config.Nodes) && now.Master == now.Node && isSettled(now)
	})

	return err
}

func (f *founding) show(document initDocument, isPlan bool) error {
	text := fmt.Sprintf("%s has founded the cluster %s and is its master\n", document.Node, document.Cluster)
	switch {
	case !document.Changed:
		text = fmt.Sprintf("nothing to change: %s is a member of the cluster %s\n", document.Node, document.Cluster)
	case isPlan:
		text = planText("", document.Plan)
	case f.text == "":
		text = fmt.Sprintf("%s is a member of the cluster %s; its agent is now enabled and runs\n", document.Node, document.Cluster)
	}
	switch {
	case document.Command != "" && f.text == "":
		text += "A node that has not joined yet needs this command:\n\n  " + document.Command + "\n\n"
	case document.Command != "":
		text += fmt.Sprintf("Run this as root on %s:\n\n  %s\n\n", f.nodeNames(document.Node), document.Command)
	case !isPlan:
		text += "add nodes with: cssc node add NODE=ADDRESS\n"
	}
	if document.Token != "" {
		text += "Keep the token secret: it contains the key of the cluster. To print it again: cssc token\n"
	}
	if err := f.printResult(document, "%s", text); err != nil || f.asJSON {
		return err
	}
	for _, warning := range document.Warnings {
		f.printWarning(warning)
	}

	return nil
}
