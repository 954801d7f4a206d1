package agent

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// requestOn requests an operation on another node.
func (c *cluster) requestOn(asker, node levels.NodeID, operation machine.OperationRequested) (levels.OperationID, error) {
	c.t.Helper()
	operation.By = "uid 0"
	id, _, err := c.nodes[asker].agent.OperationOn(c.t.Context(), node, operation)

	return id, err
}

// requireDoneOn requests an operation on another node and requires that it is done.
func (c *cluster) requireDoneOn(asker, node levels.NodeID, operation machine.OperationRequested) levels.OperationView {
	c.t.Helper()
	id, err := c.requestOn(asker, node, operation)
	if err != nil {
		c.t.Fatalf("%s of %s asked on %s: %v", operation.Kind, node, asker, err)
	}

	return c.ends(asker, id, levels.ResultDone)
}

func (c *cluster) ends(asker levels.NodeID, id levels.OperationID, want levels.OperationResult) levels.OperationView {
	c.t.Helper()
	var view levels.OperationView
	c.nodes[asker].waitStatus("the operation ends on "+string(asker), func(s *levels.Status) bool {
		at := slices.IndexFunc(s.Operations, func(o levels.OperationView) bool { return o.ID == id })
		if at >= 0 {
			view = s.Operations[at]
		}

		return at >= 0 && view.Result != levels.ResultRunning
	})
	if view.Result != want {
		c.t.Errorf("operation %d ended %s (%s), want %s", id, view.Result, view.Error, want)
	}

	return view
}

// operationNotices are the operation signals of one node.
func (c *cluster) operationNotices(node levels.NodeID) string {
	var told []string
	c.nodes[node].set(func() {
		for _, notice := range c.nodes[node].notices {
			switch notice := notice.(type) {
			case machine.ReportOperationStarted:
				told = append(told, "new "+notice.Operation.Kind.String()+" on "+string(notice.Operation.Node))
			case machine.ReportOperationFinished:
				told = append(told, notice.Operation.Result.String()+" "+notice.Operation.Kind.String())
			}
		}
	})

	return strings.Join(told, ", ")
}

// TestOperationsOnOtherNodes checks that lock, unlock, switchover and shutdown work from another node, and that both
// nodes show who has requested them.
func TestOperationsOnOtherNodes(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		locked := c.requireDoneOn("n3", "n2", machine.OperationRequested{Kind: levels.OperationDisqualify, Reason: "repair"})
		if locked.Node != "n2" || locked.By != "uid 0" || locked.Reason != "repair" || locked.ID < remoteBase {
			t.Errorf("the asker shows %+v", locked)
		}
		c.waitRole("n2", levels.RoleOffline)
		there := c.nodes["n2"].agent.Status().Operations
		if len(there) != 1 || there[0].By != "uid 0 on n3" || there[0].Reason != "repair" || there[0].ID != 1 {
			t.Errorf("the node itself shows %+v", there)
		}
		c.requireDoneOn("n3", "n2", machine.OperationRequested{Kind: levels.OperationQualify})
		c.waitRole("n2", levels.RoleSpare)

		moved := c.requireDoneOn("n2", "", machine.OperationRequested{Kind: levels.OperationSwitchover, To: "n2"})
		if moved.Node != "n1" || moved.To != "n2" {
			t.Errorf("the switchover ran on %s to %s, want on n1 to n2", moved.Node, moved.To)
		}
		c.waitRole("n2", levels.RoleMaster)

		c.requireDoneOn("n3", "n1", machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModePoweroff})
		for range 100 { // the other voters must be able to elect a master first
			if time.Sleep(10 * time.Millisecond); len(c.nodes["n1"].endings) > 0 {
				break
			}
		}
		if ended := c.nodes["n1"].endings; !slices.Equal(ended, []levels.Mode{levels.ModePoweroff}) {
			t.Errorf("n1 ended %v, want powered off", ended)
		}
		want := "new disqualify on n2, done disqualify, new qualify on n2, done qualify, new shutdown on n1, done shutdown"
		if got := c.operationNotices("n3"); got != want {
			t.Errorf("n3 told its bus %q, want %q", got, want)
		}
		if ids := c.nodes["n3"].agent.Status().Operations; !slices.IsSortedFunc(ids, func(a, b levels.OperationView) int { return int(a.ID) - int(b.ID) }) {
			t.Errorf("the numbers do not rise: %+v", ids)
		}
	})
}

