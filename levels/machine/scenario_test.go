package machine

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/cssc-ha/cssc/integration/scenario"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// TestScenarios checks every decision of the machine against a readable transcript. Each case of
// testdata runs a script on one machine; its output holds the actions after each line and the final
// state. Invariants are checked after every step.
func TestScenarios(t *testing.T) {
	t.Parallel()
	scenario.Run(t, "testdata/scenarios", "", 460, runCase)
}

// scenarioRunner runs the script of one case.
type scenarioRunner struct {
	t       *testing.T
	machine *Machine
	config  Config
	now     levels.Instant
	members map[levels.Target][]string
	// tasks are the open tasks in order. They include those that the machine no longer waits for.
	tasks          []openTask
	releases       int
	out            strings.Builder
	quiet          bool
	term           levels.Term
	holders        RoleHoldersObserved
	clusterSummary *ClusterSummary
	decisions      []levels.Decision
}

type openTask struct {
	id     levels.TaskID
	target levels.Target
	units  []string
	stop   bool
}

func runCase(t *testing.T, d *datadriven.TestData) string {
	t.Helper()
	s := newScenarioRunner(t)
	options := Options{FirstTag: 100, Qualified: true}
	for _, arg := range d.CmdArgs[1:] {
		s.option(arg.Key, arg.Vals, &options)
	}
	options.Config = s.config
	s.machine = New(options)
	for _, line := range scenario.Lines(d.Input) {
		s.print("> %s", line)
		s.line(line)
	}
	s.quiet = false
	s.print("= %s", strings.TrimSuffix(strings.ReplaceAll(s.machine.Describe(), "\n", "\n= "), "\n= "))

	return s.out.String()
}

func newScenarioRunner(t *testing.T) *scenarioRunner {
	t.Helper()
	config := DefaultConfig("n1")
	for _, sequence := range levels.Sequences() {
		config.Sequences[sequence].LevelRange.Top = 1
	}

	return &scenarioRunner{t: t, config: config, members: map[levels.Target][]string{}, now: levels.Instant(time.Second), term: 1}
}

func (s *scenarioRunner) print(format string, args ...any) {
	if !s.quiet {
		fmt.Fprintf(&s.out, format+"\n", args...)
	}
}

func (s *scenarioRunner) requireNoError(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *scenarioRunner) number(text string) int {
	s.t.Helper()
	number, err := strconv.Atoi(text)
	s.requireNoError(err)

	return number
}

func (s *scenarioRunner) line(line string) {
	s.t.Helper()
	list := scenario.Words(line)
	plain, named := scenario.Arguments(list[1:])
	first := ""
	if len(plain) > 0 {
		first = plain[0]
	}
	switch list[0] {
	case "quiet":
		s.quiet = true
	case "verbose":
		s.quiet = false
	case "up": // completes init in the given role
		s.quiet = true
		s.line("role " + first)
		s.line("gate complete")
		s.line("auto")
		s.quiet = false
	case "auto":
		s.answerAll()
	case "describe":
		s.print("  %s", strings.ReplaceAll(strings.TrimSpace(s.machine.Describe()), "\n", "\n  "))
	case "register":
		s.step(Registered{s.registration(plain, named)})
	case "unregister":
		s.step(Unregistered{ID: levels.RegistrationID(s.number(first)), Client: clientOf(named)})
	case "health":
		reason, failed := named["error"]
		s.step(ComponentHealth{Client: clientOf(named), Component: first, OK: !failed, Reason: reason})
	case "subscribe":
		s.step(CancellationSubscribed{Client: clientOf(named)})
	case "done":
		s.step(s.done(first, named))
	case "vanish":
		s.step(ClientVanished{Client: clientOf(named), WasUnwatched: first == "unwatched"})
	case "clients": // the named units have ended, and the others are active; the guard has ended the plain ones
		s.print("  read %v", s.machine.ClientUnits())
		s.step(ClientUnitsObserved{Units: s.machine.ClientUnits(), Ended: s.endedMembers(named), EndedByGuard: plain, WasGuardFirst: first == "stalled"})
	case "started": // the unit has last started at this time, and is active unless it is named again
		at, err := time.ParseDuration(plain[1])
		s.requireNoError(err)
		starts := map[string]levels.UnitStart{first: {At: levels.Instant(at), IsOneshot: slices.Contains(plain, "oneshot")}}
		s.step(ClientUnitsObserved{Units: s.machine.ClientUnits(), Ended: s.endedMembers(named), Starts: starts})
	case "primaries":
		s.print("  %v", s.machine.Primaries())
	case "missed":
		for _, missed := range s.machine.View().MissedCallbacks {
			s.print("  %s at %v, unreachable %t: %s", missed.Component, missed.Position, missed.IsUnreachable, missed.Reason)
		}
	case "buslost":
		s.step(BusLost{})
	case "members":
		target, err := levels.ParseTarget(first)
		s.requireNoError(err)
		s.members[target] = plain[1:]
		s.step(MembersObserved{Members: s.members, Missing: s.endedMembers(named)})
	case "settle":
		s.finishMembers(first, named)
	case "finish":
		s.finish(first, named)
	case "lost":
		target, err := levels.ParseTarget(first)
		s.requireNoError(err)
		s.step(TargetLost{Target: target})
	case "reload":
		s.step(ReloadObserved{Active: first == "begins"})
	case "progress":
		s.step(s.progress(plain, named))
	case "ended":
		s.step(MembersEnded{Members: s.endedMembers(named), DuringSync: first == "during-sync"})
	case "set":
		for key, value := range named {
			s.option(key, []string{value}, &Options{})
		}
		s.step(Configured{Config: s.config})
	case "component":
		s.component(first, named)
	default:
		s.clusterLine(list[0], plain, named)
	}
}

