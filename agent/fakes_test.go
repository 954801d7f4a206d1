package agent

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// fakeUnits is systemd. Its jobs continue when the agent is killed.
type fakeUnits testEnv

func (f *fakeUnits) Members(context.Context) (map[levels.Target][]string, error) {
	time.Sleep(f.memberTime)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.memberReads++
	if f.deafUnits {
		return nil, errNoLogind
	}
	members := map[levels.Target][]string{}
	for target, units := range f.members {
		members[target] = slices.Clone(units)
	}

	return members, nil
}

const jobTime = 20 * time.Millisecond

func (f *fakeUnits) Start(ctx context.Context, action machine.StartUnits, report func(levels.Member)) ([]levels.Member, error) {
	f.mu.Lock()
	units, stuck := action.Units, f.stuck
	if len(units) == 0 {
		units = slices.Clone(f.members[action.Target])
	}
	f.mu.Unlock()
	if stuck {
		return nil, pause(ctx, 24*time.Hour)
	}
	var members []levels.Member
	for _, unit := range units {
		member := f.start(unit, action)
		if err := pause(ctx, jobTime); err != nil {
			return members, err
		}
		report(member)
		members = append(members, member)
	}

	return members, nil
}

// start starts a unit, whether or not the agent still waits.
func (f *fakeUnits) start(unit string, action machine.StartUnits) levels.Member {
	f.mu.Lock()
	defer f.mu.Unlock()
	if unit == names.GuardUnit {
		f.unguarded = f.masked[unit]

		return levels.Member{Unit: unit}
	}
	if since, up := f.active[unit]; up && f.ended[unit] == "" {
		if action.Resume && since >= action.Since {
			return levels.Member{Unit: unit, Outcome: levels.OutcomeDone}
		}

		return levels.Member{Unit: unit, Outcome: levels.OutcomeAlready}
	}
	if role, _ := levels.ParseRole(action.Target.Group); role.Leads() && !f.roleFiles[role] {
		return levels.Member{Unit: unit, Outcome: levels.OutcomeSkipped, Reason: "a condition is not met"}
	}
	f.starts[unit]++
	if f.failing[unit] > 0 {
		f.failing[unit]--
		f.log = append(f.log, "fail "+unit)

		return levels.Member{Unit: unit, Outcome: levels.OutcomeFailed, Reason: "exit status 1"}
	}
	f.log = append(f.log, "start "+unit)
	delete(f.ended, unit)
	f.active[unit] = (*testEnv)(f).now()

	return levels.Member{Unit: unit, Outcome: levels.OutcomeDone}
}

func (f *fakeUnits) Stop(ctx context.Context, action machine.StopUnits) ([]levels.Member, error) {
	f.mu.Lock()
	if f.stuck {
		f.mu.Unlock()

		return nil, pause(ctx, 24*time.Hour)
	}
	units := action.Units
	if len(units) == 0 {
		units = slices.Clone(f.members[action.Target])
	} else if action.Kill && f.roleFiles[levels.RoleMaster] {
		f.t.Errorf("%v are killed while systemd may start them again", units)
	}
	var members []levels.Member
	for _, unit := range units {
		outcome := levels.OutcomeAlready
		if _, up := f.active[unit]; up && f.busy[unit] {
			outcome = levels.OutcomeFailed
		} else if up {
			outcome = levels.OutcomeDone
			f.log = append(f.log, "stop "+unit)
			delete(f.active, unit)
		}
		members = append(members, levels.Member{Unit: unit, Outcome: outcome})
	}
	f.mu.Unlock()

	return members, pause(ctx, jobTime)
}

