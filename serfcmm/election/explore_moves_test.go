package election

import (
	"fmt"
	"hash/maphash"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"
)

// move is a possible next event.
type move struct {
	name string
	do   func(*exploredState)
	// Fields for the table of rare states.
	node    int
	message *Message
	kind    string
}

// moves returns all possible next events.
func (e *exploredState) moves() []move {
	list := append(e.letters(), e.clocks()...)
	for i, s := range e.sites {
		if s.off {
			continue
		}
		m := s.machine
		name := string(m.config.Self)
		add := func(kind, budget string, do func(*exploredState)) {
			if budget == "" || e.spent[budget] < e.plot.budgets[budget] {
				list = append(list, move{name: kind + " " + name, node: i, kind: kind, do: func(w *exploredState) {
					if budget != "" {
						w.spent[budget]++
					}
					do(w)
				}})
			}
		}
		event := func(events ...Event) func(*exploredState) {
			return func(w *exploredState) {
				for _, event := range events {
					w.step(i, event)
				}
			}
		}
		if m.phase() == PhaseCeasing && !m.demoteStarted {
			add("acted", "", event(DemoteStarted{}))
		}
		if m.serving && (m.phase() == PhaseRestoring || m.demoteStarted) {
			add("rest", "", event(ServingChanged{}))
		}
		if m.phase() == PhaseLeading {
			add("release", "release", event(ServingChanged{}, ReleaseRequested{To: e.sites[(i+1)%len(e.sites)].machine.config.Self}))
			add("plan", "plan", event(RestartRequested{}))
		}
		add("kill", "kill", func(w *exploredState) { w.kill(i, m.Lease()) })
		add("power", "power", func(w *exploredState) { w.power(i) })
		add("wipe", "wipe", func(w *exploredState) { w.replaceDisk(i) })
		add("fail", "fail", func(w *exploredState) { w.sites[i] = s.withNextSave(saveFails) })
		add("torn", "torn", func(w *exploredState) { w.sites[i] = s.withNextSave(saveTorn) })
		add("slow", "slow", func(w *exploredState) { w.sites[i] = s.withNextSave(saveLate) })
		if s.writing != nil {
			add("saved", "", func(w *exploredState) { w.endSave(i, saveLate) })
		}
		e.memberMoves(add, event, m)
	}

	return list
}

func (s *exploredNode) withNextSave(end saveEnd) *exploredNode {
	c := *s
	c.nextSave = end

	return &c
}

// memberMoves adds changes of the members.
func (e *exploredState) memberMoves(add func(kind, budget string, do func(*exploredState)), event func(...Event) func(*exploredState), m *Machine) {
	ready := Readiness{Qualified: true, Up: true}
	if !m.isMaster() && !m.leaving && m.phase() != PhaseAway {
		add("leaving", "leave", event(ReadinessChanged{Readiness: ready, Leaving: true}))
	}
	if !m.isMaster() && m.leaving && m.phase() != PhaseAway && m.View().MayLeave {
		add("leaves", "", event(LeaveRequested{}))
	}
	if m.phase() == PhaseFollowing && m.readiness.Qualified {
		add("lock", "lock", event(ReadinessChanged{}))
	}
	if m.phase() == PhaseAway {
		add("joins", "join", event(ReadinessChanged{Readiness: ready}, JoinRequested{}))
	}
	if m.phase() == PhaseLeading {
		add("remove others by", "remove", event(RemovalRequested{Nodes: e.others(m.config.Self)}))
	}
	if m.phase() != PhaseLeading && len(e.running()) == 1 && !m.knowsMaster() {
		add("word of", "word", func(w *exploredState) {
			event(FencingConfirmed{Nodes: e.others(m.config.Self), Leap: 100})(w)
			if now := w.sites[w.index(m.config.Self)].machine.state.Record; now.Term >= 100 && w.records.committed.Term < 100 {
				w.records.committed = RecordNumber{Term: w.foundedTerm(), Version: 1}
			}
		})
	}
}

