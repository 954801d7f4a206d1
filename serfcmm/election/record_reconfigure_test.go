package election

import (
	"slices"
	"testing"
)

// wishesOf returns the wishes of a master, the first voter, for up to five voters. A node without a vote gets one only
// if it answers.
func wishesOf(votes []int, wanted, answers int) (now []Voter, wishes []wish) {
	for i, n := range votes {
		v := Voter{ID: VoterID(i + 1), Votes: n}
		if n > 0 {
			now = append(now, v)
		}
		wishes = append(wishes, wish{Voter: v, wanted: wanted>>i&1 != 0 && (n > 0 || answers>>i&1 != 0), answers: answers>>i&1 != 0})
	}

	return now, wishes
}

func votesByID(voters []Voter) []int {
	votes := make([]int, 5)
	for _, v := range voters {
		votes[v.ID-1] = v.Votes
	}

	return votes
}

// Goal: each change of the record changes one vote and leaves a quorum of answering voters. The changes end
// at the wanted record if that is possible.
// Method: every record of five voters, with every wish and every set of answering nodes.
func TestRecordChangesOneVoteAtATime(t *testing.T) {
	t.Parallel()
	for number := 1; number < 243; number++ {
		var start [5]int
		for i, rest := 0, number; i < 5; i, rest = i+1, rest/3 {
			start[i] = rest % 3
		}
		for wanted := range 32 {
			for answers := 1; answers < 32; answers += 2 {
				if now, wishes := wishesOf(start[:], wanted, answers); answersAreQuorum(now, wishes) {
					walkSteps(t, start[:], wanted, answers)
				}
			}
		}
	}
}

// walkSteps makes changes until none is left.
func walkSteps(t *testing.T, votes []int, wanted, answers int) {
	t.Helper()
	for range 30 {
		now, wishes := wishesOf(votes, wanted, answers)
		next := nextVoters(now, 1, wishes)
		if slices.Equal(next, now) {
			checkEnd(t, votes, wanted, answers)

			return
		}
		changed, then := 0, votesByID(next)
		for i := range then {
			changed += max(then[i]-votes[i], votes[i]-then[i])
		}
		if changed != 1 || len(next) == 0 || !answersAreQuorum(next, wishes) || slices.Max(then) > 2 {
			t.Fatalf("wanted %05b, answers %05b: %v becomes %v", wanted, answers, votes, then)
		}
		votes = then
	}
	t.Fatalf("wanted %05b, answers %05b: no end at %v", wanted, answers, votes)
}

// checkEnd requires that the final record is the wanted one, or that this was impossible.
func checkEnd(t *testing.T, votes []int, wanted, answers int) {
	t.Helper()
	goal, sum, there := make([]int, 5), 0, 0
	for i := range goal {
		if wanted>>i&1 != 0 && (votes[i] > 0 || answers>>i&1 != 0) {
			goal[i] = 1
			sum++
		}
	}
	if sum%2 == 0 {
		goal[0]++
		sum++
	}
	for i, n := range goal {
		there += n * (answers >> i & 1)
	}
	if !slices.Equal(votes, goal) && 2*there > sum {
		t.Fatalf("wanted %05b, answers %05b: ends at %v, want %v", wanted, answers, votes, goal)
	}
}