// TestRemoteErrorsKeepTheirType checks that a refusal of another node has the same error type here, and that no
// operation is shown.
func TestRemoteErrorsKeepTheirType(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.nodes["n2"].set(func() {
			c.nodes["n2"].config.Security.RemoteOperations = []levels.OperationKind{levels.OperationQualify}
		})
		c.waitFormed()
		if err := c.nodes["n2"].agent.Reload(c.t.Context()); err != nil {
			t.Fatal(err)
		}
		refuses := func(node levels.NodeID, operation machine.OperationRequested, want error, part string) {
			t.Helper()
			_, err := c.requestOn("n3", node, operation)
			if !errors.Is(err, want) || !strings.Contains(err.Error(), part) {
				t.Errorf("%s of %s = %v, want %v with %q", operation.Kind, node, err, want, part)
			}
		}
		refuses("n2", machine.OperationRequested{Kind: levels.OperationDisqualify}, levels.ErrRefused, "n2: refused: disqualify is not what other nodes may ask of this one; see security.remote_operations")
		refuses("n2", machine.OperationRequested{Kind: levels.OperationQualify}, levels.ErrRefused, "n2: qualify: refused: the node is not locked")
		refuses("n1", machine.OperationRequested{Kind: levels.OperationSwitchover, Mode: levels.ModeHalt}, levels.ErrInvalid, "mode")
		refuses("n1", machine.OperationRequested{Kind: levels.OperationShutdown, CallbacksOnly: true}, levels.ErrInvalid, "callbacks-only")
		refuses("n22", machine.OperationRequested{Kind: levels.OperationShutdown}, levels.ErrNoSuchNode, `"n22"; did you mean "n2"?`)
		c.nodes["n1"].register(":1.5", &component{name: "slow", takes: time.Minute}, "demote:0")
		if _, err := c.requestOn("n3", "n1", machine.OperationRequested{Kind: levels.OperationDisqualify}); err != nil {
			t.Fatal(err)
		}
		refuses("n1", machine.OperationRequested{Kind: levels.OperationDisqualify}, levels.ErrOperationInProgress, "disqualify by uid 0 on n3")
		c.nodes["n3"].agent.WaitPublished(c.t.Context())
		if shown := c.nodes["n3"].agent.Status().Operations; len(shown) != 1 {
			t.Errorf("n3 shows %+v, want the one that was begun", shown)
		}
		if _, plan, err := c.nodes["n3"].agent.OperationOn(c.t.Context(), "n2", machine.OperationRequested{Kind: levels.OperationQualify, DryRun: true}); !errors.Is(err, levels.ErrRefused) {
			t.Errorf("the plan of what is refused = %q, %v", plan, err)
		}
	})
}

// TestPlansOfOtherNodes checks that a dry run returns the steps of the other node.
func TestPlansOfOtherNodes(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		ask := machine.OperationRequested{Kind: levels.OperationShutdown, DryRun: true}
		id, plan, err := c.nodes["n3"].agent.OperationOn(c.t.Context(), "n1", ask)
		_, want, _ := c.nodes["n1"].agent.Operation(c.t.Context(), ask)
		if err != nil || id != 0 || len(plan) == 0 || !slices.Equal(plan, want) {
			t.Errorf("plan = %d, %q, %v, want %q", id, plan, err, want)
		}
	})
}

// TestLostResponsesStartNothingTwice loses two responses. The repeated request must not start a second operation.
func TestLostResponsesStartNothingTwice(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.network.mu.Lock()
		c.network.lose = 2
		c.network.mu.Unlock()
		c.requireDoneOn("n3", "n2", machine.OperationRequested{Kind: levels.OperationDisqualify})
		if there := c.nodes["n2"].agent.Status().Operations; len(there) != 1 {
			t.Errorf("n2 shows %+v, want one operation", there)
		}
	})
}

