package drbd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// Name is that of the disk which SetUp makes.
	Name = "data"
	// Set is its in-sync set.
	Set = "drbd-" + Name

	// defaultLease is one that an emulated machine keeps on a busy host.
	defaultLease = 20 * time.Second
	// fewLevels leaves out targets, each of which costs an emulated systemd time.
	fewLevels = "[sequence.init]\nlevels = 0\n[sequence.shut]\nlevels = 0\n[sequence.qualify]\nlevels = 0\n" +
		"[sequence.disqualify]\nlevels = 0\n[sequence.promote]\nlevels = 2\n[sequence.demote]\nlevels = 2\n"
)

// Config says how a cluster differs from the usual one.
type Config struct {
	// Suite is Bookworm by default, whose systemd starts a unit at less cost.
	Suite string
	// Extra replaces lab.WithDRBD.
	Extra lab.Extra
	// Lease replaces CSSC_LEASE or 20 s, and DiskSize 64 MiB.
	Lease    time.Duration
	DiskSize int
	// HasWriterService configures the writer's service from the start, which spares each server two reloads of systemd.
	HasWriterService bool
	// Group, unless empty, has the disk and the writer's service.
	Group string
	// More has further tables of cssc.toml.
	More string
	// Prepare is called for each server before its first boot.
	Prepare func(node *lab.Node)
}

// Cluster is cssc on the servers and on the witness n3, a container. It uses only the first network.
type Cluster struct {
	*Machines

	Witness *lab.Node
	Lease   time.Duration
}

func (c *Config) lease() time.Duration {
	chosen, _ := time.ParseDuration(os.Getenv("CSSC_LEASE")) // 0 without the variable

	return cmp.Or(c.Lease, chosen, defaultLease)
}

// newNodes configures the two servers, and the witnesses after them.
func (c *Config) newNodes(t lab.TB, mastership string, witnesses ...string) *lab.Cluster {
	t.Helper()
	more := fewLevels + c.More
	if c.HasWriterService {
		more += fmt.Sprintf("[[service]]\nunit = %q\n", WriterUnit) + replicated.Group(c.Group).Line()
	}
	if c.Group != "" {
		more += fmt.Sprintf("[[group]]\nname = %q\n", c.Group)
	}
	nodes := lab.NewCluster(t, lab.ClusterConfig{
		Size: 2 + len(witnesses), Witnesses: witnesses, Suite: cmp.Or(c.Suite, lab.Bookworm), Extra: cmp.Or(c.Extra, lab.WithDRBD),
		SecondNetwork: lab.IPv4, Mastership: fmt.Sprintf("lease = %q\nflap_limit = 0\nflap_window = \"30s\"\n%s", c.lease(), mastership), More: more,
	})
	for _, node := range nodes.Members() {
		node.EditConfig(t, func(text string) string { return regexp.MustCompile(`more_addresses.*\n`).ReplaceAllString(text, "") })
	}
	for _, node := range nodes.Members()[:2] {
		if allowForEmulation(t, node); c.Prepare != nil {
			c.Prepare(node)
		}
	}

	return nodes
}

// BootFenced returns two servers that fence each other through their boards, without a witness. It does not wait for them.
func BootFenced(t lab.TB) *Machines {
	t.Helper()
	config := Config{Extra: lab.WithDRBDFencing, HasWriterService: true}
	nodes := config.newNodes(t, "two_node = \"fence\"\n")
	var boards []*lab.Board
	var entries strings.Builder
	for _, node := range nodes.Members() {
		boards = append(boards, node.NewBoard(t))
		entries.WriteString(boards[len(boards)-1].Entry() + "timeout = \"45s\"\n")
		node.SetBoardPassword(t, lab.BoardPassword)
	}
	for _, node := range nodes.Members() {
		node.EditConfig(t, func(text string) string { return text + entries.String() })
	}
	m := startMachines(t, nodes.Lab, 0)
	for i, board := range boards {
		board.WireTo(m.Servers[i].VM)
	}

	return m
}

// Boot returns a cluster whose master is n1, and whose data disks are empty.
func Boot(t lab.TB, config Config) *Cluster {
	t.Helper()
	nodes := config.newNodes(t, "", "n3")
	c := &Cluster{Witness: nodes.Member(t, "n3"), Lease: config.lease()}
	c.Machines = startMachines(t, nodes.Lab, config.DiskSize)
	c.group = config.Group
	c.Witness.Boot(t)
	if master := c.AwaitRoles("after the first boot"); master != c.Servers[0] {
		c.Switchover()
		c.AwaitRoles("after the first switchover")
	}

	return c
}

