package absence

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// The model runs the real machine of a node that returns beside two others, each of any kind. It explores every order of answers,
// timeouts, elections, boots, renewals and statements. A lost answer is one that does not happen. The properties are:
//
//	told     a node that was told that the cluster has gone on does not lead, also after a boot, until a master or an operator says so
//	patient  it is not elected before a silent node has had its time, nor while one that may know more rejects it
//	free     a node that knows no more, or is a stranger, costs no role and no more time than silence
//	verdict  the verdict is certain after such a message, and never without a node that has gone on

type kind struct {
	name                 string
	answer               Answer
	isRemoved, hasGoneOn bool
	// admits means that it takes part in the election, mayKnowMore that it tells nothing.
	admits, mayKnowMore bool
}

func ownRecord() Record { return Record{Cluster: 1, Term: 5, Version: 2} }

func kinds() []kind {
	later, other := Record{1, ClockEra, 1}, Record{2, ClockEra, 1}

	return []kind{
		{name: "member", admits: true},
		{name: "member with wrong keys", answer: Answer{Record: ownRecord(), HasOtherKeys: true}},
		{name: "reinstalled", answer: Answer{HasNoRecord: true, HasOtherKeys: true}},
		{name: "stranger", answer: Answer{Record: other, HasOtherKeys: true, IsUnknown: true}},
		{name: "mute", mayKnowMore: true},
		{name: "rotated", hasGoneOn: true, answer: Answer{Record: later, HasOtherKeys: true, IsUnknown: true}},
		{name: "reset", hasGoneOn: true, answer: Answer{Record: other, IsUnknown: true}},
		{name: "reset and rotated", hasGoneOn: true, answer: Answer{Record: other, HasOtherKeys: true}},
		{name: "twin", hasGoneOn: true, answer: Answer{Record: ownRecord(), IsUnlisted: true}},
		{name: "removed", isRemoved: true, answer: Answer{Record: ownRecord(), IsVoter: true}},
		{name: "removed and informed", isRemoved: true, answer: Answer{Record: later}},
		{name: "removed and reused", isRemoved: true, answer: Answer{Record: other, IsVoter: true}},
		{name: "heir", isRemoved: true, hasGoneOn: true, answer: Answer{Record: later, IsVoter: true}},
	}
}

// bug falsifies what the machine gets, or what it has made of a move.
type bug struct {
	answer func(*Answer)
	after  string
	state  func(*Machine)
}

type world struct {
	others      [2]kind
	isSoleVoter bool
	bug         bug
}

type state struct {
	m        Machine
	now      time.Duration
	isMaster bool
	// The rest is the truth, which the machine does not see.
	knewMaster, wasTold, knowsHeir, wasOverruled bool
	hasAnswered                                  [2]bool
	rejectedAt                                   time.Duration
}

const bootAt = time.Second

func (w *world) self(s *state) Self {
	return Self{
		Now: Instant(s.now), Lease: time.Second, Record: ownRecord(), Twin: "twin", HasRecord: true, HasOtherVoters: !w.isSoleVoter,
		IsMaster: s.isMaster,
	}
}

func (w *world) boot(s *state) {
	saved := s.m.Marks()
	*s = state{m: New(saved, false), now: bootAt, wasTold: s.wasTold, knowsHeir: s.knowsHeir}
	names := map[bool][]string{}
	for _, k := range w.others {
		names[k.isRemoved] = append(names[k.isRemoved], k.name)
	}
	s.m.List(names[false])
	s.m.Inquire(w.self(s), BootTimeout)
	s.m.Hear(Instant(s.now))
	s.m.AskRemoved(s.now, names[true], ownRecord(), saved.TakenOverBy, saved.TakeoverTerm)
}

func (w *world) mayStand(s *state) bool {
	for i, k := range w.others {
		isAwaited := w.isSoleVoter && !s.m.HasConfirmed(k.name) || !w.isSoleVoter && !s.hasAnswered[i]
		if !k.isRemoved && isAwaited && s.m.SilenceEnd(w.self(s)) != 0 {
			return false
		}
	}
	by, _ := s.m.Rejecter(Instant(s.now), false)

	return by == "" && s.m.Marks().ReplacedBy == "" && !s.m.AwaitsRemoved()
}