// TestUnreachableNodes checks that the error names the node and says whether the operation may have started.
func TestUnreachableNodes(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.killAgent("n2")
		if _, err := c.requestOn("n3", "n2", machine.OperationRequested{Kind: levels.OperationDisqualify}); !errors.Is(err, levels.ErrUnreachable) ||
			!strings.Contains(err.Error(), "disqualify on n2: nothing was asked of it") {
			t.Errorf("a dead node = %v", err)
		}
		c.nodes["n3"].waitStatus("n3 misses n2", func(s *levels.Status) bool { return !s.Nodes[1].MayAnswer() })
		if _, err := c.nodes["n3"].agent.NodeStatus(c.t.Context(), "n2"); !errors.Is(err, levels.ErrUnreachable) {
			t.Errorf("the status of a dead node = %v", err)
		}
		c.lives["n2"] = c.nodes["n2"].startAgent()
		c.waitRole("n2", levels.RoleVice)
		c.network.mu.Lock()
		c.network.lose = 3
		c.network.mu.Unlock()
		if _, err := c.requestOn("n3", "n2", machine.OperationRequested{Kind: levels.OperationDisqualify}); !errors.Is(err, context.DeadlineExceeded) ||
			!strings.Contains(err.Error(), "it does not answer and may have begun") {
			t.Errorf("a node that does not answer = %v", err)
		}
	})
}

// TestRemoteOperationWithTargetFailure checks that an operation fails if its node loses power or boots again, and
// continues if only the agent there restarts.
func TestRemoteOperationWithTargetFailure(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.nodes["n1"].register(":1.5", &component{name: "slow", takes: time.Minute}, "demote:1")
		begin := func() levels.OperationID {
			t.Helper()
			id, err := c.requestOn("n3", "n1", machine.OperationRequested{Kind: levels.OperationDisqualify})
			if err != nil {
				t.Fatal(err)
			}
			c.nodes["n3"].waitStatus("the step is seen on n3", func(s *levels.Status) bool {
				return slices.ContainsFunc(s.Operations, func(o levels.OperationView) bool { return o.ID == id && o.Step == "demote level 1" })
			})

			return id
		}
		id := begin()
		c.killAgent("n1")
		time.Sleep(time.Second)
		c.lives["n1"] = c.nodes["n1"].startAgent()
		c.ends("n3", id, levels.ResultDone)
		c.waitRole("n1", levels.RoleOffline)
		c.requireDoneOn("n3", "n1", machine.OperationRequested{Kind: levels.OperationQualify})
		c.requireDoneOn("n3", "", machine.OperationRequested{Kind: levels.OperationSwitchover, To: "n1"})
		c.waitRole("n1", levels.RoleMaster)

		id = begin()
		c.killAgent("n1")
		c.nodes["n1"].set(func() { clear(c.nodes["n1"].active) })
		begun := time.Now()
		view := c.ends("n3", id, levels.ResultFailed)
		if took := time.Since(begun); took > lostAfter+5*time.Second || !strings.HasPrefix(view.Error, "n1 was lost while it did this: demote level 1; what it did so far stays") {
			t.Errorf("after %v: %q", took, view.Error)
		}
	})
}

// TestShutdownOfAnotherNodeEnds checks that a shutdown is done when the node has left in order, and has failed if the
// node was lost before.
func TestShutdownOfAnotherNodeEnds(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.nodes["n2"].register(":1.5", &component{name: "slow", takes: 5 * time.Second}, "shut:last")
		id, err := c.requestOn("n1", "n2", machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(4 * time.Second)
		c.network.mu.Lock()
		c.network.lose = 10
		c.network.mu.Unlock()
		c.ends("n1", id, levels.ResultDone)
		c.nodes["n2"].waitStatus("n2 is down", func(s *levels.Status) bool { return s.State == levels.StateDown })
		c.network.mu.Lock()
		c.network.lose = 0
		c.network.mu.Unlock()

		c.nodes["n3"].register(":1.6", &component{name: "slow", takes: 5 * time.Second}, "shut:2")
		c.network.mu.Lock()
		c.network.stuck = map[levels.NodeID]levels.GossipState{"n3": {Node: "n3", State: levels.StateDown, Left: true}} // n1 has not learned that n3 is back
		c.network.mu.Unlock()
		id, err = c.requestOn("n1", "n3", machine.OperationRequested{Kind: levels.OperationShutdown})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		c.killAgent("n3")
		view := c.ends("n1", id, levels.ResultFailed)
		if !strings.Contains(view.Error, "n3 was lost while it did this: shut level 2") {
			t.Errorf("error %q", view.Error)
		}
	})
}

