package machine

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/cssc-ha/cssc/levels"
)

// randomHistory applies random events to a machine and to a twin, which is restored from the saved
// machine from time to time.
type randomHistory struct {
	t         *rapid.T
	machine   *Machine
	twin      *Machine
	now       levels.Instant
	term      levels.Term
	members   map[levels.Target][]string
	tasks     []openTask
	releasing bool
	tags      map[levels.Tag]bool
	answered  map[levels.Tag]bool
	runs      map[levels.RunNumber]int
	open      levels.RunNumber
	reported  map[string]bool
	events    []string
	// notifications checks the calls that belong to no run.
	notifications notificationChecker
}

// TestRandomHistoriesKeepInvariants applies random events in any order. The invariants must hold, a
// rejected request must change nothing, and a restored machine must behave like the original. When
// everything has responded, every run must have ended or have a reason (L2 of docs/internals/invariants.md).
func TestRandomHistoriesKeepInvariants(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		h := newRandomHistory(t)
		for range rapid.IntRange(5, 60).Draw(t, "length") {
			h.step(h.event())
			if rapid.IntRange(0, 9).Draw(t, "restart") == 0 {
				h.restore()
			}
		}
		h.finishAll()
	})
}

func newRandomHistory(t *rapid.T) *randomHistory {
	h := &randomHistory{
		t: t, now: levels.Instant(time.Second), term: 1, members: map[levels.Target][]string{}, tags: map[levels.Tag]bool{},
		answered: map[levels.Tag]bool{}, runs: map[levels.RunNumber]int{}, reported: map[string]bool{}, notifications: newNotificationChecker(),
	}
	h.machine = New(Options{Config: h.config(), FirstTag: 1000, Qualified: rapid.Bool().Draw(t, "qualified")})
	h.restore()

	return h
}

func (r *randomHistory) config() Config {
	config := DefaultConfig("n1")
	config.RegistrationTimeout = 30 * time.Second
	config.GateVice = rapid.Bool().Draw(r.t, "gate")
	config.Eligible = rapid.IntRange(0, 9).Draw(r.t, "eligible") > 0
	for _, sequence := range levels.Sequences() {
		settings := &config.Sequences[sequence]
		settings.LevelRange.Top = levels.Level(rapid.IntRange(0, 2).Draw(r.t, "top"))
		settings.Timeout = 20 * time.Second
		if rapid.Bool().Draw(r.t, "own policy") {
			settings.OnFailure = rapid.SampledFrom([]levels.Policy{levels.PolicyHold, levels.PolicyAbort, levels.PolicyContinue, levels.PolicyFence}).Draw(r.t, "policy")
		} else {
			config.Recovery.Sequences = append(config.Recovery.Sequences, sequence)
		}
	}
	config.Recovery.Listed = map[levels.Target][]string{} // an alias stands for every member
	for _, target := range []levels.Target{levels.SequenceTarget(levels.Position{Sequence: levels.Init, Level: 0}), levels.RoleTarget(levels.RoleMaster, 0), levels.RoleTarget(levels.RoleMaster, 1)} {
		if rapid.Bool().Draw(r.t, "listed") {
			config.Recovery.Listed[target] = []string{"alias.service"}
		}
	}
	config.Components["a"] = ComponentConfig{Unit: "a.service", Required: []levels.Position{{Sequence: levels.Init, Level: 0}}}
	if rapid.Bool().Draw(r.t, "no required component") {
		config.Components = map[string]ComponentConfig{"b": {OnFailure: levels.PolicyContinue, Timeout: 5 * time.Second}}
	}

	return config
}

func (r *randomHistory) target() levels.Target {
	group := rapid.SampledFrom([]string{"init", "shut", "promote", "demote", "disqualify", "qualify", "master", "vice", "ready", "spare"}).Draw(r.t, "group")
	if group == "ready" || group == "spare" {
		return levels.PlainTarget(group)
	}

	return levels.Target{Group: group, Level: r.level()}
}

func (r *randomHistory) level() levels.Level {
	return levels.Level(rapid.IntRange(-1, 3).Draw(r.t, "level"))
}

func (r *randomHistory) client() levels.ClientID {
	return rapid.SampledFrom([]levels.ClientID{":1", ":2"}).Draw(r.t, "client")
}

