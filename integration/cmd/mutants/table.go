package main

// mutant is a planted bug. In the file it replaces the old text, which must occur exactly once, by the new
// one.
type mutant struct {
	name     string
	file     string // in serfcmm/election
	old, new string
	// why describes the effect of the bug on a cluster.
	why string
}

// mutants returns the planted bugs: known bugs of such protocols, and one for each rule of this one. Each
// changes the behavior.
func mutants() []mutant {
	var all []mutant
	for _, group := range [][]mutant{
		arithmetic(), votes(), promises(), releases(), restarts(), leases(), vices(), viceLeases(), candidates(), records(),
		identities(), foundings(), timings(), takeovers(), saves(), values(), caretakers(), holders(),
		watchdogDecisions(), watchdogEffects(), networks(), rights(), powerOffs(), pauses(), pauseEnds(),
		inSyncSets(), inquiries(), rejections(), resignations(), retirements(), targets(), statements(),
	} {
		all = append(all, group...)
	}

	return all
}

func arithmetic() []mutant {
	const file = "master_lease.go"

	return []mutant{
		{
			"lease-ignores-clock-drift", file, "return lease - driftMargin(lease, c.DriftPermille)", "return lease",
			"a master with a slow clock acts after the promise of a voter with a fast clock has ended",
		},
		{
			"promise-ignores-clock-drift", file, "return lease + driftMargin(lease, c.DriftPermille)", "return lease",
			"a voter with a fast clock ends its promise before the master's lease",
		},
		{
			"promise-2-percent-short", file, "return lease + driftMargin(lease, c.DriftPermille)", "return lease + driftMargin(lease, c.DriftPermille) - lease/50",
			"the promise ends shortly before the lease for some clock rates and network delays",
		},
		{
			"share-rounds-down", file, "(rest*part+permille-1)/permille", "rest*part/permille",
			"the lease is one nanosecond too long, which only arithmetic shows",
		},
	}
}

func votes() []mutant {
	const file = "vote_voter.go"

	return []mutant{
		{
			"vote-not-recorded", file, "m.state.Term = message.Term\n\t\tm.state.Vote = message.sender()\n", "_ = message.Term\n",
			"a voter votes twice in a term",
		},
		{
			"table-master-ignored", "vote_version1.go", "return p != nil && m.now", "return false && m.now",
			"upgraded voters elect a second master beside one that sends version 1 and needs no answers",
		},
		{
			"second-vote-in-term", file, "case message.Term == m.state.Term && !again:", "case false && !again:",
			"a voter that has voted in a term votes for another candidate in it",
		},
		{
			"vote-in-lower-term", file, "case message.Term < m.state.Term, message.Term <= m.state.Record.Term:", "case false:",
			"terms fall",
		},
		{
			"vote-without-record", file, `case !m.hasRecord() || m.state.ReplacedBy != "":`, `case m.state.ReplacedBy != "":`,
			"a voter without its saved vote state votes at once",
		},
		{
			"vote-for-unqualified", file, "case !message.Readiness.Qualified && !message.Caretaker:", "case false:",
			"a locked node that is a candidate by mistake becomes master",
		},
		{
			"master-votes", file, "case m.isMaster() && !m.isStopping():\n\t\treturn RefusalPromised, m.lease.Until.Sub(m.now)\n", "",
			"a master votes for another node while it acts",
		},
		{
			"vote-while-serving", file, "case m.serving:\n\t\treturn RefusalServing, m.config.KillMargin\n", "",
			"a voter whose own members still run votes for another node",
		},
		{
			"vote-despite-promise", file, "left > 0 {\n\t\treturn RefusalPromised, left\n\t}\n\tfirstContact",
			"left < 0 {\n\t\treturn RefusalPromised, left\n\t}\n\tfirstContact",
			"a voter votes while its promise to the master holds",
		},
		{
			"old-release-voids-promise", file, "message.Released == m.promise.term", "message.Released <= m.promise.term",
			"the release of an older term voids a promise for a newer one",
		},
		{
			"release-of-other-master-voids-promise", file, " && message.Master == m.promise.to.Node", "",
			"a candidate that received the term of one master voids the promise to another one",
		},
		{
			"campaign-continues-after-vote", file, "m.abandonBallot(\"voted for \" + string(message.From))\n", "",
			"a candidate votes for another and counts the votes for itself",
		},
		{
			"pre-vote-raises-term", "vote_prevote.go", "m.reservePreVote(message)\n",
			"m.reservePreVote(message)\n\t\tm.state.Term, m.state.Vote, m.dirty = message.Term, Identity{}, true\n",
			"a pre-vote raises terms, and a voter forgets its vote",
		},
	}
}