// TestRemoteOperationWithRequesterFailure checks that an operation continues if the requesting node fails. After a
// restart that node no longer shows it, and uses new numbers.
func TestRemoteOperationWithRequesterFailure(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.nodes["n1"].register(":1.5", &component{name: "slow", takes: 5 * time.Second}, "demote:1")
		first, err := c.requestOn("n3", "n1", machine.OperationRequested{Kind: levels.OperationDisqualify})
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Second)
		c.killAgent("n3")
		time.Sleep(300 * time.Millisecond)
		c.lives["n3"] = c.nodes["n3"].startAgent()
		c.waitRole("n1", levels.RoleOffline)
		status := c.waitRole("n3", levels.RoleVice)
		if len(status.Operations) != 0 {
			t.Errorf("n3 shows %+v after its restart", status.Operations)
		}
		second := c.requireDoneOn("n3", "n1", machine.OperationRequested{Kind: levels.OperationQualify})
		if second.ID <= first {
			t.Errorf("number %d after %d", second.ID, first)
		}
	})
}

// TestRemoteOperationWithRequesterLeaving checks that a node that leaves reports only that it no longer follows the
// operation.
func TestRemoteOperationWithRequesterLeaving(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.nodes["n1"].register(":1.5", &component{name: "slow", takes: 5 * time.Minute}, "demote:1")
		id, err := c.requestOn("n3", "n1", machine.OperationRequested{Kind: levels.OperationDisqualify})
		if err != nil {
			t.Fatal(err)
		}
		down := machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot, By: "test", Force: true}
		if _, _, err := c.nodes["n3"].agent.Operation(c.t.Context(), down); err != nil {
			t.Fatal(err)
		}
		if view := c.ends("n3", id, levels.ResultFailed); !strings.HasPrefix(view.Error, "this node is out of the cluster itself") {
			t.Errorf("error %q", view.Error)
		}
		c.nodes["n1"].waitStatus("n1 goes on", func(s *levels.Status) bool { return s.Operations[0].Result == levels.ResultRunning })
	})
}

// TestStatusAndHistoryOfAnotherNode checks that both come from that node, and that they are shortened if they are too
// long.
func TestStatusAndHistoryOfAnotherNode(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		text, err := c.nodes["n3"].agent.NodeStatus(c.t.Context(), "n2")
		var status levels.Status
		if err != nil || json.Unmarshal([]byte(text), &status) != nil || status.Node != "n2" || status.Role != levels.RoleVice {
			t.Errorf("status of n2 = %.200s, %v", text, err)
		}
		if read := time.Now().UnixMicro(); status.Clock == nil || status.Clock.CalendarUSec > read || read-status.Clock.CalendarUSec > 1e6 || status.Clock.Lease == 0 {
			t.Errorf("clocks of n2 = %+v, asked for at %d", status.Clock, read)
		}
		for _, node := range []levels.NodeID{"", "n3"} {
			if text, err := c.nodes["n3"].agent.NodeStatus(c.t.Context(), node); err != nil || !strings.Contains(text, `"node":"n3"`) {
				t.Errorf("status of %q = %.200s, %v", node, text, err)
			}
		}
		records, err := c.nodes["n3"].agent.NodeHistory(c.t.Context(), "n2", 1)
		own, _ := c.nodes["n2"].agent.History(c.t.Context(), 1)
		if err != nil || !slices.Equal(records, own) || len(own) != 1 {
			t.Errorf("history of n2 = %q, %v, want %q", records, err, own)
		}
		if _, err := c.nodes["n3"].agent.NodeHistory(c.t.Context(), "n7", 1); !errors.Is(err, levels.ErrNoSuchNode) {
			t.Errorf("history of nobody = %v", err)
		}
		long := strings.Repeat("c", 240)
		for i := range 1000 {
			id := levels.ClientID(":1." + strings.Repeat("9", 1+i/100) + string(rune('0'+i%10)))
			_, err := c.nodes["n2"].agent.Register(c.t.Context(), levels.Registration{
				Component: long + string(rune('a'+i%26)) + string(rune('a'+i/26%26)) + string(rune('a'+i/676)), Client: id, Position: at("shut:3"),
			})
			if err != nil && !errors.Is(err, levels.ErrBusy) {
				t.Fatal(err)
			}
		}
		text, err = c.nodes["n3"].agent.NodeStatus(c.t.Context(), "n2")
		if err != nil || len(text) > peer.ResponseLimit || !strings.Contains(text, "are left out") {
			t.Errorf("a long status = %d bytes, %v", len(text), err)
		}
	})
}