// event returns a random event.
func (r *randomHistory) event() Event {
	switch choice := rapid.IntRange(0, 29).Draw(r.t, "choice"); {
	case choice < 5:
		return r.registered()
	case choice < 9:
		return r.done()
	case choice < 14 && len(r.tasks) > 0:
		return r.taskEvent()
	case choice < 17:
		return r.role()
	case choice < 19:
		return r.observed()
	case choice < 21:
		r.now = r.now.Add(time.Duration(rapid.IntRange(0, 25).Draw(r.t, "seconds")) * time.Second)

		return Ticked{}
	case choice < 24:
		return r.requested()
	default:
		return r.rare()
	}
}

func (r *randomHistory) registered() Event {
	if rapid.IntRange(0, 3).Draw(r.t, "notification") == 0 {
		return r.notificationRegistered()
	}
	return Registered{levels.Registration{
		Component: rapid.SampledFrom([]string{"a", "b", "c", ""}).Draw(r.t, "component"), Client: r.client(),
		Position:  levels.Position{Sequence: levels.Sequence(rapid.IntRange(0, 6).Draw(r.t, "sequence")), Level: r.level()},
		OnFailure: levels.Policy(rapid.IntRange(0, 4).Draw(r.t, "policy")),
		Unit:      rapid.SampledFrom([]string{"", "x.service", "a.service", "s.scope"}).Draw(r.t, "unit"),
		CatchUp:   rapid.Bool().Draw(r.t, "catch-up"), IsPrimary: rapid.IntRange(0, 3).Draw(r.t, "primary") == 0,
		EndsWithUnit: rapid.Bool().Draw(r.t, "ends with its unit"),
	}}
}

func (r *randomHistory) done() Event {
	done := CallbackDone{Tag: levels.Tag(rapid.IntRange(990, 1010).Draw(r.t, "tag")), Client: r.client(), OK: rapid.IntRange(0, 3).Draw(r.t, "ok") > 0}
	if pending := r.machine.View().Pending; len(pending) > 0 && rapid.IntRange(0, 4).Draw(r.t, "true tag") > 0 {
		open := pending[rapid.IntRange(0, len(pending)-1).Draw(r.t, "open")]
		done.Tag, done.Client = open.Tag, open.Registration.Client
	}

	return done
}

func (r *randomHistory) taskEvent() Event {
	i := rapid.IntRange(0, len(r.tasks)-1).Draw(r.t, "work")
	task := r.tasks[i]
	outcome := rapid.SampledFrom([]levels.Outcome{levels.OutcomeDone, levels.OutcomeDone, levels.OutcomeAlready, levels.OutcomeSkipped, levels.OutcomeFailed, levels.OutcomeRunning})
	if rapid.Bool().Draw(r.t, "early") && len(task.units) > 0 {
		unit := task.units[rapid.IntRange(0, len(task.units)-1).Draw(r.t, "unit")]

		return MemberSettled{Task: task.id, Member: levels.Member{Unit: unit, Outcome: outcome.Draw(r.t, "outcome")}}
	}
	r.tasks = slices.Delete(r.tasks, i, i+1)
	finished := TaskFinished{Task: task.id}
	for _, unit := range task.units {
		if rapid.IntRange(0, 9).Draw(r.t, "left out") > 0 {
			finished.Members = append(finished.Members, levels.Member{Unit: unit, Outcome: outcome.Draw(r.t, "outcome")})
		}
	}
	if rapid.IntRange(0, 9).Draw(r.t, "error") == 0 {
		finished.Err = "no bus"
	}

	return finished
}

func (r *randomHistory) role() Event {
	if rapid.IntRange(0, 3).Draw(r.t, "new term") == 0 {
		r.term++
	}
	changed := RoleChanged{
		Role: levels.Role(rapid.IntRange(0, 5).Draw(r.t, "role")), Term: r.term, Master: "n2",
		Vice: rapid.SampledFrom([]levels.NodeID{"", "n3"}).Draw(r.t, "named"),
		Lost: rapid.IntRange(0, 4).Draw(r.t, "lost") == 0,
	}
	if changed.Role == levels.RoleMaster {
		changed.Master, changed.Lost = "n1", false
		changed.Vice = rapid.SampledFrom([]levels.NodeID{"", "n2"}).Draw(r.t, "vice")
	}

	return changed
}

