package machine

import (
	"encoding/json"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// exploredState is one state of the exploration: the machine and everything that is open around it.
type exploredState struct {
	machine *Machine
	now     levels.Instant
	// tasks are open tasks, including those that the machine no longer waits for.
	tasks []openTask
	// releasing means that ReleaseRole has no response yet.
	releasing bool
	// spent counts the moves by budget.
	spent map[string]int
	// tags are all tags that were ever open, for late responses.
	tags []levels.Tag
	path []string
}

// move is an event that may come next.
type move struct {
	name  string
	event Event
	// budget limits how often the move is made. Moves without a budget cannot repeat forever.
	budget string
	wait   time.Duration
	done   levels.TaskID
}

// exploreCase describes a small system.
type exploreCase struct {
	name    string
	config  func(*Config)
	members map[levels.Target][]string
	begin   []Event
	// duringInit lets the exploration start during init instead of after it.
	duringInit bool
	budgets    map[string]int
	// extra holds further moves. The name of each is its budget as well.
	extra map[string]Event
	limit int
}

// TestExploreInterleavings applies responses, failures, cancellations and late responses in every
// order to small systems of two levels and two or three participants. It checks the invariants in
// every state, and that every state of rareStates was reached.
func TestExploreInterleavings(t *testing.T) {
	t.Parallel()
	counts := rareStates()
	total := 0
	for _, c := range exploreCases() {
		count := explore(t, c, counts)
		t.Logf("%s: %d states", c.name, count)
		total += count
	}
	t.Logf("%d states in total", total)
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		if *counts[name] == 0 {
			t.Errorf("state never reached: %s", name)
		} else {
			t.Logf("%7d × %s", *counts[name], name)
		}
	}
}

