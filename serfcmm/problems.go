package serfcmm

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// transientProblemTime is how long a repeated problem stays in the list after its last occurrence.
	transientProblemTime = time.Minute
	// maxProblems limits the problems that unknown hosts can cause.
	maxProblems = 24
)

// problems is the list of current problems for the operator. It is safe for concurrent use.
type problems struct {
	mutex sync.Mutex
	all   map[string]problem
	// onChange is called without the lock after the list has changed.
	onChange func()
}

type problem struct {
	text string
	// until is zero for a standing problem.
	until time.Time
}

func newProblems(onChange func()) *problems {
	return &problems{all: map[string]problem{}, onChange: onChange}
}

// setStanding sets a problem until it is cleared by an empty text.
func (p *problems) setStanding(key, text string) { p.set(key, problem{text: text}) }

// setTransient sets a problem that expires after transientProblemTime without a repetition.
func (p *problems) setTransient(key, text string) {
	p.set(key, problem{text: text, until: time.Now().Add(transientProblemTime)})
}

func (p *problems) has(key string) bool {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	_, known := p.all[key]

	return known
}

func (p *problems) set(key string, next problem) {
	p.mutex.Lock()
	before, known := p.all[key]
	switch {
	case next.text == "":
		delete(p.all, key)
	case known || next.until.IsZero() || len(p.all) < maxProblems:
		p.all[key] = next
	default:
		before = next // the list is full: report no change
	}
	p.mutex.Unlock()
	if before.text != next.text {
		p.onChange()
	}
}

// prune removes expired problems.
func (p *problems) prune() {
	p.mutex.Lock()
	before := len(p.all)
	now := time.Now()
	maps.DeleteFunc(p.all, func(_ string, one problem) bool { return !one.until.IsZero() && now.After(one.until) })
	changed := len(p.all) != before
	p.mutex.Unlock()
	if changed {
		p.onChange()
	}
}

// list returns the problems in the order of their texts.
func (p *problems) list() []levels.Problem {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	var list []levels.Problem
	for key, one := range p.all {
		list = append(list, typedProblem(key, one.text))
	}
	slices.SortFunc(list, func(a, b levels.Problem) int { return cmp.Compare(a.Text, b.Text) })

	return slices.CompactFunc(list, func(a, b levels.Problem) bool { return a.Text == b.Text })
}

// typedProblem returns a problem with the kind of its key. A key is a topic, optionally followed by the name of a host.
func typedProblem(key, text string) levels.Problem {
	switch topic, _, _ := strings.Cut(key, " "); topic {
	case "network":
		return levels.NewProblem(levels.ProblemNetworkFailed, text)
	case "link":
		return levels.NewProblem(levels.ProblemNetworkSilent, text)
	case "addresses":
		return levels.NewProblem(levels.ProblemAddressUnresolved, text)
	case "key":
		return levels.NewProblem(levels.ProblemKeysDiffer, text, advice.ListKeys)
	case "unlisted", "refused", "impostor":
		return levels.NewProblem(levels.ProblemPeerRejected, text)
	case "malformed", "unsent":
		return levels.NewProblem(levels.ProblemMessageInvalid, text)
	default:
		return levels.NewProblem(levels.ProblemOther, text)
	}
}
