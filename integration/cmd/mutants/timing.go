package main

func timings() []mutant {
	const file = "master_timing.go"

	return []mutant{
		{
			"timing-shorter-lease-given-back", file, " && round.until >= m.askedUntil", "",
			"the voters shorten promises on which the master still counts",
		},
		{
			"timing-new-margins-at-once", file, "if before == (schedule{}) {", "if true {",
			"the margins of a longer lease end the short one",
		},
		{
			"timing-ballot-continues", file, `m.abandonBallot("the timing settings have changed")`, "",
			"votes for a short lease count for a long one",
		},
		{
			"timing-resumed-with-new-margins", "master.go", "m.resumeTiming()", "",
			"an agent that restarts with a longer lease kills the services of the short one",
		},
		{
			"timing-vice-bound-ignored", "master_vicelease.go", "promiseLength(viceLength(m.state.ViceBound))", "promiseLength(viceLength(m.config.Lease))",
			"a new master with a shorter lease does not wait for the last vice",
		},
		{
			"timing-vice-bound-not-reported", "vote_candidate.go", "m.raiseViceBound(message.ViceBound)", "",
			"a new master that has missed the longer lease does not wait for the last vice",
		},
		{
			"timing-vice-bound-lowered-early", "master_vicelease.go", "case m.now >= g.boundUntil:", "default:",
			"the voters forget the longer lease of a vice that still has it",
		},
		{
			"timing-vice-lease-before-bound", "master_vicelease.go", "m.lease.From < g.boundSince", "m.lease.From < g.boundSince && false",
			"the vice gets a longer lease of which no quorum knows",
		},
		{
			"timing-no-echo", "machine_saving.go", "m.openRenewal.echo = m.echo", "",
			"a restarted voter keeps the long promise of a planned restart",
		},
	}
}

func takeovers() []mutant {
	return []mutant{
		{
			"takeover-sole-voter-does-not-wait", "machine.go", "m.inquire(absence.BootTimeout)", "",
			"a fenced sole voter leads as soon as it boots",
		},
		{
			"takeover-leap-ignores-clock", "record_founding.go", "seconds < 0 || seconds >= leapSeconds", "true",
			"the term falls with the second failover",
		},
		{
			"takeover-tie-stays", "vote_voter.go", "m.breakTie(message)", "",
			"two masters of one term ignore each other for ever",
		},
		{
			"takeover-newer-term-ignored", "vote_follower.go", "m.noteNewerTerm(message)", "",
			"a master continues although a probe has shown it a newer term",
		},
		{
			"takeover-despite-failed-stop", "vote_follower.go", "m.noteStopping(message, sender)", "",
			"another node starts while the last master says that its services still run",
		},
	}
}
