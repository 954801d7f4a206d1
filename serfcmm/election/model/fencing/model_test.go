// Package fencing is a model of the rules of docs/internals/fencing.md: the takeover of two nodes, the holder, the watchdog, the
// pause, the retirement of a voter, and the takeover of a vacant address.
// It visits every state of small clusters. Then it removes one rule at a time, and must find a bad history.
// "make model" runs all of it, and -v prints the histories.
//
// The model assumes:
//
//   - The arithmetic of leases. When a promise expires, every lease that rests on it has ended.
//   - True proofs, and a guard that feeds its watchdog only with a valid lease.
//   - True statements of an operator. A node that was named in one reaches a member that knows of it before it votes again.
//   - A network that may lose any message. One renewal or answer at a time may be late without limit, and repeated.
//
// It omits the budget of resets, several networks, and the agreement on features. Terms and versions are bounded; boots, restarts
// and power-offs are not. States are compared by a 64-bit hash.
package fencing

import "strings"

// id is a node. Arrays of nodes leave index 0 unused.
type id uint8

const (
	nobody id = iota
	nodeA
	nodeB
	nodeC
	nodeD
)

func (i id) String() string { return "-ABCD"[i : i+1] }

// flaw is a removed rule. Its text begins with the number of the rule.
type flaw string

const (
	oldVoter        flaw = "1 a voter stores the record without its new fields"
	masterFences    flaw = "2 the master fences, too"
	anybodyFences   flaw = "2 a node fences without the right"
	endlessRight    flaw = "3 the right has no end"
	savedRight      flaw = "3 the right survives a boot"
	silenceIsOff    flaw = "4 a silent device counts as off"
	voteKeepsRight  flaw = "5 a vote does not end right and attempt"
	oldResult       flaw = "5 a restarted agent uses an earlier result"
	changeAtOnce    flaw = "6 the voters change while the right lasts"
	replaceAtOnce   flaw = "6 the successor is replaced while its right lasts"
	commitAtOnce    flaw = "6 a write is committed without the successor"
	pauseAtOnce     flaw = "6 a pause begins while the right lasts"
	restartForgets  flaw = "6 a restarted master forgets the right"
	oldReport       flaw = "6 a report that the successor is off ends a later right"
	voteForThird    flaw = "7 an election succeeds without the successor"
	promoteAtOnce   flaw = "8 promote before a quorum has stored the holder"
	lastMasterOnly  flaw = "9 the last master counts as the holder"
	noProof         flaw = "9 no wait for a proof"
	proofOfAnyTerm  flaw = "10 a proof for an earlier term counts"
	reopenFeeds     flaw = "12 a restarted guard opens the device again"
	singleTimeout   flaw = "13 the wait is one timeout"
	ownTimeout      flaw = "13 the wait is by the own timeout"
	pauseInMemory   flaw = "15 a boot forgets the pause"
	pauseUnordered  flaw = "15 a renewal with an older record ends the pause"
	pauseUnanswered flaw = "16 the pause counts without a quorum"
	resumeKeeps     flaw = "17 resume keeps the long lease"
	lateAnswer      flaw = "17 an answer to an earlier record counts"
	releaseEnds     flaw = "18 a release ends the pause"
	electionEnds    flaw = "18 the same node's next term ends the pause"
)

