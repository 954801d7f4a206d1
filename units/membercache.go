package units

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// memberCacheTime bounds the use of cached members, in case a change was not reported.
const memberCacheTime = 10 * time.Minute

// memberCache stores the members of all level targets. Reading about a hundred targets takes 0.03 s
// of CPU time, and members change only when systemd loads unit files. So the cache is valid
// until systemd reports a change, its load time stamp changes, or memberCacheTime ends. Safe for
// concurrent use.
type memberCache struct {
	mu sync.Mutex
	// changes counts the reported changes of unit files.
	changes uint64
	// members belong to version. They are nil if nothing is stored.
	members map[levels.Target][]string
	version cacheVersion
	until   time.Time
}

// cacheVersion identifies one loading of the unit files by systemd.
type cacheVersion struct {
	// changes is the counter of the cache, and loaded the time stamp of PID 1. conn is the
	// connection whose signals were counted.
	changes, loaded uint64
	conn            *dbus.Conn
}

// invalidate records that systemd has reported a change.
func (m *memberCache) invalidate() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.changes++
}

// begin returns the version of the members that systemd would return now, without the time stamp.
func (m *memberCache) begin(s *session) cacheVersion {
	m.mu.Lock()
	defer m.mu.Unlock()

	return cacheVersion{changes: m.changes, conn: s.conn}
}

// loadedRequest requests the time at which PID 1 last loaded the unit files.
func loadedRequest() request {
	return request{managerObject(), propertiesGet, []any{systemdManager, "UnitsLoadTimestampMonotonic"}}
}

// complete adds the reply to loadedRequest. It returns false if systemd has no such time stamp (before 250).
func (v *cacheVersion) complete(reply *dbus.Call) bool {
	var stamp dbus.Variant
	_ = reply.Store(&stamp) // after an error, it has no value
	loaded, known := stamp.Value().(uint64)
	v.loaded = loaded

	return known
}

// lookup returns the stored members and their version, or nil. The caller may change the map, but not the slices in
// it.
func (m *memberCache) lookup() (map[levels.Target][]string, cacheVersion) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !time.Now().Before(m.until) {
		return nil, cacheVersion{}
	}

	return maps.Clone(m.members), m.version
}

// groupsOf returns the groups, such as "master", of the targets of which the unit is a stored member.
func (m *memberCache) groupsOf(unit string) (groups []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for target, members := range m.members {
		if slices.Contains(members, unit) {
			groups = append(groups, target.Group)
		}
	}

	return groups
}

// contains reports whether the unit is a stored member.
func (m *memberCache) contains(unit string) bool { return len(m.groupsOf(unit)) > 0 }

func (m *memberCache) store(v cacheVersion, members map[levels.Target][]string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.members = maps.Clone(members)
	m.version = v
	m.until = time.Now().Add(memberCacheTime)
}

// readTargets reads level targets with what they want. While the cache is valid, the result also has the summaries of
// the members, and takes one short call: PID 1 needs some milliseconds to list all properties of a target.
func (d *Driver) readTargets(ctx context.Context, s *session, listed ...string) (map[string]*state, error) {
	version := d.memberCache.begin(s)
	members, stored := d.memberCache.lookup()
	if members == nil {
		return s.readAll(ctx, listed)
	}
	wants := map[string][]string{}
	all := slices.Clone(listed)
	for _, name := range listed {
		target, _ := parseTarget(name)
		wants[name] = members[target]
		all = append(all, members[target]...)
	}
	calls := s.callAll(ctx, []request{loadedRequest(), summaryRequest(all)})
	states := summaries(calls[1])
	isValid := version.complete(calls[0]) && version == stored
	for _, name := range listed {
		if !isValid || states[name] == nil {
			return s.readAll(ctx, listed)
		}
		states[name].wants = wants[name]
	}

	return states, nil
}

// Members returns the sorted members of each non-empty level target. The result may come from a
// cache that is at most memberCacheTime old.
func (d *Driver) Members(ctx context.Context) (_ map[levels.Target][]string, err error) {
	defer prefixError(&err, "list members")
	s, err := d.link.session(ctx)
	if err != nil {
		return nil, err
	}
	version := d.memberCache.begin(s)
	known := version.complete(s.callAll(ctx, []request{loadedRequest()})[0])
	if members, stored := d.memberCache.lookup(); members != nil && known && version == stored {
		return members, nil
	}
	direct := NewPrivateConn(d.link.options) // for hundreds of short calls, the bus would take longer than systemd
	defer direct.Close()
	systemd, err := direct.session(ctx)
	if err != nil {
		return nil, err
	}
	members, err := systemd.allMembers(ctx)
	if err != nil {
		return nil, err
	}
	d.memberCache.store(version, members) // also without a time stamp, because contains and groupsOf have no other source

	return members, nil
}

// targetUnits returns the names of the level targets that may have members. cssc-generator orders the agent before them, so they are loaded
// with its unit. ListUnitFiles would read all unit files, which takes PID 1 0.1 s and more.
func (s *session) targetUnits(ctx context.Context) ([]string, error) {
	s.readSummary(ctx, []string{names.AgentUnit})
	listed, err := s.loadedUnits(ctx, []string{names.UnitOf(s.group, names.UnitPrefix+"*"+targetSuffix)})
	listed = lists.AppendNew(listed, extendedTargets(s.group)...)

	return lists.Filter(listed, func(name string) bool { return isTargetOf(s.group, name) }), err
}

func (s *session) allMembers(ctx context.Context) (map[levels.Target][]string, error) {
	listed, err := s.targetUnits(ctx)
	if err != nil {
		return nil, err
	}
	states, err := s.readSome(ctx, listed, func(string) []string { return wantKinds() })
	if err != nil {
		return nil, err
	}
	members := map[levels.Target][]string{}
	for _, name := range listed {
		target, ok := parseTarget(name)
		if units := states[name].members(); ok && len(units) > 0 {
			members[target] = units
		}
	}

	return members, nil
}
