package main

const rejectionFile = "../../internal/decide/absence/rejection.go"

// inquiries returns the bugs of the inquiry.
func inquiries() []mutant {
	const file = "record_inquiry.go"

	return []mutant{
		{
			"inquiry-voter-does-not-wait", "vote_voter.go", "m.hasOtherVoters() && m.inquiryEnd() != 0 && !isEarly", "isEarly && false",
			"a fenced voter returns and votes before a member has answered",
		},
		{
			"inquiry-candidate-does-not-wait", "vote_candidate.go", "m.lettingGoUntil, m.inquiryEnd())", "m.lettingGoUntil)",
			"a fenced voter returns and stands before a member has answered",
		},
		{
			"inquiry-after-every-restart", "machine.go", "options.KnewMaster", "false",
			"a restart of the agent delays a failover",
		},
		{
			"inquiry-never-ends-early", file, "|| !slices.ContainsFunc(m.config.Nodes, m.isAwaited)",
			"|| !m.hasOtherVoters() && !slices.ContainsFunc(m.config.Nodes, m.isAwaited)",
			"a cluster boots 2 s later although all nodes answer",
		},
		{
			"inquiry-drops-the-record", file, "m.inquiryEnd() != 0 || !m.isPromotable()", "!m.isPromotable()",
			"a fenced voter does not save what a member has answered",
		},
		{
			"inquiry-replaced-node-votes", "vote_voter.go", ` || m.state.ReplacedBy != "":`, ":",
			"nodes of a replaced cluster elect a second master",
		},
		{
			"inquiry-replaced-node-stays-paused", file, `m.endPause("an operator has founded a new cluster")`, "",
			"the pause of a replaced cluster prevents the merge",
		},
		{
			"inquiry-replaced-node-stands", "vote_candidate.go", `case m.state.ReplacedBy != "":`, "case false:",
			"a node of a replaced cluster is elected",
		},
		{
			"inquiry-any-cluster-replaces", rejectionFile, "max(ClockEra, own.Term+1)", "own.Term+1",
			"a node retires for a cluster that no operator has founded",
		},
		{
			"inquiry-replaces-a-running-node", rejectionFile, "!m.isInformed && !self.IsMaster", "!self.IsMaster",
			"a wrong reset elsewhere retires the nodes of a running cluster",
		},
	}
}

// rejections returns the bugs of the wait after a rejection.
func rejections() []mutant {
	return []mutant{
		{
			"inquiry-rejection-not-saved", "record_inquiry.go", "m.storeRecord(told, Identity{})", "",
			"a removed sole voter elects itself after its next boot",
		},
		{
			"inquiry-rejected-master-stays", "record_inquiry.go",
			`m.loseMastership(string(ev.By) + " reports that term " + termText(ev.Record.Term) + " has begun")`,
			"",
			"a removed sole voter stays master beside the members",
		},
		{
			"inquiry-rejection-is-silence", rejectionFile, "self.after(BootTimeout)", "0",
			"a booted voter times out although a node runs and rejects it",
		},
		{
			"inquiry-other-keys-not-saved", rejectionFile, "m.marks.OutdatedBy = cmp", "_ = cmp",
			"removed voters elect a master while the member with the new keys reboots",
		},
		{
			"inquiry-rejected-node-votes", "vote_voter.go", `if m.rejecter() != "" ||`, "if false ||",
			"a removed sole voter elects another removed node",
		},
		{
			"inquiry-stray-blocks", rejectionFile, "a.isSilence(self) || ", "",
			"a reinstalled machine with other keys keeps a majority from electing",
		},
	}
}

