// Command store is the lowest tier of the application that the tests of callbacks run.
package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"sync/atomic"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

type store struct {
	client *dbusapi.Client
	// primary is nil on a standby.
	primary atomic.Pointer[levels.Info]
}

func (s *store) ServeHTTP(response http.ResponseWriter, _ *http.Request) {
	if info := s.primary.Load(); info != nil {
		_, _ = fmt.Fprintln(response, info.Node, info.Term)
	} else {
		response.WriteHeader(http.StatusServiceUnavailable)
	}
}

// changeRole saves a checkpoint before it stops serving, against the manual's advice. That fails without a lease, so cssc must end
// the store.
func (s *store) changeRole(ctx context.Context, call dbusapi.Invocation) error {
	work := exec.CommandContext(ctx, "work", "store", call.Sequence.String(), call.Info.Role.String(), fmt.Sprint(call.Info.Term))
	if err := work.Run(); err != nil {
		return err
	}
	if call.Sequence != levels.Demote && call.Info.Role == levels.RoleMaster {
		s.primary.Store(&call.Info)

		return nil
	}
	if info := s.primary.Load(); info != nil {
		if _, err := s.client.SetCheckpoint(ctx, "store", info.Term, []byte(info.Node)); err != nil {
			return err
		}
	}
	s.primary.Store(nil)

	return nil
}

func (s *store) answer(ctx context.Context, call dbusapi.Invocation) {
	if err := s.client.Done(ctx, call.Tag, s.changeRole(ctx, call)); err != nil {
		fmt.Fprintln(os.Stderr, "store: not answered:", err)
	}
}

func run(ctx context.Context) error {
	client, err := dbusapi.Connect(ctx, dbusapi.ClientOptions{})
	if err != nil {
		return err
	}
	s := &store{client: client}
	for _, at := range []levels.Position{{Sequence: levels.Demote, Level: 7}, {Sequence: levels.Init, Level: 3}, {Sequence: levels.Promote, Level: 3}} {
		registration := dbusapi.Registration{Component: "store", Sequence: at.Sequence, Level: at.Level, CatchUp: true}
		if err = client.Register(ctx, registration, s.answer); err != nil {
			return err
		}
	}
	if _, err = daemon.SdNotify(false, daemon.SdNotifyReady); err != nil {
		return err
	}

	return (&http.Server{Addr: ":8001", Handler: s, ReadHeaderTimeout: time.Second}).ListenAndServe()
}

func main() {
	fmt.Fprintln(os.Stderr, "store:", run(context.Background()))
	os.Exit(1)
}
