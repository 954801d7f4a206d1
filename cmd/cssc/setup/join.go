package setup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/nodeaddr"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/linux/needs"
	"github.com/cssc-ha/cssc/internal/linux/nodecheck"
	"github.com/cssc-ha/cssc/internal/upgrade"
	"github.com/cssc-ha/cssc/internal/wire/token"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

const (
	// contactTimeout limits the wait for the first message of a member. Members ignore a machine that replaces another one for 30 s.
	contactTimeout = 40 * time.Second
	// formerSuffix follows the name of cssc.toml in that of the copy which a join keeps.
	formerSuffix = ".before-join"
)

// JoinTimeout limits the restart of the agent on the joining node.
const JoinTimeout = time.Minute + levels.ReloadTimeout

// JoinDocument is the output of cssc join. It also has the fields of the output of cssc apply.
type JoinDocument struct {
	Action     string               `json:"action"`
	Changed    bool                 `json:"changed"`
	Cluster    string               `json:"cluster"`
	Node       levels.NodeID        `json:"node"`
	Plan       []string             `json:"plan"`
	Generation uint64               `json:"generation"`
	Base       uint64               `json:"base"`
	Nodes      []levels.NodeRollout `json:"nodes"`
}

// JoinOptions say how a machine joins.
type JoinOptions struct {
	DryRun, Yes, Force bool
	// Keyring is the file with the keys, or empty for a cluster without encryption. It is not used with HasToken.
	Keyring string
	// HasToken means that the keys come from ReadToken. With MayAskForToken they do if the keyring is missing or wrong.
	HasToken, MayAskForToken bool
	ReadToken                func(context.Context) (token.Token, error)
}

// enrollment is a join that this program performs itself. It fetches and checks the configuration before an agent runs, so that a new
// machine never acts as a cluster of one, and a refusal leaves no trace.
type enrollment struct {
	*Setup

	flags  JoinOptions
	before machineState
	// member is the address that answers, with these keys.
	member string
	keys   keyring.Ring
	// cluster is the one of the member. isOwnCluster reports that the saved vote of this machine belongs to it.
	cluster      election.ClusterID
	isOwnCluster bool
	// text is the next cssc.toml, or empty if the file stays. config is the result.
	text   string
	config config.Config
	// compat has the texts of the member's compat files by their names.
	compat map[string]string
	// needsKeys reports that the keyring file must be written.
	needsKeys bool
	// undo restores the replaced files.
	undo []func() error
}

// Join makes this machine a member of the cluster of the node at the address. Its plan is empty if nothing changes.
func (su *Setup) Join(ctx context.Context, address string, flags JoinOptions) (JoinDocument, error) {
	before, unlock, err := su.inspectMachine(ctx, "join")
	if err != nil {
		return JoinDocument{}, err
	}
	defer unlock()
	e := &enrollment{Setup: su, flags: flags, before: before, config: before.config}
	document, err := e.run(ctx, address)
	if err != nil {
		return document, interruptible(ctx, "join", cli.Prefixed("join", err))
	}

	return document, nil
}

func (e *enrollment) run(ctx context.Context, address string) (document JoinDocument, _ error) {
	if err := e.prepare(ctx, address); err != nil {
		return document, err
	}
	document = JoinDocument{Node: e.before.name, Cluster: e.config.Levels.Cluster, Plan: e.plan()}
	if status := e.before.status; status != nil && e.isOwnCluster {
		document.Generation = status.Generation
	}
	if e.flags.DryRun || len(document.Plan) == 0 {
		return document, nil
	}
	if err := e.confirm(ctx, address, document.Plan); err != nil {
		return document, err
	}
	if err := e.install(ctx); err != nil {
		return document, e.rollBack(ctx, err)
	}
	status, err := e.awaitMembership(ctx)
	if err != nil {
		return document, err
	}
	document.Generation = status.Generation
	if text := e.roleServices(); text != "" {
		e.App.Say("%s", text)
	}
	for _, missing := range nodecheck.MissingAddresses(ctx, e.config) {
		e.App.PrintWarning(fmt.Sprintf("this machine does not have its address %s, so it is not on that network; details: cssc doctor", missing))
	}
	e.warnOfMissingNames(ctx)

	return document, nil
}

