// Package groups makes the lock, the shutdown and the start of a machine apply to all its groups. The default group publishes its state
// (machine.go), and the others follow it by their own operations (follower.go).
package groups

import (
	"reflect"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/grouping"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// Client takes part in the sequences of the default group like a service, so that an operation ends only when the groups have followed.
// No connection of the bus can have this name.
const Client levels.ClientID = "groups"

// component is what a status names while a sequence waits for the groups.
const component = names.GroupsComponent

// machinePart belongs to the loop of the default group.
type machinePart struct {
	*host.Host

	// open is the invocation that waits for the groups, or 0.
	open         levels.Tag
	isRegistered bool
	stall        grouping.Stall
}

// Add adds the part of the feature that the loop needs.
func Add(h *host.Host) {
	if h.Group != "" {
		p := &follower{Host: h}
		h.Add(host.Hooks{Follow: p.follow, Deadline: p.deadline, Hold: p.hold, Describe: p.describe, Perform: p.noteResult})

		return
	}
	p := &machinePart{Host: h}
	h.Add(host.Hooks{Start: p.publish, Follow: p.follow, Deadline: p.deadline, Perform: p.noteCall, Stepped: p.noteLoss, Describe: p.describe})
}

// running returns the operation in progress as a request. After a shutdown, that is the shutdown.
func running(h *host.Host) machine.OperationRequested {
	view, _ := lists.Find(h.View.Operations, core.IsRunning)
	if view.Kind != levels.OperationShutdown && !h.View.State.HasLeft() {
		return machine.OperationRequested{Kind: view.Kind}
	}
	request := machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot, By: grouping.ByMachine}
	saved := h.Levels.Save()
	if op := saved.Operation; op != nil {
		request.Mode = op.Mode
		request.Reason = op.Reason
		request.Force = op.Forced
		request.CallbacksOnly = op.CallbacksOnly
		request.KeepVoting = op.KeepVoting || op.AwaitsStandbys
		if op.BySystem && op.Mode != levels.ModeNoboot {
			request.By = grouping.ByLogind
		}
	} else if leave := saved.Leave; leave != nil {
		request.Mode = leave.Mode
		request.Reason = leave.Reason
		request.KeepVoting = leave.KeepVoting
		request.Force = true
	}

	return request
}

// namesAll reports whether a shutdown has the reason that a coordinator gives it.
func namesAll(shutdown machine.OperationRequested) bool {
	return (&levels.RunRecord{OperationReason: shutdown.Reason}).ClusterOperation() == levels.OperationClusterShutdown
}

// publishHealth tells the groups the state of what belongs to the node.
func (p *machinePart) publishHealth() {
	var next machine.ChecksObserved
	entries := p.Config().OfNode
	checks := lists.Map(entries.Checks, func(check config.HealthCheck) string { return check.Name })
	next.NodeHealth, next.Checks = p.Levels.NodeHealth(entries.Units, checks)
	if !reflect.DeepEqual(p.Family.Health.Swap(&next), &next) {
		p.Family.WakeGroups()
	}
}

func (p *machinePart) publish() {
	p.publishHealth()
	operation := running(p.Host)
	verdict := p.Facts.Absence
	durable := p.Disk.Durable()
	entry := p.Register.Stored().Locks[p.Self()]
	isForgotten := entry.IsLocked && entry.Overrides(agreed.LocalLock{IsLocked: !p.View.Qualified, Seen: durable.LockVersion})
	if p.stall.IsLasting && !operation.Force && !operation.KeepVoting && !namesAll(operation) { // the groups may use the node meanwhile
		isForgotten = isForgotten && operation.Kind != levels.OperationDisqualify
		operation = machine.OperationRequested{}
	}
	next := grouping.Machine{
		IsLocked:  !p.View.Qualified || isForgotten && operation.Kind != levels.OperationQualify || operation.Kind == levels.OperationDisqualify,
		IsOutcast: verdict.IsLikely, IsReplaced: verdict.IsCertain, MayBeReplaced: verdict.IsOpen,
	}
	next.AllStop = p.MasterStopsAll()
	next.EndsSystem = operation.Kind == levels.OperationShutdown && operation.Mode != levels.ModeNoboot
	if operation.Kind == levels.OperationShutdown && !p.Levels.AwaitsMaster() { // the clients may need the masters of the groups too
		next.Shutdown = operation
		next.IsOfAll = !p.View.State.HasLeft() && (operation.KeepVoting || next.AllStop && namesAll(operation))
	}
	if last := p.Family.Machine.Load(); last == nil || *last != next {
		p.Family.Machine.Store(&next)
		p.Family.WakeGroups()
	}
}

