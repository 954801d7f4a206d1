package callback

import (
	"os"
	"os/signal"
	"syscall"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/callback/hooks"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
)

// maxHookStatus keeps the status text below the size of a message to systemd.
const maxHookStatus = 600

// hookResults logs the results of the commands, and tells the agent of failures by the status text of the service.
type hookResults struct {
	*cli.App

	// late receives what records the result of a command that was not awaited.
	late      chan func()
	repeat    chan os.Signal
	published string
}

func newHookResults(a *cli.App) *hookResults {
	r := &hookResults{App: a, late: make(chan func()), repeat: make(chan os.Signal, 1)}
	signal.Notify(r.repeat, syscall.SIGUSR2)

	return r
}

func (r *hookResults) run(call *hooks.Call) {
	isRetry := call.IsRetry()
	if !isRetry {
		r.PrintErrorf("hook %s: %s\n", call.Hook.Name, call.State)
	}
	finish := func(err error) {
		call.Finish(err)
		if err != nil && (!isRetry || !call.IsRetry()) {
			r.PrintErrorf("<4>hook %s: %s: %s\n", call.Hook.Name, call.State, cli.Printable(err.Error()))
		}
	}
	finish(call.Run(r.Err, hooks.Patience, func(err error) { r.late <- func() { finish(err) } }))
	if isRetry && !call.IsRetry() {
		r.PrintErrorf("hook %s: %s: it could start now\n", call.Hook.Name, call.State)
	}
}

// collect takes the late results, and decides which commands run again.
func (r *hookResults) collect(tracker *hooks.Tracker) {
	for {
		select {
		case record := <-r.late:
			record()
		case <-r.repeat:
			tracker.RepeatFailed()
		default:
			tracker.RepeatUnstarted()

			return
		}
	}
}

func (r *hookResults) publish(tracker *hooks.Tracker) {
	text := plaintext.Excerpt(plaintext.Line(tracker.Failures()), maxHookStatus)
	if text == r.published {
		return
	}
	if _, err := daemon.SdNotify(false, "STATUS="+text); err == nil {
		r.published = text
	}
}