// warnOfMissingNames refuses nothing, because the cluster has the file already.
func (e *enrollment) warnOfMissingNames(ctx context.Context) {
	missing, err := nodecheck.MissingNames(ctx, new(e.config.Merged()))
	if err != nil {
		e.App.PrintWarning("the names in the configuration were not checked: " + err.Error() + "; run: cssc verify")
	}
	for _, one := range slices.DeleteFunc(missing, needs.Missing.IsRequired) {
		e.App.PrintWarning(one.Problem().String())
	}
}

// prepare fetches and checks all that the join needs, and changes nothing.
func (e *enrollment) prepare(ctx context.Context, address string) error {
	answer, err := e.findKeys(ctx, address)
	if errors.Is(err, errWrongKey) && e.before.isMember() { // as after a rotation
		return cli.Fail(cli.Refused, err, e.membership(), TokenHint)
	} else if err != nil {
		return err
	}
	e.cluster = election.ClusterID(answer.Cluster)
	e.isOwnCluster = e.cluster != 0 && e.cluster == e.before.cluster
	if e.leavesCluster() && !e.flags.Force {
		return cli.Refusef("%s, and %s is in another one", e.membership(), e.member).
			WithHints("to stop the services of this node and move it to that cluster, add --force: cssc join " + shell.Quote(address) + " --force …")
	}
	if answer, err = e.fetchFile(ctx, answer.Cluster); err != nil {
		return err
	}
	e.compat = answer.Compat
	if len(answer.File) > 0 {
		_, local := config.SplitLocal(e.before.text)
		e.text = config.JoinLocal(string(answer.File), local)
		if err := e.checkFile(ctx, answer.Hash); err != nil {
			return err
		}
	} else if e.before.configErr != nil {
		return cli.Fail(cli.Refused, e.before.configErr, "correct that, and check it with: cssc verify")
	}
	if path := e.config.Security.Keyring; path != "" && len(e.keys) > 0 {
		own, err := keyring.Load(path)
		e.needsKeys = err != nil || !own.Has(e.keys[0]) || !e.isOwnCluster && own.Text() != e.keys.Text()
	}

	return nil
}

func (e *enrollment) leavesCluster() bool { return !e.isOwnCluster && e.before.isMember() }

func (e *enrollment) membership() string {
	part := "a member"
	if status := e.before.status; status != nil && status.Role == levels.RoleMaster {
		part = "the master"
	}

	return fmt.Sprintf("%s is %s of the cluster %s", e.before.name, part, cli.OrDash(e.before.config.Levels.Cluster))
}

// checkFile checks the next cssc.toml on this machine. hash is that of the member's settings.
func (e *enrollment) checkFile(ctx context.Context, hash string) (err error) {
	e.config, err = e.Machine.check(ctx, e.text)
	self, isListed := OwnEntry(&e.config)
	if isListed {
		address, err := tryAnyAddress(ctx, self)
		_, port := nodeaddr.Split(address)
		isLast := len(e.before.config.Nodes) == 1 // it listens for the nodes that it has removed
		hasPort := e.before.status != nil && (len(e.before.status.Nodes) > 1 || isLast)
		switch {
		case errors.Is(err, errForeignAddress):
			return cli.Refusef("the cluster lists %s at %s, but %w", self.Name, self.Address, err).WithHints(
				fmt.Sprintf("if this machine is %s, run on a member: cssc node remove %[1]s; cssc node add %[1]s=ADDRESS", self.Name),
				"otherwise give it a name of its own: hostnamectl set-hostname NODE")
		case errors.Is(err, errPortInUse) && !hasPort:
			return cli.Fail(cli.Refused, err, fmt.Sprintf("find it: ss -lntup sport = :%d", port))
		}
	}
	switch {
	case err != nil:
		return cli.Refusef("this machine cannot run the configuration of the cluster: %w", err).
			WithHints("correct that, and run the command again")
	case e.config.ClusterOfOne():
		return cli.Refusef("%s is alone", e.member).WithHints(fmt.Sprintf("run there: cssc node add %s=ADDRESS", e.before.name))
	case e.isOwnCluster:
		return nil
	default:
		return e.checkHash(hash)
	}
}

