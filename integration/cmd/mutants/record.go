package main

// records returns bugs in the rules that change the record of the voters.
func records() []mutant {
	const file = "record.go"

	return []mutant{
		{
			"half-is-a-quorum", file, "return 2*votes > m.allVotes()", "return 2*votes >= m.allVotes()",
			"half of the votes counts as a quorum, which allows two masters",
		},
		{
			"older-record-renewed", "vote_voter.go", "case m.isOlder(message):\n\t\tm.reply(message, KindPromise, RefusalRecord, Endless)\n\n\t\treturn\n", "",
			"a voter answers a master with a replaced record",
		},
		{
			"older-record-elected", "vote_voter.go", "case m.isOlder(message):\n\t\treturn RefusalRecord, 0\n", "",
			"a voter votes for a candidate with a replaced record, which too few votes then elect",
		},
		{
			"record-not-saved", file, "m.state.Vote = master\n\t}\n\tm.dirty = true\n", "m.state.Vote = master\n\t}\n",
			"a promise refers to a record that is not on disk",
		},
		{
			"record-keeps-term", file, "if message.Record.Term > m.state.Term {", "if false {",
			"a voter votes in a term that is older than its record",
		},
		{
			"lost-mastership-forgotten", "machine.go", "m.restoring && m.state.Promised.Node", "false && m.state.Promised.Node",
			"a master that loses its state file and then the state of its boot leaves its services running",
		},
		{
			"campaign-with-older-record", "vote_candidate.go", "m.abandonBallot(string(message.From) + \" has a newer record of the voters\")\n", "",
			"a candidate continues with votes for an older record",
		},
		{
			"elected-alone", file, "votes <= m.ownVotes() && ", "false && ",
			"an isolated node with two votes of three is elected",
		},
		{
			"record-of-old-term", "master.go", "m.state.Record.Term = term\n\t\tm.state.Record.Version = 1\n", "",
			"two successive masters each change one record, and the results share no voter",
		},
		{
			"change-before-stored", "record_reconfigure.go", "return m.isQuorum(m.sumVotes(m.hasStored)) && ", "return ",
			"the record changes again before a quorum has stored the last change",
		},
		{
			"change-before-saved", "record_reconfigure.go", "m.isRecordSaved() && !m.hasDraft()", "!m.hasDraft()",
			"the master changes a record that it could not write",
		},
		{
			"answer-for-older-record-counts", "record_reconfigure.go", "m.answers[id].stored == m.state.Record.RecordNumber", "m.answers[id].stored.Term == m.state.Record.Term",
			"an answer for an earlier record counts for the present one",
		},
		{
			"all-votes-in-one-step", "record_reconfigure.go", "if j == i {\n\t\t\tw.Votes += by\n\t\t}", "if by > 0 && w.answers && w.Votes == 0 || j == i {\n\t\t\tw.Votes += by\n\t\t}",
			"one voter becomes three in one step, so quorums of both records need not overlap",
		},
		{
			"change-loses-quorum", "record_reconfigure.go", "next := withVotes(wishes, i, by); answersAreQuorum(next, wishes)", "next := withVotes(wishes, i, by); len(next) > 0",
			"a master removes a vote and loses its quorum",
		},
		{
			"lease-not-recounted", "register.go", "m.lease = m.promisedLease()", "",
			"a lease depends on promises of removed voters",
		},
		{
			"leave-loses-quorum", "record_reconfigure.go", "m.isElectorate(m.stays) && m.isQuorum(m.sumVotes(m.hasStored))", "true",
			"a node leaves in order, and the others cannot elect a master",
		},
	}
}

// identities returns bugs in the rules for lost and replaced state files.
func identities() []mutant {
	const file = "vote_follower.go"

	return []mutant{
		{
			"replaced-disk-keeps-vote", "record.go", "p == nil || v.ID != p.voter", "p == nil",
			"a node with a new disk, which has lost its promises, votes with the vote of the old disk",
		},
		{
			"identity-is-the-name", "record.go", "i.Voter == 0 || other.Voter == 0", "true",
			"a promise to a node counts for its replacement",
		},
		{
			"late-answer-of-old-disk", file, "} else if replaced {\n\t\treturn false\n\t}", "}",
			"an answer from before the replacement of a disk counts for the new one, or the reverse",
		},
		{
			"other-cluster-answered", file, "if sender.cluster != 0 {", "if false {",
			"nodes promise support to the master of another cluster",
		},
		{
			"invalid-record-stored", "vote_voter.go", " && m.hasValidRecord()", "",
			"an invalid record of the voters is stored",
		},
	}
}

// foundings returns bugs in the rules that found a cluster.
func foundings() []mutant {
	const file = "record_founding.go"

	return []mutant{
		{
			"founded-with-silent-nodes", file, "len(m.missingFounders()) > 0", "len(m.missingFounders()) > 1",
			"a node with a new disk founds a second cluster while the only node that knows the first one is silent",
		},
		{
			"founded-by-any-node", file, " && m.config.founder() == m.config.Self", "",
			"two nodes found a cluster each",
		},
		{
			"founded-beside-a-term", file, "p.hasRecord || p.term > 0", "false",
			"a node with a new disk founds a second cluster beside the first one",
		},
		{
			"founded-without-unlisted-voter", file, "[]string\n\tm.eachNode(anyNode, func", "[]string\n\tm.eachNode(m.votesOrEligible, func",
			"a node with a new disk founds a second cluster beside a master that its table lists without a vote",
		},
		{
			"late-report-hides-a-term", "vote_follower.go", "max(p.term, message.Term)", "message.Term",
			"a late report lets a node with a new disk found a second cluster",
		},
		{
			"old-reports-used", file, "p.reportedAt = 0\n", "",
			"a node that forgets its cluster founds the next one by old reports",
		},
		{
			"confirmation-without-term-gap", "statement.go", "m.leapTerm(by)", "m.nextTerm()",
			"two clusters that were founded by a wrong fencing confirmation share a term",
		},
		{
			"confirmation-against-a-master", "statement.go", "if m.hasOtherMaster() || m.isMaster() &&", "if m.isMaster() &&",
			"a fencing confirmation retires a voter while messages of a master arrive",
		},
		{
			"confirmation-without-names", "statement.go", "if err := m.requireNamed(operation, gone); err != nil {",
			"if err := m.requireNamed(operation, gone); false {",
			"a fencing confirmation founds a cluster beside a silent node that it does not name",
		},
		{
			"reachable-node-fenced", "statement.go", "case isKnown && !m.isPresent(id):", "case isKnown:",
			"a fencing confirmation counts for a node whose messages arrive",
		},
	}
}