func pause(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (f *fakeUnits) Unstartable(_ context.Context, units []string) (map[string]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	broken := map[string]string{}
	for _, unit := range units {
		if reason := f.unstartable[unit]; reason != "" {
			broken[unit] = reason
		}
	}

	return broken, nil
}

func (f *fakeUnits) TypedUnstartable(ctx context.Context, units []string) (list []levels.Problem, _ error) {
	reasons, err := f.Unstartable(ctx, units)
	for unit, reason := range reasons {
		list = append(list, levels.NewProblem(levels.ProblemUnitUnstartable, reason).WithUnit(unit))
	}

	return list, err
}

func (*fakeUnits) Restart(context.Context, string) error { return errors.ErrUnsupported }

func (*fakeUnits) ForgetExits([]string) {}

func (*fakeUnits) ShareServers(serviceunit.Servers) map[string]serviceunit.Server { return nil }

func (f *fakeUnits) Conflicts(context.Context, string) ([]string, error) { return nil, nil }

func (f *fakeUnits) SliceUses(context.Context, []string) ([]serviceunit.SliceUse, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	return f.sliceUses, nil
}

func (*fakeUnits) FailedReload(context.Context, []string) string { return "" }

func (f *fakeUnits) Unanswered() []serviceunit.Unanswered {
	f.mu.Lock()
	defer f.mu.Unlock()

	return f.unanswered
}

func (*fakeUnits) ReloadUnit(context.Context, string) (string, error) { return "", nil }

func (*fakeUnits) WatchProgress(levels.TaskID, func(machine.TaskProgressed)) func() { return func() {} }

func (f *fakeUnits) Changed() <-chan struct{} { return f.changed }

func (f *fakeUnits) Reloads() <-chan bool { return f.reloading }

func (f *fakeUnits) Lost(_ context.Context, expected []levels.Target) ([]levels.Target, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var lost []levels.Target
	for _, target := range expected {
		if slices.Contains(f.lost, target) {
			lost = append(lost, target)
		}
	}

	return lost, nil
}

func (*fakeUnits) Starts(context.Context, []string) map[string]levels.UnitStart { return nil }

func (f *fakeUnits) Active(_ context.Context, units []string) (map[string]bool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	active := map[string]bool{}
	for _, unit := range units {
		if _, up := f.active[unit]; up {
			active[unit] = !f.masked[unit]
		}
	}

	return active, nil
}

func (f *fakeUnits) StatusTexts(_ context.Context, services []string) (map[string]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	texts := maps.Clone(f.statusTexts)
	maps.DeleteFunc(texts, func(service, _ string) bool { return !slices.Contains(services, service) })

	return texts, nil
}

func (f *fakeUnits) Ended(_ context.Context, units []string) ([]levels.Member, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var ended []levels.Member
	for _, unit := range units {
		if reason, known := f.ended[unit]; known {
			outcome := levels.OutcomeFailed
			if reason == "stopped" {
				outcome = levels.OutcomeDone
			}
			ended = append(ended, levels.Member{Unit: unit, Outcome: outcome, Reason: reason})
		}
	}

	return ended, nil
}

func (f *fakeUnits) Reload(context.Context) error {
	f.mu.Lock()
	f.reloads++
	takes := f.reloadTime
	f.mu.Unlock()
	time.Sleep(takes)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.generate != nil {
		return f.generate()
	}

	return nil
}

// fakeRoleFiles are the files on which the units of a role have a condition.
type fakeRoleFiles testEnv

func (f *fakeRoleFiles) Create() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.roleFiles == nil {
		f.roleFiles = map[levels.Role]bool{}
	}

	return nil
}

func (f *fakeRoleFiles) RecordGenerated() (isNew bool, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	isNew, f.newGenerated = f.newGenerated, false

	return isNew, nil
}

func (f *fakeRoleFiles) Set(role levels.Role, exists bool) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if exists && f.fail.roleFiles {
		return errFull
	}
	if exists && f.roleFiles == nil {
		return fs.ErrNotExist
	}
	if f.roleFiles[role] != exists {
		f.roleFiles[role] = exists
	}

	return nil
}

func (*fakeRoleFiles) SetPrimaries([]string) error        { return nil }
func (*fakeRoleFiles) EndedPrimaries() (uint64, []string) { return 0, nil }
func (*fakeRoleFiles) SetDemoting(bool) error             { return nil }
func (*fakeRoleFiles) SetNonlocalBind(string, bool) error { return nil }

// fakeSystem is logind and PID 1.
type fakeSystem testEnv

var errNoLogind = errors.New("logind is away")

func (f *fakeSystem) PreparingForShutdown(context.Context) (bool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.noLogind {
		return false, errNoLogind
	}

	return f.preparing, nil
}

func (f *fakeSystem) Inhibitors(context.Context) ([]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	return f.inhibitors, nil
}

