package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/levels"
)

func initCommand() *cobra.Command {
	var where location
	settings := defaultShared()
	command := &cobra.Command{
		Use: "init", Short: "Let the cluster run the database of this node, which must be the master", Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			if !command.Flags().Changed("group") {
				settings.Group = cmp.Or(savedGroup(), unitGroup())
			}
			if saved, _, err := loadConfig(); err == nil && !command.Flags().Changed("sslmode") {
				settings.SSLMode = saved.SSLMode
			}

			return withSetup(command, settings.Group, func(s *setup) error { return s.initialize(command.Context(), &where, settings) })
		},
	}
	flags := command.Flags()
	where.addFlags(flags)
	settings.addFlags(flags)
	flags.Var(&settings.Group, "group", "the group whose master runs the primary")
	flags.IntVar(&where.version, "pg-version", 0, "the major version of PostgreSQL, if several are installed")
	flags.IntVar(&settings.Port, "port", 0, "the port on all nodes (default: that of postgresql.conf)")
	flags.StringVar((*string)(&settings.Mode), "mode", string(settings.Mode), "synchronous, strict or asynchronous")
	flags.Int64Var(&settings.MaxLag, "max-lag", settings.MaxLag, "the lag in bytes up to which an asynchronous standby may take over")

	return command
}

func joinCommand() *cobra.Command {
	var where location
	var text string
	var options standbyOptions
	command := &cobra.Command{
		Use: "join", Short: "Run a standby on this node", Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			t, err := decodeToken(replicated.GivenToken(command, text))
			if err != nil {
				return err
			}

			return withSetup(command, t.Group, func(s *setup) error { return s.join(command.Context(), &where, &t, options) })
		},
	}
	where.addFlags(command.Flags())
	command.Flags().BoolVar(&options.IsExcluded, "excluded", false, "never join the in-sync set: no commit waits for this standby")
	command.Flags().DurationVar(&options.MaxReadLag, "max-read-lag", 0, "the age at which its data are too old for readers (default 5s)")
	command.Flags().StringVar(&text, "token", "", "the token that init has printed (default or -: read it from standard input)")

	return command
}

// setup is one run of a command that changes this node. Each can be repeated after an interruption.
type setup struct {
	command *cobra.Command
	client  *dbusapi.Client
	status  *levels.Status
}

func withSetup(command *cobra.Command, group replicated.Group, work func(*setup) error) error {
	const advice = "set up the cluster first, with cssc init and cssc join"

	return replicated.WithStatus(command.Context(), group, advice, func(client *dbusapi.Client, status *levels.Status) error {
		return work(&setup{command, client, status})
	})
}

func (s *setup) say(format string, args ...any) { replicated.Say(s.command, format, args...) }

func (s *setup) initialize(ctx context.Context, where *location, settings shared) error {
	self := s.status.Node
	if err := cmp.Or(settings.Group.CheckSole(ctx, component), checkUnits(ctx, settings.Group)); err != nil {
		return err
	}
	if s.status.Master != self || !s.status.MasterReady {
		return fmt.Errorf("init takes the database of the ready master, which %s is not; see: cssc status; "+
			"if the data are on this node, first run: cssc switchover --to %[1]s", self)
	}
	i, err := where.locate(ctx)
	if err != nil {
		return err
	}
	if err = i.complete(ctx, settings); err != nil {
		return err
	}
	members, err := s.client.InSync(ctx, component)
	if err != nil {
		return err
	}
	if len(lists.Except(members, self)) > 0 {
		return errors.New("the cluster already runs PostgreSQL; to add a standby, run cssc-postgresql token here and join there")
	}
	if err = errors.Join(i.checkTLS(ctx), i.checkStoppable(ctx)); err != nil {
		return err
	}
	if err = replicated.CreateSet(ctx, s.client, s.status, component); err != nil {
		return err
	}
	if err = i.stopOtherUnits(ctx); err != nil {
		return err
	}
	if err = saveConfig(i.config, i.password); err != nil {
		return err
	}
	if err = s.activate(ctx, i); err != nil {
		return err
	}
	text, err := (&token{i.shared, i.password}).encode()
	s.say("PostgreSQL %d runs on %s, port %d. On each standby, run:", i.Version, self, i.Port)
	replicated.SayJoin(s.command, "cssc-postgresql join", text)
	s.say("Keep the token secret: it contains the password for replication. To print it again: cssc-postgresql token")
	if i.Group != "" {
		s.say("Add its address with --group %s, so that it moves with the primary.", i.Group)
	}

	return err
}

