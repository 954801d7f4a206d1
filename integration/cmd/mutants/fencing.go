package main

// fencingPrefix begins the names of the bugs that need plans with fence devices, which begin at firstFencingSeed.
const (
	fencingPrefix    = "two-node-"
	firstFencingSeed = 3_000_000_000_000
)

func rights() []mutant {
	const file = "fence_right.go"

	return []mutant{
		{
			"two-node-election-without-successor", file,
			`return m.peers[id] != nil && m.peers[id].hasRecord && passes(id)`,
			`return id == id`, "the fenced node boots, and its two votes elect a node without a vote",
		},
		{
			"two-node-commit-without-successor", file, "return !m.mayHaveRight() || m.hasValue(m.successor().Node)", "return true",
			"a takeover loses a committed write",
		},
		{
			"two-node-restart-forgets-right", "master.go", "m.resumeRight()", "",
			"a restarted master goes on alone while its successor may take over",
		},
		{
			"two-node-master-counts-short", file, "p.newestAt.Add(m.config.promiseLength(s.Window))", "p.newestAt.Add(s.Window / 2)",
			"the right outlasts what the master waits for",
		},
		{
			"two-node-any-answer-ends-right", file, "if promise.Round > g.keptRound {", "if true {",
			"the master takes a right for ended that the successor still has",
		},
		{
			"two-node-right-without-value", file, " && m.answers[s.Node].stamp.Compare(m.register.confirmed) >= 0", "",
			"a successor that lacks a committed write gets the right",
		},
		{
			"two-node-voters-change-early", "record_reconfigure.go", `if isResized && m.successor().Node != "" {`, "if false {",
			"the master removes a voter that may still take over",
		},
		{
			"two-node-restart-without-grace", "master.go", " && !m.rightGrant.isKept // rule", " // rule",
			"a planned restart of the agent costs the master its power",
		},
		{
			"two-node-right-never-withdrawn", file, "if !g.isKept || g.isReplacing {", "if !m.hasOtherSuccessor() {",
			"the successor keeps its right in a pause, or when its vote is to be removed",
		},
	}
}

func powerOffs() []mutant {
	const file = "fence_poweroff.go"

	return []mutant{
		{
			"two-node-silence-is-off", file, "if !ev.IsConfirmed || t.voter", "if t.voter",
			"a failed attempt counts as a power-off",
		},
		{
			"two-node-old-result-counts", file, "if ev.Attempt.ID == 0 || ev.Attempt != m.powerOff.attempt {", "if ev.Attempt.ID == 0 {",
			"the confirmation of a canceled attempt counts",
		},
		{
			"two-node-right-has-no-end", "fence_successor.go", "r.answeredAt.Add(m.config.masterLease(renewal.Window))", "r.answeredAt.Add(longestLease)",
			"a node takes over with the data of long ago",
		},
		{
			"two-node-late-renewal-extends", "fence_successor.go", "renewal.Extends >= r.answer &&", "renewal.Extends != 0 &&",
			"a late renewal revives a right that has ended",
		},
		{
			"two-node-withdrawal-ignored", "fence_successor.go", `m.endRight("the master has withdrawn it")`, "",
			"the successor answers a withdrawal and keeps its right",
		},
		{
			"two-node-vote-keeps-right", "vote_voter.go", `m.endRight("it has voted for " + string(message.From))`, "",
			"the next master does not know of the right",
		},
		{
			"two-node-vote-during-attempt", "vote_voter.go", "case m.isAttempting():", "case false:",
			"the power-off hits the master that its sender has just elected",
		},
		{
			"two-node-promise-ignored", file, "at: m.promise.until,", "at: 0,",
			"a restarted successor powers off a master that it has promised to wait for",
		},
		{
			"two-node-never-fences", "fence_retirement.go", "m.maintainPowerOff()", "",
			"two nodes do not fail over",
		},
	}
}
