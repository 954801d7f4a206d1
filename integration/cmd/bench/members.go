package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/jedib0t/go-pretty/v6/table"

	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// agents is the number of nodes with a real agent: a master, a vice, and one without a role. All others of a large
	// cluster are members of one process, which neither vote nor are eligible.
	agents = 3
	// memberPort is the port of the first member. All members share one address.
	memberPort = 20000
	// membersNice is the nice value of the members' process.
	membersNice = 5
	// membersGCPercent makes garbage collections rare. In one process, hundreds of members wait for each
	// together, unlike real members.
	membersGCPercent = 400
	// gatherLimit bounds the time until all members have seen the master.
	gatherLimit = 3 * time.Minute
)

// benchMembers measures how the idle cost grows with the number of nodes: three agents, and all others simulated in
// one process with the real gossip and the real election. The agents have priority over that process, because each real
// member has its own machine.
func benchMembers(ctx context.Context, choice options) error {
	sizes := []int{3, 30, 300}
	if choice.nodes >= agents {
		sizes = []int{choice.nodes}
	}
	writer := table.NewWriter()
	writer.SetTitle(fmt.Sprintf("agent and guard of %d nodes at rest, and simulated members in one process, profile default", agents))
	failed := addColumns(writer, memberFigures(), "nodes", sizes, func(size int) ([]string, error) {
		return measureMembers(ctx, size, choice)
	})
	_, _ = fmt.Fprintln(os.Stdout, writer.Render())
	_, _ = fmt.Fprintf(os.Stdout, "The members' process has a nice value of %d and collects garbage at %d %%. "+
		"To repeat a column:\n  %s--only members --nodes %d --idle %v\n",
		membersNice, membersGCPercent, repeat, sizes[0], choice.idleWindow)

	return failed
}

func memberFigures() []string {
	const cost = ": % of a core; wake-ups, sent packets a second; MB"

	return []string{
		"nodes", "master" + cost, "vice" + cost, "without a role" + cost,
		"a simulated member: % of a core; sent packets a second",
		"a new cluster: the members know the master after, s; ms of a processor for each",
		"power cut: they know the next master after, s",
		"messages that had no room, packets of gossip that had none",
	}
}

func measureMembers(ctx context.Context, size int, choice options) (column []string, err error) {
	host := &hostTB{name: "bench"}
	defer host.finish(&err)
	members := size - agents
	f := bootCluster(host, largeCluster{csscSystem{profile: "default"}, members}, agents)
	if members == 0 {
		f.waitReady(ctx)
		pause(ctx, restBefore(size))
		column, err = f.costOfRoles(ctx, choice.idleWindow)

		return append(column, "-", "-", "-", "-"), err
	}
	crowd, err := f.startMembers(ctx, members, knowVoters) // the cluster begins when all nodes have answered
	if err != nil {
		return nil, err
	}
	defer crowd.stop()
	leader := f.waitReady(ctx)
	first, err := crowd.waitAgreement(ctx, crowd.began, "")
	if err != nil {
		return nil, err
	}
	if err = crowd.waitGossip(ctx); err == nil {
		err = f.waitAllUp(ctx)
	}
	if err != nil {
		return nil, err
	}
	storm, err := processorOf(crowd.pid)
	if err != nil {
		return nil, err
	}
	pause(ctx, restBefore(size))
	before, err := crowd.use()
	if err != nil {
		return nil, err
	}
	if column, err = f.costOfRoles(ctx, choice.idleWindow); err != nil {
		return nil, err
	}
	after, err := crowd.use()
	if err != nil {
		return nil, err
	}
	if master := f.waitReady(ctx); master != leader {
		return nil, fmt.Errorf("nothing was wrong, and the master was %s, then %s", leader.Name, master.Name)
	}
	cut := now()
	leader.PowerCut(host)
	next, err := crowd.waitAgreement(ctx, cut, leader.Name)
	if err != nil {
		return nil, err
	}
	each := float64(members) * (after.at - before.at).Seconds()
	counted := crowd.counted()

	return append(column,
		fmt.Sprintf("%.2g; %.2g", 100*(after.processor-before.processor).Seconds()/each, (after.packets-before.packets)/each),
		fmt.Sprintf("%s; %.0f", seconds(first.at-crowd.began), inMilliseconds(storm)/float64(members)),
		seconds(next.at-cut),
		fmt.Sprintf("%d, %d", counted.lost, counted.gossipLost),
	), nil
}