func (r *randomHistory) observed() Event {
	r.members = maps.Clone(r.members)
	for range rapid.IntRange(1, 3).Draw(r.t, "targets") {
		r.members[r.target()] = rapid.SliceOfN(rapid.SampledFrom([]string{"a.service", "m.service", "n.socket"}), 0, 3).Draw(r.t, "units")
	}

	return MembersObserved{Members: r.members}
}

func (r *randomHistory) requested() Event {
	request := OperationRequested{
		Kind:  levels.OperationKind(rapid.IntRange(0, 5).Draw(r.t, "kind")),
		Mode:  rapid.SampledFrom([]levels.Mode{levels.ModeNone, levels.ModeNone, levels.ModeNoboot, levels.ModeReboot, levels.ModeStandalone}).Draw(r.t, "mode"),
		By:    rapid.SampledFrom([]string{"uid 0", "uid 0", "logind"}).Draw(r.t, "by"),
		Force: rapid.IntRange(0, 3).Draw(r.t, "force") == 0, DryRun: rapid.IntRange(0, 3).Draw(r.t, "dry") == 0,
		CallbacksOnly: rapid.IntRange(0, 5).Draw(r.t, "callbacks only") == 0,
	}
	if request.Kind == levels.OperationSwitchover {
		request.To = rapid.SampledFrom([]levels.NodeID{"", "n2", "n3"}).Draw(r.t, "to")
	}
	if rapid.Bool().Draw(r.t, "summary given") {
		request.ClusterSummary = r.clusterSummary()
	}

	return request
}

func (r *randomHistory) clusterSummary() *ClusterSummary {
	summary := &ClusterSummary{Quorate: rapid.IntRange(0, 4).Draw(r.t, "quorate") > 0, Voters: 3, VotersHeard: 2, Candidates: []TakeoverCandidate{}}
	for _, node := range []levels.NodeID{"n2", "n3"} {
		if rapid.IntRange(0, 4).Draw(r.t, "listed") > 0 {
			summary.Candidates = append(summary.Candidates, TakeoverCandidate{Node: node})
		}
		if rapid.IntRange(0, 2).Draw(r.t, "obstacle") == 0 && len(summary.Candidates) > 0 {
			summary.Candidates[len(summary.Candidates)-1].Obstacles = []string{"it is locked; unlock it"}
		}
	}

	return summary
}

// roleHolders returns a random gossip state of the master and the vice.
func (r *randomHistory) roleHolders() Event {
	draw := func(role levels.Role) RoleHolder {
		holder := RoleHolder{
			Node: rapid.SampledFrom([]levels.NodeID{"n2", "n3"}).Draw(r.t, "holder"), Role: role, State: levels.StateUp,
			RunningLevel: rapid.SampledFrom([]levels.Position{{}, {}, {Sequence: levels.Promote, Level: 0}}).Draw(r.t, "running"),
			Problem:      rapid.SampledFrom([]string{"", "held: naming failed"}).Draw(r.t, "problem"),
		}
		if holder.Problem != "" {
			holder.ProblemKind = levels.ProblemHeld
		}

		return holder
	}

	return RoleHoldersObserved{Master: draw(levels.RoleMaster), Vice: draw(levels.RoleVice)}
}