// complete fills in the configuration from the local data, and changes nothing. A repeated init keeps the password.
func (i *installation) complete(ctx context.Context, settings shared) error {
	c, err := i.control(ctx)
	if err != nil {
		return fmt.Errorf("no usable data in %s: %w", i.DataDirectory, err)
	}
	if isStandby, err := i.isStandby(); isStandby || err != nil {
		return errors.Join(fmt.Errorf("%s holds a standby; run init on the node of the primary", i.DataDirectory), err)
	}
	settings.Version = i.Version
	settings.SystemIdentifier = c[systemIdentifierField]
	if settings.Port == 0 {
		text, err := i.configured(ctx, "port")
		if err != nil {
			return err
		}
		settings.Port, _ = strconv.Atoi(text)
	}
	if c["wal_level setting"] == "minimal" {
		return fmt.Errorf("wal_level is minimal; set it to replica in %s, and restart the server", i.ConfigFile)
	}
	i.shared = settings
	i.password = rand.Text()
	if old, password, err := loadConfig(); err == nil {
		i.standbyOptions = old.standbyOptions
		old.Group = i.Group
		if old != i.config {
			return fmt.Errorf("this node is set up with other settings; edit %s instead", configPath)
		}
		i.password = password
	}

	return i.check()
}

func (s *setup) join(ctx context.Context, where *location, t *token, options standbyOptions) error {
	self := s.status.Node
	if set := s.status.ReplicationOf(component); set == nil || !set.HasSet {
		if t.Group != "" || len(s.status.Groups) > 0 {
			return fmt.Errorf("the token is for the group %s, which runs no PostgreSQL; on the primary, run: cssc-postgresql token", t.Group)
		}

		return errors.New("the cluster runs no PostgreSQL; on the node with the data, run: cssc-postgresql init")
	}
	if s.status.Role == levels.RoleMaster || s.status.Role == levels.RoleNone || !s.status.Qualified {
		return wrongRole(self, s.status.Role)
	}
	where.version = t.Version
	i, err := where.locate(ctx)
	if err != nil {
		return err
	}
	i.standbyOptions = s.keepOptions(options)
	i.shared = t.shared
	i.password = t.Password
	err = errors.Join(i.validateLag(), s.checkExclusion(i), checkUnits(ctx, i.Group), i.checkStandbyTLS(ctx), i.checkStoppable(ctx))
	if err != nil {
		return err
	}
	if err = s.reachPrimary(ctx, i); err != nil {
		return err
	}
	if err = i.stopOtherUnits(ctx); err != nil {
		return err
	}
	if err = s.saveStandby(ctx, i); err != nil {
		return err
	}
	if err = s.activate(ctx, i); err != nil {
		return err
	}
	if i.IsExcluded {
		s.say("%s is current, and excluded from the in-sync set.", self)
	} else {
		s.say("%s is in sync.", self)
	}

	return nil
}

// saveStandby stops the server and saves its settings. It does so even if they are the same, because the server may have loaded others.
func (s *setup) saveStandby(ctx context.Context, i *installation) error {
	if err := s.followMaster(ctx); err != nil {
		return err
	}

	return whileStopped(ctx, func() error {
		if err := i.keepForeignData(ctx); err != nil {
			return err
		}

		return saveConfig(i.config, i.password)
	})
}

// followMaster reads the status again. It fails if this node may have become master, whose server a join must not stop.
func (s *setup) followMaster(ctx context.Context) error {
	status, err := s.client.Status(ctx)
	if err != nil {
		return fmt.Errorf("read the role of %s: %w; repeat the join when this answers: cssc status", s.status.Node, err)
	}
	s.status = status
	if status.Master == status.Node {
		return wrongRole(s.status.Node, levels.RoleMaster)
	}

	return nil
}

func wrongRole(node levels.NodeID, role levels.Role) error {
	return fmt.Errorf("%s has the role %v, but a standby runs only on the vice or a spare; see: cssc status", node, role)
}

// checkExclusion keeps the last standby of the strict mode, for which all commits would wait.
func (s *setup) checkExclusion(i *installation) error {
	isOther := func(member levels.NodeID) bool { return member != s.status.Node && member != s.status.Master }
	if i.IsExcluded && i.Mode == replica.Strict && slices.Contains(s.members(), s.status.Node) && !slices.ContainsFunc(s.members(), isOther) {
		return fmt.Errorf("the strict mode needs a standby in sync, and %s is the only one; join another one first", s.status.Node)
	}

	return nil
}

// keepOptions returns the saved options for those that a repeated join does not name.
func (s *setup) keepOptions(options standbyOptions) standbyOptions {
	old, _, _ := loadConfig() // the first join has none
	if !s.command.Flags().Changed("excluded") {
		options.IsExcluded = old.IsExcluded
	}
	options.MaxReadLag = cmp.Or(options.MaxReadLag, old.MaxReadLag)

	return options
}

