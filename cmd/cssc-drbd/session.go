package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/levels"
)

// session is one run of a command that needs the agent.
type session struct {
	command *cobra.Command
	client  *dbusapi.Client
	status  *levels.Status
	group   replicated.Group
}

// withSession runs a command whose first argument names a disk. Its group is that of --group, or else the one that it has already.
func withSession(work func(ctx context.Context, s *session, args []string) error) func(*cobra.Command, []string) error {
	return func(command *cobra.Command, args []string) error {
		name, _ := parseName(args[0]) // the work reports the error
		group := name.group()
		if flag := command.Flag("group"); flag != nil && flag.Changed {
			_ = group.Set(flag.Value.String()) // the flag has checked it
		} else if flag != nil && !mayExist(name.dropInPath()) {
			group = replicated.Group(names.OwnGroup())
		}

		return inGroup(command, group, func(ctx context.Context, s *session) error { return work(ctx, s, args) })
	}
}

func inGroup(command *cobra.Command, group replicated.Group, work func(context.Context, *session) error) error {
	const advice = "this needs a running node of a cluster, see: cssc doctor"
	ctx := command.Context()

	return replicated.WithStatus(ctx, group, advice, func(client *dbusapi.Client, status *levels.Status) error {
		if err := loadModule(ctx); err != nil {
			return err
		}

		return work(ctx, &session{command, client, status, group})
	})
}

func (s *session) say(format string, args ...any) {
	replicated.Say(s.command, s.group.Advise(format), args...)
}

func (s *session) isMaster() bool { return s.client != nil && s.status.Master == s.status.Node }

func (s *session) requireMaster() error {
	if s.isMaster() && s.status.MasterReady {
		return nil
	}

	return fmt.Errorf("%s needs the ready master, which %s is not; see: cssc status; to switch over: cssc switchover --to %[2]s",
		s.command.Name(), s.status.Node)
}

// choosePeer fills in the other node if there is only one.
func (s *session) choosePeer(c *config) error {
	others := slices.Sorted(maps.Keys(replicated.HostsOf(s.status)))
	others = lists.Except(others, string(s.status.Node))
	switch {
	case len(others) == 0:
		return errors.New("the cluster has no other eligible node; add one with: cssc node add")
	case c.Peer == "" && len(others) == 1:
		c.Peer = levels.NodeID(others[0])
	case !slices.Contains(others, string(c.Peer)):
		return fmt.Errorf("name the node for the other copy with --peer; want one of: %s", strings.Join(others, ", "))
	}

	return nil
}

// checkInstallable refuses what would compete with this program for the resource or the mount point.
func checkInstallable(ctx context.Context, c *config) error {
	if err := c.check(); err != nil {
		return err
	}
	if text, _ := os.ReadFile(c.mountUnitPath()); len(text) > 0 && !strings.Contains(string(text), c.Name.unit()) {
		return fmt.Errorf("%s already mounts something else on %s; remove it, or choose another directory", c.mountUnitPath(), c.Mount)
	}
	if execute(ctx, systemctl("is-enabled", "--quiet", "drbd.service")) == nil {
		return errors.New("drbd.service would connect the disk behind the back of the cluster; run: systemctl disable drbd.service")
	}

	return checkUnit(c.Group, c.mountUnit())
}

// install starts this program last, because its report lets the node join the in-sync set.
func (s *session) install(ctx context.Context, c *config) error {
	r, err := loadResource(ctx, c.Name)
	if err != nil {
		return err
	}
	if err = c.save(r.minor); err != nil {
		return err
	}
	if err = execute(ctx, systemctl("enable", "--no-reload", c.mountUnit(), c.Name.unit())); err != nil { // the agent reloads systemd
		return err
	}
	if err = s.client.Reload(ctx); err != nil {
		return fmt.Errorf("reload the agent: %w", err)
	}
	if err = s.listMount(ctx, c); err != nil {
		return err
	}
	if err = c.Name.startUnit(ctx); err != nil {
		return err
	}
	if err = s.await(ctx, c.Name); err != nil || !s.isMaster() {
		return err
	}
	if err = execute(ctx, systemctl("start", c.mountUnit())); err != nil {
		return err
	}
	_ = s.client.Sync(ctx) // else the agent finds the new member at its next resync
	if c.Group != "" {
		s.say("Add its services and addresses with --group %s, so that they move with the disk.", c.Group)
	}

	return nil
}

// listMount makes the mount a service of the cluster, as soon as both nodes have the unit. A master that boots with a failed disk then
// hands over; the failure of any other unit would hold its init.
func (s *session) listMount(ctx context.Context, c *config) error {
	if s.isMaster() {
		return nil
	}
	err := execute(ctx, c.serviceCommand("add", "--yes", "--level", "0"))
	if err != nil && len(replicated.HostsOf(s.status)) > 2 {
		s.say("Warning: a master that boots with a failed disk will wait for an operator. To prevent that, copy %s to the other "+
			"eligible nodes, reload systemd there, and repeat this command. The cause: %v", c.mountUnitPath(), err)

		return nil
	}

	return err
}

// serviceCommand returns a command of cssc for the mount.
func (c *config) serviceCommand(args ...string) []string {
	if c.Group != "" {
		args = append(args, "--group", c.Group.String())
	}

	return slices.Concat([]string{"cssc", "service"}, args, []string{"--", c.mountUnit()})
}

// await shows the state of this node until it is in sync.
func (s *session) await(ctx context.Context, name diskName) error {
	for shown, connected := "", time.Now(); ; {
		if !async.Sleep(ctx, awaitInterval) {
			return errors.New("interrupted; the set-up continues, see: cssc insync list")
		}
		own := s.ownReplica(ctx, name)
		isConnected := own.State == "secondary" || strings.HasPrefix(own.State, "resyncing")
		switch {
		case own.Obstacle != "":
			return errors.New(own.Obstacle)
		case own.InSync && (isConnected || strings.HasPrefix(own.State, primaryState)):
			s.say("%s is in sync.", own.Node)

			return nil
		case isConnected:
			connected = time.Now()
		case time.Since(connected) > connectLimit:
			return fmt.Errorf("DRBD does not connect, and keeps trying; check the firewall, and see: journalctl -u %s", shell.Quote(name.unit()))
		}
		if own.State != shown && own.State != "" {
			shown = own.State
			s.say("%s: %s", own.Node, own.State)
		}
	}
}

// ownReplica returns the zero value if the agent knows nothing.
func (s *session) ownReplica(ctx context.Context, name diskName) (own levels.ReplicaView) {
	if status, err := s.client.Status(ctx); err == nil && status.ReplicationOf(name.component()) != nil {
		own, _ = lists.Find(status.ReplicationOf(name.component()).Replicas, func(r levels.ReplicaView) bool { return r.Node == status.Node })
	}

	return own
}
