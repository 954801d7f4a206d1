package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/doctor"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/names"
	"github.com/cssc-ha/cssc/internal/plaintext"
)

// statusError is an error that sets the exit status and prints nothing.
type statusError int

func (e statusError) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

// finish prints the error and returns the exit status.
func (a *app) finish(ctx context.Context, err error) int {
	if err == nil {
		return cli.OK
	}
	if status, ok := errors.AsType[statusError](err); ok {
		return int(status)
	}
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		a.printError("interrupted; the agent is still processing the request", "progress: cssc status")

		return cli.Interrupted
	}
	code, hints := cli.Classify(err)
	text := err.Error()
	if errors.Is(err, dbusapi.ErrNoAgent) && !strings.Contains(text, dbusapi.ErrNoAgent.Error()) {
		text = dbusapi.ErrNoAgent.Error() // the error of the bus has no useful details
	}
	if errors.Is(err, dbusapi.ErrNoAgent) && isStandaloneBoot(names.RunDir) {
		text += ": " + doctor.StandaloneBoot
		hints = []string{"to rejoin the cluster: reboot, or: systemctl start cssc-agent"}
	}
	a.printError(text, hints...)

	return code
}

func (a *app) printError(text string, hints ...string) {
	painter := a.paint()
	a.printErrorf("%s %s\n", painter.bad("cssc:"), a.labeled("cssc:", text))
	for _, hint := range hints {
		a.printErrorf("%s %s\n", painter.dim("hint:"), a.labeled("hint:", hint))
	}
}

func (a *app) printWarning(text string) {
	a.printErrorf("%s %s\n", a.paint().warn("warning:"), a.labeled("warning:", text))
}

// labeled formats a message that follows a label and a space.
func (a *app) labeled(label, text string) string {
	return wrapped(printable(text), len(label)+1, a.width())
}

func printable(text string) string { return plaintext.ForTerminal(text) }
