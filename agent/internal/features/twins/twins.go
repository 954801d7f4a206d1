// Package twins serves two nodes with two_node = "available". It runs the probes that the election asks for, tests the probe while both
// nodes are healthy, and reports a time with two masters.
package twins

import (
	"context"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/agent/internal/voting"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/takeover"
	"github.com/cssc-ha/cssc/internal/decide/vacancy"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const probeTimeout = 5 * time.Second

type feature struct {
	*host.Host

	prober addressunit.Prober
	// probe is the ID of the election's last probe.
	probe uint64

	test   vacancy.Test
	tester *register.Keeper
	// stranger asks the master which other machine answers for its addresses.
	stranger peer.Method[struct{}, string]
	// testedTerm is the term whose master serves in touch with the other node, or 0. testAt is the time of the next test.
	testedTerm levels.Term
	testAt     levels.Instant
}

// Add adds the feature. Without a prober no node takes over.
func Add(h *host.Host, prober addressunit.Prober) {
	if prober == nil {
		return
	}
	f := &feature{Host: h, prober: prober, tester: h.Register.NewKeeper("test of the probe", vacancy.RetryInterval)}
	f.stranger = peer.Register(h.Peers, peer.Spec{Name: "find-stranger", Access: peer.Members(), Timeout: probeTimeout}, f.findStranger)
	h.Add(host.Hooks{
		Follow: f.follow, Deadline: f.deadline, Describe: f.describe, Configured: func() { f.testAt = 0 },
		Elected: func(election.Event, error) bool { return f.Election.Machine.AddressProbe() != f.probe },
	})
	addSplits(h)
}

func (f *feature) deadline() levels.Instant {
	return max(f.tester.Deadline(f.testedTerm != 0), timers.If(f.testedTerm != 0, f.testAt))
}

func (f *feature) follow(now levels.Instant) {
	if id := f.Election.Machine.AddressProbe(); id != f.probe {
		f.probe = id
		if id != 0 {
			f.runProbe(id)
		}
	}
	if term := f.healthyTerm(); term != f.testedTerm {
		f.testedTerm = term
		f.testAt = now
		f.test.Restart()
	}
	if now >= f.deadline() {
		f.runTest()
	}
}

// veto says why no takeover may rest on a probe, or is empty. A mount that only a unit's link attaches escapes the check of the
// configuration.
func (f *feature) veto() string {
	if !f.hasAddresses() {
		return advice.NothingToProbe
	}
	for _, s := range f.Levels.Services() {
		if s.Target.Group == levels.RoleMaster.String() && strings.HasSuffix(s.Unit, ".mount") {
			return "a probe proves nothing here: two masters could both mount " + s.Unit
		}
	}

	return ""
}

// newProbe returns a probe for a task.
func (f *feature) newProbe() func(context.Context) addressunit.ProbeResult {
	c, _ := f.probed()
	request := core.ProbeRequest(c)

	return func(ctx context.Context) addressunit.ProbeResult { return f.prober.Probe(ctx, request) }
}

func (f *feature) runProbe(id uint64) {
	probe := f.newProbe()
	f.Tasks.Run(probeTimeout, func(ctx context.Context) tasks.Result {
		result := probe(ctx)

		return func() {
			ev := election.AddressProbed{ID: id, HasAddress: result.IsHeld, IsQuiet: f.test.IsQuiet(result), Leap: voting.Leap(), Time: time.Now()}
			if _, view := f.probed(); f.veto() == "" {
				ev.Finding, ev.IsTwin = f.test.Judge(f.Register.Stored().Probe, view.Checks, result)
				ev.HasDoubt = vacancy.HasDoubt(view.Checks)
			}
			_ = f.Election.Step(ev)
		}
	})
}

// healthyTerm returns the term of a master that serves, if both nodes are in touch, and 0 otherwise.
func (f *feature) healthyTerm() levels.Term {
	twin := levels.NodeID(f.Election.Machine.Twin())
	_, view := f.probed()
	if twin == "" || !view.MasterReady || !f.View.MasterReady || f.Election.Master() == "" || !f.Roster.IsHeard(twin) ||
		!f.Register.Exists() || !f.hasAddresses() {
		return 0
	}

	return f.View.Term
}

// findStranger probes, and has the next test record a machine that answers.
func (f *feature) findStranger(ctx context.Context, _ levels.NodeID, _ struct{}) (string, error) {
	probe, err := tasks.Get(ctx, f.Tasks, f.newProbe)
	if err != nil {
		return "", err
	}
	user := probe(ctx).User
	if user != "" {
		err = f.Tasks.Do(ctx, func() { f.testAt = 0 })
	}

	return user, err
}

// isStranger reports whether the master gets the same answer, which is then not its own.
func (f *feature) isStranger(ctx context.Context, master levels.NodeID, result addressunit.ProbeResult) bool {
	user, err := f.stranger.Call(ctx, master, struct{}{})

	return err == nil && user == result.User
}

func (f *feature) runTest() {
	c, view := f.probed()
	probe := f.newProbe()
	term := f.testedTerm
	master := view.Master
	before := f.test
	stored := f.Register.Stored().Probe
	f.tester.Run(func(ctx context.Context) {
		result := probe(ctx)
		isStranger := master != f.Self() && before.IsNewUser(stored, result) && f.isStranger(ctx, master, result)
		var known, next agreed.Probe
		err := f.Tasks.Do(ctx, func() {
			if mayLackAddress := f.hasOutage(c.Group) && result.User == ""; mayLackAddress || isStranger {
				f.testAt = f.Clock().Add(vacancy.RetryInterval)
			} else if f.healthyTerm() == term {
				var delay time.Duration
				known = f.Register.Stored().Probe
				next, delay = f.test.Note(known, f.isHolder(c.Group, master), result)
				f.testAt = f.Clock().Add(delay)
			}
		})
		if err != nil || next == known {
			return
		}
		_, _ = f.Register.Update(ctx, func(state *agreed.State) error { // the next test repeats a write that has failed
			if state.Probe != known {
				return agreed.ErrUnchanged
			}
			state.Probe = next

			return nil
		})
	}, nil)
}

// describe adds the reasons that the election does not know.
func (f *feature) describe(report *host.Report) {
	s := report.Succession
	if s == nil || !s.ByProbe {
		return
	}
	known := f.Register.Stored().Probe
	if known.IsProven && f.hasAddresses() {
		s.Probe = levels.ProbeWorks
	}
	flaw := f.test.Explain(known)
	if flaw != "" && !takeover.MaySwitchOver(report.Status) {
		flaw = strings.TrimSuffix(flaw, advice.OrSwitchOver)
	}
	switch veto := f.veto(); {
	case veto != "":
		s.Ready = false
		s.Why = veto
		if f.hasAddresses() {
			s.Probe = levels.ProbeBlind
		}
	case flaw == "":
	case !known.IsProven:
		s.Ready = false
		s.Why = flaw
		s.Probe = levels.ProbeBlind
	case f.testedTerm != 0:
		report.Found.Set("probe", levels.ProblemProbeUnsure, flaw)
	}
}
