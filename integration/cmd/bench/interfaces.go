package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/levels"
)

// workload is a size of a cluster. The largest has the limits of services and checks, and nearly that of registrations.
type workload struct{ services, checks, addresses, callbacks int }

func workloads() []workload { return []workload{{3, 1, 1, 10}, {25, 6, 10, 100}, {256, 62, 100, 1000}} }

// interfaceCase is a script for the master. $CALLBACKS is that of the workload. One that changes the cluster runs once.
type interfaceCase struct {
	name, script string
	isChange     bool
}

func interfaceCases() []interfaceCase {
	const bus = "busctl call org.cssc.Agent1 /org/cssc/Agent1 org.cssc.Agent1.Manager "
	const python = "python3 -c 'import cssc, sys\nwith cssc.Client() as c:\n"

	return []interfaceCase{
		{"apply --dry-run", "cssc apply /run/next.toml --dry-run", true},
		{"apply", "cssc apply /run/next.toml --yes", true},
		{name: "status", script: "cssc status"},
		{name: "status --json", script: "cssc status --json"},
		{name: "explain", script: "cssc explain"},
		{name: "doctor", script: "cssc doctor || true"},
		{name: "log", script: "cssc log"},
		{name: "D-Bus and Cockpit: GetStatus", script: bus + "GetStatus t 0"},
		{name: "metrics", script: "probe get http://127.0.0.1:7947/metrics | grep cssc_"},
		{name: "Python: status", script: python + " c.status()'"},
		{name: "Python: register", script: python + ` for i in range(int(sys.argv[1])): c.register(f"c{i}", "shut", 1, print)' $CALLBACKS`},
		{name: "C: register", script: "LD_LIBRARY_PATH=/opt /opt/register $CALLBACKS"},
		{name: "Go: register", script: "bench register $CALLBACKS plain"},
		{name: "Go: register and catch up", script: "bench register $CALLBACKS catch-up"},
		{"service restart", "cssc service restart idle@0", true},
		{"switchover", "cssc switchover --yes", true},
		{name: "Cockpit: history", script: "cssc history --all --json --limit 20"},
		{name: "Cockpit: plot", script: "cssc plot"},
	}
}

// benchInterfaces times each interface with a small, a usual and a large cluster. No time may grow faster than the cluster.
func benchInterfaces(ctx context.Context, _ options) error {
	var times []map[string]time.Duration
	for _, size := range workloads() {
		one, err := measureInterfaces(ctx, size)
		if err != nil {
			return fmt.Errorf("%+v: %w", size, err)
		}
		times = append(times, one)
	}
	writer := table.NewWriter()
	writer.SetTitle("ms for services, checks, addresses and callbacks")
	writer.AppendHeader(table.Row{"", workloads()[0], workloads()[1], workloads()[2], "growth (goal: 10)"})
	for _, c := range interfaceCases() {
		small, usual, large := times[0][c.name], times[1][c.name], times[2][c.name]
		writer.AppendRow(table.Row{
			c.name, small.Milliseconds(), usual.Milliseconds(), large.Milliseconds(), fmt.Sprintf("%.1f", float64(large)/float64(usual)),
		})
	}
	_, _ = fmt.Fprintln(os.Stdout, writer.Render())

	return nil
}

func (w workload) tables() string {
	var text strings.Builder
	for i := range w.services {
		fmt.Fprintf(&text, "[[service]]\nunit = \"idle@%d\"\n", i)
	}
	for i := range w.checks {
		fmt.Fprintf(&text, "[[check]]\nname = \"c%d\"\nunit = \"idle@%[1]d.service\"\ncommand = [\"test\", \"-e\", \"/run/idle-%[1]d\"]\n", i)
	}
	var addresses []string
	for i := range w.addresses {
		addresses = append(addresses, `"`+groupAddress(i)+`/24"`)
	}

	return text.String() + "[[address]]\nips = [" + strings.Join(addresses, ", ") + "]\n"
}