// resignations returns the bugs of a resignation.
func resignations() []mutant {
	const file = "fence_resignation.go"

	return []mutant{
		{
			"resign-as-master", file, "return m.isMaster() || m.ballot != nil", "return m.ballot != nil",
			"the other voter goes on alone beside the master",
		},
		{
			"resign-while-serving", file, "case !m.serving && m.isUnsaved():", "case m.isUnsaved():",
			"the next master starts while the services of the last one run",
		},
		{
			"resign-in-own-pause", file, "case m.hasOwnPause():", "case false:",
			"a full disk ends a pause",
		},
		{
			"resign-with-record-in-doubt", file, "!m.hasRecord() || m.mayHaveSavedOtherVoters():", "!m.hasRecord():",
			"a resigned node boots as the only voter",
		},
		{
			"resign-keeps-the-right", file, `m.endRight("this node has resigned")`, "",
			"a resigned successor powers off the heir",
		},
		{
			"resign-each-other", file, "m.askedAfter = m.round", "",
			"each of two nodes retires the other",
		},
		{
			"resign-outlasts-a-vote", "vote_voter.go", "m.askedAfter = m.round", "",
			"a late resignation retires a node that has been elected since",
		},
		{
			"resign-outlasts-a-mastership", "master_release.go", "m.released = m.lease.Term\n\tm.askedAfter = m.round", "m.released = m.lease.Term",
			"a late resignation retires a node that has got the right since",
		},
		{
			"resign-to-another-boot", file, " && p.resignedIn <= m.round", "",
			"the answer to a probe of an earlier boot counts",
		},
		{
			"resign-from-another-record", file, " || p.record != m.state.Record.RecordNumber", "",
			"a node retires a term that the sender does not know",
		},
		{
			"resign-an-unsaved-term", file, "m.retire(message.sender(), m.state.Record.Term,",
			"m.retire(message.sender(), max(message.Term, m.state.Record.Term),",
			"a node restarts and wins a term that counts as retired",
		},
		{"stuck-master-stays", "machine.go", "m.yieldIfStuck()", "", "a master that cannot stop is never replaced"},
		{
			"stuck-without-device", file, " || !m.config.isFenceable(m.config.Self)", "",
			"a master gives up its lease, and nobody can power it off",
		},
		{
			"stuck-for-any-successor", file, "(!m.progress.Ready || m.readiness.servesWorseThan(other))", "true",
			"a master that serves loses its power for no gain",
		},
		{
			"stuck-keeps-the-pause", file, "case resignation == ResignsStuck && m.clauses().Pause.Master.is(message.sender()):", "case false:",
			"the voters stay paused, and nobody powers off the master that has given its pause up",
		},
		{
			"stuck-fenced-by-all", "fence_poweroff.go", "time.Duration(m.rank()) * m.config.Lease", "0",
			"all nodes power off the stuck one, and none of them votes meanwhile",
		},
	}
}

// retirements returns the bugs of the evidence, and of what follows from it.
func retirements() []mutant {
	const file = "fence_retirement.go"

	return []mutant{
		{
			"heir-without-value", file, " && m.peers[other.Node].stamp.Compare(m.state.Value.Stamp) <= 0", "",
			"the heir loses a committed write",
		},
		{
			"heir-beside-a-third-node", file, "node.ID != other && m.votesOrEligible(node)", "node.ID != other && false",
			"the resigned node boots, and a third one confirms its election",
		},
		{
			"heir-with-another-table", file, "m.peers[other].hash == m.config.Hash && ", "",
			"the resigned node lists a third node that the heir does not know",
		},
		{
			"heir-cannot-save", file, "!m.isUnsaved() && m.inquiryEnd()", "m.inquiryEnd()",
			"a node with a broken disk becomes the only voter",
		},
		{
			"heir-cannot-lead", file, `case m.fencingObstacle() != "" && !m.mayTakeCare():`, "case false:",
			"a node that may take no role becomes the only voter",
		},
		{
			"heir-ignores-its-right", file, "case m.mayTakeOver():", "case false:",
			"a successor with its right does not go on alone",
		},
		{
			"retired-by-name", file, "if r.voter.is(voter) && r.term", "if r.voter.Node == voter.Node && r.term",
			"the evidence for a new installation counts for the machine that it has replaced",
		},
		{
			"retired-despite-renewal", "vote_voter.go", "m.refute(message)", "",
			"a master that renews its lease still counts as retired",
		},
		{
			"retired-by-replacement", file, "if evidence == EvidenceReplacement {", "if false {",
			"a new state file counts as a proof that the former machine has stopped",
		},
		{
			"retired-successor-keeps-right", file, "m.rightGrant.until = 0", "",
			"writes wait for a successor that is gone",
		},
		{
			"retired-before-the-watchdog", file, "m.since.Add(s.Watchdog)", "m.since.Add(s.Watchdog / 2)",
			"a master starts before the reset of the last one",
		},
		{
			"waiver-keeps-the-lease", "register_pause.go", "if err := m.shortenLease(); err != nil {", "if err := error(nil); err != nil {",
			"a master keeps the long lease of a pause that it has given up",
		},
		{
			"waiver-by-a-voter", "register_pause.go", "if !m.hasOwnPause() {", "if !m.IsPaused() {",
			"a voter frees itself from the pause of another node",
		},
		{
			"pause-keeps-lease-for-a-draft", "register_pause.go", "next.voters != nil || ", "",
			"the lease gets long again while other voters wait for their save",
		},
	}
}