func (f *fakeSystem) Stopping(context.Context) (bool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	return f.stopping, nil
}

func (f *fakeSystem) CanSoftReboot(context.Context) (bool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	return !f.noSoftReboot, nil
}

func (f *fakeSystem) Running(context.Context, string) (bool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	return !f.unguarded, nil
}

func (f *fakeSystem) Inhibit(context.Context) error {
	f.mu.Lock()
	if late := f.lateInhibit; late != nil {
		f.mu.Unlock()
		<-late
		f.mu.Lock()
	}
	defer f.mu.Unlock()
	f.inhibited = true

	return nil
}

func (f *fakeSystem) Release() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.inhibited {
		f.log = append(f.log, "release inhibitor")
	}
	f.inhibited = false

	return nil
}

func (f *fakeSystem) InhibitDelay(context.Context) (time.Duration, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	return f.window, nil
}

func (*fakeSystem) HasStopJob(context.Context, string) (bool, error) { return false, nil }

func (f *fakeSystem) ShutdownAnnounced() <-chan levels.Mode { return f.announced }

func (f *fakeSystem) End(_ context.Context, mode levels.Mode, report func(string, error)) error {
	report("login1", f.endingFails) // writes to the journal
	f.mu.Lock()
	defer f.mu.Unlock()
	f.endings = append(f.endings, mode)
	f.log = append(f.log, "end "+mode.String())

	return f.endingFails
}

func (f *fakeSystem) EndAtOnce(ctx context.Context, mode levels.Mode, report func(string, error)) error {
	(*testEnv)(f).set(func() { f.log = append(f.log, "skip logind") })

	return f.End(ctx, mode, report)
}

func (f *fakeSystem) Delayers(context.Context) ([]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	return f.delayers, nil
}

// fakeNotify is the notify socket of systemd.
type fakeNotify testEnv

func (f *fakeNotify) Notify(state string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.notified = append(f.notified, state)

	return nil
}

// fakeBus is the bus with its clients. They continue when the agent is killed.
type fakeBus testEnv

func (f *fakeBus) Invoke(call machine.Invoke) error {
	w := (*testEnv)(f)
	w.clients.Go(func() { w.serve(call) })

	return nil
}

// serve is a correct client: it executes each tag once and repeats the result until the agent has received it.
func (t *testEnv) serve(call machine.Invoke) {
	t.mu.Lock()
	client := t.components[call.Registration.Client]
	result, known := t.answered[call.Tag]
	if client == nil || client.hangs {
		t.mu.Unlock()

		return
	}
	if !known {
		if client.fails > 0 {
			client.fails--
			result = errors.New("not today")
		}
		what := client.name + " " + call.Position.String()
		t.calls[what]++
		t.log = append(t.log, "call "+what)
		t.answered[call.Tag] = result
	}
	takes := client.takes
	t.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		select {
		case <-t.closing:
			cancel()
		case <-ctx.Done():
		}
	}()
	if pause(ctx, takes+time.Millisecond) != nil {
		return
	}
	done := machine.CallbackDone{Tag: call.Tag, Client: call.Registration.Client, OK: result == nil}
	if result != nil {
		done.Message = result.Error()
	}
	for {
		t.mu.Lock()
		agent := t.agent
		t.mu.Unlock()
		err := agent.Done(ctx, done)
		if err == nil || errors.Is(err, levels.ErrNoSuchInvocation) || pause(ctx, 50*time.Millisecond) != nil {
			return
		}
	}
}

func (f *fakeBus) NotifyCanceled(notice machine.NotifyCanceled) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.log = append(f.log, "canceled "+notice.Sequence.String())
}

func (f *fakeBus) Publish(status *levels.Status, notices []machine.Action) {
	f.mu.Lock()
	hang := f.hang
	f.mu.Unlock()
	if hang != nil {
		<-hang
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.shown = append(f.shown, status)
	f.notices = append(f.notices, notices...)
}

func (f *fakeBus) Alive(_ context.Context, clients []levels.ClientID) (map[levels.ClientID]bool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.deafBus {
		return nil, errNoLogind
	}
	alive := map[levels.ClientID]bool{}
	for _, client := range clients {
		alive[client] = f.components[client] != nil
	}

	return alive, nil
}
