package main

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/agent/resource"
	"github.com/cssc-ha/cssc/internal/base/release"
)

// agentText is a resource agent that writes its calls to the file of the parameter log, and whose answers are in files
// beside that.
const agentText = `#!/bin/sh
if [ "$1" = meta-data ]; then
	echo '<resource-agent><parameters><parameter name="log"/></parameters><actions><action name="start"/><action name="stop"/>'
	echo '<action name="monitor" interval="1s"/></actions></resource-agent>'
	exit 0
fi
echo "$1" >>"$OCF_RESKEY_log"
if [ -e "$OCF_RESKEY_log.$1" ]; then exit "$(cat "$OCF_RESKEY_log.$1")"; fi
case $1 in
start) touch "$OCF_RESKEY_log.running" ;;
stop) rm -f "$OCF_RESKEY_log.running" ;;
monitor) test -e "$OCF_RESKEY_log.running" || exit 7 ;;
esac
`

// node is a node with one resource and its agent.
type node struct {
	*control

	t        *testing.T
	calls    string // the file with the calls of the agent
	notified []string
	output   bytes.Buffer
}

func newNode(t *testing.T) *node {
	t.Helper()
	dir := t.TempDir()
	n := &node{t: t, calls: filepath.Join(dir, "calls")}
	n.control = &control{
		name: "web", configDir: dir, runDir: filepath.Join(dir, "run"), root: filepath.Join(dir, "ocf"), log: &n.output,
		notify:    func(state string) { n.notified = append(n.notified, state) },
		systemctl: func(context.Context, ...string) (string, error) { return "running\n", nil },
	}
	n.write("cssc.toml", "[[resource]]\nname = \"web\"\nagent = \"ocf:test:Web\"\nparameters = { log = \""+n.calls+"\" }\n", 0o600)
	n.write("ocf/resource.d/test/Web", agentText, 0o700)

	return n
}

func (n *node) write(name, text string, mode os.FileMode) {
	n.t.Helper()
	path := filepath.Join(n.configDir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), mode)); err != nil {
		n.t.Fatal(err)
	}
}

// answer sets the exit status of an action.
func (n *node) answer(action, status string) { n.write("calls."+action, status, 0o600) }

// check compares the calls of the agent since the last check, and the error of the last action.
func (n *node) check(what string, err error, wantError, wantCalls string) {
	n.t.Helper()
	text, _ := os.ReadFile(n.calls)
	_ = os.Remove(n.calls)
	if got := strings.Join(strings.Fields(string(text)), " "); got != wantCalls {
		n.t.Errorf("%s: the agent was called with %q, want %q", what, got, wantCalls)
	}
	if (err == nil) != (wantError == "") || err != nil && !strings.Contains(err.Error(), wantError) {
		n.t.Errorf("%s: got error %v, want %q", what, err, wantError)
	}
}

// TestStopEndsOnlyWhenTheResourceIsStopped
//
// Goal: a stop asks the agent until it succeeds, with the parameters of the start, and asks nothing if nothing was started.
// Method: the configuration changes after the start, and the agent refuses the first stops.
func TestStopEndsOnlyWhenTheResourceIsStopped(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	ctx := t.Context()
	n.check("clean-up without a start", n.cleanUp(ctx), "", "")
	n.check("start", n.start(ctx), "", "monitor start")
	n.write("cssc.toml", "", 0o600)
	n.answer("stop", "1")
	n.systemctl = func(context.Context, ...string) (string, error) { // the first request after a failed stop
		n.answer("stop", "0")

		return "running\n", nil
	}
	n.check("stop", n.stop(ctx), "", "stop monitor stop")
	if len(n.notified) != 1 || !strings.Contains(n.notified[0], "stop failed, retrying in 1s: ocf:test:Web stop returned 1") {
		n.t.Errorf("reported %q", n.notified)
	}
	n.check("clean-up after the stop", n.cleanUp(ctx), "", "")
	n.check("stop without record and configuration", n.stop(ctx), "cannot stop it without a record", "")
	n.check("start without configuration", n.start(ctx), "has no [[resource]] with this name", "")
}