// foundedTerm returns the term of a record that an operator's statement has founded.
func (e *exploredState) foundedTerm() Term {
	first := Term(0)
	for number := range e.records.voters {
		if number.Term >= 100 && (first == 0 || number.Term < first) {
			first = number.Term
		}
	}

	return first
}

func (e *exploredState) others(self NodeID) []NodeID {
	var others []NodeID
	for _, s := range e.sites {
		if id := s.machine.config.Self; id != self {
			others = append(others, id)
		}
	}

	return others
}

func (e *exploredState) running() []NodeID {
	var running []NodeID
	for _, s := range e.sites {
		if !s.off {
			running = append(running, s.machine.config.Self)
		}
	}

	return running
}

// letters returns the possible events of messages in flight.
func (e *exploredState) letters() []move {
	var list []move
	for k := range e.air {
		m := e.air[k]
		to := e.index(m.To)
		text := fmt.Sprintf(" %s→%s %v %d", m.From, m.To, m.Kind, m.Term)
		take := func(w *exploredState) { w.air = slices.Delete(slices.Clone(w.air), k, k+1) }
		if e.sites[to].off { // the node starts again, and receives this renewal first
			if m.Kind == KindRenew && (m.Term >= 100 || e.plot.budgets["word"] == 0) {
				list = append(list, move{name: "back" + text, node: to, message: m, kind: "back", do: func(w *exploredState) {
					take(w)
					w.power(to)
					w.step(to, Received{*m})
				}})
			}

			continue
		}
		list = append(list, move{name: "deliver" + text, node: to, message: m, kind: "deliver", do: func(w *exploredState) {
			take(w)
			w.step(to, Received{*m})
		}})
		if e.spent["lose"] < e.plot.budgets["lose"] {
			list = append(list, move{name: "lose" + text, node: to, kind: "lose", do: func(w *exploredState) {
				w.spent["lose"]++
				take(w)
			}})
		}
		if e.spent["again"] < e.plot.budgets["again"] {
			list = append(list, move{name: "again" + text, node: to, message: m, kind: "again", do: func(w *exploredState) {
				w.spent["again"]++
				w.step(to, Received{*m})
			}})
		}
	}

	return list
}

// clocks returns the possible passages of time. Nodes that are due tick. If none is due, time passes until
// the next one is, or all nodes stall until a lease or promise ends.
func (e *exploredState) clocks() []move {
	var list []move
	due := false
	for i, s := range e.sites {
		if s.wake != 0 && s.wake <= e.now && !s.off {
			due = true
			list = append(list, move{name: "tick " + string(s.machine.config.Self), node: i, kind: "tick", do: func(w *exploredState) { w.step(i, Ticked{}) }})
		}
	}
	if i, at := e.earliest(); !due && at > e.now && e.within(at) {
		list = append(list, move{name: "time, tick " + string(e.sites[i].machine.config.Self), node: i, kind: "tick", do: func(w *exploredState) {
			w.now = at
			w.step(i, Ticked{})
		}})
	}
	if e.spent["stall"] >= e.plot.budgets["stall"] {
		return list
	}
	for _, at := range e.ends() {
		if !e.within(at) {
			break
		}
		list = append(list, move{name: fmt.Sprintf("sleep %v", at.Sub(e.now)), kind: "stall", do: func(w *exploredState) {
			w.spent["stall"]++
			w.now = at
		}})
	}

	return list
}

// within reports whether the time is within the horizon of the exploration.
func (e *exploredState) within(at Instant) bool {
	return at != Forever && (e.horizon == 0 || at <= e.horizon)
}

// ends returns the ends of leases and promises.
func (e *exploredState) ends() []Instant {
	ends := map[Instant]bool{}
	for _, s := range e.sites {
		if s.off {
			continue
		}
		for _, at := range []Instant{s.machine.lease.Until, s.machine.promise.until} {
			if at > e.now && at != Forever {
				ends[at] = true
			}
		}
	}

	return slices.Sorted(maps.Keys(ends))
}

