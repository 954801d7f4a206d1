package behavior

import (
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/integration/behavior/life"
	"github.com/cssc-ha/cssc/integration/history"
)

// The limits between the words for an outage lie far from the times that the cells have: up to 8 s, 20 to 35 s, and 90 s.
const (
	gap        = 2 * time.Second
	shortLimit = 15 * time.Second
	waitLimit  = 70 * time.Second
)

// often is the number of moves, or of starts on one node, from which the table no longer counts them.
const often = 3

// restLimit is longer than the 40 s between the attempts for a service that is down everywhere.
const restLimit = 55 * time.Second

// commandEnd says how the script of an event has ended.
type commandEnd string

const (
	commandSucceeds commandEnd = ""
	commandFails    commandEnd = "the command fails"
	commandWaits    commandEnd = "the command still waits"
)

// observation is what was seen from the event to the end of a cell.
type observation struct {
	// holders are the nodes that have had the address in turn, beginning with the master at the event.
	holders              []string
	isHeld, wasHeldTwice bool
	// rest is the time since the last move.
	rest time.Duration
	// hasOtherMoved is about the address of the default group, if the service has a group of its own.
	hasOtherMoved bool

	// before has the processes that ran at the event, and after those that began later, each in its last state.
	before, after []life.Life
	ranTwice      bool
	hasJob        bool
	jobNodes      []string
	command       commandEnd

	isServed      bool
	longestOutage time.Duration

	// failing has the nodes whose status fails at the end.
	failing        []string
	passedInOutage bool
}

func (o observation) master() string { return o.holders[len(o.holders)-1] }

// isRestless means that the role does not settle, so that the state at the end is chance.
func (o observation) isRestless() bool { return len(o.holders) > often }

func (o observation) result() Result {
	return Result{Address: o.addressWords(), Process: o.processWords(), Client: o.clientWords(), Status: o.statusWords()}
}

func (o observation) addressWords() string {
	words := [often + 1]string{"stays", "moved", "moved twice", "moves again and again"}[min(len(o.holders)-1, often)]
	if !o.isHeld && !o.isRestless() {
		words = "removed"
	}
	hasSettled := o.isRestless() && o.rest >= restLimit

	return join(words, when(hasSettled, "then stays"), when(o.wasHeldTwice, "was on two nodes"), when(o.hasOtherMoved, "the other group too"))
}

func (o observation) processWords() string {
	first := o.holders[0]
	original := onNode(o.before, first)[0]
	words := []string{"kept running"}
	if !original.IsAlive {
		words = []string{map[string]string{"": "killed", life.Stopped: "stopped"}[original.End], o.sequelWords()}
	}
	hasLostOther := slices.ContainsFunc(o.before, func(l life.Life) bool { return l.Node != first && !l.IsAlive })
	words = append(words, when(hasLostOther && !o.isRestless(), "on a standby too"), when(o.ranTwice, "ran on two nodes"))

	return join(append(words, o.jobWords(), string(o.command))...)
}

// sequelWords says what has followed the end of the master's process.
func (o observation) sequelWords() string {
	first := o.holders[0]
	isOnce, running := len(o.before) == 1, liveNodes(o.after)
	switch {
	case o.isRestless():
		return "tried on each master"
	case isOnce && o.master() != first && slices.Contains(running, o.master()):
		return "started on the new master"
	case len(onNode(o.after, first)) >= often:
		return "started again and again"
	case slices.Contains(running, first):
		return "restarted"
	case len(o.after) > 0:
		return "started in vain"
	}

	return "left stopped"
}

func (o observation) jobWords() string {
	switch {
	case !o.hasJob:
		return ""
	case len(o.jobNodes) == 0:
		return "the job runs nowhere"
	case slices.Equal(o.jobNodes, []string{o.master()}):
		return "the job runs on the master"
	}

	return "the job runs on a standby"
}

func (o observation) clientWords() string {
	switch {
	case !o.isServed:
		return "not served"
	case o.longestOutage >= waitLimit:
		return "served after a long wait"
	case o.longestOutage >= shortLimit:
		return "served after a wait"
	}

	return "served"
}

func (o observation) statusWords() string {
	var words string
	switch count := len(o.failing); {
	case count == 0:
		words = "passes"
	case count == 3:
		words = "fails"
	case o.isRestless():
		words = "fails on some nodes"
	case slices.Contains(o.failing, o.master()):
		words = "fails on the master" + when(count == 2, " and a standby")
	default:
		words = "fails on " + map[int]string{1: "a standby", 2: "the standbys"}[count]
	}
	// The end of a shorter outage may come before or after the question. That of an endless one shows a passing status already.
	isNews := o.isServed && o.longestOutage >= shortLimit || !o.isServed && len(o.failing) == 3

	return join(words, when(o.passedInOutage && isNews, "passed in the outage"))
}

func when(condition bool, words string) string {
	if condition {
		return words
	}

	return ""
}

func join(words ...string) string {
	return strings.Join(slices.DeleteFunc(words, func(w string) bool { return w == "" }), ", ")
}

func onNode(lives []life.Life, node string) []life.Life {
	return slices.DeleteFunc(slices.Clone(lives), func(l life.Life) bool { return l.Node != node })
}

func liveNodes(lives []life.Life) (nodes []string) {
	for _, l := range lives {
		if l.IsAlive && !slices.Contains(nodes, l.Node) {
			nodes = append(nodes, l.Node)
		}
	}

	return nodes
}

func longestGap(answers []history.Answer) (longest time.Duration) {
	for i := 1; i < len(answers); i++ {
		longest = max(longest, answers[i].Received-answers[i-1].Received)
	}

	return longest
}
