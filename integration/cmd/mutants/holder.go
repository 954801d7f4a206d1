package main

// holders returns the bugs of require_stopped.
func holders() []mutant {
	const machine, proof, entry = holderDir + "machine.go", holderDir + "proof.go", holderDir + "entry.go"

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
			"holder-release-of-any-term", proof, "Voter: suspect.Voter}] >= term:", "Voter: suspect.Voter}] > 0:",
			"the release of an earlier term counts",
		},
		{
			"holder-refusal-is-a-vote", proof, " && message.Refusal == election.RefusalNone", "",
			"a holder that refuses its vote, because it still serves, counts as stopped",
		},
		{
			"holder-any-answer-counts", proof, "case answer.HasStopped && ", "case answer.Boot != \"\" && ",
			"the answer that a stop hangs counts as a proof",
		},
		{
			"holder-statement-lasts", proof, "isDeclared && declared >= term:", "isDeclared && declared >= 0:",
			"a node that was off once counts as off in its later terms",
		},
		{
			"holder-failed-power-off", machine, "case isConfirmed:", "case isConfirmed, true:",
			"a device that does not confirm counts as a power-off",
		},
		{
			"holder-power-off-at-once", machine, "powerOffAt: now.Add(s.Lease)", "powerOffAt: now",
			"a holder loses its power before it had the time to report its stop",
		},
		{
			"holder-waits-one-timeout", entry, "wait := 2 * timeout", "wait := timeout",
			"the guard feeds once more after the lease, and the next master starts before the reset",
		},
		{
			"holder-no-watchdog-is-zero", proof, "if suspect.Watchdog <= 0 {", "if suspect.Watchdog < 0 {",
			"a holder without a watchdog counts as reset at once",
		},
		{
			"holder-own-watchdog", proof, "WatchdogWait(suspect.Watchdog, ", "WatchdogWait(m.watchdog, ",
			"a master waits for the timeout of its own watchdog",
		},
		{
			"holder-founder-trusts-its-entry", proof, "m.foundedIn = view.Term", "_ = view",
			"a founder waits only for the holder that it remembers, and another node has replaced that one",
		},
		{
			"holder-reset-declares-all-off", proof, "if !peer.Alive {", "if true {",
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
	holderDir = "../../internal/holder/"
	roleDir   = "../../agent/internal/role/"
)