// checkHash compares the settings that this machine will have with those of the member. A compat file may change how cssc.toml is read,
// so the member's files count, and not those of this machine.
func (e *enrollment) checkHash(hash string) error {
	dir, err := os.MkdirTemp("", "cssc-join-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	dropIns := filepath.Join(e.Machine.ConfigDir, names.DropInName)
	if err := os.Symlink(dropIns, filepath.Join(dir, names.DropInName)); err != nil {
		return err
	}
	for _, name := range upgrade.CompatFiles() {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(e.compat[name]), 0o600); err != nil {
			return err
		}
	}
	if next, err := config.Check(dir, e.text); err != nil || next.Hash == hash {
		return err
	}

	return cli.Refusef("%s has other settings, although cssc.toml is the same", e.member).
		WithHints("make " + dropIns + " as it is there, and run the command again")
}

// mustShutDown reports whether the machine may run services, or have a vote, outside the cluster that it joins.
func (e *enrollment) mustShutDown() bool {
	if status := e.before.status; status != nil && status.State == levels.StateDown {
		return false
	}

	return !e.isOwnCluster && e.before.hasRun && (e.before.voters > 0 || e.before.config.ClusterOfOne())
}

// stoppedServices describes what the shutdown stops, or is empty.
func (e *enrollment) stoppedServices() string {
	switch {
	case !e.mustShutDown():
		return ""
	case e.before.status == nil:
		return "any services that its stopped agent has left running"
	}
	listed := lists.FilterMap(e.before.status.Services, func(s levels.ServiceView) (string, bool) {
		return s.Name, s.State != levels.ServiceStopped
	})
	for _, registration := range e.before.status.Registrations {
		if registration.Component != names.GroupsComponent {
			listed = append(listed, registration.Component)
		}
	}
	for _, group := range e.before.status.Groups {
		listed = append(listed, "any services of group "+group.Name)
	}

	return strings.Join(lists.Union(listed), ", ")
}

// roleServices announces what happens to the listed services of a role on a new member, or is empty.
func (e *enrollment) roleServices() string {
	var units []string
	for _, service := range e.config.Merged().NodeServices() {
		if role, _ := levels.ParseRole(service.Role()); role.Leads() && !e.isOwnCluster {
			units = append(units, service.Unit)
		}
	}
	if len(units) == 0 {
		return ""
	}

	return "the agent stops " + strings.Join(lists.Union(units), ", ") + " here while this node does not have its role"
}

// keepsFormerFile reports whether cssc.toml has settings that the join replaces.
func (e *enrollment) keepsFormerFile() bool {
	return e.text != "" && (e.text != e.before.text && len(e.before.config.Settings) > 0 || e.before.configErr != nil)
}

func (e *enrollment) plan() (plan []string) {
	add := func(isDue bool, format string, args ...any) {
		if isDue {
			plan = append(plan, fmt.Sprintf(format, args...))
		}
	}
	status := e.before.status
	stopped := e.stoppedServices()
	add(stopped != "", "stop %s", stopped)
	add(e.leavesCluster(), "leave the cluster %s, and forget its votes", cli.OrDash(e.before.config.Levels.Cluster))
	add(e.needsKeys, "write the key to %s", e.config.Security.Keyring)
	add(e.keepsFormerFile(), "keep the present configuration as %s", e.Machine.configFile()+formerSuffix)
	add(e.text != "", "write the configuration of the cluster %s to %s", cli.OrDash(e.config.Levels.Cluster), e.Machine.configFile())
	add(e.roleServices() != "", "%s", e.roleServices())
	plan = append(plan, serviceSteps(e.before.service)...)
	add(status != nil && !e.isOwnCluster, "restart cssc-agent.service")
	add(status == nil || !e.isOwnCluster || status.State == levels.StateDown || status.Master == "",
		"wait until %s is a member and has started its services", e.before.name)

	return plan
}

// confirm asks before services stop. Without a terminal, --yes or --force must say so.
func (e *enrollment) confirm(ctx context.Context, address string, plan []string) error {
	stopped := e.stoppedServices()
	switch {
	case stopped == "" && !e.leavesCluster():
		return nil
	case e.App.AsksFirst(e.flags.Yes):
		return e.App.ConfirmPlan(ctx, false, "join "+address, plan)
	case e.flags.Yes || e.flags.Force:
		return nil
	default:
		return cli.Refusef("%s is the master of a cluster of one, and the join would stop %s", e.before.name, stopped).WithHints(
			"to stop that and join, add --yes: cssc join "+shell.Quote(address)+" --yes …",
			"to keep it running, found the cluster on this machine instead: "+cli.InitUsage)
	}
}
