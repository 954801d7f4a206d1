package harness

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/lab"
)

// SettleLimit bounds the time from the end of a fault to a complete cluster: boots, init, promote, and
// the long promise of a planned restart.
const SettleLimit = 2 * time.Minute

// CalmLease is the lease in tests of levels, whose faults do not depend on time while other clusters
// boot.
const CalmLease = 3 * time.Second

// Cluster is a cluster with recorder services in the master's and the vice's targets, and the history of
// their records.
type Cluster struct {
	*lab.Cluster

	T      *testing.T
	Lease  time.Duration
	Random *rand.Rand
	// read are the records of the first readBytes of the history.
	read      []history.Record
	readBytes int64
	// lateVices counts the takeovers by another node than the vice.
	lateVices int
}

// NewCluster creates a cluster, boots all nodes at the same time and waits until it is complete and idle.
// The end of the test checks the history.
func NewCluster(t *testing.T, size int, lease time.Duration) *Cluster {
	t.Helper()
	f := NewStoppedCluster(t, lab.ClusterConfig{Size: size}, lease)
	f.Boot(t)
	f.WaitStable()

	return f
}

// NewStoppedCluster is NewCluster without the boot.
func NewStoppedCluster(t *testing.T, config lab.ClusterConfig, lease time.Duration) *Cluster {
	t.Helper()
	config.Mastership = fmt.Sprintf("lease = %q\nflap_limit = 0\n", lease)

	return WithRecorders(t, lab.NewCluster(t, config), lease)
}

// WithRecorders is NewStoppedCluster for a cluster that the caller has created with this lease.
func WithRecorders(t *testing.T, cluster *lab.Cluster, lease time.Duration) *Cluster {
	t.Helper()
	f := &Cluster{Cluster: cluster, T: t, Lease: lease, Random: rand.New(rand.NewPCG(Seed(t), 0))}
	t.Cleanup(f.checkHistory)
	for _, node := range f.Members() {
		f.InstallRecorders(node)
	}

	return f
}

// InstallRecorders installs the recorders on a node that is off.
func (c *Cluster) InstallRecorders(node *lab.Node) {
	c.T.Helper()
	n := NodeOf(c.T, node)
	n.Copy(c.T, lab.BuildProgram(c.T, "./integration/cmd/probe"), "/usr/bin/probe")
	for duty, target := range map[string]string{history.Lead: "cssc-master-0.target", history.Second: "cssc-vice-0.target"} {
		n.InstallUnit(duty+".service", "[Unit]\nStartLimitIntervalSec=0\n[Service]\nType=notify\n"+
			"ExecStart=/usr/bin/probe hold /lab "+duty+"\nTimeoutStopSec=5s\n[Install]\nWantedBy="+target+"\n")
	}
}

// Names returns the names of the nodes, separated by commas.
func Names(nodes []*lab.Node) string {
	var all []string
	for _, node := range nodes {
		all = append(all, node.Name)
	}

	return strings.Join(all, ", ")
}

// Fault starts a fault and records its name in the history.
func (c *Cluster) Fault(format string, args ...any) {
	c.T.Helper()
	c.WriteRecord(history.FaultStart, "-", fmt.Sprintf(format, args...))
}

// HealNetwork ends every network fault.
func (c *Cluster) HealNetwork() {
	c.T.Helper()
	c.Heal(c.T)
	c.WriteRecord(history.Heal, "-", "")
}

// Without returns the members except those named.
func (c *Cluster) Without(some ...*lab.Node) []*lab.Node {
	return slices.DeleteFunc(slices.Clone(c.Members()), func(n *lab.Node) bool { return slices.Contains(some, n) })
}

// SleepLeases waits during a fault, whose duration is the test's input.
func (c *Cluster) SleepLeases(leases float64) {
	<-time.After(time.Duration(leases * float64(c.Lease)))
}
