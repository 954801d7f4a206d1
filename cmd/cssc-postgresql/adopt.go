package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/levels"
)

const (
	recoverySignal = "recovery.signal"
	// adoptionLength keeps the name of a standby within the server's 63 bytes.
	adoptionLength = 5
	// firstUserOID is beyond all objects that initdb creates.
	firstUserOID = 16384
)

var errNotAdopted = errors.New(
	"the data are a restored backup; on the master, run: cssc-postgresql adopt; on a standby: cssc-postgresql copy")

func adoptCommand() *cobra.Command {
	var where location
	command := &cobra.Command{
		Use: "adopt", Short: "Continue with the restored or upgraded data of this node, which must be the master", Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			return withSetup(command, savedGroup(), func(s *setup) error { return s.adopt(command.Context(), &where, command.Flags().NFlag() > 0) })
		},
	}
	where.addFlags(command.Flags())
	command.Flags().IntVar(&where.version, "pg-version", 0, "the new major version of PostgreSQL")

	return command
}

func copyCommand() *cobra.Command {
	return &cobra.Command{
		Use: "copy", Short: "Replace the data of this standby by a new copy", Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			return withSetup(command, savedGroup(), func(s *setup) error { return s.orderCopy(command.Context()) })
		},
	}
}

// adopt makes this node the only member before anything else, because no other one has the new history.
func (s *setup) adopt(ctx context.Context, where *location, isMoved bool) error {
	self := s.status.Node
	if s.status.Role != levels.RoleMaster {
		return fmt.Errorf("adopt takes the data of the master, which %s is not; restore them on the master, in a pause", self)
	}
	old, err := loadInstallation()
	if err != nil {
		return err
	}
	i, err := old.successor(ctx, where, isMoved)
	if err != nil {
		return err
	}
	others := lists.Except(s.members(), self)
	if _, err = s.client.RemoveInSync(ctx, component, s.status.Term, others...); len(others) > 0 && err != nil {
		return fmt.Errorf("remove the standbys from the in-sync set: %w", err)
	}
	if err = whileStopped(ctx, func() error {
		if err := i.stopOtherUnits(ctx); err != nil {
			return err
		}
		if err := i.recordAdoption(i.SystemIdentifier == old.SystemIdentifier); err != nil {
			return err
		}

		return saveConfig(i.config, i.password)
	}); err != nil {
		return err
	}
	if err = s.activate(ctx, i); err != nil {
		return err
	}
	s.say("PostgreSQL %d runs on %s with the adopted data.", i.Version, self)
	if i.SystemIdentifier == old.SystemIdentifier && !isMoved { // an interrupted run may have saved the new identifier
		s.say("Each standby keeps its old data, and makes a new copy.")

		return nil
	}
	text, err := (&token{i.shared, i.password}).encode()
	s.say("On each standby, run:")
	replicated.SayJoin(s.command, "cssc-postgresql join", text)

	return err
}

func (s *setup) members() []levels.NodeID {
	if set := s.status.ReplicationOf(component); set != nil {
		return set.Members()
	}

	return nil
}

// successor returns the installation with the data to adopt, and changes nothing.
func (i *installation) successor(ctx context.Context, where *location, isMoved bool) (next *installation, err error) {
	if pid := i.runningServer(); pid != 0 {
		return nil, fmt.Errorf("a server (PID %d) uses %s, so there is nothing to adopt; see: man cssc-postgresql", pid, i.DataDirectory)
	}
	next = new(*i)
	if isMoved {
		if next, err = where.locate(ctx); err != nil {
			return nil, err
		}
		version := next.Version
		next.shared = i.shared
		next.standbyOptions = i.standbyOptions
		next.password = i.password
		next.Version = version
	}
	c, err := next.control(ctx)
	if err != nil {
		return nil, fmt.Errorf("no usable data in %s: %w; after an upgrade, give --pg-version", next.DataDirectory, err)
	}
	if isStandby, err := next.isStandby(); isStandby || err != nil {
		return nil, errors.Join(fmt.Errorf("%s holds a standby; restore it without standby.signal", next.DataDirectory), err)
	}
	if oid, err := strconv.Atoi(c["Latest checkpoint's NextOID"]); err == nil && oid < firstUserOID {
		return nil, fmt.Errorf("%s holds a new, empty database; run pg_upgrade first", next.DataDirectory)
	}
	next.SystemIdentifier = c[systemIdentifierField]

	return next, errors.Join(next.check(), next.checkTLS(ctx), next.checkStoppable(ctx))
}

// recordAdoption lets a snapshot begin a new timeline, as the recovery of a backup does by itself.
func (i *installation) recordAdoption(isSameDatabase bool) error {
	id, err := i.writeCopyID()
	hasSignal, signalErr := exists(i.path(recoverySignal))
	if err = errors.Join(err, signalErr); err != nil {
		return err
	}
	isBackup := hasSignal && string(i.readFile(recoverySignal)) != branchMark

	return changeRecord(func(r *record) {
		origin := replica.Origin{Overrides: r.Origin.Overrides, Adoption: strings.ToLower(id[:adoptionLength])}
		*r = record{Origin: origin, Copy: id, MayRecover: true, MustBranch: isSameDatabase && !isBackup}
	})
}

// adoptOwnData saves the adoption first, because the set lets the primary start.
func (s *server) adoptOwnData(ctx context.Context, task *replica.Action) error {
	if err := changeRecord(func(r *record) {
		r.Origin.Adoption = strings.ToLower(rand.Text()[:adoptionLength])
		r.MustBranch = r.MustBranch || task.MustBranch && !r.MayRecover // the recovery of a backup branches by itself
	}); err != nil {
		return err
	}

	return s.agent.AddInSync(ctx, levels.Term(task.Term))
}

func (i *installation) writeCopyID() (string, error) {
	id := rand.Text()

	return id, i.writeFile(copyIDName, id)
}

// orderCopy marks the data as incomplete. They stay on the disk until the copy has succeeded.
func (s *setup) orderCopy(ctx context.Context) error {
	unit, isStandby := map[levels.Role]string{levels.RoleVice: mainUnit, levels.RoleSpare: spareUnit}[s.status.Role]
	if !isStandby {
		return fmt.Errorf("%s has the role %v, but only the vice or a spare makes a copy; see: cssc status", s.status.Node, s.status.Role)
	}
	i, err := loadInstallation()
	if err != nil {
		return err
	}
	if err = s.reachPrimary(ctx, i); err != nil {
		return err
	}
	err = whileStopped(ctx, func() error { return changeRecord(func(r *record) { r.IsIncomplete = true }) })
	if err = errors.Join(err, systemctl(ctx, "start", unit)); err != nil {
		return err
	}
	if err = s.await(ctx, func() bool { r, err := loadRecord(); return err == nil && !r.IsIncomplete }); err == nil {
		s.say("%s is in sync.", s.status.Node)
	}

	return err
}
