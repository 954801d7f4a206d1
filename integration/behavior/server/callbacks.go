package main

import (
	"context"
	"fmt"
	"os"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

// register follows the rules of docs/levels.md.
func (s *server) register() error {
	ctx := context.Background()
	client, err := dbusapi.Connect(ctx, dbusapi.ClientOptions{})
	if err != nil {
		return err
	}
	handle := func(_ context.Context, call dbusapi.Invocation) { go s.changeRole(ctx, client, call) }
	for _, sequence := range []levels.Sequence{levels.Demote, levels.Init, levels.Promote} {
		registration := dbusapi.Registration{Component: "server", Sequence: sequence, Level: 3, CatchUp: true}
		if err = client.Register(ctx, registration, handle); err != nil {
			return err
		}
	}

	return nil
}

func (s *server) changeRole(ctx context.Context, client *dbusapi.Client, call dbusapi.Invocation) {
	s.work.Lock()
	s.isStandby = call.Sequence == levels.Demote || call.Info.Role != levels.RoleMaster
	s.work.Unlock()
	if err := client.Done(ctx, call.Tag, nil); err != nil {
		fmt.Fprintln(os.Stderr, "server:", err)
	}
}
