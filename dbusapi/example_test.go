package dbusapi_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

// This service takes part in init level 3. A real service leaves the address empty and runs until
// it is stopped.
func ExampleClient_Register() {
	address, invoke, stop := dbusapi.PrivateAgent()
	defer stop()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	client, err := dbusapi.Connect(ctx, dbusapi.ClientOptions{Address: address})
	if errors.Is(err, dbusapi.ErrNoBus) {
		log.Print("no message bus here, running alone")

		return
	}
	if err != nil {
		log.Print(err)

		return
	}
	// The registration ends with the connection.
	defer func() { _ = client.Close() }()

	ended := make(chan error)
	work := func(ctx context.Context, call dbusapi.Invocation) {
		go func() {
			// ctx ends when the invocation is canceled. The answer has its own time limit,
			// so it does not use ctx.
			failure := prepare(ctx, call)
			answer, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			ended <- client.Done(answer, call.Tag, failure)
		}()
	}
	registration := dbusapi.Registration{Component: "naming", Sequence: levels.Init, Level: 3, CatchUp: true}
	if err = client.Register(ctx, registration, work); err != nil {
		log.Print(err)

		return
	}
	invoke("naming") // the agent does this when the node enters level 3
	fmt.Println("answered:", <-ended)
	// Output:
	// init level 3 as master in term 3
	// answered: <nil>
}

// prepare does the work of a level. It may be called again for the same level and term, and then
// does nothing.
func prepare(ctx context.Context, call dbusapi.Invocation) error {
	fmt.Printf("%s level %s as %s in term %d\n", call.Sequence, call.Level, call.Info.Role, call.Info.Term)

	return ctx.Err()
}

// connected returns a client whose agent invokes the registered components on request. stop ends
// client and agent.
func connected() (client *dbusapi.Client, invoke func(component string), stop func()) {
	address, invoke, stopAgent := dbusapi.PrivateAgent()
	client, err := dbusapi.Connect(context.Background(), dbusapi.ClientOptions{Address: address})
	if err != nil {
		panic(err)
	}

	return client, invoke, func() {
		_ = client.Close()
		stopAgent()
	}
}

// Work that fails returns a reason, which "cssc status" shows. The configuration decides what
// happens then. An invocation can be answered once.
func ExampleClient_Done() {
	ctx := context.Background()
	client, invoke, stop := connected()
	defer stop()
	calls := make(chan dbusapi.Invocation, 1)
	registration := dbusapi.Registration{
		Component: "store", Sequence: levels.Promote, Level: levels.Last, Timeout: 20 * time.Second, OnFailure: levels.PolicyAbort,
		CatchUp: true,
	}
	err := client.Register(ctx, registration, func(_ context.Context, call dbusapi.Invocation) { calls <- call })
	if err != nil {
		log.Print(err)

		return
	}
	invoke("store")
	call := <-calls
	fmt.Println("failed:", client.Done(ctx, call.Tag, errors.New("the copy is behind by 3 records")))
	err = client.Done(ctx, call.Tag, nil)
	fmt.Println("again:", errors.Is(err, levels.ErrNoSuchInvocation))
	// Output:
	// failed: <nil>
	// again: true
}

// A program without callbacks reads the state of the node.
func ExampleClient_Status() {
	ctx := context.Background()
	client, _, stop := connected()
	defer stop()
	now, err := client.Status(ctx)
	if err != nil {
		log.Print(err)

		return
	}
	// During promote and demote no master is ready.
	if now.MasterReady && now.Role == levels.RoleMaster {
		fmt.Printf("%s serves in term %d\n", now.Node, now.Term)
	}
	// Output:
	// n1 serves in term 3
}

// This client follows the master. It asks which node is ready, and asks again after each event,
// because events may be lost.
func ExampleClient_Events() {
	ctx := context.Background()
	client, _, stop := connected()
	defer stop()
	events, err := client.Events(ctx)
	if err != nil {
		log.Print(err)

		return
	}
	if _, err = client.RequestOperation(ctx, dbusapi.OperationRequest{Kind: levels.OperationSwitchover}); err != nil {
		log.Print(err) // levels.ErrRefused: the text names the unmet precondition

		return
	}
	for event := range events {
		if event.Name != "OperationRemoved" && event.Name != dbusapi.EventMissed {
			continue
		}
		node, term, err := client.MasterReady(ctx)
		if errors.Is(err, levels.ErrTryAgain) {
			continue // no master is ready; the event MasterReady follows
		}
		fmt.Println(node, term, err)

		break
	}
	// Output:
	// n1 3 <nil>
}

// This command stops the cluster services of this node and waits for the result.
func ExampleClient_WaitOperation() {
	address, _, stop := dbusapi.PrivateAgent()
	defer stop()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	client, err := dbusapi.Connect(ctx, dbusapi.ClientOptions{Address: address, Interactive: true})
	if err != nil {
		log.Print(err)

		return
	}
	defer func() { _ = client.Close() }()
	id, err := client.RequestOperation(ctx, dbusapi.OperationRequest{
		Kind: levels.OperationShutdown, Mode: levels.ModeNoboot, Reason: "maintenance",
	})
	if err != nil {
		log.Print(err) // levels.ErrOperationInProgress: the text names the running operation

		return
	}
	ended, err := client.WaitOperation(ctx, id)
	if err != nil {
		log.Print(err)

		return
	}
	fmt.Println(ended.Kind, ended.Mode, ended.Result)
	// Output:
	// shutdown noboot done
}

// Object paths contain only letters, digits and underscores.
func ExampleNodePath() {
	fmt.Println(dbusapi.NodePath("n1"))
	fmt.Println(dbusapi.NodePath("9-west"))
	// Output:
	// /org/cssc/Agent1/node/n1
	// /org/cssc/Agent1/node/_39_2dwest
}
