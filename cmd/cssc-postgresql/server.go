package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/internal/replicated"
)

const (
	// consumerTimeout is how long a shutdown waits for the receivers of the log that cannot take over.
	consumerTimeout = time.Second
	// quitTimeout is how long an immediate shutdown may take before the processes are killed, and how long those may take to end.
	quitTimeout = 500 * time.Millisecond
	// sweepInterval separates the attempts to empty the control group.
	sweepInterval = 10 * time.Millisecond
)

// server performs the machine's tasks. Only the running task uses its fields, except for progress, auditor and comparer.
type server struct {
	*installation

	agent    cluster
	auditor  *auditor
	comparer *comparer
	// onExit is called when all processes of a run have ended.
	onExit func(replica.Exited)

	process *os.Process
	// exited is closed after onExit.
	exited chan struct{}
	// abandon has room for one signal that the postmaster is to be killed, and may not end.
	abandon chan struct{}

	// configuredValues are the settings of the user's files that this program needs, as of the last start.
	configuredValues map[string]string
	// restore is the rule in restoreScriptPath.
	restore restoreRule
	// limits are the values of matchedSettings with which the standby runs.
	limits   map[string]int
	settings replica.Settings
	// enforced is what the main configuration file has for settings.
	enforced map[string]string
	upstream replicated.Host
	files    userFiles
	// fileTimes is the result of readFileTimes at the last edit of those files.
	fileTimes [4]int64
	// isRecovering is set for a run that begins with the recovery of a backup.
	isRecovering bool
	risks        risks
	lastRewind   rewindResult
	// archiveSilentAt is when the archive last gave no answer in time.
	archiveSilentAt time.Time

	// connection stays open, so that clients cannot use up the connections that this program needs.
	connection *pgconn.PgConn
	pingedAt   time.Time
	hasRole    bool
	// hasQueuedLog is set once queueForgottenLog has succeeded in this run.
	hasQueuedLog bool
	// waits has the beginning of each wait that longestWait has found. It is nil unless a lock has prevented the last sample.
	waits map[string]time.Time
	// lostAtLastSample is the result of lostTablespace.
	lostAtLastSample string
	progress         progress
	readTest         *readTest
}

// matchedSettings maps the settings that must be at least as high on a standby as on its primary to their fields in pg_control.
func matchedSettings() map[string]string {
	return map[string]string{
		"max_connections": "max_connections setting", "max_worker_processes": "max_worker_processes setting",
		"max_wal_senders": "max_wal_senders setting", "max_prepared_transactions": "max_prepared_xacts setting",
		"max_locks_per_transaction": "max_locks_per_xact setting",
	}
}

// readConfigured asks for all names at once, because postgres -C prints only one. It also finds errors in the files.
func (s *server) readConfigured(ctx context.Context, names []string) error {
	values := make([]string, len(names))
	failures := make([]error, len(names))
	s.files = userFiles{}
	var readers sync.WaitGroup
	for index, name := range names {
		readers.Go(func() { values[index], failures[index] = s.configured(ctx, name) })
	}
	readers.Wait()
	s.configuredValues = map[string]string{}
	for index, name := range names {
		if failures[index] != nil {
			return failures[index]
		}
		s.configuredValues[name] = values[index]
	}

	return nil
}

func (s *server) start(ctx context.Context, task *replica.Action) error {
	isStandby := task.Kind == replica.StartStandby
	names := []string{"hba_file", "wal_level", "unix_socket_directories", "restore_command"}
	if isStandby {
		names = slices.AppendSeq(names, maps.Keys(matchedSettings()))
	}
	if err := s.readConfigured(ctx, names); err != nil {
		return err
	}
	if s.configuredValues["unix_socket_directories"] == "" {
		return errors.New("cssc-postgresql needs a Unix socket; set unix_socket_directories in " + s.ConfigFile)
	}
	args, err := s.prepareData(ctx, task)
	if err != nil {
		return err
	}
	s.risks = risks{}
	s.comparer.role.Store(nil)
	if err := errors.Join(s.linkProfile(), s.forgetMissedLog()); err != nil { // a full disk must not prevent a start
		s.log.WarnContext(ctx, "cannot prepare the comparison with the other servers", "error", err)
	}
	s.waits = nil
	s.readTest = &readTest{}
	s.hasQueuedLog = false
	if err = s.writeSettings(task.Settings); err == nil {
		_, err = s.editUserFiles(ctx)
	}
	if err != nil {
		return err
	}
	s.disconnect()
	stale, err := s.disownLockFile()
	if err != nil {
		return err
	}
	command := s.tool(context.WithoutCancel(ctx), "postgres", append(args, "-D", s.DataDirectory, "-c", "config_file="+settingsPath)...)
	if err := s.prepareLikeServer(command); err != nil {
		return err
	}
	command.Env = append(command.Env, stale...)
	if err := command.Start(); err != nil {
		return err
	}
	exited := make(chan struct{})
	s.process = command.Process
	s.exited = exited
	s.abandon = make(chan struct{}, 1)
	go func(abandon <-chan struct{}) {
		defer close(exited)
		s.onExit(s.wait(context.WithoutCancel(ctx), command, abandon))
	}(s.abandon)

	return nil
}

