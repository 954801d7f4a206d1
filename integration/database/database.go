// Package database sets up PostgreSQL by docs/postgresql.md, injects its faults, and checks that no acknowledged transaction is lost.
package database

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// limit bounds every wait.
	limit         = 2 * time.Minute
	statusTimeout = 3 * time.Second

	page        = "docs/postgresql.md"
	testHeading = "A row survives"
	address     = "192.0.2.100"
	defaultPort = 5432
	// installation is not typed: the lab's roots have the package, and apt would only take time.
	installation = "both# apt-get install -y postgresql\n"

	// The commands of the page that make the cluster.
	founding     = "n1# cssc init shop n1=192.0.2.1 n2=192.0.2.2\nn2# cssc join 192.0.2.1 --token -\n"
	witnessSetup = "w# systemctl enable --now cssc-witness\nn1# cssc witness add w=192.0.2.3\nw# cssc-witness add --token -\n"

	// HostNames are lines of /etc/hosts.
	HostNames = "192.0.2.1 n1.example\n192.0.2.2 n2.example\n192.0.2.3 n3.example"

	// Unit runs the server on the master and the vice.
	Unit = "cssc-postgresql.service"
	// SpareUnit runs it on the other nodes.
	SpareUnit = "cssc-postgresql-spare.service"
)

// Config says how a database differs from that of the page.
type Config struct {
	Suite string
	// HasWitness runs cssc-witness on the third machine, as the page does. Otherwise that is the node n3, so that faults and upgrades can
	// treat all machines alike. It only votes, unless HasThreeServers is set.
	HasWitness      bool
	HasThreeServers bool
	// Port is set in postgresql.conf of n1.
	Port int
	// Options are those of cssc-postgresql init.
	Options string
	// Group, unless empty, has the database and its address, and prefers n2.
	Group string
	// UsesHostNames lists the nodes by those of HostNames.
	UsesHostNames bool
	// UsesPackages installs the Debian packages instead of the files: those of Release, or else lab.NewerVersion.
	UsesPackages bool
	Release      string
	// HasVolumes puts the data on disks that can be slow or stall.
	HasVolumes bool
	// Volume is the folder of those disks, if it is not that of the data.
	Volume string
	// Extra replaces lab.WithPostgreSQL, and Version the major version of the suite.
	Extra   lab.Extra
	Version string
}

// Packages are those that the page asks for.
func Packages() []string { return []string{"cssc", "cssc-agent", "cssc-postgresql"} }

// Database is PostgreSQL on the nodes of a lab, and clients that write through the address.
type Database struct {
	*lab.Lab

	Writers *Writers
	// Servers are the nodes with PostgreSQL.
	Servers []*lab.Node
	// Version is the major version, and Data the data directory.
	Version, Data string
	// RetriesFailedStarts lets Settle type the command that the status names for a node on which a start has failed.
	RetriesFailedStarts bool
	// MayKeep are the servers on which Settle removes the kept data that the status names. See also RemoveKept.
	MayKeep []*lab.Node

	t     lab.TB
	port  int
	group string
}

// New sets up three nodes by the commands of the page, and starts the clients.
func New(t lab.TB, config Config) *Database {
	t.Helper()
	d := &Database{Lab: lab.New(t), t: t, port: cmp.Or(config.Port, defaultPort), Version: cmp.Or(config.Version, versionOf(config.Suite))}
	d.Data = "/var/lib/postgresql/" + d.Version + "/main"
	d.group = config.Group
	d.boot(config)
	d.Servers = d.Nodes()[:2]
	for _, node := range d.Servers {
		if d.Version != versionOf(config.Suite) {
			node.Run(t, "sh", "-ec", "pg_dropcluster --stop $0 main; pg_createcluster --start $1 main",
				versionOf(config.Suite), d.Version)
		}
	}
	t.Cleanup(d.printJournals)
	d.typePage(config)
	d.Writers = StartWriters(t, d.Lab, d.port, address)

	return d
}

