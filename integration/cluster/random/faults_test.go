//go:build integration

package random_test

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/lab"
)

// lastingFault is a fault of a node that continues during the next steps.
type lastingFault struct {
	node *lab.Node
	kind faultKind
	end  func()
}

// faultKind marks the faults that some steps end early.
type faultKind int

const (
	linkFault faultKind = iota + 1
	diskFault
	frozenDiskFault
)

// endFaults ends the selected faults, the newest first.
func (r *randomChanges) endFaults(selected func(lastingFault) bool) {
	for _, fault := range slices.Backward(r.lasting) {
		if selected(fault) {
			fault.end()
		}
	}
	r.lasting = slices.DeleteFunc(r.lasting, selected)
}

// markUnreachable records that a fault can keep the node's agent from answering, until end is called.
func (r *randomChanges) markUnreachable(node *lab.Node) (end func()) {
	r.WriteRecord(history.Unreachable, node.Name, "")

	return func() { r.WriteRecord(history.Reachable, node.Name, "") }
}

// markCut is markUnreachable until healLinks.
func (r *randomChanges) markCut(nodes ...*lab.Node) {
	for _, node := range nodes {
		r.lasting = append(r.lasting, lastingFault{node, linkFault, r.markUnreachable(node)})
	}
}

func (r *randomChanges) healLinks() {
	r.HealNetwork()
	r.endFaults(func(f lastingFault) bool { return f.kind == linkFault })
}

func (r *randomChanges) isolate(node *lab.Node) {
	r.Fault("%s is cut off", node.Name)
	r.markCut(node)
	r.Isolate(r.T, node)
}

// disturbDisk makes the state disk of a node full, slow or frozen.
func (r *randomChanges) disturbDisk() {
	node := r.bootedTarget()
	if node == nil {
		return
	}
	r.endFaults(func(f lastingFault) bool { return f.node == node && (f.kind == diskFault || f.kind == frozenDiskFault) })
	kind, reachable := diskFault, func() {}
	switch r.Random.IntN(3) {
	case 0:
		r.Fault("the disk of %s is full", node.Name)
		node.FillDisk(r.T)
	case 1:
		delay := time.Duration(50<<r.Random.IntN(5)) * time.Millisecond
		r.Fault("the disk of %s takes %v for an fsync", node.Name, delay)
		reachable = r.markUnreachable(node) // the agent answers nothing while it saves
		node.SlowDisk(r.T, delay)
	default:
		r.Fault("the disk of %s is frozen", node.Name)
		kind, reachable = frozenDiskFault, r.markUnreachable(node)
		node.FreezeDisk(r.T)
	}
	r.lasting = append(r.lasting, lastingFault{node, kind, func() {
		node.HealDisk(r.T)
		reachable()
	}})
}

// thawDisk precedes the steps that wait for every process of the node.
func (r *randomChanges) thawDisk(node *lab.Node) {
	r.endFaults(func(f lastingFault) bool { return f.node == node && f.kind == frozenDiskFault })
}

func (r *randomChanges) cutCarrier() {
	if node := r.target(); node != nil {
		r.Fault("%s has no carrier on the client network", node.Name)
		node.CutCarrier(r.T)
		r.lasting = append(r.lasting, lastingFault{node: node, end: func() { node.RestoreCarrier(r.T) }})
	}
}

// hangService hangs a service of a role wherever it runs.
func (r *randomChanges) hangService() {
	unit := []string{"lead.service", "second.service", "cssc-resource@data.service"}[r.Random.IntN(3)]
	for _, node := range r.running() {
		if resume, err := node.TryHang(unit); err == nil {
			r.Fault("%s hangs on %s", unit, node.Name)
			r.lasting = append(r.lasting, lastingFault{node: node, end: resume})
		}
	}
}