// TestFailedStartIsCleanedUp
//
// Goal: after a failed start nothing is left, and an agent that refuses start and stop for the same reason does not block
// the node.
// Method: the agent fails, refuses its parameters, or is not there.
func TestFailedStartIsCleanedUp(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	ctx := t.Context()
	n.answer("start", "1")
	n.check("failed start", n.start(ctx), "ocf:test:Web start returned 1 (OCF_ERR_GENERIC)", "monitor start")
	n.check("its clean-up", n.cleanUp(ctx), "", "stop")
	n.answer("start", "6")
	n.answer("stop", "6")
	n.check("refused start", n.start(ctx), "OCF_ERR_CONFIGURED", "monitor start")
	n.answer("monitor", "6")
	n.check("its clean-up", n.cleanUp(ctx), "", "stop monitor")
	n.systemctl = func(context.Context, ...string) (string, error) { return "stopping\n", errors.New("exit status 1") }
	n.check("lost record", n.stop(ctx), "OCF_ERR_CONFIGURED", "stop monitor")
	if err := errors.Join(n.forget(), os.Remove(filepath.Join(n.root, "resource.d/test/Web"))); err != nil {
		t.Fatal(err)
	}
	n.check("missing agent", n.start(ctx), "agent ocf:test:Web is not installed", "")
	n.check("its clean-up", n.cleanUp(ctx), "", "")
}

// TestFailedResourceIsStartedAgain
//
// Goal: a monitor that is started after a failure first lets systemd start the resource again.
// Method: the agent reports that the resource does not run, then the monitor is started again.
func TestFailedResourceIsStartedAgain(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	ctx, stop := context.WithCancel(t.Context())
	n.check("monitor without a start", n.monitor(ctx), "it is not started", "")
	n.check("start", n.start(ctx), "", "monitor start")
	n.answer("monitor", "7")
	n.check("monitor", n.monitor(ctx), "it does not run", "monitor")
	n.systemctl = func(_ context.Context, args ...string) (string, error) {
		if got := strings.Join(args, " "); got != "reload cssc-resource@web.service" {
			t.Errorf("systemctl %s", got)
		}
		_ = os.Remove(n.calls + ".monitor")

		return "", n.restart(ctx)
	}
	n.notify = func(state string) {
		if strings.HasPrefix(state, "STATUS=the resource runs") {
			stop()
		}
	}
	n.check("second monitor", n.monitor(ctx), "", "stop monitor start monitor")
}

// TestMeaningOfMonitors
//
// Goal: a definite answer counts at once, a missing one when it is repeated, and an agent that cannot be executed says
// nothing about a running resource.
// Method: sequences of answers in virtual time: s succeeded, f failed, u unanswered, x not executed. The resource must fail
// with the last answer or not at all.
func TestMeaningOfMonitors(t *testing.T) {
	t.Parallel()
	for answers, fails := range map[string]bool{
		"sf": true, "f": true, "x": true, "uu": true, "suu": true, "susussus": false, "sxxxxxx": false, "sxuxu": true, "us": false,
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			ready, at := 0, 0
			c := &control{log: &bytes.Buffer{}, notify: func(state string) {
				if state == "READY=1" {
					ready++
				}
			}}
			begin := time.Now()
			err := c.watch(ctx, time.Minute, func() resource.Result {
				if at == len(answers) {
					stop()

					return resource.Result{}
				}
				at++
				outcome := map[byte]resource.Outcome{'s': resource.Succeeded, 'f': resource.Failed, 'u': resource.Unanswered, 'x': resource.NotExecuted}[answers[at-1]]
				if outcome == resource.Succeeded {
					return resource.Result{}
				}

				return resource.Result{Outcome: outcome, Err: errors.New("no")}
			})
			if (err != nil) != fails || at != len(answers) {
				t.Errorf("%s: got %v after %d answers, want a failure: %v", answers, err, at, fails)
			}
			if want := min(strings.Count(answers, "s"), 1); ready != want {
				t.Errorf("%s: %d times ready, want %d", answers, ready, want)
			}
			if waited, want := time.Since(begin), time.Duration(strings.Count(answers, "s")+strings.Count(answers, "x"))*time.Minute; !fails && waited != want {
				t.Errorf("%s: took %s, want %s", answers, waited, want)
			}
		})
	}
}

// TestCommandLine checks the answers to wrong command lines.
func TestCommandLine(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"--version"}, 0, "cssc-resource " + release.Version()},
		{[]string{"--help"}, 0, "-config-dir"},
		{[]string{"start"}, 2, "want start, stop, clean-up, recover, monitor, probe, evict or relay, and the name of a resource"},
		{[]string{"begin", "web"}, 2, "want start, stop"},
		{[]string{"--config-dir", "/nowhere", "start", "web"}, 1, "web: /nowhere has no [[resource]] with this name"},
	} {
		var out bytes.Buffer
		if code := run(t.Context(), c.args, &out, &out); code != c.code || !strings.Contains(out.String(), c.want) {
			t.Errorf("%q: exit %d, %s; want %d, %s", c.args, code, out.String(), c.code, c.want)
		}
	}
}