func (p *machinePart) deadline() levels.Instant { return timers.If(p.stall.Due()) }

func (p *machinePart) follow(now levels.Instant) {
	members := p.Family.Members()
	p.stall.Observe(now, p.View.Run)
	if len(members) > 0 || len(p.Config().Groups) > 0 {
		p.publish()
	}
	if p.open != 0 {
		p.answer(members)
	}
	if isWanted := len(members) > 0; isWanted != p.isRegistered && !p.Startup.MustResume() {
		p.isRegistered = isWanted
		p.register()
	}
}

// answer ends the open invocation when all groups have followed, or one has failed to. Only a disqualify can be undone.
func (p *machinePart) answer(members []host.Member) {
	whole := *p.Family.Machine.Load()
	done := machine.CallbackDone{Tag: p.open, Client: Client, OK: true}
	mayFail := p.View.Run != nil && p.View.Run.Sequence == levels.Disqualify && slices.ContainsFunc(p.View.Operations, core.IsRunning)
	for _, m := range members {
		var instance *grouping.Instance
		if m.Host != nil {
			instance = m.Host.Instance.Load()
		}
		if instance == nil {
			done.OK = false

			continue
		}
		done.OK = done.OK && grouping.HasFollowed(whole, *instance)
		if why := grouping.Failure(whole, *instance); mayFail && why != "" {
			done.Message = "group " + m.Name + ": " + why
		}
	}
	if done.OK && done.Message == "" {
		done.Message = shutdownFailures(members)
	}
	if done.OK || done.Message != "" {
		p.Push(done)
		p.open = 0
	}
}

// shutdownFailures returns what has failed in the groups that have shut down.
func shutdownFailures(members []host.Member) string {
	var texts []string
	for _, m := range members {
		if status := m.Status(); status != nil && status.ShutdownFailures() != "" {
			texts = append(texts, "group "+m.Name+": "+status.ShutdownFailures())
		}
	}

	return strings.Join(texts, "; ")
}

// register may repeat the registrations of an earlier process, which the levels then refuse.
func (p *machinePart) register() {
	if !p.isRegistered {
		p.Push(machine.ClientVanished{Client: Client})

		return
	}
	for _, sequence := range []levels.Sequence{levels.Disqualify, levels.Qualify, levels.Shut} {
		registration := levels.Registration{
			Component: component, Client: Client, Position: levels.Position{Sequence: sequence}, Timeout: p.Config().Shutdown.Timeout,
		}
		if sequence == levels.Disqualify {
			registration.OnFailure = levels.PolicyAbort
		}
		p.Push(machine.Registered{Registration: registration})
	}
}

func (p *machinePart) noteCall(_ levels.Instant, action machine.Action) {
	if call, isCall := action.(machine.Invoke); isCall && call.Registration.Client == Client {
		p.open = call.Tag
	}
}

func (p *machinePart) noteLoss(request *core.Request, _ core.Response) {
	if _, isLost := request.Event.(machine.BusLost); isLost {
		p.isRegistered = false
	}
}

func (p *machinePart) describe(report *host.Report) {
	for _, m := range p.Family.Members() {
		view := levels.GroupView{Name: m.Name}
		if status := m.Status(); status != nil {
			view = grouping.View(status)
		} else if m.Err != nil {
			view.Diagnosis = []levels.Problem{problems.Of(advice.GroupNotRunning, m.Err)}
		}
		report.Groups = append(report.Groups, view)
	}
}
