package resource

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
)

// killDelay is the time that an agent has after SIGTERM.
const killDelay = 2 * time.Second

// Exit statuses other than 0 that mean that the resource runs.
const (
	runningPromoted  = 8
	degraded         = 190
	degradedPromoted = 191
)

// Outcome says what the answer of an agent means.
type Outcome int

const (
	// Succeeded means that the action has succeeded; for monitor, that the resource runs.
	Succeeded Outcome = iota
	// Failed is a definite answer: the action has failed, or the resource does not run or has failed.
	Failed
	// Unanswered means that the agent exceeded its time limit, was killed, or returned a status that OCF does not define.
	Unanswered
	// NotExecuted means that the agent could not be started, for example while its package is upgraded.
	NotExecuted
)

// Result is the answer of an agent. Err is nil if it has succeeded.
type Result struct {
	Outcome Outcome
	Err     error
	// Status is the exit status of a definite answer.
	Status int
	// Warning says what is wrong although the action has succeeded.
	Warning string
}

// IsRefusal reports whether the agent has refused the action because of its parameters or of this node, before it did
// anything.
func (r Result) IsRefusal() bool { return r.Outcome == Failed && r.Status >= 2 && r.Status <= 6 }

// Call is one call of an agent.
type Call struct {
	Action string
	// Limit is the time that the agent has.
	Limit time.Duration
	// Resource has the parameters.
	Resource config.Resource
	// Interval is the time between two monitors, and 0 for a probe and for other actions.
	Interval time.Duration
}

// Runner calls an agent, one action at a time.
type Runner struct {
	// Relay may be nil. Output that a daemon keeps open is then read only as long as this process runs.
	Relay Relay

	agent Agent
	// stdout receives the standard output of the agent as it is, log the remaining output without secrets; both may be nil.
	stdout, log io.Writer
	// stuck is closed when a call ends that SIGKILL did not end in time. It is nil if there is none.
	stuck <-chan struct{}
}

// NewRunner returns a runner that writes the output of the agent to log.
func NewRunner(a Agent, log io.Writer) *Runner { return &Runner{agent: a, log: log} }

// Run calls the agent and waits for its answer, at most for the time limit or until ctx ends.
func (r *Runner) Run(ctx context.Context, call Call) Result {
	object := r.agent.Name + " " + call.Action
	if r.stuck != nil {
		select {
		case <-r.stuck:
			r.stuck = nil
		case <-time.After(call.Limit):
			return unanswered("%s: an earlier call is still blocked in the kernel after SIGKILL", object)
		case <-ctx.Done():
			return unanswered("%s: %w", object, context.Cause(ctx))
		}
	}
	command, pipe, err := r.start(call)
	if err != nil {
		return Result{Outcome: NotExecuted, Err: fmt.Errorf("%s cannot be executed: %w", object, causeOf(err))}
	}
	said := newOutput(r.log, call.Resource)
	finish := said.follow(pipe, r.Relay)
	ended := make(chan struct{})
	failure := error(nil)
	go func() {
		defer close(ended)
		failure = command.Wait()
		finish()
	}()
	select {
	case <-ended:
		result := answer(object, call.Action, failure, said.reason())
		if tool := said.missingTool(); tool != "" && result.Err == nil && result.Warning == "" {
			result.Warning = fmt.Sprintf("%s succeeded without Pacemaker's %s, which it tried to run; "+
				"it may not work as documented, so prefer a systemd unit", object, tool)
		}

		return result
	case <-time.After(call.Limit):
		r.end(command.Process.Pid, ended)
		return unanswered("%s timed out after %s and was killed%s", object, call.Limit, colon(said.reason()))
	case <-ctx.Done():
		r.end(command.Process.Pid, ended)

		return unanswered("%s: %w", object, context.Cause(ctx))
	}
}

// start starts the agent and returns the pipe with its output.
func (r *Runner) start(call Call) (*exec.Cmd, *os.File, error) {
	read, write, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = write.Close() }()
	command := exec.Command(r.agent.path(), call.Action) //nolint:noctx // Runner.end kills the whole group
	command.Env = r.environment(call)
	command.Stdout = r.stdout
	command.Stderr = write
	if r.stdout == nil && r.log != nil {
		command.Stdout = write
	}
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	command.WaitDelay = drainTime
	if err := command.Start(); err != nil {
		_ = read.Close()

		return nil, nil, err
	}

	return command, read, nil
}

// end ends the process group of a call. If the kernel does not end it in time, the next call waits for that.
func (r *Runner) end(group int, ended <-chan struct{}) {
	_ = syscall.Kill(-group, syscall.SIGTERM)
	isEnded := waitFor(ended)
	_ = syscall.Kill(-group, syscall.SIGKILL) // also children that outlive the agent
	if !isEnded && !waitFor(ended) {
		r.stuck = ended
	}
}

func waitFor(ended <-chan struct{}) bool {
	select {
	case <-ended:
		return true
	case <-time.After(killDelay):
		return false
	}
}