// targets returns the bugs of the choice of a power-off.
func targets() []mutant {
	const file = "fence_poweroff.go"

	return []mutant{
		{
			"fence-unfit-successor", file, " || !m.servesAsWell()", "",
			"a successor that clients do not reach powers off a master that serves",
		},
		{
			"fence-unfit-since", file, " || t.onlyIfOff && !m.powerOff.attempt.OnlyIfOff", "",
			"a power-off continues although its sender has become unfit",
		},
		{
			"fence-ignores-flap-limit", file, "max(m.dampingEnd(), m.cutTime(), ", "max(m.cutTime(), ",
			"a link that keeps failing makes the nodes power each other off",
		},
		{
			"fence-too-late-at-flap-limit", file, "if m.mayTakeOver() && m.servesAsWell() && !failed.IsQuestion {", "if false {",
			"the right ends before the next attempt",
		},
		{
			"fence-by-name", file, "; !p.isReplaced(other.Voter) {", "; true {",
			"a master that has lost its state file blocks the takeover by its answers",
		},
		{
			"fence-a-replacement", file, "!s.IsReplaced && ", "",
			"a sound machine is powered off for the one that it has replaced",
		},
		{
			"fence-no-right-in-back-off", "fence_right.go", "(r.Qualified || r.InBackoff)", "r.Qualified",
			"one failed promote leaves two nodes without a failover",
		},
	}
}

// statements returns the bugs of an operator's statement.
func statements() []mutant {
	const file = "statement.go"

	return []mutant{
		{
			"statement-ignores-replacement", file, `case former.Node != "":`, "case false:",
			"no statement ends the pause of a master that has lost its state file",
		},
		{
			"statement-omits-a-voter", file, "if err := m.requireNamed(takingOver, gone); err != nil {",
			"if err := m.requireNamed(takingOver, gone); false {",
			"a paused master goes on alone beside a silent node that nobody has named",
		},
		{
			"statement-beside-a-quorum", file, "case m.IsPaused() && !m.IsAnswered():", "case m.IsPaused():",
			"a paused master takes the votes of nodes that answer",
		},
		{
			"statement-keeps-the-successor", file, "m.peers[m.successor().Node].isOff = true", "",
			"a successor that is off keeps its vote",
		},
		{
			"statement-without-catch-up", file, "if err := m.catchUp(takingOver, ev.AcceptsDataLoss); err != nil {",
			"if err := error(nil); err != nil {",
			"a new installation takes over without the cluster state of the witness",
		},
		{
			"statement-trusts-a-sole-voter", "register_insync.go", "&& m.mayTakeOver()", "&& (!m.hasOtherVoters() || m.mayTakeOver())",
			"a sole voter that was declared off is promoted without the writes made meanwhile",
		},
		{
			"statement-counts-a-resigned-voter", "statement_missing.go", " && m.resignationOf(id) != ResignsUnsaved", "",
			"a statement is refused as not needed, although no election can succeed",
		},
		{
			"statement-makes-a-witness", "record.go", "p.hasSeenMaster || !m.IsReplaced(node.ID)", "true",
			"a wiped master elects the node that it has fenced",
		},
		{
			"statement-refused-in-a-pair", file, " || m.isReplacedInPair()", "",
			"a wiped master with the only good copy cannot be promoted",
		},
		{
			"statement-without-value", "register_insync.go", "!hasVotes && m.foundsWithoutValue(gone)", "false",
			"a node without a cluster state takes over with an unnoticed loss",
		},
		{
			"statement-needless-record", "record_inquiry.go", "return m.now < m.catchUpUntil ||", "return !m.hasRecord() ||",
			"a node that has forgotten its promises takes a record by itself",
		},
	}
}
