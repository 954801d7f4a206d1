package units

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/explain/alert"
)

const (
	// alertStopTimeout is the time between SIGTERM and SIGKILL for the processes of an alert's command.
	alertStopTimeout = 2 * time.Second
	// These limits keep a command that forks, allocates, computes or logs without end from harming the node.
	maxAlertTasks    = 128
	maxAlertMemory   = 512 << 20
	maxAlertLogLines = 200
	alertNice        = 10
	alertOOMScore    = 500

	// minAlertPoll and maxAlertPoll bound the interval at which the end of an alert is checked.
	minAlertPoll = 50 * time.Millisecond
	maxAlertPoll = 500 * time.Millisecond
)

// AlertRunner runs the commands and units of alerts. Each run has its own connection to the bus, so that it never delays
// the calls of a [Driver]. It is safe for concurrent use.
type AlertRunner struct {
	// Address is that of the bus, as in [Options].
	Address string
	// RunDir is the runtime directory of the agent. The default is /run/cssc.
	RunDir string
}

// Run runs an action with the variables, and returns when it has ended. It first waits for the end of an earlier run.
func (r AlertRunner) Run(ctx context.Context, action alert.Action, environment []string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*(action.Timeout+alertStopTimeout)+callTimeout)
	defer cancel()
	address := Options{Address: r.Address}.address()
	conn, err := connectBus(ctx, address, &watcher{})
	if err != nil {
		return fmt.Errorf("connect to %s: %w", address, err)
	}
	defer func() { _ = conn.Close() }() // ends the reference that keeps the result of the unit
	s := newSession(conn, "")
	path := filepath.Join(cmp.Or(r.RunDir, names.RunDir), "alerts", action.Name)
	if action.Unit != "" {
		return s.runAlertUnit(ctx, action, path+".env", environment)
	}

	return s.runAlertCommand(ctx, action, path+".arguments", environment)
}

// hideArguments replaces the arguments of a command by variables that systemd expands, each to one word. Every user can read the
// properties of a unit, and they then show only the program.
func hideArguments(command []string) (arguments, variables []string) {
	words, variables := shell.HideText(command)
	arguments = []string{strings.ReplaceAll(words[0], "$", "$$")}
	for i, word := range words[1:] {
		name := "CSSC_ARGUMENT_" + strconv.Itoa(i+1)
		arguments = append(arguments, "${"+name+"}")
		variables = append(variables, name+"="+word)
	}

	return arguments, variables
}

// runAlertCommand runs a transient unit. Its name is fixed, so that an agent that restarts cannot pile up commands.
func (s *session) runAlertCommand(ctx context.Context, action alert.Action, path string, environment []string) error {
	type environmentFile struct {
		Path       string
		IsOptional bool
	}
	arguments, variables := hideArguments(action.Command)
	if err := writeEnvironmentFile(path, variables); err != nil {
		return err
	}
	properties := []unitProperty{
		{"Description", "Alert " + action.Name + " of cssc"},
		{"Type", "exec"}, // the job of a oneshot service would delay the end of the boot
		{"ExecStart", []execCommand{{Path: action.Command[0], Arguments: arguments}}},
		{"EnvironmentFiles", []environmentFile{{Path: path}}},
		{"Environment", environment},
		{"User", action.User},
		{"RuntimeMaxUSec", uint64(action.Timeout.Microseconds())},
		{"TimeoutStopUSec", uint64(alertStopTimeout.Microseconds())},
		{"TasksMax", uint64(maxAlertTasks)},
		{"MemoryMax", uint64(maxAlertMemory)},
		{"LogRateLimitIntervalUSec", uint64(action.Timeout.Microseconds())},
		{"LogRateLimitBurst", uint32(maxAlertLogLines)},
		{"Nice", int32(alertNice)},
		{"OOMScoreAdjust", int32(alertOOMScore)},
		{"CollectMode", "inactive-or-failed"},
		{"AddRef", true},
	}
	if shell.NeedsShield(action.User) {
		properties = append(properties, unitProperty{"AmbientCapabilities", uint64(1) << shell.Shield})
	}
	err := pollAlert(ctx, func() (bool, error) {
		err := s.startTransientUnit(ctx, action.Service(), properties)
		if isRemote(err, systemdName+".UnitExists") {
			return false, nil
		}

		return true, err
	})
	if err != nil {
		return fmt.Errorf("start %s: %w", action.Service(), err)
	}
	if err := s.awaitDown(ctx, action.Service()); err != nil {
		return err
	}

	return s.alertResult(ctx, action, 0)
}

