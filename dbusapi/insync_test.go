package dbusapi

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// The fake agent is the master of term 3. Its set has n1 and the nodes of the request, and it passes each request to the channel health.

func (*fakeAgent) InSync(_ context.Context, component string) ([]levels.NodeID, error) {
	if component != "db" {
		return nil, nil
	}

	return []levels.NodeID{"n1", "n2"}, nil
}

func (a *fakeAgent) ChangeInSync(_ context.Context, change levels.InSyncChange) ([]levels.NodeID, error) {
	switch {
	case change.Term != 3:
		return nil, fmt.Errorf("%w: not the master of term %d", levels.ErrRefused, change.Term)
	case slices.Contains(change.Nodes, "silent"):
		return nil, fmt.Errorf("%w: %w", levels.ErrTryAgain, levels.ErrUnknownOutcome)
	}
	a.health <- fmt.Sprint(change.Verb, " ", change.Component, " ", change.Nodes)

	return append([]levels.NodeID{"n1"}, change.Nodes...), nil
}

func (a *fakeAgent) ReportReplicas(_ context.Context, component string, reports []levels.ReplicaReport) error {
	a.health <- fmt.Sprint(component, " ", lists.Map(reports, func(r levels.ReplicaReport) replicaRow {
		return replicaRow{string(r.Node), r.LagBytes, r.State, r.Obstacle}
	}))

	return nil
}

func (a *fakeAgent) ReportStandby(_ context.Context, component string, report levels.StandbyReport) error {
	a.health <- fmt.Sprint(component, " ", report)

	return nil
}

func (a *fakeAgent) ReportSetAside(_ context.Context, component string, list []levels.SetAside) error {
	a.health <- fmt.Sprint(component, " ", len(list), " ", list[:min(len(list), 1)])

	return nil
}

func requireRequest(t *testing.T, agent *fakeAgent, want string) {
	t.Helper()
	if got := receive(t, "a request", agent.health); got != want {
		t.Errorf("the agent has received %q, want %q", got, want)
	}
}

// TestClientChangesInSyncSets checks the arguments that reach the agent, and the errors that reach the client.
func TestClientChangesInSyncSets(t *testing.T) {
	t.Parallel()
	bus, server := start(t)
	ctx := testContext(t)
	client, err := Connect(ctx, ClientOptions{Address: bus.address})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = client.Close() }()
	if members, err := client.AddInSync(ctx, "db", 3, "n2"); err != nil || !slices.Equal(members, []levels.NodeID{"n1", "n2"}) {
		t.Errorf("add: %v, %v", members, err)
	}
	requireRequest(t, server.agent, "add db [n2]")
	_, err = client.RemoveInSync(ctx, "db", 3)
	requireRequest(t, server.agent, "remove db []")
	long := levels.ReplicaReport{Node: "n2", LagBytes: 7, State: "a\nb\x00" + strings.Repeat("x", 50_000)}
	if err = errors.Join(err, client.ReportReplicas(ctx, "db", long)); err != nil {
		t.Fatal(err)
	}
	requireRequest(t, server.agent, "db [{n2 7 a b?"+strings.Repeat("x", levels.MaxReplicaText-len("a b?…"))+"… }]")
	if err = client.ReportStandby(ctx, "db", levels.StandbyReport{CurrentFor: time.Hour, IsExcluded: true}); err != nil {
		t.Fatal(err)
	}
	requireRequest(t, server.agent, "db {30s true}")
	many := append(slices.Repeat([]levels.SetAside{{Path: "/old", IsOld: true}}, 100), levels.SetAside{Path: "/a\xff\n", Reason: "b\nc", Bytes: 7})
	if err = client.ReportSetAside(ctx, "db", many...); err != nil {
		t.Fatal(err)
	}
	requireRequest(t, server.agent, "db 16 [{  /a?? b c 7 false}]")

	errorOf := func(_ []levels.NodeID, err error) error { return err }
	for name, c := range map[string]struct{ got, want error }{
		"old term":      {errorOf(client.RemoveInSync(ctx, "db", 2, "n2")), levels.ErrRefused},
		"no answer":     {errorOf(client.RemoveInSync(ctx, "db", 3, "silent")), ErrTimeout},
		"empty node":    {errorOf(client.AddInSync(ctx, "db", 3, "")), levels.ErrInvalid},
		"bad component": {errorOf(client.InSync(ctx, "d b")), levels.ErrInvalid},
		"negative lag":  {client.ReportReplicas(ctx, "db", levels.ReplicaReport{Node: "n2", LagBytes: -2}), levels.ErrInvalid},
		"relative path": {client.ReportSetAside(ctx, "db", levels.SetAside{Path: "-f"}), levels.ErrInvalid},
		"node twice":    {client.ReportReplicas(ctx, "db", long, long), levels.ErrInvalid},
	} {
		if !errors.Is(c.got, c.want) {
			t.Errorf("%s: got %v, want %v", name, c.got, c.want)
		}
	}
}

// TestLibcsscChangesInSyncSets does the same for the C library.
func TestLibcsscChangesInSyncSets(t *testing.T) {
	bus, server := start(t)
	p := bus.startProgram(t)
	p.Exchange("insync add db 3", "insync OK")
	requireRequest(t, server.agent, "add db []")
	p.Exchange("insync remove db 3 n2", "insync OK")
	requireRequest(t, server.agent, "remove db [n2]")
	p.Exchange("insync report db 4096 n2 cop\xffying", "insync OK")
	requireRequest(t, server.agent, "db [{n2 4096 cop?ying }]")
	p.Exchange("insync has db 0 n2", "insync OK 1")
	p.Exchange("insync has db 0 n3", "insync OK 0")
	p.Exchange("insync has other 0 n2", "insync OK 0")
	p.Exchange("insync has db 0", "insync EINVAL .*")
	p.Exchange("insync report db 0", "insync EINVAL .*")
	p.Exchange("insync add db 2 n2", "insync ENOTSUP .*not the master of term 2")
	p.Exchange("insync remove db 3 silent", "insync EAGAIN .*")
}