func (w *world) answer(s *state, i int) {
	k, self := w.others[i], w.self(s)
	a := k.answer
	if a.By = k.name; w.bug.answer != nil {
		w.bug.answer(&a)
	}
	switch s.hasAnswered[i] = k.admits || k.isRemoved; {
	case k.admits:
		s.m.Confirm(self, k.name, ownRecord().Cluster)
	case k.isRemoved:
		s.m.HearRemoved(s.now, a)
		s.knowsHeir = s.knowsHeir || k.hasGoneOn && s.now < bootAt+BootTimeout && !s.wasOverruled
		s.isMaster = s.isMaster && s.m.Marks().TakenOverBy == ""
	default:
		s.reject(self, k, a)
	}
}

func (s *state) reject(self Self, k kind, a Answer) {
	if !a.HasOtherKeys && a.Record.Cluster != self.Record.Cluster {
		s.m.MeetCluster(self, a.By, a.Record)
	}
	isRemoval := !a.HasOtherKeys && s.m.MeetTwin(self, a)
	s.isMaster = !s.m.Reject(self, a) && !isRemoval && s.isMaster
	s.wasTold = s.wasTold || k.hasGoneOn && (!s.knewMaster || k.answer.Record.Cluster == self.Record.Cluster)
	if k.mayKnowMore && !s.knewMaster {
		s.rejectedAt = s.now
	}
}

func (w *world) move(s state, move string) state {
	times := []time.Duration{bootAt, bootAt + ContactTimeout, bootAt + BootTimeout, bootAt + 3*BootTimeout}
	switch move {
	case "boot":
		w.boot(&s)
	case "wait":
		s.now = times[min(slices.Index(times, s.now)+1, len(times)-1)]
	case "first answers":
		w.answer(&s, 0)
	case "second answers":
		w.answer(&s, 1)
	case "stand":
		if w.mayStand(&s) {
			s.m.Lead()
			s.m.EndInquiry()
			s.isMaster, s.knewMaster = true, true
		}
	case "renewal":
		s.m.Follow()
		s.isMaster, s.knewMaster, s.wasTold, s.rejectedAt = false, true, false, 0
	case "statement":
		if s.knowsHeir && s.m.DeclareHeirOff(s.now) {
			s.knowsHeir, s.wasOverruled = false, true
		}
	}
	if s.m.Advance(s.now, Situation{Term: ownRecord().Term, KnowsMaster: s.isMaster}); move == w.bug.after {
		w.bug.state(&s.m)
	}

	return s
}

func (w *world) mustWait(s *state) bool {
	for i, k := range w.others {
		patience := ContactTimeout
		if w.isSoleVoter && !k.isRemoved {
			patience = BootTimeout
		}
		if !s.hasAnswered[i] && s.now < bootAt+patience {
			return true
		}
	}

	return s.rejectedAt != 0 && s.now < s.rejectedAt+BootTimeout
}

func (w *world) violated(before, s *state, move string) string {
	hasGoneOn, isTold := w.others[0].hasGoneOn || w.others[1].hasGoneOn, s.wasTold || s.knowsHeir
	mayKnowMore := w.others[0].mayKnowMore || w.others[1].mayKnowMore
	isDeposed := before.isMaster && !s.isMaster && move != "boot" && move != "renewal"
	isStuck := !w.mustWait(s) && !w.mayStand(s) && (!mayKnowMore || !w.isSoleVoter)
	switch isCertain := s.m.Verdict(false, false).IsCertain; {
	case isTold && (s.isMaster || w.mayStand(s)):
		return "told"
	case !s.knewMaster && !s.wasOverruled && w.mustWait(s) && w.mayStand(s):
		return "patient"
	case !hasGoneOn && (isDeposed || isStuck):
		return "free"
	case isTold && !isCertain, isCertain && !hasGoneOn:
		return "verdict"
	}

	return ""
}

