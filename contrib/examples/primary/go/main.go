// Command go is a primary in Go. It keeps the file open in its working directory while its node is master.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/cssc-ha/cssc/dbusapi"
)

// door is in the unit's RuntimeDirectory, so it ends with the process.
const door = "open"

func promote(_ context.Context, call dbusapi.Invocation) error {
	return os.WriteFile(door, fmt.Appendf(nil, "term %d\n", call.Info.Term), 0o644)
}

func demote(context.Context, dbusapi.Invocation) error {
	return os.RemoveAll(door)
}

func main() {
	ctx := context.Background()
	client, err := dbusapi.Connect(ctx, dbusapi.ClientOptions{})
	if err != nil {
		log.Fatal(err)
	}
	err = client.RegisterPrimary(ctx, dbusapi.Primary{Component: "door", Level: 3, Promote: promote, Demote: demote})
	if err != nil {
		log.Fatal(err)
	}
	if _, err = daemon.SdNotify(false, daemon.SdNotifyReady); err != nil {
		log.Fatal(err)
	}
	select {}
}
