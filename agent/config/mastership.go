package config

import (
	"regexp"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/recovery"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	minLease = 250 * time.Millisecond
	maxLease = 10 * time.Minute
	// takeoverLeases bounds a takeover in promises: after a failed handover all promises must
	// expire, and several elections may be needed.
	takeoverLeases   = 3
	maxClockError    = 100 // permille
	permille         = 1000
	defaultGrace     = 10 * time.Second
	defaultFormation = time.Minute
	defaultWatchdog  = 10 * time.Second
)

// mastership reads the [mastership] table. checkMastership fills in the values that follow from
// others.
func (r *reader) mastership(t *table) {
	m := &r.config.Mastership
	profile := m.Profile
	twoNode := m.TwoNode
	t.choice("profile", []string{"default", "fast", "floor", "wide"}, &profile)
	if profile != m.Profile {
		m.Profile = profile
		m.Lease = profileLease(profile)
		t.recordPlace("profile")
	}
	if t.duration("lease", minLease, maxLease, &m.Lease) {
		m.Profile = "custom"
	}
	t.integer("clock_error_permille", 0, maxClockError, &m.ClockErrorPermille)
	t.duration("renew_every", time.Millisecond, maxLease, &m.RenewEvery)
	t.duration("cease_after", time.Millisecond, maxLease, &m.CeaseAfter)
	t.duration("kill_margin", time.Millisecond, maxLease, &m.KillMargin)
	t.duration("stagger", time.Millisecond, maxLease, &m.Stagger)
	t.duration("restart_grace", 0, maxLease, &m.RestartGrace)
	t.duration("formation_timeout", time.Second, maxDuration, &m.FormationTimeout)
	t.integer("flap_limit", 0, election.MaxChanges, &m.FlapLimit)
	t.duration("flap_window", time.Second, maxDuration, &m.FlapWindow)
	t.duration("failback", 0, maxDuration, &r.config.Levels.Recovery.Failback)
	t.choice("two_node", []string{TwoNodeHold, TwoNodeFence, TwoNodeAvailable}, &m.TwoNode)
	if m.TwoNode != twoNode {
		t.recordPlace("two_node")
	}
	if isOn, isSet := typedValue[bool](t, "require_stopped", "true or false"); isSet {
		m.RequireStopped = isOn
		m.TrustsLease = !isOn
	}
	if t.text("watchdog", &m.Watchdog) && m.Watchdog != "" && !regexp.MustCompile(`^/dev(/\w[\w.:+-]*)+$`).MatchString(m.Watchdog) {
		t.problem("watchdog", `%.80q is not the path of a device, like "/dev/watchdog0"`, m.Watchdog)
	}
	if t.duration("watchdog_timeout", time.Second, maxLease, &m.WatchdogTimeout) && m.WatchdogTimeout%time.Second != 0 {
		t.problem("watchdog_timeout", "want whole seconds, as watchdog drivers do, got %s", durationText(m.WatchdogTimeout))
	}
	t.choice("self_fence", []string{"off", "reboot"}, &m.SelfFence)
	t.choice("stray", []string{"stop", "report"}, &m.Stray)
}

// roles reads [role.master] and [role.vice].
func (r *reader) roles(t *table) {
	actions := []string{"report", "restart", "switchover"} // in the order of levels.FailureAction
	t.sub("master", func(t *table) { r.role(t, levels.RoleMaster, actions) })
	t.sub("vice", func(t *table) { r.role(t, levels.RoleVice, actions[:recovery.FailureSwitchover]) })
}

func (r *reader) role(t *table, role levels.Role, actions []string) {
	action := actions[r.config.Levels.OnMemberFailure[role]]
	t.choice("on_member_failure", actions, &action)
	r.config.Levels.OnMemberFailure[role] = recovery.FailureAction(slices.Index(actions, action))
}