// runAlertUnit starts a service of the operator, which reads the variables from a file.
func (s *session) runAlertUnit(ctx context.Context, action alert.Action, path string, environment []string) error {
	manage := func(method string, more ...any) error {
		if err := callManager(ctx, s, method, append([]any{action.Unit}, more...)...).Err; err != nil {
			return fmt.Errorf("start %s: %w", action.Unit, err)
		}

		return nil
	}
	await := func() error {
		ctx, cancel := context.WithTimeout(ctx, action.Timeout)
		defer cancel()

		return s.awaitDown(ctx, action.Unit)
	}
	if err := manage("RefUnit"); err != nil {
		return err
	}
	if err := await(); err != nil {
		return fmt.Errorf("%s is still active from an earlier start: %w", action.Unit, err)
	}
	before, err := property[uint64](ctx, s, unitObject(action.Unit), unitInterface, "InactiveExitTimestampMonotonic")
	if err != nil {
		return err
	}
	if err := writeEnvironmentFile(path, environment); err != nil {
		return err
	}
	if err := manage("ResetFailedUnit"); err != nil { // also resets the start limit, which a burst of events would hit
		return err
	}
	if err := manage("StartUnit", "fail"); err != nil {
		return err
	}
	if err := await(); errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		return errors.Join(alertTimeout(action), callManager(ctx, s, "StopUnit", action.Unit, "replace").Err)
	} else if err != nil {
		return err
	}

	return s.alertResult(ctx, action, before)
}

func (s *session) awaitDown(ctx context.Context, unit string) error {
	err := pollAlert(ctx, func() (bool, error) {
		states, err := s.readSummaries(ctx, []string{unit})

		return err == nil && states[unit].down(), err
	})
	if err != nil {
		return fmt.Errorf("wait for %s: %w", unit, err)
	}

	return nil
}

// alertResult returns the result of a unit that is down. before is the time of its previous start.
func (s *session) alertResult(ctx context.Context, action alert.Action, before uint64) error {
	unit := unitObject(action.Service())
	started, startedErr := property[uint64](ctx, s, unit, unitInterface, "InactiveExitTimestampMonotonic")
	result, resultErr := property[string](ctx, s, unit, serviceInterface, "Result")
	status, statusErr := property[int32](ctx, s, unit, serviceInterface, "ExecMainStatus")
	code, codeErr := property[int32](ctx, s, unit, serviceInterface, "ExecMainCode")
	switch err := cmp.Or(startedErr, resultErr, statusErr, codeErr); {
	case err != nil:
		return err
	case result == "timeout":
		return alertTimeout(action)
	case result == "exit-code" && status == exitExec:
		return errors.New("its program is missing or cannot be executed")
	case result == "exit-code" && status == exitUser:
		return errors.New("its user does not exist")
	case result == "exit-code":
		return fmt.Errorf("exit status %d", status)
	case result != "success":
		return fmt.Errorf("its unit ended with the result %q", result)
	case started == before:
		return errors.New("systemd has not started its unit, because of a condition or a dependency")
	case code == codeKilled: // systemd counts SIGTERM and SIGPIPE as a success
		return fmt.Errorf("it was killed by signal %d", status)
	default:
		return nil
	}
}

const (
	// exitExec and exitUser are the exit codes of systemd.exec(5) for a process that could not be set up.
	exitExec = 203
	exitUser = 217
)

func alertTimeout(action alert.Action) error {
	return fmt.Errorf("it did not end within %s and was stopped", action.Timeout)
}

// pollAlert calls check at growing intervals until it is done or fails.
func pollAlert(ctx context.Context, check func() (isDone bool, err error)) error {
	for interval := minAlertPoll; ; interval = min(interval+interval/2, maxAlertPoll) {
		if isDone, err := check(); isDone || err != nil {
			return err
		}
		if !async.Sleep(ctx, interval) {
			return context.Cause(ctx)
		}
	}
}

// writeEnvironmentFile writes the variables of an alert, for root only.
func writeEnvironmentFile(path string, environment []string) error {
	return atomicfile.Write(path, []byte(environmentText(environment)), atomicfile.Options{Mode: 0o600, DirectoryMode: 0o700})
}
