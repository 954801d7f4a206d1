package replica

import (
	"fmt"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
)

func answered(failure string) []Action { return []Action{{Kind: Answer, Failure: failure}} }

func handingTo(node string) edit { return func(m *Machine) { m.view.Successor = node } }
func final(m *Machine)           { m.handover.isFinal = true }

func TestPreparationAcceptsOnlyASuccessorThatHasEverything(t *testing.T) {
	t.Parallel()
	type result struct {
		actions              []Action
		successor            string
		holdUntil            time.Duration
		isFinal, hasReplayed bool
	}
	refused := func(why string) result {
		return result{actions: answered(fmt.Sprintf(advice.HandoverRefused, "n2", why))}
	}
	passed := result{actions: answered(""), holdUntil: 1}
	accepted := result{actions: answered(""), holdUntil: 1, successor: "n2"}
	waits := result{holdUntil: 1}
	requiring := func(at LSN) edit { return func(m *Machine) { m.handover.required = at } }
	archiving := func(m *Machine) { m.server.sample.Archive.IsBusy = true }
	base := func(m *Machine) {
		m.handover = handover{required: 100, requiredAt: now, hasContacted: true, holdUntil: 1}
	}
	uncontacted := func(m *Machine) { m.handover.hasContacted = false }
	check(t, edits{base, handingTo("n2")}, func(m *Machine) result {
		m.prepareHandover()

		return result{m.out, m.handover.successor, m.handover.holdUntil, m.handover.isFinal, m.handover.hasReplayed}
	}, map[string]outcome[result]{
		"a good successor":      {nil, accepted},
		"no sample":             {edits{unsampled}, accepted},
		"no successor":          {edits{handingTo("")}, passed},
		"a shutdown":            {edits{handingTo(""), shutDown}, result{actions: answered(""), holdUntil: 1, isFinal: true}},
		"a fault":               {edits{shutDown, faulty}, passed},
		"no server":             {edits{shutDown, stopped}, passed},
		"no primary":            {edits{shutDown, unpromoted}, passed},
		"no master":             {edits{shutDown, demoted}, passed},
		"an outsider":           {edits{removed, requiring(0)}, passed},
		"a removal meanwhile":   {edits{removed}, refused(" does not receive the log")},
		"a lost one":            {edits{lost}, refused(" does not receive the log")},
		"a lock":                {edits{locked, requiring(0)}, accepted},
		"no contact":            {edits{func(m *Machine) { m.handover.contactFailure = "TLS" }}, refused(" admits no new connection: TLS")},
		"before the checkpoint": {edits{requiring(0)}, result{holdUntil: now + holdTimeout}},
		"a busy archiver":       {edits{archiving, later(handoverTimeout - 1)}, waits},
		"a slow archiver":       {edits{archiving, later(handoverTimeout)}, accepted},
		"before the contact":    {edits{uncontacted}, result{holdUntil: 1, hasReplayed: true}},
		"absent":                {edits{absent}, waits},
		"absent, no contact":    {edits{absent, uncontacted}, waits},
		"behind":                {edits{requiring(101), uncontacted, later(handoverTimeout - 1)}, waits},
		"behind for too long":   {edits{requiring(101), later(handoverTimeout)}, refused(" has not replayed the log within 5s")},
	})
}

func TestTerminationIsFinalOnlyForAPrimaryThatHasServed(t *testing.T) {
	t.Parallel()
	check(t, edits{inTask(Observe), func(m *Machine) { m.retryAt = Never }}, func(m *Machine) bool {
		m.terminated()
		if m.task.Kind != 0 || m.call != CallDemote || m.retryAt != 0 || m.permit != m.view.Term || m.resigned != m.view.Term {
			t.Errorf("got %+v, want the start of a demote", m)
		}

		return m.handover.isFinal
	}, map[string]outcome[bool]{
		"a primary": {nil, true}, "a fault": {edits{faulty}, false}, "an old term": {edits{ofOldTerm}, false},
		"no sample":         {edits{func(m *Machine) { m.leader.position = 0 }}, false},
		"no permit":         {edits{func(m *Machine) { m.permit = 1 }}, false},
		"a final demote":    {edits{demoted, final, inCall(CallDemote)}, true},
		"another demote":    {edits{demoted, inCall(CallDemote)}, false},
		"an ended handover": {edits{demoted, final}, false},
	})
}