// measureInterfaces fails if anything but the switchover costs the master its term.
func measureInterfaces(ctx context.Context, size workload) (times map[string]time.Duration, err error) {
	host := &hostTB{name: "bench"}
	defer host.finish(&err)
	c := lab.NewCluster(host, lab.ClusterConfig{
		Size: 3, Suite: lab.Bookworm, Extra: lab.WithPython, More: "[endpoints]\nlisten = \"127.0.0.1:7947\"\n[limits]\narp_rate = 1000\n",
	})
	for _, node := range c.Members() {
		node.WriteFile(host, "/etc/systemd/system/idle@.service", "[Service]\nExecStart=/bin/sleep infinity\nRuntimeDirectory=idle-%i\n")
	}
	master := c.Members()[0]
	installClients(ctx, host, master)
	c.Boot(host, c.Members()...)
	settle := func() {
		lab.Eventually(host, readyTimeout, "a sound cluster", func() error { return runScript(ctx, master, "cssc status --check", size) })
	}
	settle()
	master.WriteFile(host, "/run/next.toml", master.Run(host, "cssc", "config", "show")+"\n"+size.tables())
	times = map[string]time.Duration{}
	for _, one := range interfaceCases() {
		medians, err := inTurn(map[bool]int{true: 1, false: 3}[one.isChange], func() (time.Duration, error) {
			settle()
			begin := time.Now()
			err := runScript(ctx, master, one.script, size)

			return time.Since(begin), err
		})
		if err != nil {
			return nil, err
		}
		times[one.name] = time.Duration(medians[0] * float64(time.Millisecond))
		host.Logf("%v: %s: %v", size, one.name, times[one.name])
	}
	if view, err := master.View(ctx); err != nil || view.Term != 2 {
		return nil, fmt.Errorf("want the term 2, got %+v: %w", view, err)
	}

	return times, nil
}

func runScript(ctx context.Context, node *lab.Node, script string, size workload) error {
	output, code, err := node.ExecContext(ctx, "sh", "-ec", fmt.Sprintf("CALLBACKS=%d; %s", size.callbacks, script))
	if err == nil && code != 0 {
		err = fmt.Errorf("%s: exit status %d: %s", script, code, output[max(0, len(output)-2000):])
	}

	return err
}

func installClients(ctx context.Context, t lab.TB, node *lab.Node) {
	build := exec.CommandContext(ctx, "sh", "-ec", `make -s libcssc; cp build/libcssc/libcssc.so* "$0"
		cc -Wall -Werror -Icontrib/libcssc integration/cmd/bench/testdata/register.c -Lbuild/libcssc -lcssc -o "$0/register"`,
		filepath.Join(node.Root(), "opt"))
	build.Dir, _ = lab.Repository() // the lab has found it
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the C client: %v: %s", err, output)
	}
	node.Copy(t, lab.BuildProgram(t, "./integration/cmd/bench"), "/usr/local/bin/bench")
	node.Copy(t, lab.BuildProgram(t, "./integration/cmd/probe"), "/usr/bin/probe")
}

// registerMany returns when all callbacks are registered, and have caught up if they must.
func registerMany(ctx context.Context, text string, catchUp bool) error {
	count, err := strconv.Atoi(text)
	if err != nil {
		return err
	}
	client, err := dbusapi.Connect(ctx, dbusapi.ClientOptions{})
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()
	called := make(chan error, count)
	sequence := map[bool]levels.Sequence{true: levels.Init, false: levels.Shut}[catchUp]
	for i := 0; i < count && err == nil; i++ {
		wish := dbusapi.Registration{Component: fmt.Sprint("c", i), Sequence: sequence, Level: 1, CatchUp: catchUp}
		err = client.Register(ctx, wish, func(ctx context.Context, call dbusapi.Invocation) { called <- client.Done(ctx, call.Tag, nil) })
	}
	for i := 0; catchUp && i < count && err == nil; i++ {
		err = <-called
	}

	return err
}