// checkMastership fills in the values that follow from the lease and checks the relations that the
// election needs. A problem is reported at the first of its keys that is set.
func (r *reader) checkMastership() {
	m := &r.config.Mastership
	derived := election.Config{Lease: m.Lease}.DefaultTimes()
	fill := func(key string, into *time.Duration, value time.Duration) {
		if !r.isSet("mastership." + key) {
			*into = value
		}
	}
	fill("renew_every", &m.RenewEvery, derived.RenewEvery)
	fill("cease_after", &m.CeaseAfter, derived.CeaseAfter)
	fill("kill_margin", &m.KillMargin, derived.KillMargin)
	fill("stagger", &m.Stagger, derived.Stagger)
	fill("restart_grace", &m.RestartGrace, max(defaultGrace, m.Lease))
	if m.Watchdog != "" {
		fill("watchdog_timeout", &m.WatchdogTimeout, defaultWatchdog)
	}
	promise := withClockError(max(m.Lease, m.RestartGrace), m.ClockErrorPermille)
	fill("formation_timeout", &m.FormationTimeout, max(defaultFormation, 2*promise))

	r.config.Levels.TakeoverLimit = takeoverLeases * promise
	r.deriveRecovery()

	if m.RestartGrace > 0 && m.RestartGrace < m.Lease {
		r.reportMastership([]string{"restart_grace", "lease", "profile"}, "%s is shorter than the lease of %s; want 0 or at least the lease",
			durationText(m.RestartGrace), durationText(m.Lease))
	}
	if 2*m.RenewEvery > m.CeaseAfter {
		r.reportMastership([]string{"renew_every", "cease_after", "lease", "profile"},
			"a renewal every %s leaves no room for two renewals before cease_after = %s; want renew_every of at most %s",
			durationText(m.RenewEvery), durationText(m.CeaseAfter), durationText(m.CeaseAfter/2))
	}
	if room := m.Lease - (withClockError(m.Lease, m.ClockErrorPermille) - m.Lease) - m.KillMargin; m.CeaseAfter >= room {
		r.reportMastership([]string{"cease_after", "kill_margin", "clock_error_permille", "lease", "profile"},
			"the lease of %s, shortened by a clock error of %d permille and a kill_margin of %s, ends %s after a renewal; "+
				"want cease_after = %s below that",
			durationText(m.Lease), m.ClockErrorPermille, durationText(m.KillMargin), durationText(max(0, room)), durationText(m.CeaseAfter))
	}
	if m.Stagger > m.Lease {
		r.reportMastership([]string{"stagger", "lease", "profile"}, "%s is longer than the lease of %s; want at most the lease",
			durationText(m.Stagger), durationText(m.Lease))
	}
}

// deriveRecovery fills in the settings of the recovery that follow from other tables.
func (r *reader) deriveRecovery() {
	c := &r.config
	settings := &r.config.Levels.Recovery
	settings.HasShutdownTimeout = r.isSet("shutdown.timeout")
	settings.ShutdownTimeout = c.Shutdown.Timeout
	settings.Listed = nil
	settings.Stopped = nil
	settings.Untimed = lists.Filter(levels.Sequences(), func(sequence levels.Sequence) bool {
		return !r.isSet("sequence." + sequence.String() + ".timeout")
	})
	settings.Sequences = lists.Filter([]levels.Sequence{levels.Init, levels.Promote, levels.Demote}, func(sequence levels.Sequence) bool {
		return !r.isSet("sequence." + sequence.String() + ".on_failure")
	})
	for _, service := range sortedServices(c.Services) {
		if service.Stopped {
			settings.Stopped = append(settings.Stopped, service.Unit)

			continue
		}
		if settings.Listed == nil {
			settings.Listed = map[levels.Target][]string{}
		}
		settings.Listed[service.Target] = append(settings.Listed[service.Target], service.Unit)
	}
	settings.MoveLimit = c.Mastership.FlapLimit
	settings.MoveWindow = c.Mastership.FlapWindow
	settings.Checks = nil
	for _, check := range slices.Concat(c.Checks, c.OfNode.Checks) {
		timing := recovery.CheckTiming{RiseLag: check.Interval + check.Timeout, HasStartPeriod: r.isSet("start_period of " + check.Name)}
		timing.PassesOnOne = check.PassesOnOne
		if settings.Checks == nil {
			settings.Checks = map[string]recovery.CheckTiming{}
		}
		settings.Checks[check.Name] = timing
	}
}

// reportMastership reports a relation of [mastership] at the first of its keys that is set.
func (r *reader) reportMastership(keys []string, format string, args ...any) {
	for _, key := range keys {
		if place, set := r.places["mastership."+key]; set {
			r.relation(place, "mastership."+key, format, args...)

			return
		}
	}
	panic("config: the defaults of mastership contradict each other")
}

// withClockError adds the clock error to a time and rounds up, like a voter does for its promise.
func withClockError(d time.Duration, drift int) time.Duration {
	return d + (d*time.Duration(drift)+permille-1)/permille
}

// Election returns the configuration of the election. It is valid for every Config that Load has
// returned without an error.
func (c Config) Election() election.Config {
	m := c.Mastership
	result := election.Config{
		Self: election.NodeID(c.Levels.Node), Hash: c.Hash,
		Lease: m.Lease, DriftPermille: m.ClockErrorPermille,
		RenewEvery: m.RenewEvery, AnsweredEvery: election.AnsweredInterval(m.RenewEvery, m.CeaseAfter),
		CeaseAfter: m.CeaseAfter, KillMargin: m.KillMargin, Stagger: m.Stagger, RestartGrace: m.RestartGrace,
		ViceFallback: c.HasFallbackAddress(), FallbackIfUnfit: c.allViceAddressesFallBack(),
		Available: c.IsAvailable(), FlapLimit: m.FlapLimit, FlapWindow: m.FlapWindow,
	}
	for _, node := range c.NodesAndWitness() {
		result.Nodes = append(result.Nodes, election.Node{ID: election.NodeID(node.Name), Vote: node.Vote, Eligible: node.Eligible})
	}
	if m.TwoNode == TwoNodeFence {
		result.FenceWindow = c.Fencing.Window
	}
	for _, fence := range c.Fences {
		result.Fenceable = append(result.Fenceable, election.NodeID(fence.Node))
	}
	if len(result.Nodes) == 0 {
		result.Nodes = []election.Node{{ID: result.Self, Vote: true, Eligible: true}}
	}

	return result
}
