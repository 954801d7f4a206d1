// Command cssc-routes keeps the routes and rules of [routing] in the kernel while its unit runs. See cssc-routes(8).
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/internal/base/release"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
)

const (
	// interval separates the repairs. The kernel sends no notification for an IPv4 route that goes with its link or its source.
	interval = time.Second
	// In the first startTime, an entry that fails is tried every retryInterval, because the address that it needs is being added.
	startTime     = 3 * time.Second
	retryInterval = 10 * time.Millisecond
	maxStatus     = 1000
)

func main() {
	var err error
	switch strings.Join(os.Args[1:], " ") {
	case "--version":
		_, _ = fmt.Fprintln(os.Stdout, "cssc-routes", release.Version())
	case "serve":
		ctx, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
		serve(ctx)
		cancel()
	case "flush":
		err = flush()
	default:
		_, _ = fmt.Fprintln(os.Stderr, "cssc-routes: want serve, flush or --version; see cssc-routes(8)")
		os.Exit(2)
	}
	if err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "cssc-routes:", err)
		os.Exit(1)
	}
}

// serve adds what is missing until ctx ends. An entry that cannot be added is only reported, since the others may serve clients.
func serve(ctx context.Context) {
	var k keeper
	for began, reported := time.Now(), "-"; ; {
		loaded, err := activeconfig.LoadMerged(names.RunDir, names.ConfigDir)
		if err == nil {
			err = k.follow(loaded.Routing)
		}
		delay := interval
		problem := k.add()
		if err != nil {
			problem = "cannot follow the configuration: " + plaintext.Line(err.Error())
		}
		switch {
		case problem != "" && time.Since(began) < startTime:
			delay = retryInterval
		case problem != reported:
			_, _ = daemon.SdNotify(false, fmt.Sprintf("%s\nSTATUS=%.*s", daemon.SdNotifyReady, maxStatus, problem))
			reported = problem
			if problem != "" {
				_, _ = fmt.Fprintln(os.Stderr, problem)
			}
		}
		_, _ = daemon.SdNotify(false, daemon.SdNotifyWatchdog)
		if !async.Sleep(ctx, delay) {
			return
		}
	}
}

// keeper holds the entries of the active configuration.
type keeper struct{ entries []*entry }

// follow takes the entries of a table, and deletes those that it lacks.
func (k *keeper) follow(table config.Routing) error {
	next, err := entriesOf(table)
	for _, old := range slices.Backward(k.entries) {
		if i := slices.IndexFunc(next, func(e *entry) bool { return e.value == old.value }); i >= 0 {
			next[i] = old
		} else {
			err = errors.Join(err, old.delete())
		}
	}
	k.entries = next

	return err
}

// add adds the entries that the kernel lacks, and describes those that it refuses.
func (k *keeper) add() string {
	var problems []string
	for _, e := range k.entries {
		if err := e.add(); err != nil {
			problems = append(problems, fmt.Sprintf("cannot add the %s: %v", e.name, err))
		}
	}

	return strings.Join(problems, "; ")
}