func promises() []mutant {
	const file = "vote_voter.go"

	return []mutant{
		{
			"renewal-ignores-promise", file, "if left := m.boundFor(message.sender()); left > 0 {\n\t\treturn RefusalPromised, left\n\t}\n\tif message.Record", "if message.Record",
			"a voter answers an old master while its promise to a new candidate holds",
		},
		{
			"old-term-renewed", file, "case message.Term < known:", "case false:",
			"a voter follows the master of an ended term",
		},
		{
			"promise-not-saved", file, "m.state.PromiseLength = length\n\tm.dirty = true", "m.state.PromiseLength = length",
			"a promise is sent before it is on disk",
		},
		{
			"promise-starts-early", file, "asked := m.now.Add(", "asked := m.now.Add(-m.config.RenewEvery + ",
			"a promise starts before the receipt of its request",
		},
		{
			"promise-to-newer-candidate-dropped", file, "&& m.promise.term <= message.Term {", "{",
			"a voter that has promised a newer candidate answers an older master",
		},
		{
			"endless-promise-stays", file, "kept.until == Forever", "false",
			"a saved promise without an end never ends",
		},
		{
			"promise-shortened", file, "until: max(asked, kept.until)", "until: asked",
			"a late renewal shortens the promise for a planned restart",
		},
		{
			"long-promise-not-saved", file, "m.state.PromiseLength = length", "m.state.PromiseLength = min(length, m.config.promiseLength(m.config.Lease))",
			"a voter that restarts during a planned restart of the master forgets the longer promise",
		},
	}
}

func releases() []mutant {
	const file = "vote_voter.go"

	return []mutant{
		{
			"late-renewal-ends-long-promise", file, " && question.Round > m.promise.round", "",
			"a late renewal from before a planned restart ends the long promise early",
		},
		{
			"late-renewal-after-restart", "machine.go", "m.promise.firmUntil = m.promise.until", "",
			"a late renewal ends the long promise early at a voter that has restarted",
		},
		{
			"late-report-allows-founding", "vote_follower.go", "if message.Round > m.firstRound && message.Round <= m.round {", "if message.Round > 0 {",
			"a report from before the replacement of a disk lets the node found a second cluster",
		},
		{
			"promise-falls-to-older-term", file, "term = max(term, m.promise.term)", "term = min(term, max(term, m.promise.term))",
			"a late renewal of an older term, and then the release of that term, void a promise for a newer one",
		},
		{
			"any-release-voids-promise", file, "if m.promise.to.is(message.sender()) && m.promise.term == message.Term {", "if m.promise.to.is(message.sender()) {",
			"a late release of an old term voids the promise for a newer one of the same node",
		},
		{
			"release-by-any-candidate", file, "if m.promise.to.is(message.sender()) && m.promise.term == message.Term {", "if m.promise.term == message.Term {",
			"a candidate that gives up voids the promise to the winner of the same term",
		},
	}
}

func restarts() []mutant {
	const file = "machine.go"

	return []mutant{
		{
			"restart-forgets-promise", file, "if m.state.Promised.Node != \"\" {", "if false {",
			"a restarted voter votes while its promise to the master holds",
		},
		{
			"restart-shortens-promise", file, "until: m.now.Add(m.state.PromiseLength)", "until: m.now.Add(m.state.PromiseLength / 2)",
			"a restarted voter counts its promise from before the time at which it may have made it",
		},
		{
			"saved-after-sending", "machine_saving.go", "\tcase m.maySend(message):", "\tcase true:",
			"messages leave before the state is saved",
		},
		{
			"late-master-continues", "master.go", "if m.now >= m.lease.Until {", "if false && m.now >= m.lease.Until {",
			"a master that was late continues when an old answer arrives first",
		},
		{
			"resumed-without-record", file, " && m.hasRecord():", ":",
			"an agent without its state file continues as master, with an unknown electorate",
		},
		{
			"resumed-without-end", "master.go", "m.lease.Until == Forever && !m.isQuorum(m.ownVotes())", "false",
			"an agent that died between the writes of record and lease continues without an end, also after another election",
		},
		{
			"released-after-restart-while-serving", "record_founding.go", "if m.isMaster() || m.serving || m.phase() == PhaseCampaigning {", "if m.isMaster() || m.phase() == PhaseCampaigning {",
			"a restarted node releases its term while its members run",
		},
		{
			"released-while-campaigning", "record_founding.go", "if m.isMaster() || m.serving || m.phase() == PhaseCampaigning {", "if m.isMaster() || m.serving {",
			"a candidate releases the term that it may win",
		},
	}
}

