package main

// inSyncSets returns the bugs of the in-sync sets.
func inSyncSets() []mutant {
	const file = "register_insync.go"

	return []mutant{
		{
			"insync-any-candidate", "vote_candidate.go", "case !m.isPromotable():", "case false:",
			"a node without the newest writes is elected",
		},
		{
			"insync-name-is-enough", file, "slices.Contains(s.Members, id)",
			"slices.ContainsFunc(s.Members, func(member Identity) bool { return member.Node == id.Node })",
			"a reinstalled node is elected with an empty disk",
		},
		{
			"insync-founder-trusts-its-copy", file, "m.IsInSync() && m.mayTakeOver()", "m.IsInSync()",
			"cssc failover --fenced promotes a node that was removed while it was cut off",
		},
		{
			"insync-loss-stays-accepted", file, "m.loss = dataLoss{usedIn: m.lease.Term, chosenIn: m.lease.Term}",
			"m.loss.usedIn, m.loss.chosenIn = m.lease.Term, m.lease.Term",
			"one --accept-data-loss wins a second election",
		},
		{
			"insync-loss-never-expires", file, "case m.hasOtherMaster(), m.now >= m.loss.acceptedUntil && m.phase() != PhaseCampaigning:",
			"case false:", "an unused --accept-data-loss promotes the node much later",
		},
		{
			"insync-removal-ignores-right", "register.go", " && m.successorHasValue()", "",
			"the master continues alone, and the successor that it has removed fences it",
		},
		{
			"insync-read-before-commit", "register.go", "case value.Stamp != m.register.confirmed:", "case false:",
			"the service continues alone before a quorum has saved the removal",
		},
		{
			"insync-handover-to-any-node", "master_release.go", "m.promotableTarget(to)", "to",
			"the members wait for a successor that cannot be elected",
		},
		{
			"insync-ignores-reports", "record_inquiry.go", " || !m.isPromotable() ||", " ||",
			"the only member left has missed its addition, and never becomes a candidate",
		},
		{
			"insync-loss-beside-a-member", file, `case hasVotes && !m.IsInSync() && m.presentMember() != "":`, "case false:",
			"--accept-data-loss discards writes that a running member has",
		},
	}
}
