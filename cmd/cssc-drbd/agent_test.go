package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/godbus/dbus/v5"
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/integration/privatebus"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

const testTerm = 7

// fakeAgent answers on a private bus. It records the requests that change something, among the commands of its node.
type fakeAgent struct {
	conn  *dbus.Conn
	calls string
	// recorded has room for one signal.
	recorded chan struct{}

	mutex  sync.Mutex
	status levels.Status
	// sets are the next answers to GetInSync. The last one stays.
	sets    []string
	refused string
	// registered is the connection that gets the calls.
	registered string
	// later has changes of the status, of which each request for it applies one.
	later []func(*levels.Status)
	// answer is the text of the last answer to a call, and reports has the states of each report of replicas.
	answer  string
	reports chan string
	syncs   int
}

// newCluster returns a node with an agent. members is the in-sync set, like "n1 n2".
func newCluster(t *testing.T, master levels.NodeID, members string) *node {
	t.Helper()
	bus := privatebus.Start(t, privatebus.Open)
	n := newNode(t)
	t.Setenv("DBUS_SYSTEM_BUS_ADDRESS", bus.Address())
	a := &fakeAgent{conn: bus.Connect(t), calls: rootDir + "/calls", recorded: make(chan struct{}, 1), sets: []string{members}}
	a.status = statusOf(master, members)
	a.reports = make(chan string, 100)
	n.agent = a
	n.must(a.conn.ExportMethodTable(a.methods(), dbusapi.RootPath, dbusapi.ManagerInterface))
	_, err := a.conn.RequestName(names.Bus, 0)
	n.must(err)

	return n
}

func statusOf(master levels.NodeID, members string) levels.Status {
	var status levels.Status
	status.Node = "n1"
	status.State = levels.StateUp
	status.Master = master
	status.MasterReady = master != ""
	status.Term = testTerm
	if master == "n1" {
		status.Role = levels.RoleMaster
	}
	view := levels.ReplicationView{Component: "drbd-data", HasSet: true}
	for i, name := range []levels.NodeID{"n1", "n2"} {
		status.Nodes = append(status.Nodes, levels.NodeView{Node: name, Eligible: true, Alive: true, Address: fmt.Sprint("127.0.0.", i+1)})
		report := levels.ReplicaReport{Node: name, State: "secondary"}
		if name == master {
			report.State = primaryState
		}
		view.Replicas = append(view.Replicas, levels.ReplicaView{ReplicaReport: report, InSync: strings.Contains(members, string(name))})
	}
	status.Replication = []levels.ReplicationView{view}

	return status
}

func (a *fakeAgent) change(work func()) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	work()
}

// changed returns a change of the status for a table.
func changed(change func(*levels.Status)) func(*node) {
	return func(n *node) { n.agent.change(func() { change(&n.agent.status) }) }
}

// showInSync ends the wait of a command. The master's answers stay as they are.
func showInSync(status *levels.Status) { status.Replication[0].Replicas[0].InSync = true }

func (a *fakeAgent) methods() map[string]any {
	type failure = *dbus.Error

	return map[string]any{
		"GetStatus": a.getStatus,
		"GetInSync": a.getInSync,
		"GetConfig": func(string) (dbus.Variant, failure) { return dbus.MakeVariant(int32(3)), nil },
		"AddInSync": func(component string, term uint64, nodes []string, _ uint64) ([]string, failure) {
			return nil, a.record("AddInSync", component, term, nodes)
		},
		"RemoveInSync": func(component string, term uint64, nodes []string, _ uint64) ([]string, failure) {
			return nil, a.record("RemoveInSync", component, term, nodes)
		},
		"DeleteInSync": func(component string, term, _ uint64) failure { return a.record("DeleteInSync", component, term) },
		"Reload":       func(uint64) failure { return a.record("Reload") },
		"Retry":        func(sequence string, _ uint64) failure { return a.record("Retry", sequence) },
		"Done": func(_ uint64, status int32, text string) failure {
			a.change(func() { a.answer = text })

			return a.record(map[bool]string{true: "Done", false: "Failed"}[status == dbusapi.StatusDone])
		},
		"Sync": func(uint64) failure {
			a.change(func() { a.syncs++ })

			return nil
		},
		"ReportReplicas":        a.reportReplicas,
		"SubscribeCancellation": func(uint64) failure { return nil },
		"RegisterCallback": func(from dbus.Sender, _, sequence string, level int32, _ map[string]dbus.Variant) (dbus.ObjectPath, failure) {
			a.change(func() { a.registered = string(from) })

			return dbus.ObjectPath("/" + sequence), a.record("Register", sequence, levels.Level(level))
		},
	}
}