func (r *randomHistory) rare() Event {
	sequence := levels.Sequence(rapid.IntRange(0, 6).Draw(r.t, "sequence"))
	if run := r.machine.View().Run; run != nil && rapid.Bool().Draw(r.t, "of the run") {
		sequence = run.Sequence
	}
	switch rapid.IntRange(0, 18).Draw(r.t, "rare") {
	case 17, 18:
		return r.nodesObserved()
	case 16:
		return ComponentHealth{Client: r.client(), Component: rapid.SampledFrom([]string{"a", "b"}).Draw(r.t, "component"), OK: rapid.Bool().Draw(r.t, "well"), Reason: "no disk"}
	case 15:
		return r.endedMembers()
	case 0:
		return Unregistered{ID: levels.RegistrationID(rapid.IntRange(0, 9).Draw(r.t, "id")), Client: r.client()}
	case 1:
		return CancellationSubscribed{r.client()}
	case 2:
		return ClientVanished{Client: r.client()}
	case 3:
		return BusLost{}
	case 4:
		return TargetLost{r.target()}
	case 5, 6:
		return RetryRequested{sequence}
	case 7:
		return SkipRequested{sequence}
	case 8:
		return AbortRequested{sequence}
	case 9:
		return SyncRequested{NewOnly: rapid.Bool().Draw(r.t, "new only")}
	case 10:
		return Configured{r.config()}
	case 11:
		response := rapid.SampledFrom([]RoleReleased{{}, {Err: "no quorum"}, {Err: "still runs", Blocked: true}}).Draw(r.t, "response")
		r.releasing = r.releasing && response.Blocked // the owner repeats such a response

		return response
	case 12:
		return Resumed{}
	case 13:
		return r.roleHolders()
	default:
		return MasterProgress{Master: r.machine.View().Master, Term: r.term, Started: true, Reached: r.level(), Complete: rapid.Bool().Draw(r.t, "complete"), Ready: rapid.Bool().Draw(r.t, "ready")}
	}
}

// endedMembers returns the end of some units that should be active.
func (r *randomHistory) endedMembers() Event {
	var ended MembersEnded
	for _, unit := range r.machine.ObservedUnits() {
		outcome := rapid.SampledFrom([]levels.Outcome{levels.OutcomeWaiting, levels.OutcomeDone, levels.OutcomeFailed}).Draw(r.t, "end")
		if outcome != levels.OutcomeWaiting {
			ended.Members = append(ended.Members, levels.Member{Unit: unit, Outcome: outcome, Reason: "it ended"})
		}
	}

	return ended
}

// restore replaces the twin by a machine restored from JSON.
func (r *randomHistory) restore() {
	text, err := json.Marshal(r.machine.Save())
	if err != nil {
		r.t.Fatal(err)
	}
	var snapshot Snapshot
	if err := json.Unmarshal(text, &snapshot); err != nil {
		r.t.Fatalf("%v in %s", err, text)
	}
	if r.twin, err = Restore(Config{}, snapshot); err != nil {
		r.t.Fatalf("%v in %s", err, text)
	}
}

// step applies an event to machine and twin and compares them.
func (r *randomHistory) step(event Event) {
	r.events = append(r.events, fmt.Sprintf("%T%+v", event, event))
	before := r.machine.Save()
	result := r.machine.Step(r.now, event)
	other := r.twin.Step(r.now, event)
	if err := r.machine.Check(); err != nil {
		r.fatal("%v", err)
	}
	if got, want := fmt.Sprintf("%+v", other), fmt.Sprintf("%+v", result); got != want {
		r.fatal("the restored machine returned another result:\n got %s\nwant %s", got, want)
	}
	got, _ := json.Marshal(r.twin.Save())
	want, _ := json.Marshal(r.machine.Save())
	if string(got) != string(want) {
		r.fatal("the restored machine has another state:\n got %s\nwant %s", got, want)
	}
	if request, dry := event.(OperationRequested); result.Err != nil || dry && request.DryRun {
		if len(result.Actions) > 0 || !isLateAnswer(event, &before) && !reflect.DeepEqual(before, r.machine.Save()) {
			r.fatal("a rejected request or a dry run changed the machine")
		}
	}
	r.checkOutside(event, result)
	r.checkNotifications(event, result)
}

// isLateAnswer reports whether the event answers the call that its client has left unanswered. It is refused, but it is noted.
func isLateAnswer(event Event, before *Snapshot) bool {
	done, isDone := event.(CallbackDone)

	return isDone && done.Tag != 0 && before.Callbacks.Unanswered[done.Client].Tag == done.Tag
}

func (r *randomHistory) fatal(format string, args ...any) {
	r.t.Fatalf("%s\nafter\n%s\n%s", fmt.Sprintf(format, args...), strings.Join(r.events, "\n"), r.machine.Describe())
}