// The rules of retirement.
const (
	masterResigns      flaw = "19 a master resigns"
	candidateResigns   flaw = "19 a candidate resigns"
	tornResigns        flaw = "19 a node resigns whose disk may have other voters"
	resignedFences     flaw = "19 a resignation does not end the own right"
	pausedResigns      flaw = "19 a node resigns during its own pause"
	stuckIsRetired     flaw = "19 a node that cannot stop is retired without a power-off"
	stuckMasterResigns flaw = "23 a master resigns as stuck while it has its lease"
	lateWaiver         flaw = "23 a renewal that a later one has overtaken ends the pause"
	probeBeforeVote    flaw = "20 an answer to a probe from before the last vote counts"
	bothInherit        flaw = "20 an answer to a probe from before the own resignation counts"
	probeOfMaster      flaw = "20 an answer to a probe from the own mastership counts"
	otherRecord        flaw = "20 an answer with another record counts"
	olderStamp         flaw = "21 a node inherits with an older stamp"
	thirdElects        flaw = "21 a node inherits although a third one can elect"
	namedSuffices      flaw = "21 beside a third node, the name of the successor replaces its right"
	ownFileOnly        flaw = "21 only the file of the heir must list no third node"
	ownTerm            flaw = "21 the term of the heir is only above its own"
	unsavedTerm        flaw = "22 a node resigns for a term that it has not saved"
	laterPromise       flaw = "22 a retirement ends a promise for a later term"
	laterPause         flaw = "22 a retirement ends a pause of a later term"
	changeKeeps        flaw = "24 the voters change before the lease is short"
	firstQuorum        flaw = "24 the long lease rests on the voters with which the pause began"
	unnamedSilent      flaw = "25 a master becomes the only voter while a quorum has power"
	noInquiry          flaw = "26 a node votes before it has stored the answer of a member"
)

// The rules of a handover between two voters.
const (
	fallbackUnstored    flaw = "40 the fallback begins before the other node has saved the record"
	savedFallback       flaw = "40 the fallback survives a boot"
	resignedFallsBack   flaw = "40 a resignation does not end the fallback"
	voteKeepsFallback   flaw = "40 a node that is no quorum keeps its fallback when it votes"
	fallbackOnTie       flaw = "40 the fallback lasts under a master with as many votes"
	fallbackBesideThird flaw = "40 a node has a fallback although a third one can elect"
	bothCut             flaw = "41 a node that is still a quorum uses its new right at once"
	rightOnTie          flaw = "41 the new master keeps its right with as many votes"
)

// number orders records.
type number struct{ term, version uint8 }

func (n number) before(o number) bool {
	return n.term < o.term || n.term == o.term && n.version < o.version
}

// violation is a broken guarantee.
type violation uint8

const (
	none violation = iota
	twoMasters
	twoRun
	bothFence
	staleMaster
	termFalls
	pauseBroken
	sharedTerm
	notOneRemains
	changeLost
)

func (v violation) String() string {
	return []string{
		"holds", "two masters", "services on two nodes", "both fence", "a stale node takes over",
		"the term does not rise", "takeover or fencing in a pause", "two masters of one term", "not exactly one master remains",
		"an acknowledged change is lost",
	}[v]
}

// filter hides other violations than the one that the rule prevents. With all rules it hides none.
func (f flaw) filter(v violation) violation {
	want := v
	switch f {
	case anybodyFences, voteKeepsRight, changeAtOnce, replaceAtOnce, restartForgets, voteForThird, pauseInMemory,
		masterResigns, candidateResigns, tornResigns, resignedFences, probeBeforeVote, bothInherit, probeOfMaster, otherRecord,
		thirdElects, namedSuffices, ownFileOnly, laterPause, lateWaiver, fallbackUnstored:
		want = twoMasters
	case endlessRight, savedRight, commitAtOnce, olderStamp, savedFallback, resignedFallsBack, voteKeepsFallback, fallbackOnTie,
		fallbackBesideThird:
		want = staleMaster
	case bothCut, rightOnTie:
		want = bothFence
	case ownTerm:
		want = termFalls
	}
	if v != want {
		return none
	}

	return v
}

// step describes a move. In text, $1 and $2 stand for the nodes.
type step struct {
	text          string
	first, second id
}

func (s step) String() string {
	return strings.NewReplacer("$1", s.first.String(), "$2", s.second.String()).Replace(s.text)
}

// setup has the bounds and features of one case.
type setup struct {
	terms, versions         uint8
	holder, watchdog, pause bool
	// retire adds retirements to three voters, and failing disks to an available pair. third adds a node without a vote to two voters. With
	// removal, that node may leave their files.
	retire, third, removal bool
	flaw                   flaw
	// goal is a step that must occur, so that a case cannot hold because nothing happens.
	goal string
}