func (a *fakeAgent) getStatus(uint64) (string, *dbus.Error) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if len(a.later) > 0 {
		a.later[0](&a.status)
		a.later = a.later[1:]
	}
	text, err := json.Marshal(a.status.Document())
	if err != nil {
		return "", dbus.MakeFailedError(err)
	}

	return string(text), nil
}

func (a *fakeAgent) getInSync(string, uint64) ([]string, *dbus.Error) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	members := strings.Fields(a.sets[0])
	if len(a.sets) > 1 {
		a.sets = a.sets[1:]
	}

	return members, a.refusal("GetInSync")
}

type replicaRow struct {
	Node            string
	Lag             int64
	State, Obstacle string
}

func (a *fakeAgent) reportReplicas(component string, rows []replicaRow, _ uint64) *dbus.Error {
	for _, row := range rows {
		component += " " + row.Node + ":" + row.State
	}
	select {
	case a.reports <- component:
	default:
	}

	return nil
}

func (a *fakeAgent) refusal(method string) *dbus.Error {
	if method == a.refused {
		return dbus.MakeFailedError(errors.New("it is broken"))
	}

	return nil
}

func (a *fakeAgent) record(method string, arguments ...any) *dbus.Error {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	defer async.Wake(a.recorded)
	file, err := os.OpenFile(a.calls, os.O_WRONLY|os.O_APPEND|os.O_CREATE, privateMode)
	if err == nil {
		_, err = fmt.Fprintln(file, slices.Concat([]any{"agent", method}, arguments)...)
		err = errors.Join(err, file.Close())
	}
	if err != nil {
		return dbus.MakeFailedError(err)
	}

	return a.refusal(method)
}

// promote sends the call of a promotion.
func (a *fakeAgent) promote() error {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	info := map[string]dbus.Variant{"role": dbus.MakeVariant(levels.RoleMaster.String()), "term": dbus.MakeVariant(uint64(testTerm))}
	body := []any{uint64(1), dbus.ObjectPath("/promote"), "drbd-data", "promote", int32(0), uint64(0), info}
	headers := map[dbus.HeaderField]dbus.Variant{
		dbus.FieldDestination: dbus.MakeVariant(a.registered), dbus.FieldPath: dbus.MakeVariant(dbus.ObjectPath(dbusapi.RootPath)),
		dbus.FieldInterface: dbus.MakeVariant(dbusapi.ManagerInterface), dbus.FieldMember: dbus.MakeVariant("Callback"),
		dbus.FieldSignature: dbus.MakeVariant(dbus.SignatureOf(body...)),
	}

	return a.conn.Send(&dbus.Message{Type: dbus.TypeSignal, Headers: headers, Body: body}, nil).Err
}

// run runs a command, also without root, and returns what it has said. The paths in its line are those inside the node.
func (n *node) run(command *cobra.Command, line string) (string, error) {
	var said strings.Builder
	command.SetArgs(strings.Fields(strings.ReplaceAll(line, " /", " "+rootDir+"/")))
	command.SetOut(&said)
	command.SetErr(&said)
	command.SilenceErrors = true
	command.SilenceUsage = true
	err := command.ExecuteContext(n.t.Context())

	return said.String(), err
}
