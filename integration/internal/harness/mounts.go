package harness

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/lab"
)

// mountInterval is the interval at which WatchMounts asks the kernel.
const mountInterval = 20 * time.Millisecond

// hasDataMount reports whether the kernel has the resource's file system in the node.
func hasDataMount(node *lab.Node) bool {
	table, _ := os.ReadFile(fmt.Sprintf("/proc/%d/mounts", node.PID())) // a node that is off has none

	return node.Running() && strings.Contains(string(table), " /mnt/data ")
}

// WatchMounts records in the history which nodes have a file system at /mnt/data, until the test ends.
func (c *Cluster) WatchMounts() {
	var watcher sync.WaitGroup
	c.T.Cleanup(watcher.Wait)
	watcher.Go(func() { c.recordMounts(c.T.Context()) })
}

func (c *Cluster) recordMounts(ctx context.Context) {
	mounted := map[*lab.Node]bool{}
	for ticks := time.Tick(mountInterval); ctx.Err() == nil; <-ticks {
		// The old mounts are checked after a new one was seen, so a quick handover never looks like an overlap.
		nodes := c.Nodes()
		next := slices.IndexFunc(nodes, func(n *lab.Node) bool { return !mounted[n] && hasDataMount(n) })
		for node := range mounted {
			if !hasDataMount(node) {
				delete(mounted, node)
				c.WriteRecord(history.Unmounted, node.Name, "")
			}
		}
		if next >= 0 {
			mounted[nodes[next]] = true
			c.WriteRecord(history.Mounted, nodes[next].Name, "")
		}
	}
}
