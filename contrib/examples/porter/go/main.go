// Command go is the porter in Go.
package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

// answerLimit bounds the repetition of an answer while the agent restarts.
const answerLimit = time.Minute

// porter opens the door on the master and keeps it closed elsewhere. The work of each level is idempotent, because a
// level may be invoked twice in a term.
type porter struct {
	client *dbusapi.Client
	// The files: the door, the note that keeps it closed, and the log.
	door, closed, logFile string
	// mu is held during work, so that a canceled promote ends before the demote starts.
	mu sync.Mutex
}

func (p *porter) appendLog(format string, arguments ...any) error {
	file, err := os.OpenFile(p.logFile, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(file, format+"\n", arguments...)

	return errors.Join(err, file.Close())
}

// openDoor creates the door with the term in it, atomically.
func (p *porter) openDoor(term levels.Term) error {
	if err := os.WriteFile(p.door+".new", fmt.Appendf(nil, "term %d\n", term), 0o644); err != nil {
		return err
	}

	return os.Rename(p.door+".new", p.door)
}

// work does the work of a level.
func (p *porter) work(call dbusapi.Invocation) error {
	beginning := call.Sequence == levels.Init || call.Sequence == levels.Promote
	switch {
	case beginning && call.Level == 0:
		note, err := os.ReadFile(p.closed)
		if errors.Is(err, os.ErrNotExist) {
			return nil
		}
		reason, _, _ := strings.Cut(string(note), "\n")

		return errors.Join(err, errors.New(reason))
	case beginning && call.Info.Role == levels.RoleMaster:
		return p.openDoor(call.Info.Term)
	case beginning:
		return nil
	}
	err := os.Remove(p.door)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}

	return err
}

// level is called at each level and must return soon, so the work runs in a goroutine. The context ends when the
// invocation is canceled; then it needs no answer.
func (p *porter) level(ctx context.Context, call dbusapi.Invocation) {
	go func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if ctx.Err() != nil {
			return
		}
		failure := p.work(call)
		word := "done"
		if failure != nil {
			word = "failed: " + failure.Error()
		}
		sequence := call.Sequence.String()
		if call.CatchUp {
			sequence = "catch-up " + sequence
		}
		failure = errors.Join(failure, p.appendLog("%s %s %s %d %s", sequence, call.Level, call.Info.Role, call.Info.Term, word))
		answer, cancel := context.WithTimeout(context.WithoutCancel(ctx), answerLimit)
		defer cancel()
		if err := p.client.Done(answer, call.Tag, failure); err != nil && !errors.Is(err, levels.ErrNoSuchInvocation) {
			fmt.Fprintln(os.Stderr, "porter-go: not answered:", err)
		}
	}()
}

func run(ctx context.Context, component string) error {
	client, err := dbusapi.Connect(ctx, dbusapi.ClientOptions{Logger: slog.Default()})
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()
	p := &porter{
		client:  client,
		door:    filepath.Join(os.Getenv("RUNTIME_DIRECTORY"), "open"),
		closed:  filepath.Join(os.Getenv("CONFIGURATION_DIRECTORY"), "closed"),
		logFile: filepath.Join(os.Getenv("STATE_DIRECTORY"), "story"),
	}
	// Demote and shut are first, so that the agent can close every door that opens.
	for _, position := range []levels.Position{
		{Sequence: levels.Demote, Level: 0},
		{Sequence: levels.Shut, Level: 0},
		{Sequence: levels.Init, Level: 0},
		{Sequence: levels.Init, Level: levels.Last},
		{Sequence: levels.Promote, Level: 0},
		{Sequence: levels.Promote, Level: levels.Last},
	} {
		registration := dbusapi.Registration{Component: component, Sequence: position.Sequence, Level: position.Level, CatchUp: true}
		if err = client.Register(ctx, registration, p.level); err != nil {
			return err
		}
	}
	if _, err = daemon.SdNotify(false, daemon.SdNotifyReady); err != nil {
		return err
	}
	<-ctx.Done()

	return nil
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: porter-go COMPONENT")
		os.Exit(2) //nolint:gocritic // the deferred stop has nothing to do
	}
	if err := run(ctx, os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "porter-go:", err)
		os.Exit(1)
	}
}
