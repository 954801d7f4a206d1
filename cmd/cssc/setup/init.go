package setup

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

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/nodeaddr"
	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

// probeTimeout limits the attempt to connect to the other nodes. It allows for one lost packet.
const probeTimeout = 1500 * time.Millisecond

// InitDocument is the output of cssc init. The invitation is empty after --dry-run, and if the cluster has one node.
type InitDocument struct {
	Action   string        `json:"action"`
	Changed  bool          `json:"changed"`
	Cluster  string        `json:"cluster"`
	Node     levels.NodeID `json:"node"`
	Plan     []string      `json:"plan"`
	Warnings []string      `json:"warnings"`

	Invitation
}

// founding is one run of cssc init.
type founding struct {
	*Setup

	wanted NewCluster
	before machineState
	// text is the next cssc.toml, or empty if the file has the cluster already. config is the result.
	text   string
	config config.Config
	// needsKey reports that the keyring file does not exist yet.
	needsKey bool
}

// InitResult is what Init has done, or would do.
type InitResult struct {
	Document InitDocument
	// IsNew is false if the file of this machine had the cluster already. Others lists the other nodes.
	IsNew  bool
	Others string
	// NeedsChoice reports two nodes that do not fail over, unless --two-node has asked for that. NeedsAddress reports two that need
	// an address to do so.
	NeedsChoice, NeedsAddress bool
}

// Init founds the cluster, or completes an earlier attempt.
func (su *Setup) Init(ctx context.Context, wanted NewCluster, dryRun bool) (_ InitResult, err error) {
	defer func() { err = interruptible(ctx, "init", err) }()
	before, unlock, err := su.inspectMachine(ctx, "init")
	if err != nil {
		return InitResult{}, err
	}
	defer unlock()
	before.shortenName(wanted.nodes)
	f := &founding{Setup: su, wanted: wanted, before: before, config: before.config}
	if len(before.config.Nodes) > 0 || before.isMember() || before.configErr != nil {
		err = f.checkRepetition()
	} else {
		err = f.prepare(ctx)
	}
	if err != nil {
		return InitResult{}, cli.Prefixed("init", err)
	}
	document := InitDocument{Action: "init", Cluster: wanted.name, Node: before.name, Plan: f.plan(), Warnings: f.warnings()}
	document.Changed = len(document.Plan) > 0
	result := InitResult{Document: document, IsNew: f.text != "", Others: f.nodeNames(before.name)}
	result.NeedsChoice = wanted.isPair() && wanted.twoNode == "" && f.config.Mastership.TwoNode == config.TwoNodeHold
	result.NeedsAddress = f.config.IsAvailable() && len(f.config.ProbedAddresses()) == 0
	if dryRun {
		return result, nil
	}
	if err := f.perform(ctx); err != nil {
		return InitResult{}, cli.Prefixed("init", err)
	}
	if !f.config.ClusterOfOne() {
		result.Document.Invitation, err = su.Machine.Invitation()
	}

	return result, err
}

// checkRepetition refuses on a machine that has a node table, unless that is the wanted one.
func (f *founding) checkRepetition() error {
	c := &f.before.config
	switch {
	case f.before.configErr != nil:
		return cli.Fail(cli.Refused, f.before.configErr, "correct or remove that file, and check the result with: cssc verify")
	case len(c.Nodes) == 0:
		return cli.Refusef("this machine is a member of a cluster, but its cssc.toml lists no node").
			WithHints("fetch the file again: cssc join ADDRESS")
	case c.Levels.Cluster != f.wanted.name || !f.wanted.hasNodes(c.Nodes):
	case f.wanted.twoNode != "" && f.wanted.twoNode != c.Mastership.TwoNode:
		return cli.Refusef("the cluster %s exists already, with two_node = %q", f.wanted.name, c.Mastership.TwoNode).
			WithHints(cli.TwoNodeHints(f.wanted.twoNode)...)
	default:
		return nil
	}
	names := lists.Map(c.Nodes, func(node config.Node) string { return string(node.Name) + "=" + node.AddressesText() })

	return cli.Refusef("%s is already a member of the cluster %s (%s)", f.before.name, cli.OrDash(c.Levels.Cluster),
		strings.Join(names, " ")).WithHints(
		"change its nodes: cssc node add NODE=ADDRESS, cssc node remove NODE; anything else: cssc apply FILE",
		"move this machine to another cluster: cssc join ADDRESS --force",
		"only if that cluster has removed it: "+cli.ResetCommand)
}