func exploreCases() []exploreCase {
	at := func(component string, sequence levels.Sequence, level levels.Level) Event {
		return Registered{levels.Registration{Component: component, Client: ":1", Position: levels.Position{Sequence: sequence, Level: level}, Unit: component + ".service"}}
	}
	master := RoleChanged{Role: levels.RoleMaster, Term: 1, Master: "n1"}
	spare := RoleChanged{Role: levels.RoleSpare, Term: 1, Master: "n2"}
	standby := RoleChanged{Role: levels.RoleMaster, Term: 1, Master: "n1", Vice: "n2"}
	lost := RoleChanged{Role: levels.RoleSpare, Term: 2, Master: "n2", Lost: true}
	again := RoleChanged{Role: levels.RoleMaster, Term: 3, Master: "n1"}
	complete := MasterProgress{Master: "n2", Complete: true}
	shutdown := OperationRequested{Kind: levels.OperationShutdown, By: "uid 0"}
	forced := OperationRequested{Kind: levels.OperationShutdown, By: "logind"}
	disqualify := OperationRequested{Kind: levels.OperationDisqualify, By: "uid 0"}

	return []exploreCase{
		{
			name:       "held init",
			duringInit: true,
			members:    map[levels.Target][]string{{Group: "init", Level: 0}: {"m.service"}, {Group: "master", Level: 0}: {"r.service"}},
			begin:      []Event{CancellationSubscribed{":2"}, at("a", levels.Init, 0), at("b", levels.Init, levels.Last), spare, complete},
			budgets:    map[string]int{"fail": 1, "time": 1, "elected": 1, "shutdown": 1},
			extra:      map[string]Event{"elected": RoleChanged{Role: levels.RoleMaster, Term: 2, Master: "n1"}, "shutdown": shutdown},
			limit:      30000,
		},
		{
			name:       "init with clients that disconnect",
			duringInit: true,
			members:    map[levels.Target][]string{{Group: "master", Level: 0}: {"r.service"}},
			begin:      []Event{at("a", levels.Init, 0), at("b", levels.Init, levels.Last), master},
			budgets:    map[string]int{"fail": 1, "time": 2, "vanish": 1, "register": 1, "skip": 1},
			extra:      map[string]Event{"vanish": ClientVanished{Client: ":1"}, "register": at("a", levels.Init, 0)},
			limit:      30000,
		},
		{
			name:       "init of two callbacks on one level",
			duringInit: true,
			begin:      []Event{at("a", levels.Init, 0), at("b", levels.Init, 0), master},
			budgets:    map[string]int{"fail": 2, "time": 1, "retry": 2, "abort": 1, "buslost": 1, "register": 1, "shutdown": 1, "late": 1},
			extra:      map[string]Event{"buslost": BusLost{}, "register": at("a", levels.Init, 0), "shutdown": shutdown},
			limit:      30000,
		},
		{
			name:       "members that hang, with policy continue",
			duringInit: true,
			config:     func(c *Config) { c.Sequences[levels.Init].OnFailure = levels.PolicyContinue },
			members:    map[levels.Target][]string{{Group: "init", Level: 0}: {"m.service", "n.service"}},
			begin:      []Event{at("a", levels.Init, 0), master},
			budgets:    map[string]int{"time": 4, "shutdown": 1, "late": 1},
			extra:      map[string]Event{"shutdown": forced},
			limit:      30000,
		},
		{
			name:    "aborted promote",
			members: map[levels.Target][]string{{Group: "master", Level: 0}: {"r.service"}},
			begin: []Event{
				spare, complete, at("a", levels.Promote, 0), at("b", levels.Promote, levels.Last), at("b", levels.Demote, 0),
				RoleChanged{Role: levels.RoleMaster, Term: 2, Master: "n1"},
			},
			budgets: map[string]int{"fail": 1, "lost": 1, "again": 1, "shutdown": 1, "vanish": 1},
			extra: map[string]Event{
				"lost": RoleChanged{Role: levels.RoleSpare, Term: 3, Master: "n2", Lost: true}, "again": RoleChanged{Role: levels.RoleMaster, Term: 4, Master: "n1"},
				"shutdown": shutdown, "vanish": ClientVanished{Client: ":1"},
			},
			limit: 30000,
		},
		{
			name:    "planned demote",
			members: map[levels.Target][]string{{Group: "master", Level: 0}: {"r.service"}},
			begin:   []Event{standby, at("a", levels.Demote, 0), at("b", levels.Disqualify, levels.Last), disqualify},
			budgets: map[string]int{"fail": 1, "lost": 1, "again": 1, "shutdown": 1, "refuse": 1},
			extra:   map[string]Event{"lost": lost, "again": again, "shutdown": shutdown},
			limit:   30000,
		},
		{
			name:    "held planned demote",
			config:  func(c *Config) { c.Sequences[levels.Demote].OnFailure = levels.PolicyHold },
			members: map[levels.Target][]string{{Group: "master", Level: 0}: {"r.service"}},
			begin:   []Event{standby, at("a", levels.Demote, 0), disqualify},
			budgets: map[string]int{"fail": 1, "time": 1, "lost": 1, "shutdown": 1, "abort": 1, "retry": 1},
			extra:   map[string]Event{"lost": lost, "shutdown": shutdown},
			limit:   30000,
		},
		acrossSwitchover(at), acrossShutdown(at), acrossLock(at), acrossPromote(at), acrossRoleFlap(),
		{
			name:    "held shut",
			config:  func(c *Config) { c.Sequences[levels.Shut].OnFailure = levels.PolicyHold },
			members: map[levels.Target][]string{{Group: "init", Level: 0}: {"m.service"}},
			begin:   []Event{master, at("a", levels.Shut, 0), at("b", levels.Shut, levels.Last), shutdown},
			budgets: map[string]int{"fail": 2, "time": 2, "retry": 1, "skip": 1, "force": 1},
			extra:   map[string]Event{"force": forced},
			limit:   30000,
		},
	}
}

// explore visits every state of a case once, breadth first, and returns their number.
func explore(t *testing.T, c exploreCase, counts map[string]*int) int {
	t.Helper()
	config := DefaultConfig("n1")
	for _, sequence := range levels.Sequences() {
		config.Sequences[sequence].LevelRange.Top = 0
		config.Sequences[sequence].Timeout = 20 * time.Second
	}
	if c.config != nil {
		c.config(&config)
	}
	first := &exploredState{
		machine: New(Options{Config: config, FirstTag: 100, Qualified: true}), now: levels.Instant(time.Second), spent: map[string]int{},
	}
	quiet := map[string]*int{}
	for _, event := range append([]Event{MembersObserved{Members: c.members}}, c.begin...) {
		first.apply(t, move{name: fmt.Sprintf("%T", event), event: event}, c, quiet)
		for first.machine.state.State == levels.StateInitializing && event == c.begin[0] && len(first.tasks) > 0 && !c.duringInit {
			first.apply(t, first.finish(first.tasks[0], levels.OutcomeDone), c, quiet)
		}
	}
	seen := map[uint64]bool{}
	seed := maphash.MakeSeed()
	queue := []*exploredState{first}
	for len(queue) > 0 {
		state := queue[0]
		queue = queue[1:]
		moves := state.moves(c)
		state.requireProgress(t, c, moves)
		for _, next := range moves {
			successor := state.fork()
			if refused := successor.apply(t, next, c, counts); refused {
				continue // a rejected event changes nothing
			}
			key := successor.key(t, seed)
			if seen[key] {
				continue
			}
			seen[key] = true
			if len(seen) > c.limit {
				t.Fatalf("%s: more than %d states; the case may be infinite\n%s", c.name, c.limit, strings.Join(successor.path, "\n"))
			}
			queue = append(queue, successor)
		}
	}

	return len(seen)
}

