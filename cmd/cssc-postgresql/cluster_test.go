package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/godbus/dbus/v5"
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/integration/privatebus"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// systemctlScript answers from files: one for each unit with a state, and one for the command that fails.
	systemctlScript = `verb=$1
case $verb in
is-*) for unit; do test ! -e "$0.$verb.$unit" || exit 0; done; exit 3;;
list-unit-files) test ! -e "$0.units" || cat "$0.units";;
*) test ! -e "$0.fails.$*" || { echo refused >&2; exit 1; };;
esac`
	versionScript = `test "$1" != --version || { echo 'postgres (PostgreSQL) 17.2'; exit; }` + "\n"

	debianService = "postgresql@17-main.service"
	bothUnits     = mainUnit + " " + spareUnit
	writtenBy     = "# Written by cssc-postgresql(8).\n"
)

// fakeAgent answers on a private bus. It records the requests that change something among the calls of systemctl.
type fakeAgent struct {
	conn  *dbus.Conn
	calls string

	mutex  sync.Mutex
	status levels.Status
	// next has a change for each of the next reads of the status.
	next    []func(*levels.Status)
	members []string
	// refused is a request that fails, and busySyncs the number of those to Sync that meet a sequence.
	refused   string
	busySyncs int
	// reports has the last one of each kind, and registered is the connection that gets the calls.
	reports    map[string]string
	registered string
}

// clusterNode is a node with Debian's layout, and with the agent of its group.
type clusterNode struct {
	*testNode
	*fakeAgent

	bus *privatebus.Bus
}

// asDebian gives the node the files and the running unit of a package.
func asDebian(n *testNode) {
	n.ConfigFile = debianDirectory + "/17/main/postgresql.conf"
	n.SSLMode = sslRequire
	n.touch(n.ConfigFile)
	n.program("systemctl", systemctlScript)
	n.program("postgres", versionScript+settingScript)
	n.program("busctl", `if test -e "$0.$6"; then read -r data <"$0.$6"; else data='[]'; fi; echo "{\"data\":$data}"`)
	n.set("data_directory", n.DataDirectory)
	n.set("port", "5432")
	n.set("ssl", "on")
	n.markUnit("is-active", debianService)
}

func (n *testNode) markUnit(state, unit string) {
	n.touch(n.BinDirectory + "/systemctl." + state + "." + unit)
}

// steps returns what systemctl and the agents were asked to change.
func (n *testNode) steps() []string {
	return slices.DeleteFunc(lines(n.calls("systemctl")), func(line string) bool {
		return strings.HasPrefix(line, "is-") || strings.HasPrefix(line, "list-")
	})
}

// inCluster starts the agent of a group.
func (n *testNode) inCluster(group replicated.Group, master levels.NodeID, members ...levels.NodeID) *clusterNode {
	asDebian(n)
	n.Group = group
	c := &clusterNode{testNode: n, bus: privatebus.Start(n.t, privatebus.Open)}
	n.t.Setenv("DBUS_SYSTEM_BUS_ADDRESS", c.bus.Address())
	replace(n.t, &checkUnit, func(replicated.Group, string) error { return nil })
	replace(n.t, &admissionTimeout, 0)
	c.fakeAgent = c.startAgent(group, master, members...)

	return c
}

func (c *clusterNode) startAgent(group replicated.Group, master levels.NodeID, members ...levels.NodeID) *fakeAgent {
	a := &fakeAgent{conn: c.bus.Connect(c.t), calls: c.BinDirectory + "/systemctl.calls", reports: map[string]string{}}
	a.status = *newSetup(master, members...).status
	a.status.Group = string(group)
	a.status.State = levels.StateUp
	a.status.Term = 4
	a.status.MasterReady = true
	a.status.Qualified = true
	a.status.Replication[0].Replicas = nil
	for index, node := range []levels.NodeID{"n1", "n2", "n3"} {
		address := fmt.Sprint(c.root, "/", node)
		a.status.Nodes = append(a.status.Nodes,
			levels.NodeView{Node: node, Eligible: true, Self: index == 0, Address: address, ResolvedIP: fmt.Sprint("127.0.0.", index+1)})
		report := levels.ReplicaReport{Node: node, State: map[bool]string{true: "primary", false: "streaming"}[node == master]}
		view := levels.ReplicaView{ReplicaReport: report, InSync: slices.Contains(members, node)}
		a.status.Replication[0].Replicas = append(a.status.Replication[0].Replicas, view)
	}
	a.mutex.Lock() // the handlers must see these values
	defer a.mutex.Unlock()
	c.must(a.conn.ExportMethodTable(a.methods(), dbusapi.RootPath, dbusapi.ManagerInterface))
	_, err := a.conn.RequestName(names.BusOf(string(group)), 0)
	c.must(err)

	return a
}

func (a *fakeAgent) change(work func()) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	work()
}

// show changes the status, once for each of the next reads.
func (a *fakeAgent) show(changes ...func(*levels.Status)) { a.change(func() { a.next = changes }) }

func unchanged(*levels.Status) {}

func ownReplica(status *levels.Status) *levels.ReplicaView { return &status.Replication[0].Replicas[0] }

// refuse makes one of the steps fail.
func (c *clusterNode) refuse(step string) {
	c.change(func() { c.refused = step })
	c.touch(c.BinDirectory + "/systemctl.fails." + step)
}