// TestUnknownRequestsAreRejectedWithReason sends an unknown method, an unknown field, another protocol version and
// invalid data.
func TestUnknownRequestsAreRejectedWithReason(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		way := c.nodes["n3"].agent.loop.Network()
		for question, part := range map[string]string{
			`{"version":1,"ask":"tea","body":{}}`:                                                                 `does not know the question "tea"`,
			`{"version":2,"ask":"status","body":{}}`:                                                              `does not know the question "status" (2)`,
			`{"version":1,"ask":"operation","body":{"kind":"shutdown","softly":1}}`:                               `unknown field \"softly\"`,
			`{"version":1,"ask":"operation","body":{"kind":"explode"}}`:                                           `explode`,
			`{"version":1,"ask":"operation","body":{"kind":"shutdown","by":"` + strings.Repeat("x", 5000) + `"}}`: `longer than 4096 bytes`,
			`{"version":1,"ask":"operation","body":{"kind":"shutdown","reason":"a\u0000b"}}`:                      `control characters`,
			`{"version":1,"ask":"status"}`:                                                                        `not understood`,
			`rubbish`:                                                                                             `cannot be read`,
		} {
			data, err := way.Call(c.t.Context(), "n2", []byte(question))
			if err != nil || !strings.Contains(string(data), part) && !strings.Contains(string(data), strings.ReplaceAll(part, `"`, `\"`)) {
				t.Errorf("%s is answered %s, %v, want %s", question, data, err, part)
			}
		}
		if status := c.waitRole("n2", levels.RoleVice); len(status.Operations) != 0 {
			t.Errorf("n2 did %+v", status.Operations)
		}
	})
}

type noHistory struct{ port.Store }

func (noHistory) HistoryDocuments(int) ([]string, error) { return nil, nil }

// FuzzPeerRequest checks that each request gets a valid response, and that a refusal is one line of text.
func FuzzPeerRequest(f *testing.F) {
	for _, text := range []string{
		`{"version":1,"ask":"operation","body":{"kind":"shutdown","by":"uid 0","key":"k","dry_run":true}}`,
		`{"version":1,"ask":"operation-state","body":{"id":1,"incarnation":"boot-1"}}`,
		`{"version":1,"ask":"history","body":{"limit":-1}}`, `{"version":1,"ask":"status","body":{}}`, `{}`, ``,
	} {
		f.Add([]byte(text))
	}
	l := New(Options{Incarnation: "boot-1", Version: "test", Ports: Ports{Store: noHistory{}, Clock: BootClock, LeaseClock: NewLeaseClock()}}).loop
	l.Shared.Config.Store(&config.Config{})
	l.Shared.Status.Store(&levels.Status{})
	f.Fuzz(func(t *testing.T, data []byte) {
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		answer := l.Peers.Answer(ctx, port.PeerRequest{From: "n2", Data: data})
		_, err := peer.DecodeResponse[json.RawMessage]("n1", answer)
		if err != nil && (!peer.IsAnswer(err) || strings.ContainsFunc(err.Error(), unicode.IsControl)) {
			t.Errorf("%q is answered %q: %v", data, answer, err)
		}
	})
}

// Goal: a node that follows an operation here is not told that the agent does not know it, only because the agent has
// just started.
// Method: the request arrives before the first status is published.
func TestStateBeforeTheFirstStatusIsUnknown(t *testing.T) {
	t.Parallel()
	ctx, stop := context.WithCancel(t.Context())
	stop()
	l := New(Options{}).loop
	l.Shared.Config.Store(&config.Config{})
	data := l.Peers.Answer(ctx, port.PeerRequest{From: "n2", Data: []byte(`{"version":1,"ask":"operation-state","body":{"id":1}}`)})
	if answer, err := peer.DecodeResponse[json.RawMessage]("n1", data); !errors.Is(err, levels.ErrTryAgain) {
		t.Errorf("state = %v, %v, want ErrTryAgain", answer, err)
	}
}
