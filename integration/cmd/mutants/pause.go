package main

// firstPauseSeed is sim.FirstPauseSeed.
const firstPauseSeed = 2_000_000_000_000

func pauses() []mutant {
	return []mutant{
		{
			"pause-does-not-bind-votes", "vote_voter.go", "if m.isPausedAgainst(message.sender()) {", "if false {",
			"a paused voter elects a node that has missed the pause",
		},
		{
			"pause-does-not-bind-candidates", "vote_candidate.go", "case m.isPausedAgainst(m.me()):", "case false:",
			"a paused voter votes for itself",
		},
		{
			"pause-does-not-bind-caretakers", "register_caretaker.go", "m.isPausedAgainst(m.me()) || ", "",
			"a paused voter becomes caretaker beside the master",
		},
		{
			"pause-forgotten-at-boot", "register_pause.go", "m.setPauseEnd(m.now.Add(timer.Left))", `m.endPause("")`,
			"a voter that has booted elects another master",
		},
		{
			"pause-on-the-clock-of-another-boot", "register_pause.go", "(timer.Boot != boot || boot == 0)", "timer.Boot == 0",
			"a voter compares the end with a clock that has begun anew",
		},
		{
			"pause-without-answers", "register_pause.go", "return min(until, m.state.Pause.End)", "return max(until&0, m.state.Pause.End)",
			"the master relies on a pause that no voter has",
		},
		{
			"pause-promised-from-memory", "register_pause.go", "answer.Stamp != m.state.Value.Stamp {", "false {",
			"the master counts the answers for another value",
		},
		{
			"pause-without-margin", "register_pause.go", "sent.Add(m.config.masterLease(left))", "sent.Add(m.config.outlast(m.config.outlast(left)))",
			"the lease of a slow master outlasts the count of a fast voter",
		},
		{
			"pause-resume-keeps-the-lease", "register_pause.go", "m.lease.Until = min(m.lease.Until, m.promisedLease().Until)", "",
			"the resume frees the voters, and the master keeps its long lease",
		},
		{
			"pause-late-answer-counts", "register_pause.go", "case p.pause.id != m.state.Pause.ID:", "case false:",
			"an answer for the pause before makes the lease long",
		},
		{
			"pause-draft-ignored", "register_pause.go", " || m.mayLosePause() {", " {",
			"the lease gets long again while the resume is being saved",
		},
	}
}

func pauseEnds() []mutant {
	return []mutant{
		{
			"pause-ends-with-a-release", "vote_voter.go", "m.abandonedTerm = message.Term\n",
			"m.abandonedTerm = message.Term\nm.endPause(\"\")\n",
			"the vice takes over from a master that reboots",
		},
		{
			"pause-ends-with-the-term", "vote_voter.go", "m.followPause(message)",
			"if m.followPause(message); message.Term > known {\nm.endPause(\"\")\n}",
			"the next term of the same master frees the voters",
		},
		{
			"pause-given-back-at-restart", "master_timing.go", "if m.IsPaused() {", "if false {",
			"an agent that starts without links loses the role",
		},
		{
			"pause-changes-voters", "record_reconfigure.go", "if m.IsPaused() && m.shortenLease() != nil {", "if false {",
			"the long lease rests on voters that have no vote any more",
		},
		{
			"pause-replaces-the-vice", "register_pause.go", "node.Eligible && vice != m.config.Self {", "node.Eligible && false {",
			"the vice loses its role when the links fail",
		},
		{
			"pause-outlasts-a-missed-resume", "record_inquiry.go", "!m.isPromotable() || m.IsPaused()", "!m.isPromotable()",
			"a voter that has missed a term and the resume prevents the next election",
		},
		{
			"pause-voided-by-a-late-statement", "fence_retirement.go", " && term >= m.state.Record.Term && !m.knowsMaster()", "",
			"the statement that the master is off frees its voters after it has returned",
		},
		{
			"pause-voided-on-one-node", "register_pause.go", "message.MasterIsOff = m.isMasterRetired() && m.retirements.retiredTerm == message.Record.Term", "",
			"cssc failover --fenced does not free the other voters",
		},
	}
}
