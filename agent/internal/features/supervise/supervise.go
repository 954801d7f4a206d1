// Package supervise watches what runs on this node: it orders the checks, and finds and stops units and resources that run without their
// role. It also lets other nodes test the ports of the master, and tells them of failed hooks and routes.
package supervise

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/clusterview"
	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/checker"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

type feature struct {
	*host.Host

	// dial can be nil.
	dial      checker.Dialer
	strays    strayPart
	probes    probePart
	checks    checkPart
	added     newServicePart
	clients   clientPart
	listeners listenerPart
	failures  failurePart
	probe     peer.Method[probeRequest, probeResponse]
	// reported are the status texts of addresses and monitors, by unit.
	reported  map[string]string
	sliceUses []serviceunit.SliceUse
}

// Add adds the feature. Without dial, no check runs.
func Add(h *host.Host, dial checker.Dialer) {
	f := &feature{Host: h, dial: dial}
	f.strays.feature = f
	f.checks.feature = f
	f.checks.writer = h.Register.NewKeeper("passed checks", register.RetryInterval)
	f.added = newServicePart{feature: f, writer: h.Register.NewKeeper("new services", register.RetryInterval)}
	f.probes = probePart{feature: f, results: map[string]probeResult{}, requests: map[levels.NodeID]peerProbe{}}
	f.probe = peer.Register(h.Peers, peer.Spec{Name: "probe-resources", Access: peer.Members(), Timeout: probeCallTimeout}, f.handleProbe)
	f.clients.add(f) // before the checks, which pass its faults on
	f.listeners.add(f)
	f.failures.add(f)
	addTimers(h)
	h.Add(host.Hooks{Resync: (&conditionPart{Host: h}).joinResync})
	h.Add(host.Hooks{Follow: f.checks.follow, Resync: f.joinResync, Hold: f.hold, Describe: f.describe, GuardStart: f.strays.guardStart})
	h.Add(host.Hooks{Deadline: f.checks.silenceDeadline, Hold: f.checks.holdForStandIn, Describe: f.describeAddresses})
	h.Add(host.Hooks{Deadline: f.checks.recordDeadline, GuardStart: f.probes.resourceGate})
	h.Add(host.Hooks{Deadline: f.checks.doubtDeadline, Resync: f.checks.joinResync, Describe: f.describeSlices})
	h.Add(host.Hooks{Deadline: f.added.deadline, Follow: f.added.follow})
	servers := &serverPart{feature: f, writer: h.Register.NewKeeper("servers", register.RetryInterval)}
	h.Add(host.Hooks{Resync: servers.joinResync, Deadline: servers.deadline, Follow: servers.follow})
	h.Add(host.Hooks{Resync: (&isolatePart{feature: f}).joinResync})
	unstartable := &unstartablePart{feature: f}
	h.Add(host.Hooks{Resync: unstartable.joinResync, Hold: unstartable.hold, Describe: unstartable.describe})
}

func (f *feature) joinResync(query *resync.Query) host.Resync {
	if c := f.Config(); c.Levels.Eligible {
		query.Reporters = lists.AppendNew(query.Reporters, lists.Map(c.Addresses, config.Address.Unit)...)
		if !c.Routing.IsEmpty() {
			query.Reporters = append(query.Reporters, names.RoutesUnit)
		}
		if len(c.Hooks) > 0 {
			query.Reporters = append(query.Reporters, names.UnitOf(f.Group, names.HooksUnit))
		}
		query.Reporters = append(query.Reporters, lists.Map(c.Resources, config.Resource.Monitor)...)
	}
	query.Reporters = append(query.Reporters, lists.Filter(resync.MemberUnits(f.Units.Members), serviceunit.StartsJobs)...)
	query.Suspects = f.strays.candidates()

	return host.Resync{Apply: func() {
		if query.Err == nil {
			f.Problems.ApplyUnstartable(query.Unstartable)
			f.failures.take(query.Reported)
			f.failures.takeUnanswered(query.Unanswered)
			f.failures.own.Reload = query.FailedReload
			f.reported = query.Reported
			f.sliceUses = query.SliceUses
			f.failures.own.EmptySlice, _ = lists.Find(f.sliceUses, func(use serviceunit.SliceUse) bool { return use.IsOverdue })
			f.Problems.ApplyReported(withoutHealthyMonitors(query.Reported))
			f.strays.apply(query, len(f.Queue) > 0 || f.Facts.StopsServices)
			f.probes.schedule()
		}
	}}
}

// describeAddresses corrects the addresses that their shared unit has not added, although it is active.
func (f *feature) describeAddresses(report *host.Report) {
	for i := range report.Services {
		s := &report.Services[i]
		if s.Kind != levels.ServiceAddress || s.State != levels.ServiceRunning || f.reported[s.Unit] == "" {
			continue
		}
		ip, _ := netip.ParsePrefix(s.Name)
		if reason := addressunit.Missing(f.reported[s.Unit], ip.Addr()); reason != "" {
			s.State = levels.ServiceFailed
			s.Reason = reason
		}
	}
}

// describeSlices corrects the active services whose slice is empty. They are no fault, because a failover would not end their work.
func (f *feature) describeSlices(report *host.Report) {
	for _, use := range f.sliceUses {
		s := lists.FindPointer(report.Services, func(s *levels.ServiceView) bool { return s.Unit == use.Unit })
		switch {
		case s == nil, s.State != levels.ServiceRunning:
		case use.IsOverdue:
			s.State = levels.ServiceFailed
			s.Reason = fmt.Sprintf(advice.SliceHasNoProcess, use.Slice)
		case use.IsEmpty:
			s.State = levels.ServiceStarting
			s.Reason = ""
		}
	}
}

// hold tells the other nodes what runs here without its role.
func (f *feature) hold() mastership.Hold {
	if strays := slices.Concat(f.probes.strayNames(), f.strays.found, f.listeners.strayNames()); len(strays) > 0 {
		return mastership.Hold{Problem: clusterview.DescribeLocal(&levels.View{}, nil, strays)}
	}

	return mastership.Hold{}
}

func (*feature) describe(report *host.Report) {
	report.Found.ApplyEnded(&report.View)
	report.Found.ApplyCallbacks(&report.View)
	report.Found.ApplyPeerStrays(report.Nodes)
}

// withoutHealthyMonitors removes the status texts of resource monitors that are not warnings.
func withoutHealthyMonitors(texts map[string]string) map[string]string {
	maps.DeleteFunc(texts, func(unit, text string) bool {
		return strings.HasPrefix(unit, names.MonitorPrefix) && strings.HasPrefix(text, config.HealthyMonitorStatus)
	})

	return texts
}