// explore returns the first violated property with a shortest way to it.
func (w *world) explore() (states int, property, way string) {
	type visit struct {
		state state
		way   string
	}
	seen := map[string]bool{}
	for queue := []visit{{state: w.move(state{}, "boot")}}; len(queue) > 0; queue = queue[1:] {
		for _, move := range []string{"first answers", "second answers", "stand", "wait", "boot", "renewal", "statement"} {
			next := visit{w.move(queue[0].state, move), queue[0].way + ", " + move}
			if property = w.violated(&queue[0].state, &next.state, move); property != "" {
				return len(seen), property, fmt.Sprintf("%s and %s, sole voter %t%s", w.others[0].name, w.others[1].name, w.isSoleVoter, next.way)
			}
			if key := fmt.Sprint(next.state); !seen[key] {
				seen[key], queue = true, append(queue, next)
			}
		}
	}

	return len(seen), "", ""
}

func exploreAll(planted bug) (states int, property, way string) {
	for i, first := range kinds() {
		for _, second := range kinds()[i+1:] {
			for _, isSoleVoter := range []bool{false, true} {
				count, property, way := (&world{[2]kind{first, second}, isSoleVoter, planted}).explore()
				if states += count; property != "" {
					return states, property, way
				}
			}
		}
	}

	return states, "", ""
}

func TestModelHolds(t *testing.T) {
	t.Parallel()
	states, property, way := exploreAll(bug{})
	if t.Logf("%d states", states); property != "" {
		t.Errorf("%s is violated: %s", property, way)
	}
}

func TestModelFindsPlantedBugs(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		bug      bug
		property string
	}{
		"a stranger counts":                 {bug{answer: func(a *Answer) { a.IsUnknown = false }}, "verdict"},
		"any other cluster is a stranger":   {bug{answer: func(a *Answer) { a.IsUnknown = true }}, "verdict"},
		"a reinstalled node counts":         {bug{answer: func(a *Answer) { a.HasNoRecord = false }}, "free"},
		"a late notice is ignored":          {bug{answer: func(a *Answer) { a.WasHeard = true }}, "told"},
		"a removed twin goes on":            {bug{answer: func(a *Answer) { a.IsUnlisted = false }}, "verdict"},
		"a node without a vote is an heir":  {bug{answer: func(a *Answer) { a.IsVoter = true }}, "verdict"},
		"a boot forgets the new cluster":    {bug{after: "boot", state: func(m *Machine) { m.marks.ReplacedBy = "" }}, "verdict"},
		"a boot forgets the other keys":     {bug{after: "boot", state: func(m *Machine) { m.marks.OutdatedBy = "" }}, "verdict"},
		"a boot counts as a restart":        {bug{after: "boot", state: func(m *Machine) { m.isInformed = true }}, "patient"},
		"a sole voter does not wait":        {bug{after: "boot", state: (*Machine).EndInquiry}, "patient"},
		"no wait for removed nodes":         {bug{after: "boot", state: func(m *Machine) { m.removed.waitUntil = 0 }}, "patient"},
		"a renewal ends the questions":      {bug{after: "renewal", state: func(m *Machine) { m.removed.open = nil }}, "told"},
		"time ends a takeover":              {bug{after: "wait", state: (*Machine).endRemoved}, "told"},
		"a rejection ends too early":        {bug{after: "wait", state: func(m *Machine) { m.rejections = nil }}, "patient"},
		"any report ends the mark":          {bug{after: "first answers", state: func(m *Machine) { m.marks.OutdatedBy = "" }}, "verdict"},
		"a rejection stops a sound cluster": {bug{after: "renewal", state: (*Machine).Return}, "free"},
	} {
		if _, property, way := exploreAll(c.bug); property != c.property {
			t.Errorf("%s: got the violation %q (%s), want %s", name, property, way, c.property)
		}
	}
}

// Goal: the filter stays as other releases compute it, and tells neighboring addresses apart.
func TestAddresses(t *testing.T) {
	t.Parallel()
	pair := Addresses{}.With("192.0.2.1:7946", "192.0.2.2:7946")
	if want := (Addresses{0x10000000800, 0x2004000000, 0x80001000000000, 0x8000000800000000}); pair != want {
		t.Errorf("got %#x, want %#x", pair, want)
	}
	for host := 1; host < 255; host++ {
		if address := fmt.Sprintf("192.0.2.%d:7946", host); pair.Lacks(address) != (host > 2) || (Addresses{}).Lacks(address) {
			t.Errorf("%s is misjudged", address)
		}
	}
}
