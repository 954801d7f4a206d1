package host

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/grouping"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// Family connects the loops of one agent: that of the default group, which also stands for the cluster and the machine, and one for each
// other group. No loop waits for an answer of another. Each publishes what the others need, and wakes them.
type Family struct {
	Cluster *Host
	// Health, Machine and Agreed are published by Cluster. Health has the checks and units that count for every group.
	Health  atomic.Pointer[machine.ChecksObserved]
	Machine atomic.Pointer[grouping.Machine]
	Agreed  atomic.Pointer[Agreed]
	// Turn has capacity 1, and is full while a loop processes a batch.
	Turn chan struct{}
	// IsOutOfFiles is set by the first loop that can open no more files.
	IsOutOfFiles atomic.Bool
	// Forget makes this node a new voter in every group. It is for tasks.
	Forget func(ctx context.Context, by string) error

	mu      sync.Mutex
	members map[string]Member
	units   map[string][]string
}

// Agreed is what the groups need of the cluster state.
type Agreed struct {
	// Removed are the nodes that must lose their votes, unless they are listed.
	Removed []levels.NodeID
	// KeysVersion changes with each step of a key rotation.
	KeysVersion uint64
	// Generation is that of a configuration that this node has yet to load, or 0. Hashes are those of its groups, and MovesNodes reports
	// that it changes the address of a node.
	Generation uint64
	Hashes     map[string]string
	MovesNodes bool
	// Owners are those on the other nodes, while this one has loaded an edit that contradicts them.
	Owners map[string]string
	// IsDisputed reports that no configuration is agreed, and that the one of another node may count instead of this one's.
	IsDisputed bool
}

// Member is a group that runs on this node, or should.
type Member struct {
	Name string
	// Host is nil while its loop does not run. Err is why the last one has ended.
	Host *Host
	Err  error
}

// Status returns nil while the group has none.
func (m Member) Status() *levels.Status {
	if m.Host == nil {
		return nil
	}

	return m.Host.Status()
}

// Members returns the named groups, sorted.
func (f *Family) Members() []Member {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.members) == 0 {
		return nil
	}

	return slices.SortedFunc(maps.Values(f.members), func(a, b Member) int { return strings.Compare(a.Name, b.Name) })
}

// Find returns a group, which may be the default one.
func (f *Family) Find(name string) (_ Member, exists bool) {
	if name == "" {
		return Member{Host: f.Cluster}, true
	}

	return lists.Find(f.Members(), func(m Member) bool { return m.Name == name })
}

// Put adds or replaces a member.
func (f *Family) Put(m Member) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.members == nil {
		f.members = map[string]Member{}
	}
	f.members[m.Name] = m
	f.Cluster.Wake()
}

// Drop removes a member.
func (f *Family) Drop(name string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.members, name)
	delete(f.units, name)
	f.Cluster.Wake()
}

// SetUnits publishes the units that the role of this node in a group wants.
func (f *Family) SetUnits(group string, units []string) {
	f.mu.Lock()
	if f.units == nil {
		f.units = map[string][]string{}
	}
	hasChanged := !slices.Equal(f.units[group], units)
	f.units[group] = units
	f.mu.Unlock()
	if hasChanged {
		f.WakeGroups()
	}
	if hasChanged && group != "" {
		f.Cluster.Wake()
	}
}

// UnitsOfOthers returns what all other groups have passed to SetUnits.
func (f *Family) UnitsOfOthers(group string) (units []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for other, wanted := range f.units {
		if other != group {
			units = append(units, wanted...)
		}
	}
	slices.Sort(units)

	return units
}

// WakeGroups makes the loop of each named group run a batch.
func (f *Family) WakeGroups() {
	for _, m := range f.Members() {
		if m.Host != nil {
			m.Host.Wake()
		}
	}
}

// Wake makes the loop run a batch and publish its status. Any goroutine may call it.
func (h *Host) Wake() { async.Wake(h.Woken) }

// Wanted returns the part of the cluster's active configuration that is meant for this group. Tasks may call it.
func (h *Host) Wanted() (_ *config.Config, isListed bool) {
	return h.Family.Cluster.Config().OfGroup(h.Group)
}

// WithGroups returns this host, followed by those of the named groups that have a status.
func (h *Host) WithGroups() []*Host {
	named := lists.FilterMap(h.Family.Members(), func(m Member) (*Host, bool) { return m.Host, m.Status() != nil })

	return append([]*Host{h}, named...)
}
