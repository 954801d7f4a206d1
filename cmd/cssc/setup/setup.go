// Package setup founds a cluster on this machine or joins one, for cssc init, join and token. It works before an agent runs: it
// writes the key, the configuration and the vote, and starts the agent. The command supplies the bus.
package setup

import (
	"context"
	"errors"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/levels"
)

// servicesTimeout limits the start of the services of a node.
const servicesTimeout = 30 * time.Minute

// Agent is the local agent. It may restart between two calls.
type Agent interface {
	Status(ctx context.Context) (*levels.Status, error)
	Apply(ctx context.Context, request levels.ApplyRequest) (levels.ApplyResult, error)
	Reload(ctx context.Context) error
	// RequestStart lets a node that has left start again, and does not wait: its init may need a master.
	RequestStart(ctx context.Context, reason string) error
	// Start and Shutdown wait for the end of the operation. The machine stays up.
	Start(ctx context.Context, reason string) error
	Shutdown(ctx context.Context, reason string, force bool) error
}

// Setup performs cssc init and cssc join.
type Setup struct {
	App     *cli.App
	Machine Machine
	Agent   Agent
}

// interruptible replaces the error of a command that a signal has ended. No agent continues its work.
func interruptible(ctx context.Context, what string, err error) error {
	if errors.Is(ctx.Err(), context.Canceled) && errors.Is(err, context.Canceled) {
		return cli.Fail(cli.Interrupted, errors.New(what+": interrupted"), "to continue, run the same command again")
	}

	return err
}

func notRoot(what, purpose string) error {
	return cli.Refusef("%s: only root can %s", what, purpose).WithHints("run it as root: sudo cssc " + what + " …")
}
