package eventlog

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

var epoch = time.Date(2026, 3, 1, 22, 0, 0, 0, time.UTC)

func instant(seconds float64) levels.Instant {
	return levels.Instant(time.Hour).Add(time.Duration(seconds * float64(time.Second)))
}

func calendar(seconds float64) time.Time { return epoch.Add(instant(seconds).Sub(instant(0))) }

type change func(*Observation)

// steps has the changes of the status by the second in which they happen.
type steps []struct {
	second  float64
	changes []change
}

func at(second float64, changes ...change) steps { return steps{{second, changes}} }

func master(node levels.NodeID, term levels.Term) change {
	return func(o *Observation) { o.Status.Master, o.Status.Term, o.Status.MasterReady = node, term, false }
}

func serves(o *Observation) {
	o.Status.MasterReady, o.Status.Outage, o.Status.OutageCause = true, "", levels.Outage{}
}
func unplanned(o *Observation) { o.IsUnplanned = true }

func noMaster(why string) change {
	return func(o *Observation) { o.Status.Master, o.Status.MasterReady, o.Status.Why = "", false, why }
}

func peer(view levels.NodeView) change {
	return func(o *Observation) {
		o.Status.Nodes[slices.IndexFunc(o.Status.Nodes, func(n levels.NodeView) bool { return n.Node == view.Node })] = view
	}
}

func silent(node levels.NodeID, heard float64) change {
	return peer(levels.NodeView{Node: node, Heard: instant(heard)})
}

func left(node levels.NodeID) change {
	return peer(levels.NodeView{Node: node, Problem: levels.Problem{Kind: levels.ProblemNodeLeft}})
}

func alive(node levels.NodeID) change { return peer(levels.NodeView{Node: node, Alive: true}) }

func outage(text string) change {
	return func(o *Observation) { o.Status.Outage, o.Status.OutageCause = text, levels.Outage{} }
}

func doubt(o *Observation) {
	o.Status.Outage, o.Status.OutageCause.Kind = "n2: check web is not passing", levels.OutageDoubt
}

func state(now levels.NodeState) change { return func(o *Observation) { o.Status.State = now } }

func check(now levels.CheckState) change {
	return func(o *Observation) { o.Status.Checks = []levels.CheckView{{Name: "web", State: now, Output: "503"}} }
}

// webCheck lets the master run web.service, whose check is in that state.
func webCheck(now levels.CheckState) change {
	return func(o *Observation) {
		o.Status.Checks = []levels.CheckView{{Name: "web", Unit: "web.service", State: now}}
		o.Status.Services = []levels.ServiceView{{Name: "web", Unit: "web.service", Wanted: true}}
	}
}

func problems(list ...levels.Problem) change {
	return func(o *Observation) { o.Status.Diagnosis = list }
}

func keptStopped(units ...string) change {
	return func(o *Observation) {
		o.Status.Services = nil
		for _, unit := range units {
			o.Status.Services = append(o.Status.Services, levels.ServiceView{Name: unit, KeptStopped: true})
		}
	}
}

func operation(node levels.NodeID, kind levels.OperationKind) change {
	return func(o *Observation) { o.Gossip = []levels.GossipState{{Node: node, Operation: kind}} }
}

// observe returns what n2 records after second 0. Then it is one of three nodes, of which n1 serves in term 1. The lease is one second.
func observe(o *Observer, story ...steps) (entries []levels.LogEntry) {
	seen := Observation{Lease: time.Second, Status: &levels.Status{
		Node: "n2", State: levels.StateUp, Master: "n1", Term: 1, Ready: true, MasterReady: true,
		Nodes: []levels.NodeView{{Node: "n1", Alive: true}, {Node: "n2", Alive: true, Self: true}, {Node: "n3", Alive: true}},
	}}
	for _, step := range slices.Concat(at(0), slices.Concat(story...)) {
		next := *seen.Status
		next.Nodes = slices.Clone(next.Nodes)
		seen.Status, seen.Now, seen.Calendar = &next, instant(step.second), calendar(step.second)
		for _, apply := range step.changes {
			apply(&seen)
		}
		entries = append(entries, slices.DeleteFunc(o.Step(seen), func(e levels.LogEntry) bool { return e.Time.Equal(epoch) })...)
	}

	return entries
}

func lineOf(entry levels.LogEntry) string {
	return entry.Time.Sub(epoch).String() + " [" + string(entry.Kind) + "] " + entry.Text
}