// allowForEmulation gives the agent and the guard time, and leaves their sandboxes to the tests in containers. Go's collector and its
// preemption signals would take much of a slow CPU.
func allowForEmulation(t lab.TB, node *lab.Node) {
	t.Helper()
	node.WriteFile(t, "/etc/systemd/system.conf.d/lab.conf", "[Manager]\nDefaultEnvironment=GOGC=400 GODEBUG=asyncpreemptoff=1\n")
	for _, unit := range []string{"cssc-agent", "cssc-guard", "cssc-guard@", "cssc-leave"} {
		node.WriteFile(t, "/etc/systemd/system/"+unit+".service.d/lab.conf",
			lab.NoSandbox+"TimeoutStartSec=10min\nWatchdogSec=1min\n")
	}
}

// New returns a cluster with a replicated disk that is in sync, and a writer on it.
func New(t lab.TB, config Config) *Cluster {
	t.Helper()
	config.HasWriterService = true
	c := Boot(t, config)
	c.SetUp(c.Servers[0])
	c.StartWriter(250*time.Millisecond, c.Servers...)
	c.Settle("at the beginning")

	return c
}

// SetUp makes the disk on the master, and copies it to the other server.
func (m *Machines) SetUp(first *Server) {
	m.t.Helper()
	second := m.Other(first)
	first.Run(m.t, fmt.Sprintf("cssc-drbd setup %s %s --mount %s --format --address %s --peer-address %s",
		Name, lab.DataDiskPath, Mount, first.Node.SecondAddress, second.Node.SecondAddress)+m.groupFlag())
	token := strings.TrimSpace(first.Run(m.t, "cssc-drbd token "+Name))
	second.Run(m.t, fmt.Sprintf("cssc-drbd join %s --token %s", lab.DataDiskPath, token))
}

func (m *Machines) groupFlag() string {
	if m.group == "" {
		return ""
	}

	return " --group " + m.group
}

// Switchover moves the master role.
func (c *Cluster) Switchover() {
	c.t.Helper()
	c.Witness.Run(c.t, strings.Fields("cssc switchover --yes"+c.groupFlag())...)
}

// Status returns the status as the witness has it, at no cost to the servers.
func (c *Cluster) Status() (*levels.Status, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	address := fmt.Sprintf("unix:path=/proc/%d/root/run/dbus/system_bus_socket", c.Witness.PID())
	client, err := dbusapi.Connect(ctx, dbusapi.ClientOptions{Address: address, Group: c.group})
	if err != nil {
		return nil, err
	}
	defer func() { _ = client.Close() }()

	return client.Status(ctx)
}

// InSync returns the members of the in-sync set, as the witness has it.
func (c *Cluster) InSync() ([]*Server, error) {
	status, err := c.Status()
	if err != nil {
		return nil, err
	}
	set := status.ReplicationOf(Set)

	return slices.DeleteFunc(slices.Clone(c.Servers), func(server *Server) bool {
		return set == nil || !slices.Contains(set.Members(), levels.NodeID(server.Name))
	}), nil
}

// AwaitRoles waits until a master serves beside a vice, and returns the master.
func (c *Cluster) AwaitRoles(when string) (master *Server) {
	c.t.Helper()
	c.Await("a master and a vice "+when, func() (err error) {
		master, err = c.master()

		return err
	})

	return master
}

func (c *Cluster) master() (*Server, error) {
	status, err := c.Status()
	if err != nil {
		return nil, err
	}
	for _, server := range c.Servers {
		if status.IsServing() && string(status.Master) == server.Name && string(status.Vice) == c.Other(server).Name {
			return server, nil
		}
	}

	return nil, fmt.Errorf("the master is %q (ready: %t, outage: %q), the vice %q", status.Master, status.MasterReady, status.Outage, status.Vice)
}

// Settle waits until the writer is served and both servers are in sync, for DRBD and for the cluster. It then examines the disks
// with [Machines.Verify], and returns the master.
func (c *Cluster) Settle(when string) (master *Server) {
	c.t.Helper()
	c.Await("both servers in sync "+when, func() (err error) {
		if master, err = c.master(); err != nil {
			return err
		}
		if members, err := c.InSync(); len(members) != len(c.Servers) {
			return errors.Join(fmt.Errorf("the set has %d members", len(members)), err)
		}
		c.AwaitWrites(when, nil)
		if err = master.checkReplicated(); err == nil && !c.Verify(when, master) {
			err = errors.New("the state has changed")
		}

		return err
	})

	return master
}