// fork returns a copy that shares nothing that a step modifies. The voters of a record, the suspects and the retirements are never
// modified in place.
func (m *Machine) fork() *Machine {
	c := *m
	c.peers = make(map[NodeID]*peer, len(m.peers))
	for id, p := range m.peers {
		other := *p
		c.peers[id] = &other
	}
	c.answers = maps.Clone(m.answers)
	c.rounds, c.masterChanges, c.values = slices.Clone(m.rounds), slices.Clone(m.masterChanges), nil
	c.wishList, c.held = nil, slices.Clone(m.held)
	if m.ballot != nil {
		b := *m.ballot
		b.answers = maps.Clone(m.ballot.answers)
		c.ballot = &b
	}

	return &c
}

// Goal: fork copies every field that holds a reference, so that explored states do not affect each other.
// Method: reflection over the fields of Machine.
func TestForkCopiesEveryReference(t *testing.T) {
	t.Parallel()
	var found []string
	var walk func(prefix string, at reflect.Type)
	walk = func(prefix string, at reflect.Type) {
		for field := range at.Fields() {
			switch kind := field.Type.Kind(); {
			case field.Name == "config" || field.Name == "result" || field.Name == "decoded":
			case field.Name == "absence" || field.Name == "Seen": // these lists never change in place
			case kind == reflect.Map || kind == reflect.Slice || kind == reflect.Pointer || kind == reflect.Interface:
				found = append(found, prefix+field.Name)
			case kind == reflect.Struct:
				walk(prefix+field.Name+".", field.Type)
			}
		}
	}
	walk("", reflect.TypeFor[Machine]())
	known := []string{
		"candidate.ballot", "follower.masterChanges",
		"marking.compared", // it is replaced, never changed
		"master.answers", "master.removedUnlisted", "master.rounds", "master.suspects",
		"master.values", "master.wishList", "peers", "register.draft.voters", "retirements.retired", "saving.held",
		"saving.saved.Record.Voters", "saving.writing", "state.Record.Voters",
	}
	slices.Sort(found)
	if !slices.Equal(found, known) {
		t.Errorf("fields with references: got %v, fork knows %v", found, known)
	}
}

// key returns a hash of the state without counters and absolute times. States with equal keys behave alike.
func (e *exploredState) key(seed maphash.Seed) uint64 {
	text := make([]byte, 0, 4096)
	for _, s := range e.sites {
		writer := canonicalWriter{w: e, self: s.machine, text: text}
		writer.value("", reflect.ValueOf(s.machine).Elem())
		if s.disk != nil {
			writer.value("", reflect.ValueOf(s.disk).Elem())
		}
		if s.machine.isFailing {
			writer.value("", reflect.ValueOf(&s.machine.saved).Elem())
		}
		writer.instant(s.wake)
		writer.instant(s.lease.Until)
		writer.flags(s.off)
		writer.numbers(int64(s.nextSave))
		text = writer.text
	}
	var air []string
	for i := range e.air {
		m := e.air[i]
		asker := m.From
		if m.Kind == KindPreVoteReply || m.Kind == KindVoteReply || m.Kind == KindPromise {
			asker = m.To
		}
		writer := canonicalWriter{w: e}
		writer.words(string(m.From), string(m.To), string(m.Target), string(m.Vice), string(m.Master))
		writer.numbers(int64(m.Kind), int64(m.Term), e.age(asker, m.Round), int64(m.Refusal), int64(m.MasterTerm), int64(m.Lease),
			int64(m.Released), e.sinceAnswer(m), int64(m.Voter), int64(m.Record.Term), int64(m.Record.Version))
		writer.flags(m.Unproven, m.Leaving, m.MayLeave, m.HasViceLease, m.Echo != 0)
		air = append(air, string(writer.text))
	}
	slices.Sort(air)
	for _, message := range air {
		text = append(text, message...)
	}
	for _, budget := range slices.Sorted(maps.Keys(e.spent)) {
		text = strconv.AppendInt(append(text, budget...), int64(e.spent[budget]), 10)
	}

	return maphash.Bytes(seed, text)
}

// sinceAnswer returns 1 if a renewal extends the lease of the vice, else 0.
func (e *exploredState) sinceAnswer(m *Message) int64 {
	if i := e.index(m.To); m.Received != 0 && i >= 0 && m.Received >= e.sites[i].machine.viceLease.answer {
		return 1
	}

	return 0
}