// requireProgress checks that a run without open tasks and invocations is held or waits with a
// reason, or has a time limit (L2 of docs/internals/invariants.md).
func (e *exploredState) requireProgress(t *testing.T, c exploreCase, moves []move) {
	t.Helper()
	run := e.machine.state.Run
	open := slices.ContainsFunc(moves, func(m move) bool { return m.budget == "" })
	if run == nil || open || e.machine.wake() > e.now {
		return
	}
	if (run.Phase == levels.PhaseHeld || run.Phase == levels.PhaseWaiting) && run.Reason != "" {
		return
	}
	t.Fatalf("%s: stuck after %s\n%s", c.name, strings.Join(e.path, ", "), e.machine.Describe())
}

func (e *exploredState) fork() *exploredState {
	machine := &Machine{state: e.machine.Save()}
	machine.index()

	return &exploredState{
		machine: machine, now: e.now, tasks: slices.Clone(e.tasks), releasing: e.releasing,
		spent: maps.Clone(e.spent), tags: slices.Clone(e.tags), path: slices.Clone(e.path),
	}
}

func (e *exploredState) key(t *testing.T, seed maphash.Seed) uint64 {
	t.Helper()
	snapshot := e.canonical()
	text, err := json.Marshal(snapshot)
	if err != nil {
		t.Fatal(err)
	}
	var hash maphash.Hash
	hash.SetSeed(seed)
	_, _ = hash.Write(text)
	var open []string
	for _, task := range e.tasks { // tasks that the machine no longer waits for are equivalent
		awaited := e.machine.state.Run != nil && slices.ContainsFunc(e.machine.state.Run.Tasks, func(t Task) bool { return t.ID == task.id })
		open = append(open, fmt.Sprint(task.name(), task.units, task.stop, awaited))
	}
	_, _ = fmt.Fprint(&hash, open, e.releasing, e.spent, len(e.tags) > 0)

	return hash.Sum64()
}

// canonical returns the snapshot without counters and absolute times, so that equivalent states are
// equal.
func (e *exploredState) canonical() Snapshot {
	snapshot := e.machine.Save()
	snapshot.Config, snapshot.Operations, snapshot.Outcomes = Config{}, nil, nil
	snapshot.NextTag, snapshot.NextRun, snapshot.NextTask, snapshot.NextRegistration, snapshot.NextOperation = 0, 0, 0, 0, 0
	for i := range snapshot.Registrations {
		snapshot.Registrations[i].ID = 0
	}
	left := func(at *levels.Instant) {
		if *at != 0 {
			*at -= e.now
		}
	}
	if snapshot.Release != nil {
		left(&snapshot.Release.Deadline)
	}
	snapshot.Recovery, snapshot.Failures = recovery.SavedLists{}, nil // TestRecoverySimulation covers them, apart from what the next lines keep
	if b := e.machine.memory.Backoff(e.machine.node()); b != nil {
		left(&b.Until)
		left(&b.Since)
		snapshot.Failures = append(snapshot.Failures, recovery.Failure{
			Kind: "promote", Role: b.Role, Count: b.Failures, At: b.Since, Until: b.Until, IsBarring: b.Active,
			RecentUntil: map[bool]levels.Instant{true: 1}[b.IsRecent],
		})
	}
	if f := e.machine.memory.GaveUp(e.machine.node()); f != nil {
		snapshot.Failures = append(snapshot.Failures, recovery.Failure{Kind: f.Kind, Fault: f.Fault, Term: f.Term, RecentUntil: f.RecentUntil})
	}
	if snapshot.Operation != nil && snapshot.Operation.SuccessorWait != nil {
		left(&snapshot.Operation.SuccessorWait.Until)
		left(&snapshot.Operation.SuccessorWait.VacantUntil)
	}
	if snapshot.Failed != nil {
		*snapshot.Failed = FailedRun{Sequence: snapshot.Failed.Sequence}
	}
	if snapshot.Operation != nil {
		snapshot.Operation.ID, snapshot.Operation.Started = 0, 0
	}
	run := snapshot.Run
	if run == nil {
		return snapshot
	}
	owned := snapshot.Operation != nil && run.OperationID != 0
	run.OperationID, run.Number, run.Levels, run.Started, run.Entered, run.Info, run.Cause, run.Reason = 0, 0, nil, 0, 0, levels.Info{}, "", ""
	run.Noboot = owned // marks a run of the operation, whose ID is removed above
	left(&run.Wake)
	left(&run.WaitUntil)
	number := map[levels.TaskID]levels.TaskID{}
	for i := range run.Tasks {
		task := &run.Tasks[i]
		number[task.ID] = levels.TaskID(i + 1)
		task.ID, task.Since = levels.TaskID(i+1), 0
		left(&task.Deadline)
	}
	for i := range run.Participants {
		participant := &run.Participants[i]
		participant.Registration.ID, participant.Started, participant.Ended, participant.Reason, participant.Task = 0, 0, 0, "", number[participant.Task]
		participant.Tag = min(participant.Tag, 1)
		left(&participant.Deadline)
	}

	return snapshot
}

