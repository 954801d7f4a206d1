package fencing

import (
	"fmt"
	"strings"
	"testing"
)

// scenario is a set of features with the rules that it needs.
type scenario struct {
	name    string
	explore func(*setup) outcome
	setup   setup
	flaws   []flaw
	// quick are the bounds within which "make test" checks the rules. Without any it leaves them to "make model".
	quick number
	// slow are the flaws that only "make model" looks for.
	slow []flaw
}

func scenarios() []scenario {
	two := func(c *setup) outcome { return explore(newPair(), c) }
	three := func(c *setup) outcome { return explore(newTrio(c), c) }
	heir := func(c *setup) outcome { return explore(newHeirs(c), c) }
	change := func(c *setup) outcome { return explore(newChanges(), c) }
	vacancy := func(c *setup) outcome { return explore(newClaimants(), c) }

	return []scenario{
		{
			name: "vacancy", explore: vacancy, setup: setup{terms: 3, versions: 3, goal: claimStep}, quick: number{2, 2},
			flaws: []flaw{
				claimsBlindly, aloneByVotes, unprovenProbe, nobodyYields, bothYield, sharedTerms, changeAlone, higherTermWins, nextGeneration,
			},
		},
		{name: "vacancy without a disk", explore: vacancy, setup: setup{terms: 2, versions: 2, retire: true, goal: claimStep}, quick: number{1, 1}},
		{
			name: "pair", explore: two, setup: setup{terms: 4, versions: 4, goal: takeoverStep}, quick: number{2, 3},
			flaws: []flaw{
				masterFences, anybodyFences, endlessRight, savedRight, silenceIsOff, voteKeepsRight, oldResult, changeAtOnce, pauseAtOnce,
				replaceAtOnce, commitAtOnce, restartForgets, oldReport, voteForThird,
			},
		},
		{
			name: "holder", explore: three, setup: setup{terms: 4, holder: true, goal: promoteStep}, quick: number{3, 0},
			flaws: []flaw{oldVoter, promoteAtOnce, lastMasterOnly, noProof, proofOfAnyTerm},
		},
		{
			name: "watchdog", explore: three, setup: setup{terms: 4, holder: true, watchdog: true, goal: watchdogStep}, quick: number{2, 0},
			flaws: []flaw{singleTimeout, ownTimeout}, slow: []flaw{reopenFeeds},
		},
		{
			name: "pause", explore: three, setup: setup{terms: 3, versions: 4, pause: true, goal: resumeStep}, quick: number{2, 3},
			flaws: []flaw{oldVoter, pauseInMemory, pauseUnordered, pauseUnanswered, resumeKeeps, lateAnswer, releaseEnds, electionEnds},
		},
		{
			name: "heir", explore: heir, setup: setup{terms: 4, versions: 3, goal: inheritStep}, quick: number{3, 2},
			flaws: []flaw{
				masterResigns, candidateResigns, tornResigns, resignedFences, probeBeforeVote, bothInherit, probeOfMaster, otherRecord, olderStamp,
				savedFallback, resignedFallsBack, voteKeepsFallback, fallbackOnTie, bothCut, rightOnTie,
			},
			slow: []flaw{fallbackUnstored},
		},
		{
			name: "heir and third", explore: heir, setup: setup{terms: 3, versions: 2, third: true, goal: inheritStep}, quick: number{3, 1},
			flaws: []flaw{thirdElects, namedSuffices, fallbackBesideThird},
		},
		{
			name: "heir and removed third", explore: heir, setup: setup{terms: 3, versions: 1, third: true, removal: true, goal: inheritStep},
			slow: []flaw{ownFileOnly, ownTerm},
		},
		{
			name: "retired holder", explore: three, setup: setup{terms: 3, holder: true, retire: true, goal: promoteStep}, quick: number{2, 0},
			flaws: []flaw{stuckIsRetired, unsavedTerm, laterPromise},
		},
		{
			name: "retired pause", explore: three, setup: setup{terms: 2, versions: 4, pause: true, retire: true, goal: retiredStep},
			quick: number{2, 2},
			flaws: []flaw{pausedResigns, lateWaiver},
		},
		{
			name: "stuck in a pause", explore: three,
			setup: setup{terms: 2, versions: 2, holder: true, pause: true, retire: true, goal: stuckStep},
			flaws: []flaw{stuckMasterResigns},
		},
		{
			name: "retired and elected again", explore: three, setup: setup{terms: 3, versions: 2, pause: true, retire: true, goal: retiredStep},
			slow: []flaw{laterPause},
		},
		{
			name: "changes in a pause", explore: change, setup: setup{terms: 1, versions: 3, goal: returnStep}, quick: number{1, 2},
			flaws: []flaw{changeKeeps, firstQuorum, unnamedSilent, noInquiry},
		},
		{
			name: "together", explore: three,
			setup: setup{terms: 2, versions: 3, holder: true, watchdog: true, pause: true, goal: promoteStep},
		},
	}
}

func (o outcome) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%v; %d states", o.violation, o.states)
	for _, how := range o.history {
		fmt.Fprintf(&text, "\n\t%v", how)
	}

	return text.String()
}

// requireHolds fails if a state violates a guarantee, or if the goal is never reached.
func (s scenario) requireHolds(t *testing.T) {
	t.Helper()
	result := s.explore(&s.setup)
	t.Log(result)
	if result.violation != none {
		t.Errorf("%v, although all rules apply", result.violation)
	} else if !result.hasGoal {
		t.Errorf("the step %q never occurs", s.setup.goal)
	}
}

// requireViolations fails for each flaw that does no harm.
func (s scenario) requireViolations(t *testing.T, flaws []flaw) {
	t.Helper()
	for _, removed := range flaws {
		t.Run(s.name+" "+string(removed), func(t *testing.T) {
			s.setup.flaw = removed
			result := s.explore(&s.setup)
			t.Log(result)
			if result.violation == none {
				t.Error("no history needs the rule")
			}
		})
	}
}

// Goal: within small bounds, no order of events violates a guarantee.
func TestRulesHold(t *testing.T) {
	for _, s := range scenarios() {
		if s.quick.term != 0 {
			s.setup.terms, s.setup.versions = s.quick.term, s.quick.version
			t.Run(s.name, s.requireHolds)
		}
	}
}

// Goal: without any one of the rules, the search finds a bad history.
func TestEachRuleIsNeeded(t *testing.T) {
	for _, s := range scenarios() {
		s.requireViolations(t, s.flaws)
	}
}