// reachPrimary tries the token before anything changes. The primary admits a new node within admissionTimeout.
func (s *setup) reachPrimary(ctx context.Context, i *installation) error {
	const invalidPassword = "28P01"
	master := s.status.Master
	host := replicated.HostsOf(s.status)[string(s.status.Master)]
	if host.Name == "" {
		return errors.New("the cluster has no master; see: cssc status")
	}
	s.say("%s: connecting to the primary on %s", s.status.Node, master)
	for end := time.Now().Add(admissionTimeout); ; <-time.After(repairInterval) {
		_, err := i.confirm(ctx, host)
		switch roleErr := s.followMaster(ctx); {
		case roleErr != nil:
			return roleErr
		case s.status.Master != master && s.status.Master != "":
			return s.reachPrimary(ctx, i)
		case err == nil:
			return nil
		case errors.Is(err, errOtherDatabase), errorCode(err) == invalidPassword && time.Now().After(end):
			return fmt.Errorf("the token is not that of the primary on %s; run there: cssc-postgresql token", master)
		case ctx.Err() != nil || time.Now().After(end):
			cause, _, _ := strings.Cut(strings.TrimSpace(strings.ReplaceAll(err.Error(), ":\n\t", ": ")), "\n")

			return fmt.Errorf("the primary on %s cannot be reached: %s; check listen_addresses, ssl and the firewall there", master, cause)
		}
	}
}

// keepForeignData moves another database aside, such as the empty one of the package. A standby of this database stays in use.
// The identifier alone proves nothing, because machines from one image share it.
func (i *installation) keepForeignData(ctx context.Context) error {
	if hasData, err := i.hasData(); !hasData {
		return err
	}
	isStandby, err := i.isStandby()
	if err != nil {
		return err
	}
	if c, err := i.control(ctx); err == nil && c[systemIdentifierField] == i.SystemIdentifier && (isStandby || !i.wasStartedByOthers(c)) {
		return nil
	}
	if pid := i.runningServer(); pid != 0 {
		return fmt.Errorf("a server (PID %d) still uses %s; stop it", pid, i.DataDirectory)
	}
	target := linkTarget(i.path("pg_wal"))
	if err := changeRecord(func(r *record) { *r = record{WALDirectory: target} }); err != nil {
		return err
	}

	_, hasTables := survey(i.path("base"), i.path("pg_tblspc"))

	return i.clear(ctx, nil, true, map[bool]string{true: "this node had a database of its own before its join"}[hasTables])
}

// checkStoppable refuses a running server whose unit this program does not know.
func (i *installation) checkStoppable(ctx context.Context) error {
	pid := i.runningServer()
	if pid == 0 {
		return nil
	}
	groups, err := cgroupsOf(pid)
	for _, unit := range append(exampleUnits(), mainUnit, spareUnit, i.formerUnit(ctx)) {
		if unit != "" && slices.ContainsFunc(groups, func(group procfs.Cgroup) bool { return strings.Contains(group.Path, "/"+unit) }) {
			return nil
		}
	}

	return errors.Join(fmt.Errorf("a server (PID %d) uses %s; stop it, disable its unit, and try again", pid, i.DataDirectory), err)
}

// exampleUnits are the units of pg-cssc, the script that preceded this program.
func exampleUnits() []string {
	return []string{"pg-cssc-hand-over.service", "pg-cssc-primary.service", "pg-cssc.service", "pg-cssc-spare.service"}
}

// stopOtherUnits ends the server of the distribution or of pg-cssc for good.
func (i *installation) stopOtherUnits(ctx context.Context) error {
	units := slices.DeleteFunc(exampleUnits(), func(unit string) bool { return systemctl(ctx, "is-enabled", unit) != nil })
	if len(units) > 0 {
		if err := systemctl(ctx, append([]string{"disable", "--now"}, units...)...); err != nil {
			return err
		}
	}
	unit := i.formerUnit(ctx)
	if unit == "" {
		return nil
	}
	if systemctl(ctx, "is-active", unit) == nil { // once this program's units are enabled, that one refuses a stop
		if err := systemctl(ctx, "stop", unit); err != nil {
			return err
		}
	}

	return i.enableFormerUnit(ctx, unit, false)
}

// enableFormerUnit says whether the distribution's unit starts the server at boot.
func (i *installation) enableFormerUnit(ctx context.Context, unit string, isOn bool) error {
	if i.debianUnit() == "" {
		return systemctl(ctx, map[bool]string{true: "enable", false: "disable"}[isOn], unit)
	}
	mode := map[bool]string{true: "auto\n", false: "disabled\n"}[isOn]

	return i.owner.do(func() error {
		return replaceFile(filepath.Join(filepath.Dir(i.ConfigFile), "start.conf"), []byte(mode), publicMode, true)
	})
}

func systemctl(ctx context.Context, args ...string) error {
	_, err := output(exec.CommandContext(ctx, "systemctl", args...))

	return err
}

// whileStopped stops the units and makes a change under the node's lock. The agent may start a stopped unit again at any time, which
// then waits for that lock.
func whileStopped(ctx context.Context, change func() error) error {
	for {
		if err := systemctl(ctx, "stop", mainUnit, spareUnit); err != nil {
			return err
		}
		limited, cancel := context.WithTimeout(ctx, time.Second)
		lock, err := lockNode(limited)
		cancel()
		if err == nil {
			return errors.Join(change(), lock.Close())
		}
		if !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
	}
}
