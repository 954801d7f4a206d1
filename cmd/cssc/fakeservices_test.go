package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/levels"
)

// StartService records the request.
func (f *fakeAgent) StartService(_ context.Context, asked levels.ServiceRequest) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.refuse != nil {
		return f.refuse
	}
	verb := map[bool]string{false: "start:", true: "restart:"}[asked.Restart]
	f.starts = append(f.starts, verb+asked.Unit+"@"+string(asked.Node)+cli.Optional(":", asked.Reason))
	defer delete(f.startErrors, asked.Node)

	return f.startErrors[asked.Node]
}

// markStopped marks the services whose entry in the agreed text has the key stopped.
func (f *fakeAgent) markStopped(services []levels.ServiceView) {
	if len(f.config.history.Entries) == 0 {
		return
	}
	for entry := range strings.SplitSeq(f.config.history.Entries[0].Text, "[[") {
		for i := range services {
			if s := &services[i]; strings.Contains(entry, `"`+s.Unit+`"`) && strings.Contains(entry, "stopped = true") {
				s.State, s.Wanted, s.KeptStopped = levels.ServiceStopped, false, true
			}
		}
	}
}

// addExiting adds the unit of "starts exits UNIT", which runs in the first status of the master and has failed in the later ones.
func (f *fakeAgent) addExiting(status *levels.Status) {
	if f.exiting != nil && status.Node == status.Master {
		status.Services = append(status.Services, *f.exiting)
		f.exiting.State = levels.ServiceFailed
	}
}

// scriptStarts is "starts fail NODE" or "starts busy NODE", which decide the next request there, or "starts were [REQUEST…]", which
// compares the requests since its last use. After "starts frozen NODE", that node counts as alive and does not answer.
func scriptStarts(ts *testscript.TestScript, _ bool, args []string) {
	f := scriptEnvOf(ts).agent
	f.mu.Lock()
	defer f.mu.Unlock()
	switch args[0] {
	case "fail":
		f.startErrors = map[levels.NodeID]error{levels.NodeID(args[1]): errors.New("it has not started again: exit status 1")}
	case "exits":
		f.exiting = &levels.ServiceView{Name: args[1], Unit: args[1], State: levels.ServiceRunning, Wanted: true, Target: levels.ReadyTarget()}
	case "busy":
		f.startErrors = map[levels.NodeID]error{levels.NodeID(args[1]): fmt.Errorf("%w: it is starting units", levels.ErrBusy)}
	case "frozen":
		f.status.Nodes[slices.IndexFunc(f.status.Nodes, func(n levels.NodeView) bool { return string(n.Node) == args[1] })].Version = clitest.UnreachableVersion
	case "were":
		if got, want := strings.Join(f.starts, " "), strings.Join(args[1:], " "); got != want {
			ts.Fatalf("the requests were %q, want %q", got, want)
		}
		f.starts = nil
	default:
		ts.Fatalf("starts %s?", args[0])
	}
}