func TestDemoteEndsOnlyWhenNoMemberLacksTheEndOfTheLog(t *testing.T) {
	t.Parallel()
	const restarts = "the standby on n2 may lack the last transactions, so the primary starts again"
	has := func(at LSN) edit { return func(m *Machine) { m.handover.confirmed = map[string]LSN{"n2": at} } }
	base := func(m *Machine) {
		m.handover = handover{successor: "n2", stoppedAt: now}
		m.data = &Data{IsClean: true, Position: Position{LSN: 200}}
	}
	crashed := func(end LSN) edit { return func(m *Machine) { m.data = &Data{End: end} } }
	tried := func(m *Machine) { m.handover.hasTriedRemoval = true }
	both := func(m *Machine) { m.leader.peers[1].mayBeMember = true }
	asked := func(last string) edit {
		return all(func(m *Machine) { m.handover.confirmed["n3"] = 0 }, func(m *Machine) { m.handover.lastAsked = last })
	}
	asks := func(node string) []Action { return []Action{{Kind: Confirm, Node: node}} }
	const reason = "the primary has stopped, and the end of its log is not confirmed"
	removal := []Action{{Kind: Remove, Term: 2, Nodes: []string{"n2"}, Reason: reason}}
	late := later(handoverTimeout)
	check(t, edits{base, stopped}, actionsOf((*Machine).finishHandover), map[string]outcome[[]Action]{
		"the first question":  {edits{late}, asks("n2")},
		"confirmed":           {edits{has(201)}, answered("")},
		"without the last":    {edits{has(200), later(handoverTimeout - 1)}, asks("n2")},
		"too late":            {edits{has(200), late}, answered(restarts)},
		"just stopped":        {edits{has(200), func(m *Machine) { m.handover.stoppedAt = 0 }}, asks("n2")},
		"no successor":        {edits{func(m *Machine) { m.handover.successor = "" }}, answered("")},
		"a standby runs":      {edits{func(m *Machine) { m.server = &server{} }}, answered("")},
		"a delay":             {edits{func(m *Machine) { m.retryAt = now + 1 }}, nil},
		"unknown data":        {edits{uninspected}, []Action{{Kind: Inspect, Fork: Position{LSN: 100}}}},
		"unreadable data":     {edits{uninspected, late}, answered(restarts)},
		"a crash":             {edits{crashed(300), has(299)}, asks("n2")},
		"a crash, confirmed":  {edits{crashed(300), has(300)}, answered("")},
		"an unknown end":      {edits{crashed(0)}, answered(restarts)},
		"final, a crash":      {edits{final, crashed(300)}, answered("")},
		"final, no data":      {edits{final, uninspected, late}, answered("")},
		"final, asynchronous": {edits{final, crashed(0), inMode(Asynchronous)}, removal},
		"final, no member":    {edits{final, removed}, answered("")},
		"final, a new one":    {edits{final, both, has(0)}, asks("n3")},
		"final, in turn":      {edits{final, both, has(0), asked("n2")}, asks("n3")},
		"final, from the top": {edits{final, both, has(0), asked("n3")}, asks("n2")},
		"final, one removal":  {edits{final, has(0), late, late}, removal},
		"final, another one":  {edits{final, has(0), tried, late, late, later(-1)}, removal},
		"final, no removal": {
			edits{final, has(0), tried, late, late},
			answered("the standby on n2 may lack the last transactions, and cannot leave the in-sync set"),
		},
	})
	check(t, edits{base, stopped, final}, func(m *Machine) handover {
		m.finishHandover()
		m.confirmed("n3", &Finished{Position: 7})

		return handover{hasTriedRemoval: m.handover.hasTriedRemoval, lastAsked: m.handover.lastAsked, barrierAt: m.retryAt}
	}, map[string]outcome[handover]{
		"a question delays the next": {nil, handover{lastAsked: "n3", barrierAt: now + urgentInterval}},
		"a removal is noted":         {edits{has(0), late}, handover{lastAsked: "n3", hasTriedRemoval: true}},
	})
}