// environment returns all variables of the agent. Those of this process, such as NOTIFY_SOCKET and GOMAXPROCS, would reach
// the services that the agent starts.
func (r *Runner) environment(call Call) []string {
	host, _ := os.Hostname()
	milliseconds := func(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }
	env := []string{
		"PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C",
		"OCF_ROOT=" + r.agent.root, "OCF_RA_VERSION_MAJOR=1", "OCF_RA_VERSION_MINOR=1",
		"OCF_RESOURCE_INSTANCE=" + call.Resource.Name, "OCF_RESOURCE_PROVIDER=" + r.agent.provider, "OCF_RESOURCE_TYPE=" + r.agent.kind,
		"OCF_CHECK_LEVEL=" + strconv.Itoa(call.Resource.MonitorDepth),
		"OCF_RESKEY_CRM_meta_name=" + call.Action, "OCF_RESKEY_CRM_meta_on_node=" + host,
		"OCF_RESKEY_CRM_meta_timeout=" + milliseconds(call.Limit), "OCF_RESKEY_CRM_meta_interval=" + milliseconds(call.Interval),
		"HA_DATEFMT= ", // the journal has the time
		// pam_systemd would move what "su -" starts into a session, where it outlives the lease. With this class it opens
		// none: by definition since systemd 258, and before that because logind rejects the class.
		"XDG_SESSION_CLASS=none",
	}
	if call.Resource.Instances > 0 { // agents such as Filesystem and Raid1 then refuse what would destroy a shared disk
		env = append(env, "OCF_RESKEY_CRM_meta_clone="+strconv.Itoa(call.Resource.Instance),
			"OCF_RESKEY_CRM_meta_clone_max="+strconv.Itoa(call.Resource.Instances), "OCF_RESKEY_CRM_meta_clone_node_max=1",
			"OCF_RESKEY_CRM_meta_globally_unique=false", "OCF_RESKEY_CRM_meta_notify=false")
	}
	for _, name := range slices.Sorted(maps.Keys(call.Resource.Parameters)) {
		env = append(env, "OCF_RESKEY_"+name+"="+call.Resource.Parameters[name])
	}

	return env
}

// answer explains how a call has ended.
func answer(object, action string, failure error, said string) Result {
	exit, exited := errors.AsType[*exec.ExitError](failure)
	switch {
	case failure == nil, errors.Is(failure, exec.ErrWaitDelay): // a server keeps the output open
		return Result{}
	case !exited:
		return unanswered("%s: %w", object, failure)
	case !exit.Exited():
		return unanswered("%s: %w%s", object, exit, colon(said))
	case action == "monitor" && exit.ExitCode() == runningPromoted: // such as redis without replicas
		return Result{}
	case exit.ExitCode() == degraded, exit.ExitCode() == degradedPromoted:
		text := fmt.Sprintf("%s returned %d, the resource is active but degraded%s", object, exit.ExitCode(), colon(said))
		if action == "stop" {
			return Result{Outcome: Failed, Status: exit.ExitCode(), Err: errors.New(text)}
		}

		return Result{Status: exit.ExitCode(), Warning: text}
	}
	name, meaning, defined := explainStatus(exit.ExitCode())
	if !defined {
		return unanswered("%s returned %d, which is not an OCF exit status%s", object, exit.ExitCode(), colon(said))
	}

	return Result{
		Outcome: Failed, Status: exit.ExitCode(),
		Err: fmt.Errorf("%s returned %d (%s), %s%s", object, exit.ExitCode(), name, meaning, colon(said)),
	}
}

// explainStatus returns the name of an exit status in the OCF resource agent API, and its meaning.
func explainStatus(code int) (name, meaning string, defined bool) {
	table := [][2]string{
		1: {"OCF_ERR_GENERIC", "it has failed"},
		2: {"OCF_ERR_ARGS", "a parameter is not usable on this node"},
		3: {"OCF_ERR_UNIMPLEMENTED", "it does not implement this action"},
		4: {"OCF_ERR_PERM", "it lacks a permission"},
		5: {"OCF_ERR_INSTALLED", "something that it needs is missing on this node"},
		6: {"OCF_ERR_CONFIGURED", "a parameter is wrong"},
		7: {"OCF_NOT_RUNNING", "it does not run"},
		8: {"OCF_RUNNING_MASTER", "it is running promoted"},
		9: {"OCF_FAILED_MASTER", "it has failed while it was promoted"},
	}
	if code <= 0 || code >= len(table) {
		return "", "", false
	}

	return table[code][0], table[code][1], true
}

func colon(text string) string {
	if text == "" {
		return ""
	}

	return ": " + text
}

// causeOf returns the error without the path, which the caller names.
func causeOf(err error) error {
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		return path.Err
	}

	return err
}

func unanswered(format string, args ...any) Result {
	return Result{Outcome: Unanswered, Err: fmt.Errorf(format, args...)}
}