// found begins the cluster although the simulated members do not run yet, as an operator does.
func (f *cluster) found(ctx context.Context) {
	if err := lab.Await(ctx, readyTimeout, func() error { return run(ctx, f.Nodes()[0], "cssc", "voter", "reset", "--yes") }); err != nil {
		f.t.Fatalf("begin the cluster: %v", err)
	}
}

// waitAllUp waits until each agent reports that all nodes of the table are up.
func (f *cluster) waitAllUp(ctx context.Context) error {
	return lab.Await(ctx, readyTimeout, func() error {
		for _, node := range f.Nodes() {
			all, err := node.NodeInfos(ctx)
			if err != nil {
				return err
			}
			if i := slices.IndexFunc(all, func(one lab.NodeInfo) bool { return one.State != "up" }); i >= 0 {
				return fmt.Errorf("%s reports that %s is %s", node.Name, all[i].Name, all[i].State)
			}
		}

		return nil
	})
}

// restBefore returns how long a cluster rests before it is measured, until work of the start has ended. An agent joins three times
// again, the last time 14 s after its start, or 90 s with 300 nodes.
func restBefore(nodes int) time.Duration {
	return 20*time.Second + time.Duration(nodes)*260*time.Millisecond
}

// costOfRoles measures agent and guard of the master, of the vice and of a node without a role.
func (f *cluster) costOfRoles(ctx context.Context, window time.Duration) (figures []string, err error) {
	master := f.waitReady(ctx)
	view, err := master.View(ctx)
	if err != nil {
		return nil, err
	}
	nodes := []*lab.Node{master, f.node(view.Vice)}
	for _, node := range f.Nodes() {
		if !slices.Contains(nodes, node) {
			nodes = append(nodes, node)
		}
	}
	units := []string{agentUnit, guardUnit}
	before, sent := f.consumption(units), map[*lab.Node]reading{}
	for _, node := range nodes {
		if sent[node], err = readNode(node); err != nil {
			return nil, err
		}
	}
	pause(ctx, window)
	after := f.consumption(units)
	for _, node := range nodes {
		last, err := readNode(node)
		if err != nil {
			return nil, err
		}
		var processor time.Duration
		var wakeUps int64
		var memory float64
		for _, unit := range units {
			at := nodeUnit{node, unit}
			processor, wakeUps = processor+after[at].processor-before[at].processor, wakeUps+after[at].wakeUps-before[at].wakeUps
			one, err := nodeMemory(node, unit)
			if err != nil {
				return nil, err
			}
			memory += one
		}
		took := (last.at - sent[node].at).Seconds()
		figures = append(figures, fmt.Sprintf("%.2f; %.0f, %.1f; %.0f",
			100*processor.Seconds()/took, float64(wakeUps)/took, (last.packets-sent[node].packets)/took, memory))
	}

	return figures, nil
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.2f", d.Seconds()) }

// largeCluster is cssc with more nodes in its table than the lab has.
type largeCluster struct {
	csscSystem

	simulated int
}

func (c largeCluster) build(t lab.TB, size int) *lab.Lab {
	var more strings.Builder
	for i := range c.simulated {
		fmt.Fprintf(&more, "\n[[node]]\nname = %q\naddress = \"192.0.2.254:%d\"\nvote = false\neligible = false\n", memberName(i), memberPort+i)
	}
	cluster := lab.NewCluster(t, lab.ClusterConfig{
		Size: size, Mastership: fmt.Sprintf("profile = %q\nflap_limit = 0\n", c.profile), More: more.String(),
	})
	for _, node := range cluster.Members() {
		equip(t, node, "", "cssc-master-0.target")
	}

	return cluster.Lab
}

func memberName(i int) string { return fmt.Sprintf("m%d", i+1) }

// crowdUse is what the process of the members has used until a time.
type crowdUse struct {
	at, processor time.Duration
	packets       float64
}

func (s *simulatedMembers) use() (crowdUse, error) {
	processor, err := processorOf(s.pid)
	if err != nil {
		return crowdUse{}, err
	}
	packets, err := packetsOf(s.pid)

	return crowdUse{now(), processor, float64(packets)}, err
}