// wait returns when no process of the server is left in the unit. A signal on abandon ends the wait for the postmaster.
func (s *server) wait(ctx context.Context, command *exec.Cmd, abandon <-chan struct{}) replica.Exited {
	ended := make(chan struct{})
	hasBegun := make(chan bool, 1)
	go func() {
		defer close(ended)
		_ = command.Wait() // ProcessState has the result
	}()
	go func() { hasBegun <- s.awaitEnd(command.Process.Pid, ended) }()
	exit := replica.Exited{Reason: "the server has ended"}
	select {
	case <-abandon:
		s.sweep(ctx)

		return exit
	case isInRecovery := <-hasBegun:
		exit.IsBeforeRecovery = !isInRecovery
	}
	if command.ProcessState.Success() { // only after a signal that asks for a shutdown
		exit.Request = replica.RequestStop
		if commands := restarters(); len(commands) > 0 {
			exit.Request = replica.RequestRestart
			s.awaitRestart(ctx, commands, abandon)
		}
	}
	s.sweep(ctx)
	s.auditor.repeat()
	if exit.IsBeforeRecovery && command.ProcessState.ExitCode() > 0 {
		if err := s.rehearse(ctx, s.Port); errors.Is(err, errNoStart) {
			exit.Reason = strings.Replace(err.Error(), "would not", "does not", 1)

			return exit
		}
	}
	if exit.IsBeforeRecovery {
		exit.Reason = "the server does not start, and has not read its data yet"
	}
	exit.Reason += " (" + command.ProcessState.String() + "); see: journalctl -u 'cssc-postgresql*'"

	return exit
}

// prepareData returns the arguments that the data need.
func (s *server) prepareData(ctx context.Context, task *replica.Action) (args []string, err error) {
	rule := restoreRule{command: s.configuredValues["restore_command"]}
	if err = errors.Join(s.dropFutureTwoPhaseFiles(ctx), s.setRestoreRule(rule)); err != nil {
		return nil, err
	}
	s.isRecovering = false
	if task.Kind == replica.StartStandby {
		return s.prepareStandby(ctx)
	}
	r, err := loadRecord()
	hasSignal, signalErr := exists(s.path(recoverySignal))
	switch {
	case err != nil || signalErr != nil:
		return nil, errors.Join(err, signalErr)
	case hasSignal && !r.MustBranch:
		s.isRecovering = true

		return []string{"-c", "recovery_target_action=promote"}, nil
	case r.MustBranch || task.MustBranch:
		return s.branchArguments(ctx)
	default:
		return nil, nil
	}
}

// prepareStandby returns the arguments that limit the use of the archive, and raise settings to the primary's values.
func (s *server) prepareStandby(ctx context.Context) ([]string, error) {
	c, err := s.control(ctx)
	if err != nil {
		return nil, err
	}
	args := []string{"-c", restoreOnlyLog + restoreScriptPath}
	s.limits = map[string]int{}
	for name, field := range matchedSettings() {
		own, _ := strconv.Atoi(s.configuredValues[name])
		needed, _ := strconv.Atoi(c[field])
		s.limits[field] = max(own, needed)
		if needed > own {
			s.log.InfoContext(ctx, "use the primary's higher value", "setting", name, "value", needed)
			args = append(args, "-c", name+"="+c[field])
		}
	}
	if err = errors.Join(s.spoolUnarchived(ctx, c.position()), s.dropReservations()); err == nil {
		err = s.makeStandby()
	}
	if err == nil {
		_ = changeRecord(func(r *record) { r.IsStandby = true }) // a full root disk must not prevent a takeover
	}

	return args, err
}

// writeSettings writes the main configuration file.
func (s *server) writeSettings(settings replica.Settings) error {
	if settings.Term != 0 || settings.Upstream != "" {
		if err := changeRecord(func(r *record) { r.Origin = settings.Origin }); err != nil {
			return err
		}
	}
	self, hosts := s.agent.Hosts()
	isLogical := s.Version >= slotSyncVersion && s.configuredValues["wal_level"] == "logical"
	enforced := s.exceptTarget(s.enforcedSettings(&settings, self, hosts[settings.Upstream], isLogical))
	if err := replaceFile(settingsPath, []byte(settingsText(s.userSettings(), enforced, isLogical)), publicMode, false); err != nil {
		return err
	}
	s.settings = settings
	s.enforced = enforced
	s.upstream = hosts[settings.Upstream]

	return nil
}

// exceptTarget leaves the target of an adopted backup to the user.
func (s *server) exceptTarget(enforced map[string]string) map[string]string {
	maps.DeleteFunc(enforced, func(name, _ string) bool { return s.isRecovering && strings.HasPrefix(name, "recovery_target") })
	if s.isRecovering { // a server that answered before its target would be promoted
		enforced["hot_standby"] = "off"
	}

	return enforced
}

func (s *server) configure(ctx context.Context, settings replica.Settings) error {
	if err := s.writeSettings(settings); err != nil {
		return err
	}
	if _, err := s.editUserFiles(ctx); err != nil { // a server that serves must not be killed for it
		s.log.WarnContext(ctx, "cannot edit the configuration files", "error", err)
	}
	// SIGHUP would kill a postmaster that has not yet written its lock file.
	for s.connection == nil && s.runningServer() != s.process.Pid {
		select {
		case <-ctx.Done():
			return errors.New("the server has written no lock file")
		case <-s.exited:
			return nil
		case <-time.After(sweepInterval):
		}
	}

	return s.process.Signal(syscall.SIGHUP)
}

// ownCgroup returns the control group of this process, which must be that of one of the package's units: only then does the
// guard kill the primary at the end of the lease.
func ownCgroup(unit string) (string, error) {
	groups, err := cgroupsOf(os.Getpid())
	if err != nil {
		return "", err
	}
	for _, group := range groups {
		if isUnified := group.HierarchyID == 0; isUnified && strings.HasSuffix(group.Path, "/"+unit) {
			return "/sys/fs/cgroup" + group.Path, nil
		}
	}

	return "", fmt.Errorf("this command runs only as %s, which the agent starts; try: cssc sync", unit)
}