// NewFenced sets up two nodes that fence each other, and starts the clients. Only the cluster differs from that of the page.
func NewFenced(t lab.TB) (*Database, []*lab.Board) {
	t.Helper()
	cluster, boards := lab.NewFencedCluster(t, lab.ClusterConfig{
		Size: 2, Extra: lab.WithFencedPostgreSQL, Mastership: "flap_limit = 0\ntwo_node = \"fence\"\n",
	})
	d := &Database{Lab: cluster.Lab, Servers: cluster.Members(), t: t, port: defaultPort, Version: versionOf(lab.Trixie)}
	d.Data = "/var/lib/postgresql/" + d.Version + "/main"
	cluster.Boot(t)
	t.Cleanup(d.printJournals)
	d.Servers[0].Run(t, "cssc", "status", "--wait")
	reader := manual.Open(t, d.Lab, page, installation, "", founding+witnessSetup, "")
	reader.TypeUntil(testHeading)
	d.Writers = StartWriters(t, d.Lab, d.port, address)

	return d, boards
}

func (d *Database) boot(config Config) {
	d.t.Helper()
	server := lab.NodeConfig{Suite: config.Suite, Extra: cmp.Or(config.Extra, lab.WithPostgreSQL)}
	if config.HasVolumes {
		server.Volume = cmp.Or(config.Volume, "/var/lib/postgresql")
	}
	nodes := []lab.NodeConfig{server, server, server}
	if config.HasWitness {
		nodes[2].Name = "w"
	}
	if !config.UsesPackages {
		manual.Boot(d.t, d.Lab, nodes)

		return
	}
	for _, nodeConfig := range nodes {
		node := d.Node(d.t, nodeConfig)
		node.Boot(d.t)
		packages := Packages()
		if node.Name == "w" {
			packages = []string{"cssc-witness"}
		}
		node.InstallPackages(d.t, cmp.Or(config.Release, lab.NewerVersion), packages...)
	}
}

func versionOf(suite string) string {
	if suite == lab.Trixie {
		return "17"
	}

	return "15"
}

func (d *Database) typePage(config Config) {
	d.t.Helper()
	replacements := []string{installation, ""}
	if !config.HasWitness {
		replacements = append(replacements, founding+witnessSetup, foundingOfThree(config))
	}
	if config.HasThreeServers {
		d.Servers = d.Nodes()
		const join = "# cssc-postgresql join --token -\n"
		replacements = append(replacements, "both# echo", "all# echo", "n2"+join, "n3"+join+map[bool]string{true: "n2", false: "n1"}[config.Group == ""]+join)
	}
	if config.UsesHostNames {
		for _, node := range d.Nodes() {
			node.Run(d.t, "sh", "-c", `echo "$0" >>/etc/hosts`, HostNames)
		}
	}
	if lease := os.Getenv("CSSC_LEASE"); lease != "" { // for a busy machine
		for _, node := range d.Nodes() {
			node.WriteFile(d.t, "/etc/cssc/conf.d/lease.toml", fmt.Sprintf("[mastership]\nlease = %q\n", lease))
		}
	}
	if flag := " --group " + config.Group; config.Group != "" {
		replacements = append(replacements, "n1# su", "n2# su", "n2# cssc-postgresql join", "n1# cssc-postgresql join", "n2 is in", "n1 is in",
			"n1# cssc address add", "n1# cssc status && cssc group add "+config.Group+" --dry-run\n"+ // repeated until a witness answers
				"n1# cssc group add "+config.Group+" --prefer n2\nn1# cssc address add"+flag,
			"n1# cssc-postgresql init", "n2# cssc-postgresql init"+flag, "# cssc insync list", "# cssc insync list"+flag,
			"n1    yes      …    primary, synchronous", "n2    yes      …    primary, synchronous", "n2    yes      …    streaming", "n1    yes      …    streaming")
	}
	if config.Options != "" {
		replacements = append(replacements, "# cssc-postgresql init", "# cssc-postgresql init "+config.Options, "primary, synchronous", "primary, …")
	}
	if config.Port != 0 {
		replacements = append(replacements, "user=shop", "user=shop port="+strconv.Itoa(config.Port))
	}
	reader := manual.Open(d.t, d.Lab, page, replacements...)
	reader.TypeUntil("The cluster")
	if config.Port != 0 {
		d.Nodes()[0].Run(d.t, "pg_conftool", d.Version, "main", "set", "port", strconv.Itoa(config.Port))
	}
	reader.TypeUntil(testHeading)
}

// foundingOfThree returns the commands that make a cluster of three nodes.
func foundingOfThree(config Config) string {
	arguments := "n1=192.0.2.1 n2=192.0.2.2 n3=192.0.2.3"
	if config.UsesHostNames {
		arguments = "n1=n1.example n2=n2.example n3=n3.example"
	}
	if !config.HasThreeServers {
		arguments += " --witness n3" // the other spelling of --voting-only
	}

	return "n1# cssc init shop " + arguments + "\nn2# cssc join 192.0.2.1 --token -\nn3# cssc join 192.0.2.1 --token -\n"
}