// moves returns everything that may happen next.
func (e *exploredState) moves(c exploreCase) []move {
	var list []move
	may := func(m move) {
		if m.budget == "" || e.spent[m.budget] < c.budgets[m.budget] {
			list = append(list, m)
		}
	}
	view := e.machine.View()
	for _, open := range view.Pending {
		client := open.Registration.Client
		may(move{name: fmt.Sprint("done ", open.Tag), event: CallbackDone{Tag: open.Tag, Client: client, OK: true}})
		may(move{name: fmt.Sprint("error ", open.Tag), event: CallbackDone{Tag: open.Tag, Client: client, Message: "no"}, budget: "fail"})
	}
	for _, task := range e.tasks {
		may(e.finish(task, levels.OutcomeDone))
		bad := e.finish(task, levels.OutcomeFailed)
		bad.budget = "fail"
		may(bad)
	}
	if e.releasing {
		may(move{name: "released", event: RoleReleased{}})
		may(move{name: "refused", event: RoleReleased{Err: "no quorum"}, budget: "refuse"})
	}
	if wake := e.machine.wake(); wake > e.now {
		may(move{name: "tick", event: Ticked{}, wait: wake.Sub(e.now), budget: "time"})
	}
	if view.Run != nil {
		sequence := view.Run.Sequence
		may(move{name: "retry", event: RetryRequested{sequence}, budget: "retry"})
		may(move{name: "skip", event: SkipRequested{sequence}, budget: "skip"})
		may(move{name: "abort", event: AbortRequested{sequence}, budget: "abort"})
	}
	if len(e.tags) > 0 {
		last := e.tags[len(e.tags)-1]
		if !slices.ContainsFunc(view.Pending, func(i levels.InvocationView) bool { return i.Tag == last }) {
			may(move{name: fmt.Sprint("late ", last), event: CallbackDone{Tag: last, Client: ":1", OK: true}, budget: "late"})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.extra)) {
		may(move{name: name, event: c.extra[name], budget: name})
	}

	return list
}

func (e *exploredState) finish(task openTask, outcome levels.Outcome) move {
	finished := TaskFinished{Task: task.id}
	for _, unit := range task.units {
		finished.Members = append(finished.Members, levels.Member{Unit: unit, Outcome: outcome})
	}

	return move{name: fmt.Sprintf("finish %d %v", task.id, outcome), event: finished, done: task.id}
}

// apply makes a move, records the resulting actions and checks the machine. It reports whether the
// machine rejected the event.
func (e *exploredState) apply(t *testing.T, next move, c exploreCase, counts map[string]*int) (refused bool) {
	t.Helper()
	e.path = append(e.path, next.name)
	if next.budget != "" {
		e.spent[next.budget]++
	}
	e.now = e.now.Add(next.wait)
	before := e.summary()
	result := e.machine.Step(e.now, next.event)
	if next.done != 0 {
		e.tasks = slices.DeleteFunc(e.tasks, func(t openTask) bool { return t.id == next.done })
	}
	if _, answered := next.event.(RoleReleased); answered {
		e.releasing = false
	}
	for _, action := range result.Actions {
		switch action := action.(type) {
		case Invoke:
			e.tags = append(e.tags, action.Tag)
		case StartUnits:
			e.addTask(action.Task, action.Target, action.Units, c, false)
		case StopUnits:
			e.addTask(action.Task, action.Target, action.Units, c, true)
		case ReleaseRole:
			e.releasing = true
		default:
		}
	}
	if err := e.machine.Check(); err != nil {
		t.Fatalf("%s: %v\nafter %s\n%s", c.name, err, strings.Join(e.path, ", "), e.machine.Describe())
	}
	countStates(counts, before, next, result, e)
	countClusterStates(counts, before, next, result, e)

	return result.Err != nil
}

func (e *exploredState) addTask(id levels.TaskID, target levels.Target, units []string, c exploreCase, stop bool) {
	if len(units) == 0 {
		units = c.members[target]
	}
	if len(units) == 0 {
		return // an empty plain target has no result
	}
	e.tasks = append(e.tasks, openTask{id, target, units, stop})
}