// age returns how many rounds ago the sender used this one.
func (e *exploredState) age(asker NodeID, round Round) int64 {
	i := e.index(asker)
	if i < 0 || round == 0 {
		return -1
	}

	return int64(e.sites[i].machine.round) - int64(round)
}

// canonicalWriter writes a value so that equal situations at different times give equal texts.
type canonicalWriter struct {
	w    *exploredState
	self *Machine
	text []byte
}

func (c *canonicalWriter) numbers(numbers ...int64) {
	for _, n := range numbers {
		c.text = append(strconv.AppendInt(c.text, n, 36), ' ')
	}
}

func (c *canonicalWriter) words(words ...string) {
	for _, word := range words {
		c.text = append(append(c.text, word...), ' ')
	}
}

func (c *canonicalWriter) flags(flags ...bool) {
	for _, flag := range flags {
		c.text = strconv.AppendBool(c.text, flag)
	}
}

// ignored reports whether a field only counts, dates or explains.
func ignored(name string) bool {
	switch name {
	case "config", "result", "serial", "dropped", "stale", "reason", "noMasterReason", "Reason", "values", "wishList", "firstRound", "now", "flapLoggedAt", "newCluster", "answer",
		"echo", "listed", "decoded", "writingSince":
		return true
	case "saved": // it is what the disk holds, unless a save has failed
		return true
	case "firstContact", "askedAfter", "resignedIn", "retired", "provenUntil": // here no node resigns, and none asks for evidence
		return true
	default:
		return false
	}
}

// value writes a field according to its type and name.
func (c *canonicalWriter) value(name string, v reflect.Value) {
	if ignored(name) {
		return
	}
	switch v.Kind() {
	case reflect.Int64:
		if v.Type() == reflect.TypeFor[Instant]() {
			c.instant(Instant(v.Int()))
		} else {
			c.numbers(v.Int())
		}
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32:
		c.numbers(v.Int())
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		if v.Type() == reflect.TypeFor[Round]() {
			c.round(name, Round(v.Uint()))
		} else {
			c.numbers(int64(v.Uint()))
		}
	case reflect.Bool:
		c.flags(v.Bool())
	case reflect.String:
		c.words(v.String())
	default:
		c.composite(name, v)
	}
}

// round writes the age of a round.
func (c *canonicalWriter) round(name string, round Round) {
	asker := c.self.config.Self
	switch name {
	case "lastRound":
		asker = c.self.masterID
	case "promise.round":
		asker = c.self.promise.to.Node
	}
	c.numbers(c.w.age(asker, round))
}

func (c *canonicalWriter) composite(name string, v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			c.value(name, v.Elem())
		}
	case reflect.Struct:
		for i, field := range fieldsOf(v.Type()) {
			if name == "promise" && field == "round" {
				field = "promise.round"
			}
			c.value(field, v.Field(i))
		}
	case reflect.Slice:
		for i := range v.Len() {
			c.value(name, v.Index(i))
		}
	case reflect.Map:
		for _, node := range c.self.config.Nodes {
			if entry := v.MapIndex(reflect.ValueOf(node.ID)); entry.IsValid() {
				c.words(string(node.ID))
				c.value(name, entry)
			}
		}
	default:
		panic("a field of kind " + v.Kind().String())
	}
	c.text = append(c.text, ';')
}

var fieldNames sync.Map // cache of the field names of each type

func fieldsOf(of reflect.Type) []string {
	if names, known := fieldNames.Load(of); known {
		return names.([]string)
	}
	var names []string
	for field := range of.Fields() {
		names = append(names, field.Name)
	}
	fieldNames.Store(of, names)

	return names
}

// instant writes the distance to a time. All times long ago are equal.
func (c *canonicalWriter) instant(at Instant) {
	switch at {
	case 0:
		c.words("never")
	case Forever:
		c.words("ever")
	default:
		lease := 160 * time.Millisecond
		c.numbers(int64(max(at.Sub(c.w.now), -3*lease)))
	}
}
