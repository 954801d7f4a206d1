package main

// holders returns the bugs of require_stopped.
func holders() []mutant {
	const machine, suspects, entry = holderDir + "machine.go", holderDir + "suspects.go", holderDir + "entry.go"

	return []mutant{
		{
			"holder-starts-before-commit", machine, "isHolder && s.IsCommitted", "isHolder",
			"a master starts and hangs, and the next one has never heard of it",
		},
		{
			"holder-needs-no-proof", machine, "if len(plan.Waits) > 0 {", "if false {",
			"a master replaces a holder that still has the mount",
		},
		{
			"holder-keeps-old-term", machine, "s.Stored.Term == m.term && s.Stored.Is(", "s.Stored.Is(",
			"a node starts again under the entry of a term that it has released",
		},
		{
			"holder-release-of-any-term", "fence_retirement.go", "r.voter.is(voter) && r.term >= term {", "r.voter.is(voter) {",
			"the evidence for an earlier term counts",
		},
		{
			"holder-refusal-is-a-vote", "fence_retirement.go", "case message.grantsVote() &&", "case message.Kind == KindVoteReply &&",
			"a holder that refuses its vote, because it still serves, counts as stopped",
		},
		{
			"holder-any-answer-counts", suspects, "return answer.HasStopped && (", "return (",
			"the answer that a stop hangs counts as a proof",
		},
		{
			"holder-power-off-at-once", "fence_poweroff.go", "at: m.since.Add(m.config.Lease)", "at: m.since",
			"a holder loses its power before it had the time to report its stop",
		},
		{
			"holder-waits-one-timeout", entry, "wait := 2 * timeout", "wait := timeout",
			"the guard feeds once more after the lease, and the next master starts before the reset",
		},
		{
			"holder-no-watchdog-is-zero", "fence_retirement.go", "if s.Watchdog <= 0 ||", "if s.Watchdog < 0 ||",
			"a holder without a watchdog counts as reset at once",
		},
		{
			"holder-own-watchdog", suspects, "WatchdogWait(entry.Watchdog, ", "WatchdogWait(m.watchdog, ",
			"a master waits for the timeout of its own watchdog",
		},
		{
			"holder-founder-trusts-its-entry", suspects, "m.foundedIn = state.Record.Term", "_ = state",
			"a founder waits only for the holder that it remembers, and another node has replaced that one",
		},
		{
			"holder-reset-declares-all-off", "statement_reset.go", "bool { return !m.isPresent(node.ID) }, func(id NodeID) { silent",
			"bool { return true }, func(id NodeID) { silent",
			"cssc voter reset counts a node that answers as off",
		},
		{
			"holder-forgets-its-mount", roleDir + "start.go", "err == nil && state.Holder.Node ==", "err != nil && state.Holder.Node ==",
			"an agent without the state of this boot answers that nothing runs, while its stop still hangs",
		},
	}
}

// Packages holder and role, relative to the election.
const (
	holderDir = "../../internal/decide/holder/"
	roleDir   = "../../agent/internal/role/"
)