// prepare checks all that a new cluster needs, and changes nothing.
func (f *founding) prepare(ctx context.Context) error {
	self, err := f.wanted.founder(f.before.name)
	if err != nil {
		return err
	}
	now := &f.before.config
	f.text = f.wanted.appendTo(f.before.text, now, filepath.Join(f.Machine.ConfigDir, "keyring"))
	if _, err := config.Check(f.Machine.ConfigDir, f.text); err != nil {
		return f.explainInvalid(err)
	}
	if err := checkFounderAddress(ctx, self); err != nil {
		return err
	}
	if f.config, err = f.Machine.check(ctx, f.text); err != nil {
		return cli.Fail(cli.Refused, err, "correct that, and run the command again")
	}
	if path := f.config.Security.Keyring; path != "" {
		_, err := keyring.Load(path)
		if f.needsKey = errors.Is(err, fs.ErrNotExist); err != nil && !f.needsKey {
			return cli.Fail(cli.Refused, err, "correct or remove that file, and run the command again")
		}
	}

	return cmp.Or(f.checkOthers(ctx), f.wanted.checkFirst(self.Name))
}

// explainInvalid distinguishes a wrong command line from a conflict with the existing files.
func (f *founding) explainInvalid(err error) error {
	alone := f.wanted.appendTo(config.JoinLocal("", fmt.Sprintf("node = %q\n", f.before.name)), &config.Config{}, "/keyring")
	_, own := config.Check(f.Machine.ConfigDir, alone)
	if invalid, ok := errors.AsType[*config.InvalidError](own); ok {
		return cli.Usagef("%s", invalid.Problems[0].Text).WithHints("usage: " + cli.InitUsage)
	}

	err = fmt.Errorf("the cluster does not fit the settings in %s: %w", f.Machine.configFile(), err)
	plain := NewCluster{name: f.wanted.name, nodes: f.wanted.nodes}.appendTo(f.before.text, &f.before.config, "/keyring")
	if _, without := config.Check(f.Machine.ConfigDir, plain); without == nil {
		return cli.Fail(cli.Refused, err, "correct that, or run the command without --two-node")
	}

	return cli.Fail(cli.Refused, err,
		"remove [cluster] and [security] from that file, or add the nodes by hand and run: cssc apply "+shell.Quote(f.Machine.configFile()))
}

func checkFounderAddress(ctx context.Context, self config.Node) error {
	host, port := nodeaddr.Split(self.Address)
	if _, err := netip.ParseAddr(host); err != nil {
		found, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // tryAddress reports the error
		if len(found) > 0 && found[0].IsLoopback() {
			return cli.Refusef("%s resolves to %s, which other machines cannot reach", host, found[0].Unmap()).
				WithHints(fmt.Sprintf("write %s=ADDRESS with one of: %s", self.Name, ownAddresses()))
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
		return cli.Fail(cli.Refused, err, fmt.Sprintf("find it: ss -lntup sport = :%d", port),
			"or choose another port: cssc init … --port PORT")
	case err != nil:
		return cli.Fail(cli.Refused, err, fmt.Sprintf("run cssc init again with an address of this machine in %s=ADDRESS", self.Name))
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

	return cli.Refusef("%s already listens on %s, so it seems to be in a cluster; cssc init is for one node only", node.Name,
		node.Addresses()[slices.Index(listens[at][:], true)]).WithHints(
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
		plan = append(plan, fmt.Sprintf("write the cluster %s with %s to %s", f.wanted.name, f.nodeNames(""), f.Machine.configFile()),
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
	return lists.Join(lists.Except(config.NamesOf(f.config.Nodes), without), ", ")
}

func (f *founding) warnings() (texts []string) {
	for _, warning := range f.config.Warnings {
		switch count := len(f.config.Nodes); {
		case warning.Key != "node" && warning.Key != config.MoreAddressesKey:
		case warning.Key == "node" && f.wanted.isPair():
			texts = append(texts, "two nodes do not fail over automatically; the choices: "+cli.TwoNodesPage)
		case warning.Key == "node" && count == 2:
			texts = append(texts, "two nodes do not fail over automatically; add a third voter: cssc witness add NAME=ADDRESS")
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
		if err := WriteNewKey(f.config.Security.Keyring, false); err != nil {
			return err
		}
	}
	if f.before.isShortened {
		path := f.Machine.configFile()
		options := atomicfile.Options{Mode: 0o600, Durability: atomicfile.Whole}
		if err := atomicfile.Write(path, []byte(f.before.text), options); err != nil {
			return err
		}
	}
	service := f.before.service
	if f.isRenamed() {
		err := f.stopService(ctx)
		if err == nil {
			err = errors.Join(f.Machine.forgetBoot(), f.Machine.resetVote(0))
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
	if status.State == levels.StateDown {
		if err := f.Agent.Start(ctx, "init"); err != nil {
			return err
		}
	}
	const services = "the services of this node"
	if _, err := f.awaitStatus(ctx, servicesTimeout, services, services+" have not started", cli.IsSettled); err != nil {
		return err
	}
	applied, err := f.Agent.Apply(ctx, levels.ApplyRequest{File: []byte(f.text), Reason: "cssc init"})
	if err != nil {
		return err
	}
	const notMaster = "the agent has not become the master of the new cluster"
	_, err = f.awaitStatus(ctx, JoinTimeout, "this node to become the master", notMaster, func(now *levels.Status) bool {
		return now.Generation >= applied.Generation && len(now.Nodes) == len(f.config.Nodes) && now.Master == now.Node && cli.IsSettled(now)
	})

	return err
}