func (s *scenarioRunner) clusterLine(command string, plain []string, named map[string]string) {
	s.t.Helper()
	first := ""
	if len(plain) > 0 {
		first = plain[0]
	}
	switch command {
	case "role":
		s.step(s.role(first, plain, named))
	case "headless":
		s.step(RoleChanged{Lost: first == "lost"})
	case "peers":
		s.step(s.peers(named))
	case "nodes":
		s.step(nodesOf(plain, named))
	case "checks":
		s.step(checksOf(named))
	case "new-services":
		s.step(NewServicesObserved{Units: plain})
	case "interruption": // with units it begins, without them it ends
		s.step(InterruptionObserved{Active: len(plain) > 0, Units: plain})
	case "end", "end-over", "end-stopped":
		hung := lists.Convert[levels.ClientID](strings.Fields(named["hung"]))
		s.step(EndPlanned{Units: plain, Hung: hung, IsOver: command != "end", HasStopped: command == "end-stopped"})
	case "demoting":
		s.print("  demoting %t, checks rest %t", s.machine.IsDemoting(plain), s.machine.IsEnding(first))
	case "pause": // with a word it ends
		s.step(PauseObserved{IsPaused: len(plain) == 0})
	case "refused":
		s.step(SwitchoverRefused{})
	case "services":
		for _, service := range s.machine.Services() {
			s.print("  %s is %s", service.Name, service.State)
		}
	case "faults":
		view := s.machine.View()
		standing := strings.Replace(fmt.Sprintf("%+v", view.Recovery.Standing), " Unproven:false", "", 1)
		s.print("  faults: %s; %s", cmp.Or(levels.DescribeFaults(view.Faults), "none"), standing)
	case "takeover": // another node is master in a new term, and ready
		s.term++
		s.step(s.role("spare", plain, map[string]string{"master": first, "vice": named["vice"]}))
		s.step(s.gate("complete", map[string]string{"master": first}))
	case "holder":
		s.step(s.holder(plain, named))
	case "cluster":
		s.setClusterSummary(first, named)
	case "gate":
		s.step(s.gate(first, named))
	case "tick", "wait":
		duration, err := time.ParseDuration(first)
		s.requireNoError(err)
		s.now = s.now.Add(duration)
		if command == "tick" {
			s.step(Ticked{})
		}
	case "operation":
		s.step(s.operation(first, plain, named))
	case "retry", "skip", "abort":
		sequence, _ := levels.ParseSequence(first)
		s.step(map[string]Event{
			"retry": RetryRequested{sequence}, "skip": SkipRequested{sequence}, "abort": AbortRequested{sequence},
		}[command])
	case "sync":
		s.step(SyncRequested{NewOnly: first == "new-only", Unit: named["unit"]})
	case "released":
		s.releases = 0
		s.step(RoleReleased{Err: named["err"] + named["blocked"], Blocked: named["blocked"] != ""})
	case "resumed":
		s.step(Resumed{})
	case "save-restore":
		s.saveRestore()
	case "view":
		text, err := json.MarshalIndent(s.machine.View(), "  ", " ")
		s.requireNoError(err)
		s.print("  %s", text)
	default:
		s.t.Fatalf("unknown command %q", command)
	}
}

// finishMembers reports single units of a task, for example: settle init-0 a.service=done.
func (s *scenarioRunner) finishMembers(target string, named map[string]string) {
	s.t.Helper()
	task := s.findTask(target)
	for _, unit := range slices.Sorted(maps.Keys(named)) {
		s.step(MemberSettled{Task: task.id, Member: s.member(unit, named[unit])})
	}
}

