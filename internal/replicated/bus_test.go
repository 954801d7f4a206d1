package replicated

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/integration/privatebus"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// fakeAgent is that of the node n1, on a private bus. It records the requests of an adapter, and the calls that the adapter gets.
type fakeAgent struct {
	t      *testing.T
	status levels.Status
	// tops has the highest level of init, promote and demote.
	tops    [3]int32
	members []string

	mutex    sync.Mutex
	requests []string
}

func (f *fakeAgent) record(words ...any) *dbus.Error {
	f.mutex.Lock()
	defer f.mutex.Unlock()
	f.requests = append(f.requests, strings.TrimSpace(fmt.Sprintln(words...)))

	return nil
}

func (f *fakeAgent) want(requests ...string) {
	f.t.Helper()
	f.mutex.Lock()
	defer f.mutex.Unlock()
	if !slices.Equal(f.requests, requests) {
		f.t.Errorf("got %q, want %q", f.requests, requests)
	}
	f.requests = nil
}

func (f *fakeAgent) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fakeAgent) methods() map[string]any {
	type (
		failure = *dbus.Error
		replica struct {
			Node            string
			Lag             int64
			State, Obstacle string
		}
	)

	return map[string]any{
		"GetStatus": func(uint64) (string, failure) {
			text, _ := json.Marshal(f.status.Document())

			return string(text), nil
		},
		"GetConfig": func(key string) (dbus.Variant, failure) {
			return dbus.MakeVariant(f.tops[slices.Index([]string{"levels.init", "levels.promote", "levels.demote"}, key)]), nil
		},
		"GetInSync": func(string, uint64) ([]string, failure) { return f.members, nil },
		"AddInSync": func(component string, term uint64, nodes []string, _ uint64) ([]string, failure) {
			return nil, f.record("add", component, term, nodes)
		},
		"RemoveInSync": func(component string, term uint64, nodes []string, _ uint64) ([]string, failure) {
			return nil, f.record("remove", component, term, nodes)
		},
		"Retry":          func(sequence string, _ uint64) failure { return f.record("retry", sequence) },
		"Done":           func(_ uint64, status int32, text string) failure { return f.record("done", status, text) },
		"ReportHealth":   func(_ string, isWell bool, text string) failure { return f.record("health", isWell, text) },
		"ReportReplicas": func(_ string, rows []replica, _ uint64) failure { return f.record("replicas", len(rows)) },
		"ReportSetAside": func(_ string, rows [][]any, _ uint64) failure { return f.record("aside", len(rows)) },
		"RegisterCallback": func(_, sequence string, level int32, _ map[string]dbus.Variant) (dbus.ObjectPath, failure) {
			return "/registration", f.record(sequence, levels.Level(level))
		},
		"SubscribeCancellation": func(uint64) failure { return nil },
	}
}

// connect returns the adapter of the component db.
func (f *fakeAgent) connect(t *testing.T) *Agent {
	t.Helper()
	f.t = t
	f.status.Node = "n1"
	bus := privatebus.Start(t, privatebus.Open)
	t.Setenv("DBUS_SYSTEM_BUS_ADDRESS", bus.Address())
	conn := bus.Connect(t)
	f.must(conn.ExportMethodTable(f.methods(), dbusapi.RootPath, dbusapi.ManagerInterface))
	_, err := conn.RequestName(names.Bus, 0)
	f.must(err)
	a, err := Connect(t.Context(), slog.New(slog.DiscardHandler), Service{
		Component: "db",
		OnStatus:  func(*levels.Status) { _ = f.record("status") },
		OnCall:    func(call Call, _ dbusapi.Invocation) { _ = f.record("call", call) },
	})
	f.must(err)
	t.Cleanup(a.Close)

	return a
}

func TestAPrimaryStopsAtTheMirrorLevelOfItsStart(t *testing.T) {
	for tops, want := range map[[3]int32][]string{
		{4, 4, 4}: {"demote 3", "demote 0", "promote 2", "init 2"},
		{1, 2, 2}: {"demote 1", "demote 0", "promote 2", "init 1"},
		{4, 1, 1}: {"demote last", "demote 0", "promote 1", "init 2"},
		{4, 4, 3}: {"demote last", "demote 0", "promote 2", "init 2"},
	} {
		f := fakeAgent{tops: tops}
		f.must(f.connect(t).Register(t.Context(), false))
		f.want(append([]string{levels.MasterChange.String() + " 0"}, want...)...)
	}
	var spare fakeAgent
	spare.must(spare.connect(t).Register(t.Context(), true))
	spare.want(levels.MasterChange.String() + " 0")
}

