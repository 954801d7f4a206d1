package endpoints

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// Groups finds the groups that the status of a [Source] lists.
type Groups interface {
	// Group returns the source of a [[group]], or nil while that does not run.
	Group(name string) Source
}

// sources is the default group, with the way to the others.
type sources struct {
	Source

	groups Groups
}

// absentGroup is the source of a group that does not run.
type absentGroup struct{}

func (absentGroup) Status() *levels.Status                       { return nil }
func (absentGroup) CheckLease(levels.Term) (time.Duration, bool) { return 0, false }
func (absentGroup) Heartbeat(context.Context) error              { return errors.ErrUnsupported }
func (absentGroup) Traffic() Traffic                             { return Traffic{} }

// sourceOf returns the present source of a group, which changes when its loop restarts.
func sourceOf(cluster sources, group string) Source {
	if group == "" {
		return cluster.Source
	}
	if cluster.groups != nil {
		if source := cluster.groups.Group(group); source != nil {
			return source
		}
	}

	return absentGroup{}
}

func listedGroups(cluster sources) []string {
	s := cluster.Status()
	if s == nil {
		return nil
	}

	return lists.Map(s.Groups, func(view levels.GroupView) string { return view.Name })
}

// selectedGroup returns the group of a request. A query that cannot be parsed may have named one, so it does not get the default group.
func selectedGroup(cluster sources, r *http.Request) (group string, mayExist bool) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	group, isValid := names.ParseGroup(query.Get("group"))
	isStarting := cluster.Status() == nil
	listed := listedGroups(cluster)
	if !isValid || len(query["group"]) > 1 || err != nil && len(listed) > 0 {
		return "", false
	}

	return group, group == "" || isStarting || slices.Contains(listed, group)
}

func exportGroups(to exporter, cluster sources) {
	running := to.gauges("cssc_group_running", "Whether the agent of this node runs a group.", "group")
	for _, group := range listedGroups(cluster) {
		running(boolValue(sourceOf(cluster, group).Status() != nil), group)
	}
}

// pingPauses sums up all groups, because Serf has one sink for the process.
func pingPauses(cluster sources) time.Duration {
	sum := cluster.Traffic().PingPauses
	for _, group := range listedGroups(cluster) {
		sum += sourceOf(cluster, group).Traffic().PingPauses
	}

	return sum
}

// ofGroup returns the metrics of a group, which outlast its loop.
func (m *metricSet) ofGroup(group string) *groupMetrics {
	found, exists := m.groups.Load(group)
	if !exists {
		found, _ = m.groups.LoadOrStore(group, newGroupMetrics(m.source, group))
	}

	return found.(*groupMetrics)
}