func (a *fakeAgent) methods() map[string]any {
	type failure = *dbus.Error
	type replicaRow struct {
		Node            string
		Lag             int64
		State, Obstacle string
	}
	type asideRow struct {
		Path, Reason string
		Bytes        int64
		IsOld        bool
	}

	return map[string]any{
		"GetStatus": a.getStatus,
		"GetInSync": func(string, uint64) (members []string, _ failure) {
			a.change(func() { members = a.members })

			return members, nil
		},
		"GetConfig": func(string) (dbus.Variant, failure) { return dbus.MakeVariant(int32(3)), nil },
		"AddInSync": func(name string, term uint64, nodes []string, _ uint64) ([]string, failure) {
			return nil, a.note("AddInSync", name, term, nodes)
		},
		"RemoveInSync": func(name string, term uint64, nodes []string, _ uint64) ([]string, failure) {
			return nil, a.note("RemoveInSync", name, term, nodes)
		},
		"DeleteInSync":          func(name string, term, _ uint64) failure { return a.note("DeleteInSync", name, term) },
		"Reload":                func(uint64) failure { return a.note("Reload") },
		"Sync":                  func(uint64) failure { return a.note("Sync") },
		"Done":                  func(tag uint64, _ int32, text string) failure { return a.keep(fmt.Sprint("answer ", tag), text+".") },
		"SubscribeCancellation": func(uint64) failure { return nil },
		"RegisterCallback": func(from dbus.Sender, name, sequence string, level int32, _ map[string]dbus.Variant) (dbus.ObjectPath, failure) {
			a.change(func() { a.registered = string(from) })

			return dbus.ObjectPath(fmt.Sprint("/", strings.ReplaceAll(sequence, "-", ""), level)), a.note("Register", name, sequence, level)
		},
		"ReportHealth":   func(_ string, _ bool, reason string) failure { return a.keep("health", reason) },
		"ReportReplicas": func(_ string, rows []replicaRow, _ uint64) failure { return a.keep("replicas", rows) },
		"ReportSetAside": func(_ string, rows []asideRow, _ uint64) failure { return a.keep("aside", rows) },
		"ReportStandby":  func(_ string, _, flags uint64) failure { return a.keep("standby", flags) },
	}
}

func (a *fakeAgent) getStatus(uint64) (string, *dbus.Error) {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	if len(a.next) > 0 {
		a.next[0](&a.status)
		a.next = a.next[1:]
	}
	text, err := json.Marshal(a.status.Document())
	if err != nil || a.status.Node == "" {
		return "", dbus.MakeFailedError(errors.New("no status"))
	}

	return string(text), nil
}

func (a *fakeAgent) keep(kind string, report any) *dbus.Error {
	a.change(func() { a.reports[kind] = fmt.Sprint(report) })

	return nil
}

func (a *fakeAgent) reported(kind string) (report string) {
	a.change(func() { report = a.reports[kind] })

	return report
}

func (a *fakeAgent) note(words ...any) *dbus.Error {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	step := strings.Join(lists.Map(words, func(word any) string { return fmt.Sprint(word) }), " ")
	file, err := os.OpenFile(a.calls, os.O_WRONLY|os.O_APPEND|os.O_CREATE, privateMode)
	if err == nil {
		_, err = fmt.Fprintln(file, step)
		err = errors.Join(err, file.Close())
	}
	switch {
	case err != nil || step == a.refused:
		return dbus.MakeFailedError(errors.Join(errors.New("refused"), err))
	case step == "Sync" && a.busySyncs > 0:
		a.busySyncs--

		return dbus.NewError(names.ErrorPrefix+"Busy", []any{"busy"})
	default:
		return nil
	}
}

// invoke sends a callback to the master of term 4.
func (a *fakeAgent) invoke(tag uint64, sequence string, level int32) error {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	a.status.Run = &levels.RunView{Sequence: map[string]levels.Sequence{"promote": levels.Promote, "demote": levels.Demote}[sequence]}
	info := map[string]dbus.Variant{"role": dbus.MakeVariant(levels.RoleMaster.String()), "term": dbus.MakeVariant(uint64(4))}
	body := []any{tag, dbus.ObjectPath(fmt.Sprint("/", sequence, level)), component, sequence, level, uint64(0), info}
	headers := map[dbus.HeaderField]dbus.Variant{
		dbus.FieldDestination: dbus.MakeVariant(a.registered), dbus.FieldPath: dbus.MakeVariant(dbus.ObjectPath(dbusapi.RootPath)),
		dbus.FieldInterface: dbus.MakeVariant(dbusapi.ManagerInterface), dbus.FieldMember: dbus.MakeVariant("Callback"),
		dbus.FieldSignature: dbus.MakeVariant(dbus.SignatureOf(body...)),
	}

	return a.conn.Send(&dbus.Message{Type: dbus.TypeSignal, Headers: headers, Body: body}, nil).Err
}

// runCommand runs a command, also without root, and returns the lines that it has printed.
func (n *testNode) runCommand(command *cobra.Command, args ...string) ([]string, error) {
	ctx, cancel := context.WithTimeout(n.t.Context(), patience)
	defer cancel()
	var said strings.Builder
	command.SetArgs(append([]string{}, args...))
	command.SetOut(&said)
	command.SilenceErrors = true
	command.SilenceUsage = true
	err := command.ExecuteContext(ctx)

	return lines(said.String()), err
}

func (n *testNode) mustRun(command *cobra.Command, args ...string) []string {
	n.t.Helper()
	said, err := n.runCommand(command, args...)
	n.must(err)

	return said
}

func (n *testNode) token() string {
	text, err := (&token{n.shared, n.password}).encode()
	n.must(err)

	return text
}

func withConfig(n *testNode) { n.must(saveConfig(n.config, n.password)) }

// expectSaved compares the saved configuration with that of the node.
func (n *testNode) expectSaved() {
	n.t.Helper()
	saved, password, err := loadConfig()
	n.expect("the saved configuration", []any{saved, password, err}, []any{n.config, n.password, nil})
}
