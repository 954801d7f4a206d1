package diagnose

import "github.com/cssc-ha/cssc/levels"

// GuaranteeOf returns the guarantee of a status with all its nodes. It is zero if this node cannot tell.
func GuaranteeOf(status *levels.Status) levels.Guarantee {
	one := func(kind levels.GuaranteeKind, text string) levels.Guarantee {
		return levels.Guarantee{Kind: kind, Text: "one master at most; " + text}
	}
	eligible := NodeNames(status.Nodes, func(n levels.NodeView) bool { return n.Eligible && !n.Unlisted })
	s := status.Succession
	self := FindNode(status.Nodes, status.Node)
	switch isElected := shouldElectSuccessor(status); {
	case status.Election == ElectionAway, status.WhyKind == levels.ProblemNotListed:
		return levels.Guarantee{}
	case len(status.Clusters) > 1:
		return levels.Guarantee{Kind: levels.GuaranteeNone, Text: "none; each of these clusters can have a master"}
	case len(eligible) < 2:
		return one(levels.GuaranteeSingle, "there is no other node to take over")
	case status.Pause != nil:
		return one(levels.GuaranteePaused, "no node takes over during the pause")
	case !isElected && !self.Vote && !self.VotePending: // only the two voters know whether they fence
		return levels.Guarantee{}
	case status.Holder != nil && ShouldSurviveMasterLoss(status):
		return one(levels.GuaranteeRequireStopped, "a takeover needs proof that it has stopped")
	case status.Holder != nil:
		return one(levels.GuaranteeHold, "an operator must confirm that a lost one is off")
	case !isElected:
		return one(levels.GuaranteeHold, "a takeover needs an operator")
	case s == nil:
		return one(levels.GuaranteeMajority, "a takeover needs a majority of the voters")
	case !s.ByProbe:
		return one(levels.GuaranteeFence, "a takeover needs a confirmed power-off")
	case s.Probe == levels.ProbeUntested:
		return one(levels.GuaranteeHold, "no takeover until a probe has found its address")
	case s.Probe == levels.ProbeBlind:
		return one(levels.GuaranteeHold, "no takeover, because probes prove nothing here")
	default:
		return levels.Guarantee{Kind: levels.GuaranteeAvailable, Text: "two masters only while the clients' network separates the nodes"}
	}
}