func TestStorageStopsAfterAllThatHasStartedOnIt(t *testing.T) {
	for tops, want := range map[[3]int32]string{{4, 4, 4}: "last", {2, 3, 5}: "4", {3, 2, 5}: "4", {5, 2, 4}: "last"} {
		f := fakeAgent{tops: tops}
		f.must(f.connect(t).RegisterStorage(t.Context()))
		f.want("promote 0", "demote "+want, "init 0")
	}
}

func TestACallFollowsItsStatusAndOnlyAMasterIsPromoted(t *testing.T) {
	var f fakeAgent
	f.status.Run = &levels.RunView{Sequence: levels.Init}
	a := f.connect(t)
	a.handle(t.Context(), CallPromote, dbusapi.Invocation{Sequence: levels.Init, Info: levels.Info{Role: levels.RoleVice}})
	f.want("done 0")
	a.handle(t.Context(), CallPromote, dbusapi.Invocation{Sequence: levels.Init, Info: levels.Info{Role: levels.RoleMaster}})
	f.want("status", "call 1")
	a.handle(t.Context(), CallDemote, dbusapi.Invocation{Sequence: levels.Init})
	f.want("status", "call 3")
}

func TestOnlyFailHoldsAnInit(t *testing.T) {
	var f fakeAgent
	a := f.connect(t)
	a.Done(t.Context(), dbusapi.Invocation{Sequence: levels.Promote}, "")
	a.Done(t.Context(), dbusapi.Invocation{Sequence: levels.Promote}, "no disk")
	a.Done(t.Context(), dbusapi.Invocation{Sequence: levels.Init}, "no disk")
	a.Fail(t.Context(), dbusapi.Invocation{Sequence: levels.Init}, "no disk")
	f.want("done 0", "done -1 no disk", "done 0", "done -1 no disk")
}

func TestOnlyAHeldRunIsContinued(t *testing.T) {
	held := &levels.RunView{Sequence: levels.Init, Phase: levels.PhaseHeld}
	for run, want := range map[*levels.RunView][]string{held: {"status", "retry init"}, {Sequence: levels.Init}: {"status"}} {
		var f fakeAgent
		f.status.Run = run
		f.connect(t).Continue(t.Context())
		f.want(want...)
	}
}

func TestTheSetIsReadAndChangedThroughTheMaster(t *testing.T) {
	for members, want := range map[string]bool{"n1 n2": true, "n2": false, "": false} {
		f := fakeAgent{members: strings.Fields(members)}
		a := f.connect(t)
		a.refresh(t.Context())
		if got, err := a.IsInSync(t.Context()); got != want || err != nil {
			t.Errorf("%q: got %t, %v", members, got, err)
		}
		f.must(errors.Join(a.AddInSync(t.Context(), 7, "n2"), a.RemoveInSync(t.Context(), 8, "n2", "n3")))
		f.want("status", "add db 7 [n2]", "remove db 8 [n2 n3]")
	}
}

func TestANewSetIsComparedWithTheOtherGroups(t *testing.T) {
	var f fakeAgent
	f.status.Term = 7
	f.status.Groups = []levels.GroupView{{Name: "silent"}}
	err := CreateSet(t.Context(), f.connect(t).client, &f.status, "db")
	f.want("add db 7 []")
	if err == nil || !strings.Contains(err.Error(), "whether the group silent has db") {
		t.Errorf("got %v", err)
	}
}

func TestOnlyChangesOfAReportAreSent(t *testing.T) {
	var f fakeAgent
	a := f.connect(t)
	rows := []levels.ReplicaReport{{Node: "n1"}}
	reports := []Report{
		{Replicas: rows},
		{Replicas: rows, Problem: "no disk"},
		{Replicas: rows, Problem: "no disk"},
		{SetAside: []levels.SetAside{{Path: "old"}}},
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	changed := make(chan struct{})
	close(changed)
	a.Publish(ctx, func() (r Report) {
		if len(reports) == 0 {
			cancel()

			return Report{SetAside: []levels.SetAside{{Path: "old"}}}
		}
		r = reports[0]
		reports = reports[1:]

		return r
	}, changed)
	f.want("replicas 1", "health false no disk", "health true", "replicas 0", "aside 1")
	a.WithdrawReport(ctx, time.Minute)
	f.want("replicas 0", "aside 0")
}
