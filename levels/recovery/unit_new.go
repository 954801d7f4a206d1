package recovery

import "github.com/cssc-ha/cssc/levels"

// A service that was added to the cluster and has never run on any node probably has a mistake, which every node would show. No client
// depends on it yet. So it is only restarted: it moves no role, marks no node, and keeps only other new services from starting.

// novelty says whether a service has ever run.
type novelty struct {
	// isListed means that it has never run on any node, as far as the cluster knows.
	isListed bool
	// trial is what this node has seen of it.
	trial trialState
	// provenAt is the end of onTrial, and 0 in the other states.
	provenAt levels.Instant
	// forgetAt is when the node forgets the trial. The cluster has learned its result by then.
	forgetAt levels.Instant
}

type trialState uint8

const (
	untried trialState = iota
	onTrial            // it is up, but no check shows that it works
	proven             // it has run here
)

// isNew reports whether the service has never run on any node.
func (n *novelty) isNew() bool { return n.isListed && n.trial != proven }

func (n *novelty) expire(now levels.Instant) {
	switch {
	case now >= n.forgetAt:
		*n = novelty{isListed: n.isListed}
	case now >= n.provenAt:
		n.trial = proven
		n.provenAt = 0
	}
}

// ObserveNewServices replaces the services that have never run on any node.
func (s *Units) ObserveNewServices(names []string) {
	for _, u := range s.all {
		u.novelty.isListed = false
	}
	for _, name := range names {
		s.record(name).novelty.isListed = true
	}
}

// NewServices returns those of the last observation, sorted.
func (s *Units) NewServices() []string {
	return s.names(func(u *unit) bool { return u.novelty.isListed })
}

// HasRun reports whether one of NewServices has run on this node.
func (s *Units) HasRun(name string) bool {
	n := s.of(name).novelty

	return n.isListed && n.trial == proven
}

// FollowNewServices counts a service as having run once its checks pass. isObserved is false during a run and during a daemon-reload,
// when the node would not learn of an end.
func (s *Supervision) FollowNewServices(work *Work, isObserved bool) {
	for _, u := range s.all {
		if !u.novelty.isListed {
			continue
		}
		target, _ := s.checkedTarget(u.name)
		_, hasCheck := s.Checks.Judging(u.name, func(*levels.CheckView) bool { return true })
		_, isUnproven := s.Checks.Judging(u.name, func(c *levels.CheckView) bool { return c.State != levels.CheckPassing })
		switch isUp := isObserved && s.runs(target, u.name, work) && !isUnproven; {
		case isUp && hasCheck:
			s.noteHasRun(u)
		case isUp && u.novelty.trial == untried:
			u.novelty = novelty{isListed: true, trial: onTrial, provenAt: s.Now.Add(levels.MinRunTime), forgetAt: s.Now.Add(s.memory())}
		case !isUp && u.novelty.trial == onTrial:
			u.novelty = novelty{isListed: true}
		}
	}
}

func (n *Node) noteHasRun(u *unit) {
	if u.novelty.isNew() {
		u.novelty = novelty{isListed: true, trial: proven, forgetAt: n.Now.Add(n.memory())}
	}
}