// TypeTest types the commands of the page that write a row, switch over to n2, and read the row.
func (d *Database) TypeTest() {
	d.t.Helper()
	reader := manual.Open(d.t, d.Lab, page)
	reader.SkipUntil(testHeading)
	reader.TypeRest()
}

// In returns the same database for a subtest.
func (d *Database) In(t lab.TB) *Database {
	other := *d
	other.t = t

	return &other
}

// MovedTo says that the test has moved the database to another group.
func (d *Database) MovedTo(group string) { d.group = group }

// printJournals shows the decisions and the servers' logs after a failure.
func (d *Database) printJournals() {
	for _, node := range d.Servers {
		if d.t.Failed() {
			d.t.Logf("PostgreSQL on %s:\n%s", node.Name, node.Journal(d.t, "-u", "cssc-postgresql*", "-o", "short-precise", "-n", "150"))
		}
		if folder := os.Getenv("CSSC_KEEP"); folder != "" && d.t.Failed() {
			path, text := filepath.Join(folder, "postgresql-"+node.Name+".journal"), node.Journal(d.t, "-o", "short-precise")
			d.t.Logf("all of it is in %s (error: %v)", path, errors.Join(os.MkdirAll(folder, 0o755), os.WriteFile(path, []byte(text), 0o644)))
		}
	}
}

// Status returns the status of a node's agent.
func (d *Database) Status(node *lab.Node) (*levels.Status, error) {
	if !node.Running() {
		return nil, errors.New(node.Name + " is off")
	}
	ctx, cancel := context.WithTimeout(context.Background(), statusTimeout)
	defer cancel()
	bus := fmt.Sprintf("unix:path=/proc/%d/root/run/dbus/system_bus_socket", node.PID())
	client, err := dbusapi.Connect(ctx, dbusapi.ClientOptions{Address: bus, Group: d.group})
	if err != nil {
		return nil, err
	}
	defer func() { _ = client.Close() }()

	return client.Status(ctx)
}

// Replica returns what the agent of one node shows about the data of another.
func (d *Database) Replica(asked, node *lab.Node) (levels.ReplicaView, error) {
	status, err := d.Status(asked)
	if err != nil {
		return levels.ReplicaView{}, err
	}
	if view := status.ReplicationOf("postgresql"); view != nil {
		if i := slices.IndexFunc(view.Replicas, func(r levels.ReplicaView) bool { return string(r.Node) == node.Name }); i >= 0 {
			return view.Replicas[i], nil
		}
	}

	return levels.ReplicaView{}, errors.New(asked.Name + " shows no replica on " + node.Name)
}

// AwaitInSync waits until the agent of a node shows another one in the set, or outside of it.
func (d *Database) AwaitInSync(asked, node *lab.Node, isInSync bool) {
	d.t.Helper()
	lab.Eventually(d.t, limit, fmt.Sprintf("%s to be in sync: %t", node.Name, isInSync), func() error {
		if replica, err := d.Replica(asked, node); err != nil || replica.InSync != isInSync {
			return errors.Join(fmt.Errorf("%+v", replica), err)
		}

		return nil
	})
}

// master returns the node that is the ready master, and its status.
func (d *Database) master() (*lab.Node, *levels.Status, error) {
	for _, node := range d.Servers {
		if status, err := d.Status(node); err == nil && status.Role == levels.RoleMaster && status.MasterReady {
			return node, status, nil
		}
	}

	return nil, nil, errors.New("no master is ready")
}

// AwaitWrites waits until the clients write, ends the test if an acknowledged row is missing, and returns the master.
func (d *Database) AwaitWrites(when string) (master *lab.Node) {
	d.t.Helper()
	d.Writers.Await(d.t, when)
	lab.Eventually(d.t, limit, "a master "+when, func() (err error) {
		master, _, err = d.master()

		return err
	})
	d.t.Logf("%s %s: %d numbers acknowledged, none is missing", time.Now().Format(time.TimeOnly), when, d.Writers.Count())

	return master
}

