package main

func saves() []mutant {
	return []mutant{
		{
			"save-vote-not-held", "machine_saving.go", "return m.isVoteSaved() && m.isPromiseSaved()\n\t}", "return true\n\t}",
			"a vote leaves before it is on disk",
		},
		{
			"save-promise-not-held", "machine_saving.go", "if !m.isPromiseSaved() {\n\t\treturn\n\t}", "",
			"a promise leaves before it is on disk",
		},
		{
			"save-in-progress-ignored", "machine_saving.go", " && (m.writing == nil || passes(m.writing))", "",
			"a save in progress replaces the promise on which an answer relies",
		},
		{
			"save-failure-keeps-old-state", "machine_saving.go", "m.saved.keepCommonPromise(m.writing)", "",
			"a failed save has shortened the promise on disk",
		},
		{
			"save-own-vote-counted-early", "machine_saving.go",
			"return m.isVoteSaved() && m.isPromiseSaved() && m.survives", "return m.survives",
			"the end of an earlier save starts the ballot",
		},
		{
			"save-delays-renewal", "machine_saving.go",
			"case message.Kind == KindRenew, message", "case message.Kind == KindRenew:\n\t\treturn m.writing == nil\n\tcase message",
			"a slow disk of the master costs its lease",
		},
		{
			"save-delays-promise", "machine_saving.go", "if !m.isPromiseSaved() {", "if !m.isPromiseSaved() || m.writing != nil {",
			"slow disks of the voters cost the lease",
		},
		{
			"save-promise-reports-memory", "machine.go",
			"m.saved.Record.RecordNumber\n\t\tmessage.Stamp = m.saved.Value.Stamp", "m.state.Record.RecordNumber\n\t\tmessage.Stamp = m.state.Value.Stamp",
			"the master counts a record and a value that a voter has not saved",
		},
		{
			"save-of-candidate-not-awaited", "vote_prevote.go", "m.awaitSaveOf(message.sender())", "",
			"with slow disks, a candidate without a vote splits the votes again and again",
		},
		{
			"save-draft-announced-early", "register.go", "m.hasDraft() && m.isDraftSaved()", "m.hasDraft()",
			"a restarted master makes another change under the same number",
		},
	}
}

func values() []mutant {
	return []mutant{
		{
			"value-vote-for-older", "vote_voter.go", "case message.Stamp.Compare(m.state.Value.Stamp) < 0:", "case false:",
			"a new master lacks a committed write",
		},
		{
			"value-keeps-old-term", "master.go", "m.state.Value.Term = term", "",
			"a write that a later master has passed over returns",
		},
		{
			"value-committed-without-quorum", "register.go", " && m.isQuorum(m.sumVotes(m.hasValue)) && m.successorHasValue()", " && m.successorHasValue()",
			"a write is lost with the master that has acknowledged it",
		},
		{
			"value-any-answer-counts", "register.go", "m.answers[id].stamp == m.state.Value.Stamp", "m.answers[id].stamp.Serial != 0",
			"voters with an older value commit a write",
		},
		{
			"value-base-ignored", "register.go", "case !current.IsSameWrite(base):", "case false:",
			"a write undoes one that it has not seen",
		},
		{
			"value-read-before-commit", "register.go", "case value.Stamp != m.register.confirmed:", "case false:",
			"a client reads a write that is lost later",
		},
		{
			"value-goes-back", "register.go",
			"!= 0 && stamp.Compare(m.state.Value.Stamp) > 0", "!= 0 && stamp != m.state.Value.Stamp",
			"a late transfer replaces a committed write",
		},
		{
			"value-before-record", "register.go", "stamp.Term <= m.state.Record.Term && ", "",
			"a node is elected in a term below that of its value",
		},
		{
			"value-fetched-by-candidate", "register.go", "b != nil && !b.isPreVote", "b != nil && false",
			"a master has a value that is not on its disk",
		},
		{
			"value-not-awaited-by-record", "record_reconfigure.go", " && m.isQuorum(m.sumVotes(m.hasValue))", "",
			"the voters that have a committed write are removed",
		},
		{
			"value-with-old-voters", "register.go", "len(old) > 0 {", "len(old) > 0 && false {",
			"a voter of version 0.2 is counted on to store the value",
		},
		{
			"value-blocks-master-without-one", "register.go", "m.state.Value.Serial == 0 || m.answers", "m.answers",
			"a master without a value cannot change the voters",
		},
	}
}

func caretakers() []mutant {
	return []mutant{
		{
			"caretaker-has-lease", "master.go", "if m.isCaretaker {\n\t\treturn Lease{}\n\t}", "",
			"a locked node acts as master",
		},
		{
			"caretaker-becomes-master", "master.go", "if b.isCaretaker {", "if false {",
			"a node that is not qualified starts the services",
		},
		{
			"caretaker-refused", "vote_voter.go", " && !message.Caretaker:", ":",
			"nothing can be repaired while no node is qualified",
		},
		{
			"caretaker-stays", "register_caretaker.go", " || m.now >= m.caretakerEnd()", " || m.now >= m.ceaseAt()",
			"a command that hangs keeps the cluster without a master",
		},
		{
			"caretaker-followed-as-master", "vote_voter.go", "case message.Caretaker:", "case false:",
			"the other nodes wait for the services of a caretaker",
		},
		{
			"caretaker-goes-first", "register_caretaker.go", "m.config.Lease/2+time.Duration", "time.Duration",
			"a command delays a takeover",
		},
		{
			"second-voter-needs-a-vote", "record.go", "!needsWitness || slices", "!needsWitness || false && slices",
			"the last majority does not elect after its witness has returned its vote",
		},
	}
}