// finish ends the oldest task of a target, or of "units" if it has no target. Units that the line
// does not name are done; unit=none omits a unit from the result.
func (s *scenarioRunner) finish(target string, named map[string]string) {
	s.t.Helper()
	task := s.findTask(target)
	s.tasks = slices.DeleteFunc(s.tasks, func(t openTask) bool { return t.id == task.id })
	finished := TaskFinished{Task: task.id, Err: named["err"]}
	delete(named, "err")
	for _, unit := range task.units {
		text, given := named[unit]
		delete(named, unit)
		switch {
		case given && text != "none":
			finished.Members = append(finished.Members, s.member(unit, text))
		case !given && finished.Err == "":
			finished.Members = append(finished.Members, levels.Member{Unit: unit, Outcome: levels.OutcomeDone})
		}
	}
	for _, unit := range slices.Sorted(maps.Keys(named)) { // joined the target after the last observation
		finished.Members = append(finished.Members, s.member(unit, named[unit]))
	}
	s.step(finished)
}

func (s *scenarioRunner) findTask(target string) openTask {
	s.t.Helper()
	for _, task := range s.tasks {
		if task.name() == target {
			return task
		}
	}
	s.print("!! no open task on %s", target)

	return openTask{}
}

func (o openTask) name() string {
	if o.target == (levels.Target{}) {
		return "units"
	}

	return o.target.String()
}

// answerAll reports success for everything until nothing is open.
func (s *scenarioRunner) answerAll() {
	s.t.Helper()
	for range 10_000 {
		switch pending := s.machine.View().Pending; {
		case len(s.tasks) > 0:
			s.finish(s.tasks[0].name(), map[string]string{})
		case len(pending) > 0:
			s.step(CallbackDone{Tag: pending[0].Tag, Client: pending[0].Registration.Client, OK: true})
			if now := s.machine.View().Pending; len(now) > 0 && now[0].Tag == pending[0].Tag {
				return
			}
		case s.releases > 0:
			s.releases = 0
			s.step(RoleReleased{})
		default:
			return
		}
	}
	s.t.Fatalf("tasks do not end\n%s", s.out.String())
}

// saveRestore replaces the machine by one that was restored from JSON.
func (s *scenarioRunner) saveRestore() {
	s.t.Helper()
	snapshot := s.machine.Save()
	text, err := json.Marshal(snapshot)
	s.requireNoError(err)
	var read Snapshot
	s.requireNoError(json.Unmarshal(text, &read))
	restored, err := Restore(Config{}, read)
	s.requireNoError(err)
	again, err := json.Marshal(restored.Save())
	s.requireNoError(err)
	if string(again) != string(text) {
		s.t.Fatalf("restored machine differs:\n got %s\nwant %s", again, text)
	}
	s.machine = restored
}

// step applies one event, prints the result and checks the machine.
func (s *scenarioRunner) step(event Event) {
	s.t.Helper()
	before := s.machine.Save()
	result := s.machine.Step(s.now, event)
	if result.Err != nil {
		s.print("  error: %v", result.Err)
		if len(result.Actions) > 0 || !isLateAnswer(event, &before) && !reflect.DeepEqual(before, s.machine.Save()) {
			s.t.Fatalf("a rejected %T changed the machine", event)
		}
	}
	for _, line := range result.Plan {
		s.print("  plan: %s", line)
	}
	if result.ID != 0 {
		s.print("  id %d", result.ID)
	}
	for _, action := range result.Actions {
		s.track(action)
		s.print("  %s", actionText(action))
	}
	decisions := s.machine.Decisions()
	for _, d := range levels.ChangedDecisions(s.decisions, decisions) {
		s.print("  rule %s", decisionText(d))
	}
	s.decisions = decisions
	if err := s.machine.Check(); err != nil {
		s.t.Fatalf("%v after %T\n%s%s", err, event, s.out.String(), s.machine.Describe())
	}
}

func (s *scenarioRunner) track(action Action) {
	switch action := action.(type) {
	case StartUnits:
		units := action.Units
		if len(units) == 0 {
			units = s.members[action.Target]
		}
		s.addTask(openTask{action.Task, action.Target, units, false})
	case StopUnits:
		units := action.Units
		if len(units) == 0 {
			units = s.members[action.Target]
		}
		s.addTask(openTask{action.Task, action.Target, units, true})
	case ReleaseRole:
		s.releases = 1
	default:
	}
}

func (s *scenarioRunner) addTask(task openTask) {
	if !slices.ContainsFunc(s.tasks, func(t openTask) bool { return t.id == task.id }) {
		s.tasks = append(s.tasks, task)
	}
}