// Settle is AwaitWrites with every server in sync or excluded, and only one primary. It returns the master and the vice.
func (d *Database) Settle(when string) (master, vice *lab.Node) {
	d.t.Helper()
	d.AwaitWrites(when)
	lab.Eventually(d.t, limit, "all servers in sync "+when, func() error {
		node, status, err := d.master()
		if err != nil {
			return err
		}
		master, vice = node, nil
		for _, server := range d.Servers {
			if server.Name == string(status.Vice) {
				vice = server
			}
			err = errors.Join(err, d.checkServer(master, server))
		}
		if vice == nil {
			return errors.Join(errors.New("no vice"), err)
		}

		return err
	})
	d.Writers.Await(d.t, when)

	return master, vice
}

func (d *Database) checkServer(master, server *lab.Node) error {
	replica, err := d.Replica(master, server)
	if err != nil || replica.InSync == replica.IsExcluded || replica.LagBytes < 0 || server != master && !strings.HasPrefix(replica.State, "streaming") {
		return errors.Join(fmt.Errorf("%+v", replica), err)
	}
	if output, code, err := server.Exec("cssc", "status", "--check"); code != 0 || err != nil {
		if d.RetriesFailedStarts && strings.Contains(output, server.Name+" is unhealthy: "+Unit+" did not start there") {
			d.t.Logf("%s# cssc sequence retry promote", server.Name)
			_, _, err = server.Exec("cssc", "sequence", "retry", "promote")
		}
		if slices.Contains(d.MayKeep, server) {
			err = errors.Join(err, d.removeNamed(server))
		}

		return errors.Join(fmt.Errorf("cssc status --check on %s: exit status %d:\n%s", server.Name, code, output), err)
	}
	if text, err := d.TryQuery(server, "select pg_is_in_recovery()"); err != nil || (text == "f") != (server == master) {
		return errors.Join(fmt.Errorf("%s is in recovery: %s", server.Name, text), err)
	}

	return nil
}

// Client returns the command line of a program that connects as the superuser to the clients' database, on a node itself.
func (d *Database) Client(program string, args ...string) []string {
	return append([]string{
		"setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", "env", "-C", "/",
		"/usr/lib/postgresql/" + d.Version + "/bin/" + program, "-p", strconv.Itoa(d.port), "-d", "shop",
	}, args...)
}

// KeepOpen runs statements in a transaction, and returns when that only waits. It lasts until its session is ended.
func (d *Database) KeepOpen(node *lab.Node, statements string) {
	d.t.Helper()
	node.Background(d.t, d.Client("psql", "-Xq", "-c", "begin; "+statements+"; select pg_sleep(1000)")...)
	d.AwaitQuery(node, "select count(*) > 0 from pg_stat_activity where wait_event = 'PgSleep'", "t")
}

// TryQuery runs a statement as the superuser in the clients' database, on a node itself.
func (d *Database) TryQuery(node *lab.Node, statement string) (string, error) {
	text, code, err := node.Exec(d.Client("psql", "-XAtq", "-c", statement)...)
	if err == nil && code != 0 {
		err = fmt.Errorf("%s on %s: %s", statement, node.Name, text)
	}

	return strings.TrimSpace(text), err
}

// Query is TryQuery, and ends the test on an error.
func (d *Database) Query(node *lab.Node, statement string) string {
	d.t.Helper()
	text, err := d.TryQuery(node, statement)
	if err != nil {
		d.t.Fatalf("%v", err)
	}

	return text
}

// AwaitQuery waits until a statement returns the text.
func (d *Database) AwaitQuery(node *lab.Node, statement, want string) {
	d.t.Helper()
	lab.Eventually(d.t, limit, fmt.Sprintf("%q from %q on %s", want, statement, node.Name), func() error {
		if text, err := d.TryQuery(node, statement); err != nil || text != want {
			return errors.Join(fmt.Errorf("got %q", text), err)
		}

		return nil
	})
}

// Copies returns how often the node has begun to copy all data.
func (d *Database) Copies(node *lab.Node) int {
	d.t.Helper()

	return strings.Count(node.Journal(d.t, "-u", "cssc-postgresql*"), "copy all data")
}

// Hold checks a condition for a fault's whole duration, and ends the test if it is false.
func (d *Database) Hold(duration time.Duration, what string, holds func() bool) {
	d.t.Helper()
	const interval = 100 * time.Millisecond
	for end := time.Now().Add(duration); time.Now().Before(end); <-time.After(interval) {
		if !holds() {
			d.t.Fatalf("want %s for %v", what, duration)
		}
	}
}