func requireLines(t *testing.T, name string, entries []levels.LogEntry, line func(levels.LogEntry) string, want []string) {
	t.Helper()
	var got []string
	for _, entry := range entries {
		got = append(got, line(entry))
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s: got\n%s\nwant\n%s", name, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestObserverRecordsEachChangeOnce(t *testing.T) {
	t.Parallel()
	disk := levels.Problem{Kind: levels.ProblemNodeUnfit, Node: "n2", Severity: levels.SeverityError, Text: "the disk is full; free some space"}
	other, warning, covered := disk, disk, disk
	other.Node, warning.Severity, covered.Kind = "n3", levels.SeverityWarning, levels.ProblemNoQuorum
	for name, c := range map[string]struct {
		story []steps
		want  []string
	}{
		"nothing happens": {[]steps{at(10), at(20)}, nil},
		"failover to this node": {
			[]steps{at(11, silent("n1", 10), noMaster("")), at(12, master("n2", 2)), at(12.5, serves), at(20)},
			[]string{
				"10s [node-lost] n1 is down or unreachable", "12s [master] n2 is master (term 2), after the loss of n1",
				"12.5s [serving] n2 serves, after a gap of 2.5s",
			},
		},
		"failover to another node": {
			[]steps{at(11, silent("n1", 10), master("n3", 2)), at(12, serves)},
			[]string{"10s [node-lost] n1 is down or unreachable", "11s [master] n3 is master (term 2), after the loss of n1"},
		},
		"election before the master counts as lost": {
			[]steps{at(11, master("n2", 2), unplanned), at(12, silent("n1", 10))},
			[]string{"11s [master] n2 is master (term 2), after the loss of n1", "10s [node-lost] n1 is down or unreachable"},
		},
		"switchover": {
			[]steps{at(10, master("n2", 2)), at(10.05, serves)},
			[]string{"10s [master] n2 is master (term 2), after n1", "10.05s [serving] n2 serves, after a gap of under 0.1s"},
		},
		"the master shuts down": {
			[]steps{at(10, left("n1"), master("n3", 2))},
			[]string{"10s [node-left] n1 has left the cluster", "10s [master] n3 is master (term 2), after n1"},
		},
		"the master is elected again": {[]steps{at(10, master("n1", 2))}, []string{"10s [master] n1 is master (term 2)"}},
		"a node is lost and returns": {
			[]steps{at(11, silent("n3", 9)), at(12), at(30, alive("n3")), at(31)},
			[]string{"9s [node-lost] n3 is down or unreachable", "30s [node-back] n3 is back in the cluster"},
		},
		"a node that returns misses only those that it has heard since": {
			[]steps{
				at(1, state(levels.StateDown)), at(3, state(levels.StateJoining)), at(3.5, silent("n3", 0)),
				at(4, peer(levels.NodeView{Node: "n3", Alive: true, Heard: instant(4)})), at(6, silent("n3", 5)),
			},
			[]string{
				"1s [node-left] n2 has left the cluster", "3s [node-back] n2 is back in the cluster", "3s [serving] n1 serves",
				"5s [node-lost] n3 is down or unreachable",
			},
		},
		"an old message does not date a loss": {[]steps{at(50, silent("n3", 10))}, []string{"50s [node-lost] n3 is down or unreachable"}},
		"this node is cut off": {
			[]steps{at(10, noMaster("no majority; start a node")), at(15), at(30), at(40, master("n3", 5), serves)},
			[]string{"10s [no-master] n2 knows no master: no majority", "40s [node-back] n2 follows the master n3"},
		},
		"a long time without a master": {
			[]steps{at(10, noMaster("")), at(15), at(100, master("n2", 2), serves)},
			[]string{"10s [no-master] n2 knows no master", "1m40s [master] n2 is master (term 2), after n1", "1m40s [serving] n2 serves, after a gap of 1m30s"},
		},
		"no gap is claimed if another master may have served": {
			[]steps{at(10, noMaster("")), at(15), at(100, master("n2", 3), serves)},
			[]string{"10s [no-master] n2 knows no master", "1m40s [master] n2 is master (term 3), after n1", "1m40s [serving] n2 serves"},
		},
		"outage of another master": {
			[]steps{at(10, outage("n1: check web fails; restart in 4s")), at(11, outage("n1: check web fails; restart in 3s")), at(14, serves), at(15)},
			[]string{"10s [outage] outage: n1: check web fails", "14s [serving] n1 serves"},
		},
		"a restart in place ends no outage until the check passes": {
			[]steps{
				at(1, master("n2", 2), serves), at(10, outage("n2: web has failed")), at(11, serves, webCheck(levels.CheckIdle)),
				at(12, webCheck(levels.CheckUnknown)), at(13, doubt), at(14, serves, webCheck(levels.CheckPassing)),
			},
			[]string{
				"1s [master] n2 is master (term 2), after n1", "1s [serving] n2 serves, after a gap of under 0.1s",
				"10s [outage] outage: n2: web has failed", "14s [serving] n2 serves, after a gap of 4.0s",
			},
		},
		"a restart in place on another master ends no outage until the check passes": {
			[]steps{at(10, outage("n1: web has failed")), at(11, serves), at(11.1, doubt), at(13), at(14, serves), at(15)},
			[]string{"10s [outage] outage: n1: web has failed", "14s [serving] n1 serves"},
		},
		"a new check is not passing": {
			[]steps{at(1, master("n2", 2), serves), at(10, doubt), at(11, serves)},
			[]string{"1s [master] n2 is master (term 2), after n1", "1s [serving] n2 serves, after a gap of under 0.1s"},
		},
		"an operator stops the failed service": {
			[]steps{at(1, keptStopped("db")), at(2), at(10, outage("n1: web has failed")), at(14, keptStopped("db", "web"), serves), at(15)},
			[]string{"10s [outage] outage: n1: web has failed", "14s [serving] n1 serves, except for what is stopped: web"},
		},
		"the master hands over for a fault": {
			[]steps{
				at(9, peer(levels.NodeView{Node: "n1", Alive: true, Faults: []levels.Fault{{Kind: levels.FaultUnit, Name: "web"}}})),
				at(10, operation("n1", levels.OperationSwitchover), noMaster("")),
				at(11, operation("n1", levels.OperationUnknown), alive("n1"), master("n3", 2)), at(12, master("n1", 3)),
			},
			[]string{"11s [master] n3 is master (term 2), after n1 (switchover from n1: web has failed)", "12s [master] n1 is master (term 3), after n3"},
		},
		"the master hands over for its disk": {
			[]steps{
				at(9, peer(levels.NodeView{Node: "n1", Alive: true, Trouble: "cannot save a vote", TroubleKind: levels.ProblemCannotVote})),
				at(11, master("n3", 2)),
			},
			[]string{"11s [master] n3 is master (term 2), after n1 (cannot save a vote)"},
		},
		"the restart of the master's agent ends no outage": {
			[]steps{at(10, outage("n1: web has failed")), at(12, serves), at(12.2, outage("n1: web has failed")), at(20, serves), at(21), at(22)},
			[]string{"10s [outage] outage: n1: web has failed", "12.2s [outage] outage: n1: web has failed", "20s [serving] n1 serves"},
		},
		"a fault that has passed is no cause": {
			[]steps{
				at(9, peer(levels.NodeView{Node: "n1", Alive: true, Faults: []levels.Fault{{Kind: levels.FaultUnit, Name: "web"}}})),
				at(10, alive("n1")), at(11, master("n3", 2)),
			},
			[]string{"11s [master] n3 is master (term 2), after n1"},
		},
		"outage of this master": {
			[]steps{at(1, master("n2", 2)), at(2, serves), at(10, outage("n2: web has failed")), at(14, serves)},
			[]string{
				"1s [master] n2 is master (term 2), after n1", "2s [serving] n2 serves, after a gap of 1.0s",
				"10s [outage] outage: n2: web has failed", "14s [serving] n2 serves, after a gap of 4.0s",
			},
		},
		"this node leaves, and claims nothing about that time": {
			[]steps{
				at(10, state(levels.StateLeaving)), at(11, state(levels.StateDown), silent("n1", 10), noMaster("")), at(20),
				at(30, state(levels.StateUp), alive("n1"), master("n3", 4), serves), at(31),
			},
			[]string{"10s [node-left] n2 has left the cluster", "30s [node-back] n2 is back in the cluster", "30s [serving] n3 serves"},
		},
		"a check fails and passes": {
			[]steps{at(1, check(levels.CheckPassing)), at(2, check(levels.CheckFailing)), at(3), at(4, check(levels.CheckPassing)), at(5)},
			[]string{"2s [failure] check web fails on n2: 503", "4s [recovery] check web passes again on n2"},
		},
		"an error returns": {
			[]steps{at(1, problems(disk)), at(2), at(3, problems()), at(4, problems(disk))},
			[]string{"1s [failure] n2: the disk is full", "4s [failure] n2: the disk is full"},
		},
		"problems that are no news": {[]steps{at(1, problems(other, warning, covered))}, nil},
	} {
		requireLines(t, name, observe(&Observer{}, c.story...), lineOf, c.want)
	}
}

// TestNewServiceBeginsNoGap lets n2 serve web, and then adds a service that fails.
func TestNewServiceBeginsNoGap(t *testing.T) {
	t.Parallel()
	const up, down = levels.ServiceRunning, levels.ServiceFailed
	states := func(all ...levels.ServiceState) change {
		return func(o *Observation) {
			serves(o)
			o.Status.Services = nil
			for i, now := range all {
				unit := []string{"web", "new"}[i]
				o.Status.Services = append(o.Status.Services, levels.ServiceView{Unit: unit, State: now, Wanted: true})
				if now == down {
					o.Status.Outage, o.Status.OutageCause.Name = "n2: "+unit+" has failed", unit
				}
			}
		}
	}
	fails, works := states(up, down), states(up, up)
	for name, c := range map[string]struct {
		story []steps
		want  string
	}{
		"it never starts":      {[]steps{at(10, fails)}, "n2 serves"},
		"it runs for a moment": {[]steps{at(10, works), at(10.1, fails), at(30, works), at(30.1, fails)}, "n2 serves"},
		"it has worked":        {[]steps{at(10, works), at(40, fails)}, "n2 serves, after a gap of 10.0s"},
		"an older one fails":   {[]steps{at(10, fails), at(45, states(down, down))}, "n2 serves, after a gap of 5.0s"},
		"the role has moved":   {[]steps{at(10, fails), at(47, master("n2", 3))}, "n2 serves, after a gap of 3.0s"},
	} {
		entries := observe(&Observer{}, at(1, master("n2", 2), states(up)), slices.Concat(c.story...), at(50, states(up)))
		if got := entries[len(entries)-1].Text; got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// TestNewAgentRecordsTheFirstService covers an outage that began before the agent did.
func TestNewAgentRecordsTheFirstService(t *testing.T) {
	t.Parallel()
	for _, node := range []levels.NodeID{"n1", "n2"} {
		status := &levels.Status{Node: node, State: levels.StateUp, Master: "n1", Term: 1, Ready: true, MasterReady: true}
		var o Observer
		entries := o.Step(Observation{Now: instant(0), Calendar: epoch, Status: status, Lease: time.Second})
		entries = append(entries, o.Step(Observation{Now: o.Deadline(), Calendar: calendar(1), Status: status})...)
		requireLines(t, string(node), entries, lineOf, []string{"0s [serving] n1 serves"})
	}
}

// TestFailoverNamesTheLostMaster covers the fields from which cssc plot draws the gap.
func TestFailoverNamesTheLostMaster(t *testing.T) {
	t.Parallel()
	entries := observe(&Observer{}, at(11, silent("n1", 10), master("n2", 2)), at(12, serves))
	if len(entries) != 3 {
		t.Fatalf("got %+v, want the loss, the election and the service", entries)
	}
	if got := entries[1]; got.Node != "n2" || got.Term != 2 || got.Lost != "n1" || !got.Since.Equal(calendar(10)) || !entries[2].Since.Equal(got.Since) {
		t.Errorf("got %+v, want n1 lost since second 10", entries[1:])
	}
}

func TestGapBeginsBeforeAnEarlyElection(t *testing.T) {
	t.Parallel()
	heard := peer(levels.NodeView{Node: "n1", Alive: true, Heard: instant(10)})
	entries := observe(&Observer{}, at(10, heard), at(11, master("n2", 2), unplanned), at(12, silent("n1", 10)), at(13, serves))
	requireLines(t, "entries", entries, lineOf, []string{
		"11s [master] n2 is master (term 2), after the loss of n1", "10s [node-lost] n1 is down or unreachable",
		"13s [serving] n2 serves, after a gap of 3.0s",
	})
	if len(entries) > 0 && !entries[0].Since.Equal(calendar(10)) {
		t.Errorf("got %+v, want n1 lost since second 10", entries[0])
	}
}

// TestObserverWakesForAMissingMaster matters because the status of an isolated node need not change again.
func TestObserverWakesForAMissingMaster(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		later steps
		want  levels.Instant
	}{
		"waiting": {at(12), instant(15)}, "recorded": {at(15), math.MaxInt64}, "elected": {at(12, master("n3", 2)), math.MaxInt64},
	} {
		var o Observer
		if observe(&o, at(10, noMaster("")), c.later); o.Deadline() != c.want {
			t.Errorf("%s: deadline %v, want %v", name, o.Deadline(), c.want)
		}
	}
}