// checkOutside checks the actions against its own records, independent of the machine's state.
func (r *randomHistory) checkOutside(event Event, result Result) {
	if done, ok := event.(CallbackDone); ok && result.Err == nil {
		if r.answered[done.Tag] || !r.tags[done.Tag] {
			r.fatal("tag %d was answered twice or never opened (I5)", done.Tag)
		}
		r.answered[done.Tag] = true
	}
	_, resumed := event.(Resumed)
	for _, action := range result.Actions {
		switch action := action.(type) {
		case Invoke:
			if r.tags[action.Tag] != action.Resume || action.Resume != resumed {
				r.fatal("tag %d was used before, or marked as resumed without a restart", action.Tag)
			}
			r.tags[action.Tag] = true
		case StartUnits:
			r.addTask(openTask{action.Task, action.Target, action.Units, false}, resumed)
		case StopUnits:
			r.addTask(openTask{action.Task, action.Target, action.Units, true}, resumed)
		case ReleaseRole:
			r.releasing = true
		case ReportSequenceStarted:
			if r.open != 0 {
				r.fatal("run %d started before run %d ended", action.Run, r.open)
			}
			r.open = action.Run
		case ReportSequenceFinished:
			if r.open != action.Record.Run {
				r.fatal("run %d ended, but %d is open", action.Record.Run, r.open)
			}
			r.open = 0
		case ReportLevelReached:
			r.reached(action)
		case LeaveCluster:
			if r.open != 0 {
				r.fatal("left the cluster during run %d", r.open)
			}
		default:
		}
	}
}

// reached checks that the levels of a run are reached in order (I4).
func (r *randomHistory) reached(action ReportLevelReached) {
	order := int(action.Position.Level) + 1
	if action.Position.Level == levels.Last {
		order = int(levels.MaxLevel) + 2
	}
	if action.Run != r.open || order <= r.runs[action.Run] {
		r.fatal("%v reached out of order (I4)", action.Position)
	}
	r.runs[action.Run] = order
}

func (r *randomHistory) addTask(task openTask, resumed bool) {
	known := slices.ContainsFunc(r.tasks, func(t openTask) bool { return t.id == task.id })
	if known && !resumed {
		r.fatal("task %d was used before", task.id)
	}
	if len(task.units) == 0 {
		for _, unit := range r.members[task.target] {
			if !slices.Contains(task.units, unit) {
				task.units = append(task.units, unit)
			}
		}
	}
	if !known {
		r.tasks = append(r.tasks, task)
	}
}

// finishAll responds to everything and lets time pass.
func (r *randomHistory) finishAll() {
	for range 3000 {
		pending := r.machine.View().Pending
		switch {
		case len(r.tasks) > 0:
			finished := TaskFinished{Task: r.tasks[0].id}
			for _, unit := range r.tasks[0].units {
				finished.Members = append(finished.Members, levels.Member{Unit: unit, Outcome: levels.OutcomeDone})
			}
			r.tasks = r.tasks[1:]
			r.step(finished)
		case r.releasing:
			r.releasing = false
			r.step(RoleReleased{})
		case len(pending) > 0 && (pending[0].Position.Sequence.IsNotification() || pending[0].CatchUp || r.machine.View().Run.Phase != levels.PhaseHeld):
			r.step(CallbackDone{Tag: pending[0].Tag, Client: pending[0].Registration.Client, OK: true})
		case r.machine.wake() > 0 && r.unfinished():
			r.now = max(r.now, r.machine.wake())
			r.step(Ticked{})
		default:
			r.requireReasons()

			return
		}
	}
	r.fatal("the machine still waits after all responses (L2)")
}

// unfinished reports whether something is in progress that ends at a time limit.
func (r *randomHistory) unfinished() bool {
	op := r.machine.state.Operation
	if run := r.machine.state.Run; run != nil && (op == nil || op.SuccessorWait == nil) {
		return run.Phase != levels.PhaseHeld
	}

	return op != nil
}

// requireReasons checks that every remaining run has a reason.
func (r *randomHistory) requireReasons() {
	run := r.machine.View().Run
	if op := r.machine.state.Operation; op != nil && (op.SuccessorWait != nil || run == nil && op.Kind != levels.OperationStart) {
		r.fatal("an operation is open without a run in progress (L2)")
	}
	if run == nil {
		return
	}
	ended := run.Phase == levels.PhaseHeld || run.Phase == levels.PhaseWaiting || run.Phase == levels.PhaseFinished
	if !ended || run.Reason == "" {
		r.fatal("a run is open without a reason (L2)")
	}
}