func leases() []mutant {
	const file = "master.go"

	return []mutant{
		{
			"lease-from-receipt", file, "max(before.until, m.rounds[i].until)", "m.now.Add(m.config.masterLease(m.config.Lease))",
			"a lease starts at the receipt of the answer",
		},
		{
			"first-lease-from-receipt", file, "m.askedUntil = b.sent.Add(", "m.askedUntil = m.now.Add(",
			"the first lease starts at the receipt of the last vote",
		},
		{
			"old-answer-for-newest-round", file, "max(before.until, m.rounds[i].until)", "m.rounds[len(m.rounds)-1].until",
			"an answer to an old renewal counts for the newest one",
		},
		{
			"renewed-below-quorum", file, "v.votes\n\t\tif m.isQuorum(sum) {", "v.votes\n\t\tif m.isQuorum(sum + 1) {",
			"a lease is renewed with one answer less than a quorum",
		},
		{
			"refusal-counts-as-promise", file, "if message.Refusal != RefusalNone {\n\t\treturn\n\t}\n\tm.noteViceLease", "m.noteViceLease",
			"a refusal counts as a promise",
		},
		{
			"acts-at-lease-end", file, "now < l.Until }", "now <= l.Until }",
			"a master acts at the instant at which its lease ends",
		},
		{
			"kill-margin-ignored", file, "!m.killIssued && m.now >= m.killAt()", "!m.killIssued && m.now >= m.lease.Until",
			"members are killed too late",
		},
		{
			"ceases-too-late", "master_timing.go", "m.lease.Until.Add(-m.schedule().ceaseMargin)", "m.lease.Until",
			"nothing is demoted or killed before the end of the lease",
		},
		{
			"continues-after-kill", file, "m.killIssued = true\n\t\tm.demoteStarted = true", "m.killIssued = true",
			"a ceasing master continues after its members were killed, and kills nothing in time when it ceases again",
		},
		{
			"continues-during-demote", file, "case m.ceasing && !late && !m.demoteStarted:", "case m.ceasing && !late:",
			"a ceasing master continues while its demote runs",
		},
		{
			"released-while-serving", "master_release.go",
			"case m.serving:\n\t\treturn requestError(\"release the mastership\", ErrServing, \"its demote must end first\")\n", "",
			"a role is released while its members run",
		},
		{
			"record-changes-during-restart", "record_reconfigure.go", " || m.now < m.restartUntil", "",
			"a new voter without a promise ends the lease while the agent restarts",
		},
		{
			"restart-without-promises", file, ">= m.graceEnd &&", ">= 0 &&",
			"an agent starts its planned restart before a quorum has promised",
		},
	}
}

func vices() []mutant {
	const file = "master_vice.go"

	return []mutant{
		{
			"vice-with-other-configuration", file, "(m.peers[id].hash == m.config.Hash) == sameHash", "(m.peers[id].hash != \"\") == sameHash",
			"a node with another configuration is named vice",
		},
		{
			"vice-not-qualified", file, "p.takesRoleAs(node) && !m.isOutdated(p)", "node.Eligible && p.hasRecord && !m.isOutdated(p)",
			"a locked node is named vice",
		},
		{
			"vice-that-serves-replaced", file, "m.isReadyVice(m.vice) || ", "",
			"a node before the vice in the table replaces it, and two nodes run its services",
		},
		{
			"vice-replaced-at-once", file, " || m.now < m.viceSince.Add(minViceLeases*m.config.Lease)", "",
			"a new vice is replaced, and its init repeated, when another node is up",
		},
		{
			"vice-named-too-early", file, "return m.now < m.viceChoiceDeadline() && ", "return false && ",
			"the first node that is up is named vice instead of the first one of the table",
		},
		{
			"spare-too-early", "vote_follower.go", "m.vice == \"\" && m.now < m.viceDeadline", "false",
			"a node starts as a spare just before it is named vice",
		},
	}
}

