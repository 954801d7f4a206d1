package fence

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// exitOff is the exit status of the action status for a node that is off.
	exitOff = 2
	// preparationShare divides the timeout of a device into the time for each run that only prepares the action.
	preparationShare = 4
	// maxOutput bounds what is kept of each stream of an agent.
	maxOutput = 256 << 10
	// outputDelay bounds the wait for output after the agent has exited, because a child may keep the pipe open.
	outputDelay = 200 * time.Millisecond
)

// Request asks for one run of an agent. A cssc-agent may send it to the cssc-resource of a later release.
type Request struct {
	Device config.Fence       `json:"device"`
	Action levels.FenceAction `json:"action"`
}

// Result is the outcome of a [Request]. It contains no secret.
type Result struct {
	State levels.FenceState `json:"state"`
	Error string            `json:"error,omitempty"`
	// Effect is set for a confirmed power-off.
	Effect levels.FenceEffect `json:"effect,omitempty"`
}

// Failure returns the result for an error.
func Failure(err error) Result { return Result{State: levels.FenceFailed, Error: err.Error()} }

// Run runs the agent of a device, and writes its output without the secrets to log. It kills the agent when ctx or the
// timeout of the device ends.
func Run(ctx context.Context, request Request, log io.Writer) Result {
	device := request.Device
	secrets, err := device.ReadSecrets()
	if err != nil {
		return Failure(err)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, device.Timeout, fmt.Errorf("no result within %s", device.Timeout))
	defer cancel()
	agent := describeForRun(ctx, device)
	options := agent.options(device, secrets)
	action := string(request.Action)
	success := levels.FenceOn
	wasOn := false
	if request.Action == levels.FenceActionStatus {
		if err := agent.checkTime(options, device.Timeout); err != nil { // the status itself would succeed
			return Failure(err)
		}
		if !agent.hasAction("status") && agent.hasAction("monitor") {
			action = "monitor"
			success = levels.FenceReachable
		}
	}
	if request.Action == levels.FenceActionOff && !agent.isStandard() && (agent.hasAction("status") || len(agent.Actions) == 0) {
		wasOn = isOn(ctx, device, options) // its output will not tell
	}
	redactor := outputRedactor(ctx, agent, options, secrets)
	exit, err := execute(ctx, device.Agent, action, options)
	output := redactor(exit.stdout + exit.stderr)
	_, _ = io.WriteString(log, output)
	switch {
	case err != nil:
		return Failure(err)
	case exit.status == 0 && request.Action == levels.FenceActionOff:
		return agent.offResult(ctx, device.Agent, options, effectOf(ctx, device.Agent, exit.stdout, wasOn))
	case exit.status == exitOff && action == "status":
		return Result{State: levels.FenceOff}
	case exit.status == 0:
		return Result{State: success}
	default:
		return Failure(fmt.Errorf("exit status %d%s", exit.status, explanation(output)))
	}
}

// describeForRun returns empty metadata if the agent gives none. One that is not known may hang, and switch the power all the same.
func describeForRun(ctx context.Context, device config.Fence) metadata {
	timeout := device.Timeout
	if !isKnownToStop(device.Agent) {
		timeout /= preparationShare
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	described, err := describe(ctx, device.Agent)
	if err != nil {
		return metadata{}
	}

	return described
}

func isOn(ctx context.Context, device config.Fence, options map[string]string) bool {
	ctx, cancel := context.WithTimeout(ctx, device.Timeout/preparationShare)
	defer cancel()
	exit, err := execute(ctx, device.Agent, "status", options)

	return err == nil && exit.status == 0
}

// exit is the end of an agent's process.
type exit struct {
	status         int
	stdout, stderr string
}

// execute returns an error unless the agent has exited by itself.
func execute(ctx context.Context, agent, action string, options map[string]string) (exit, error) {
	path, err := find(agent)
	if err != nil {
		return exit{}, err
	}

	return runProgram(ctx, input(action, options), path)
}

func runProgram(ctx context.Context, stdin, path string, args ...string) (exit, error) {
	var stdout, stderr boundedOutput
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Stdin = strings.NewReader(stdin)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	cmd.Dir = "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.WaitDelay = outputDelay
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	err := cmd.Run()
	ended := exit{status: cmd.ProcessState.ExitCode(), stdout: stdout.lines(), stderr: stderr.lines()}
	switch {
	case ended.status >= 0:
		return ended, nil
	case ctx.Err() != nil:
		return ended, context.Cause(ctx)
	default:
		return ended, err
	}
}

// input returns the standard input of an agent. The action comes last, because the last line of a name wins.
func input(action string, options map[string]string) string {
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(options)) {
		value := options[name]
		if value != strings.TrimSpace(value) || strings.HasPrefix(value, `"`) && strings.HasSuffix(value, `"`) {
			value = `"` + value + `"` // agents remove outer spaces, and then one pair of quotes
		}
		fmt.Fprintf(&text, "%s=%s\n", name, value)
	}

	return text.String() + "action=" + action + "\n"
}

// errNotInstalled means that an agent is not on this machine.
var errNotInstalled = errors.New("is not installed")

// find returns the path of an agent.
func find(agent string) (string, error) {
	candidates := []string{agent}
	if !filepath.IsAbs(agent) {
		candidates = []string{"/usr/local/sbin/" + agent, "/usr/sbin/" + agent, "/sbin/" + agent}
	}
	for _, path := range candidates {
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o111 != 0 {
			return path, nil
		}
	}
	if filepath.IsAbs(agent) {
		return "", fmt.Errorf("%s %w, or not executable", agent, errNotInstalled)
	}

	return "", fmt.Errorf("%s %w; install the package fence-agents-%s, or fence-agents where that does not exist",
		agent, errNotInstalled, strings.ReplaceAll(strings.TrimPrefix(agent, "fence_"), "_", "-"))
}

// boundedOutput keeps the beginning of a stream.
type boundedOutput struct{ kept []byte }

func (b *boundedOutput) Write(data []byte) (int, error) {
	b.kept = append(b.kept, data[:min(len(data), maxOutput-len(b.kept))]...)

	return len(data), nil
}

// lines returns the text with a final line end. It drops a line that the limit has cut, which may end in part of a secret.
func (b *boundedOutput) lines() string {
	switch end := bytes.LastIndexByte(b.kept, '\n') + 1; {
	case len(b.kept) == maxOutput, end == len(b.kept):
		return string(b.kept[:end])
	default:
		return string(b.kept) + "\n"
	}
}
