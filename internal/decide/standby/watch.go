// Package standby finds the defects of a node that answers in the election: a closed TCP port, and a cluster state that stays behind the
// master's. It decides when to probe, and when a suspicion becomes a finding. It is pure.
package standby

import (
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// probeInterval separates the probes of an open port.
	probeInterval = 15 * time.Second
	// recheckInterval separates the looks at a suspicion or a finding. It also keeps the first probe away from a change of master.
	recheckInterval = time.Second
	// minClosedProbes is the number of probes in a row that must find the port closed.
	minClosedProbes = 3
	// lagTimeout is how long a node may stay behind without progress. It allows for one failed transfer.
	lagTimeout = 8 * time.Second
)

// Subject is a node to watch.
type Subject struct {
	Node       levels.NodeID
	NeedsProbe bool
	// Serial is that of its cluster state. IsBehind reports that the master has a newer one.
	Serial   uint64
	IsBehind bool
}

// Probe is the result of a probe. IsKnown is false if the node has not answered in any way.
type Probe struct {
	Node            levels.NodeID
	IsOpen, IsKnown bool
}

// Watch holds what one node knows of its subjects. The zero value has none.
type Watch struct {
	now     levels.Instant
	order   []*record
	records map[levels.NodeID]*record
}

type record struct {
	Subject

	behindSince, probeAt levels.Instant
	isProbing            bool
	closedProbes         int
}

// Observe replaces the subjects, and returns those to probe now. Each needs a call of NoteProbe.
func (w *Watch) Observe(now levels.Instant, subjects []Subject) (due []levels.NodeID) {
	former := w.records
	w.now = now
	w.order = w.order[:0]
	w.records = make(map[levels.NodeID]*record, len(subjects))
	for _, subject := range subjects {
		r := former[subject.Node]
		if r == nil {
			r = &record{probeAt: now.Add(recheckInterval)}
		}
		if !r.IsBehind || r.Serial != subject.Serial {
			r.behindSince = now
		}
		r.Subject = subject
		if !r.NeedsProbe {
			r.closedProbes = 0
		} else if !r.isProbing && now >= r.probeAt {
			r.isProbing = true
			due = append(due, r.Node)
		}
		w.order = append(w.order, r)
		w.records[r.Node] = r
	}

	return due
}

// NoteProbe records the result of a probe. Only an open port ends a finding.
func (w *Watch) NoteProbe(now levels.Instant, probe Probe) {
	r := w.records[probe.Node]
	if r == nil {
		return
	}
	r.isProbing = false
	r.probeAt = now.Add(recheckInterval)
	switch {
	case probe.IsOpen: // all open ports are due at the same time, so that an idle node wakes up once
		r.closedProbes = 0
		r.probeAt = now.Add(probeInterval - now.Sub(0)%probeInterval)
	case probe.IsKnown:
		r.closedProbes = min(r.closedProbes+1, minClosedProbes)
	case r.closedProbes < minClosedProbes:
		r.closedProbes = 0
	}
}

// Deadline returns the time of the next Observe, if one is needed.
func (w *Watch) Deadline() (at levels.Instant, isNeeded bool) {
	add := func(applies bool, next levels.Instant) {
		if applies && (!isNeeded || next < at) {
			at = next
			isNeeded = true
		}
	}
	for _, r := range w.order {
		add(r.NeedsProbe && !r.isProbing, r.probeAt)
		add(r.IsBehind, w.now.Add(recheckInterval))
	}

	return at, isNeeded
}

// Findings returns the findings for gossip. Those that prevent a takeover come first.
func (w *Watch) Findings() string {
	var entries, ports []string
	for _, r := range w.order {
		if r.IsBehind && w.now.Sub(r.behindSince) >= lagTimeout {
			entries = append(entries, StateLags.entry(r.Node))
		}
		if r.closedProbes == minClosedProbes {
			ports = append(ports, PortClosed.entry(r.Node))
		}
	}
	entries = append(entries, ports...)

	return strings.Join(lists.Head(entries, maxFindings), "")
}