func viceLeases() []mutant {
	const file = "master_vicelease.go"

	return []mutant{
		{
			"vice-lease-moves-at-once", file, " || m.mayOtherHoldViceLease(m.vice)", "",
			"a node that is cut off keeps the address of the vice, and the next vice adds it, too",
		},
		{
			"vice-lease-after-election", file, "freeAt := m.now.Add(m.config.promiseLength(", "freeAt := m.now.Add(0 * m.config.promiseLength(",
			"a new master gives the lease to its vice while the vice of the last master has it",
		},
		{
			"vice-lease-from-receipt", file, "until := l.answeredAt.Add(", "until := m.now.Add(",
			"a late renewal extends the lease of a node that is no longer vice",
		},
		{
			"vice-lease-of-earlier-process", file, "l.answer != 0 && message.Received >= l.answer &&", "l.answer != 0 &&",
			"a renewal that answers an older message extends the lease",
		},
		{
			"late-claim-of-vice-lease", file, "message.HasViceLease && m.viceGrant.holder == \"\"", "message.HasViceLease",
			"a late answer of a former vice makes the master believe that it still has the lease",
		},
		{
			"vice-lease-moves-after-any-election", file, "isOwn: m.viceLease.Valid(m.now),", "isOwn: true,",
			"a new master that was not the vice gives the lease to its vice while the last one has it",
		},
		{
			"vice-lease-ignores-clock-drift", file, "l.answeredAt.Add(m.config.masterLease(viceLength(message.Lease)))", "l.answeredAt.Add(m.config.promiseLength(viceLength(message.Lease)))",
			"a vice with a slow clock acts beside the next one",
		},
	}
}

func candidates() []mutant {
	const file = "vote_candidate.go"

	return []mutant{
		{
			"vote-counted-twice", file, "switch won := m.isElectorate(b.isGranted); {", "switch won := m.isElectorate(b.isGranted) || len(b.answers) > 0 && m.isQuorum(m.sumVotes(b.isGranted)+1); {",
			"one vote counts twice",
		},
		{
			"non-voter-counts-itself", "record.go", "if !m.isQuorum(votes) ||", "if !m.isQuorum(votes) && (m.isVoter() || !m.isQuorum(votes+1)) ||",
			"a candidate without a vote counts itself",
		},
		{
			"refusal-counts-as-vote", file, "return there && answer.refusal == RefusalNone\n}", "return there && answer.retryAt >= 0\n}",
			"a refusal counts as a vote",
		},
		{
			"late-vote-counts", file, "b.round == reply.Round && b.term == reply.Term && ", "",
			"a vote for an abandoned campaign counts for the next one",
		},
		{
			"term-reused", file, "max(m.state.Term, m.state.Record.Term, m.highestRefusedTerm) + 1", "max(m.state.Term, m.state.Record.Term, m.highestRefusedTerm, 1)",
			"a candidate requests votes for a term that had a master",
		},
		{
			"candidate-despite-promise", file, "m.knownUntil, m.promise.until,", "m.knownUntil,",
			"a voter is a candidate while its promise to another node holds",
		},
		{
			"successor-despite-promise", file, "if m.wasHandedTerm && m.isUnpromised() {", "if m.wasHandedTerm {",
			"the target of a handover is a candidate while its promise to another node holds",
		},
		{
			"witness-is-candidate", file, "case !m.self().Eligible:\n\t\treturn \"it is not eligible\"\n", "",
			"a node that may hold no role becomes master",
		},
		{
			"locked-node-is-candidate", file, "case !m.readiness.Qualified:\n\t\treturn notQualified\n", "",
			"a locked node is a candidate, and terms rise",
		},
		{
			"campaign-not-saved", file, "m.state.Vote = m.me()\n\tm.dirty = true\n", "m.state.Vote = m.me()\n\tdefer func() { m.dirty = false }()\n",
			"a candidate requests votes before its term is on disk",
		},
		{
			"no-stagger-after-split-vote", file, "pause = max(free, m.now.Add(time.Millisecond)).Add(time.Duration(m.rank()+m.splitRank()) * m.config.Stagger)", "pause = max(free, m.now.Add(time.Millisecond))",
			"candidates that have split the votes always retry at the same time",
		},
		{
			"split-for-ever", file, "return int(mixed >> 61)", "return int(mixed >> 64)",
			"candidates that know different vices prevent each other for ever",
		},
		{
			"release-not-sent", file, "\tm.sendRelease(b.term, \"\", m.mayVote)\n", "",
			"the promises to an abandoned campaign stay",
		},
	}
}
