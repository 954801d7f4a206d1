package simulation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
	levelsmachine "github.com/cssc-ha/cssc/levels/machine"
)

// commands returns what each command of a history does. It makes the calls that cssc(1) makes, without that program's own checks.
func commands() map[string]func(shell, context.Context) error {
	return map[string]func(shell, context.Context) error{
		"switchover": shell.switchover, "failover": shell.failover, "pause": shell.pause, "resume": shell.resume,
		"lock": shell.lock, "unlock": shell.lock, "shutdown": shell.shutdown, "shutdown-all": shell.shutdown,
		"rolling-reboot": shell.rollingReboot, "start": shell.start, "sync": shell.sync, "sequence": shell.sequence,
		"insync": shell.inSync, "fence": shell.fence, "merge": shell.merge, "voter-reset": shell.voterReset,
		"voter-forget": shell.voterForget, "keys-rotate": shell.rotateKeys,
		"service-restart": shell.startService, "service-start": shell.startService, "service-stop": shell.stopService,
		"apply": shell.apply, "edit": shell.edit, "node-add": shell.addNode, "node-remove": shell.removeNode, "join": shell.join,
		"migrate": shell.migrate, "attach": shell.attach, "detach": shell.detach, "address-add": shell.addAddress,
		"service-add": shell.addService, "service-remove": shell.removeService,
		"witness-add": shell.putWitness, "witness-replace": shell.putWitness, "witness-remove": shell.removeWitness,
		"config-rollback": shell.rollBack, "config-discard": shell.discardEdit,
		"insync-delete": shell.deleteSet, "checkpoint-delete": shell.deleteCheckpoint,
	}
}

// named returns the name of the node that an option stands for, or "". A node that was never installed has its name too.
func (s shell) named(option string) levels.NodeID {
	word := s.step.Option(option)
	if found := s.world.worldOf(s.step).resolve(word); len(found) > 0 {
		return found[0].id()
	}
	if strings.HasPrefix(word, "n") {
		return levels.NodeID(word)
	}

	return ""
}

// subject returns the machine that the command concerns.
func (s shell) subject() *machine {
	return cmp.Or(s.world.machine(string(s.named("on"))), s.process.machine)
}

// operate requests an operation and waits for its end. The error of one that has begun is errFailed.
func (s shell) operate(ctx context.Context, node levels.NodeID, request levelsmachine.OperationRequested) error {
	request.By = requester
	request.Force = request.Force || s.step.Has("force")
	var id levels.OperationID
	s.order.isInTransit = true
	err := s.call(func() (err error) {
		id, _, err = s.process.agent.OperationOn(ctx, node, request)

		return err
	})
	s.order.isInTransit = false
	for delay := 100 * time.Millisecond; err == nil && s.world.plant != plantEarlyResult; delay = min(2*delay, time.Second) {
		if !s.world.sleep(ctx, delay) {
			return context.Cause(ctx)
		}
		for _, operation := range s.process.agent.Status().Operations {
			switch {
			case operation.ID != id || operation.Result == levels.ResultRunning:
			case operation.Result == levels.ResultDone, request.Cancels && operation.Result == levels.ResultCanceled:
				return nil
			default:
				return fmt.Errorf("%w: %s", errFailed, operation.Error)
			}
		}
	}

	return err
}

var errFailed = errors.New("the operation has failed")

func (s shell) dismissAll() {
	for _, m := range s.world.machines {
		s.dismiss(m)
	}
}

func (s shell) switchover(ctx context.Context) error {
	s.dismiss(cmp.Or(s.world.judge.lastMaster, s.process.machine))
	if m := s.world.judge.ledger.master; m != nil { // the last lease may be that of a machine without a configuration
		s.dismiss(m)
	}

	j := &s.world.judge
	isOwed := j.mustSwitchOver(s.step) && j.reference().Lists(s.process.name)
	err := s.operate(ctx, "", levelsmachine.OperationRequested{Kind: levels.OperationSwitchover, To: s.named("to")})
	if err != nil && isOwed && j.mustSwitchOver(s.step) {
		j.fail(InvariantObeyed, "refused:switchover", s.process.machine, "does not switch over in a cluster without faults or files: %v", err)
	}

	return err
}

// rollingReboot with a unit may leave any node locked.
func (s shell) rollingReboot(ctx context.Context) error {
	request := levelsmachine.OperationRequested{Kind: levels.OperationRollingReboot, Cancels: s.step.Has("cancel")}
	s.dismissAll()
	if name := s.step.Option("run"); name != "" {
		request.Unit = unitOf(name)
		for i := range s.nodes {
			s.nodes[i].lock = lockUnknown
			s.nodes[i].lockCommands++
		}
	}

	return s.operate(ctx, "", request)
}

func (s shell) lock(ctx context.Context) error {
	m := s.subject()
	kind := levels.OperationDisqualify
	wanted := lockSet
	if s.step.Kind == "unlock" {
		kind = levels.OperationQualify
		wanted = lockClear
	}
	orders := &s.nodes[m.index]
	before := orders.lock
	if before != wanted {
		orders.lock = lockUnknown
	}
	s.dismiss(m)
	orders.lockCommands++
	orders.locksOpen++
	number := orders.lockCommands
	isAlone := orders.locksOpen == 1
	err := s.operate(ctx, m.id(), levelsmachine.OperationRequested{Kind: kind})
	orders.locksOpen--
	switch {
	case orders.lockCommands != number || !isAlone:
		orders.lock = lockUnknown
	case err == nil:
		orders.lock = wanted
		if wanted == lockSet {
			m.checkWithdrawn("lock")
		}
	case hadNoEffect(err):
		orders.lock = before
	}

	return err
}

func (s shell) shutdown(ctx context.Context) error {
	request := levelsmachine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeReboot}
	for _, mode := range []levels.Mode{levels.ModePoweroff, levels.ModeNoboot} {
		if s.step.Has(mode.String()) {
			request.Mode = mode
		}
	}
	node := s.subject().id()
	leaving := []*machine{s.subject()}
	if s.step.Kind == "shutdown-all" {
		node = ""
		leaving = s.world.machines
		request.Kind = levels.OperationClusterShutdown
		var cut []string
		for _, m := range leaving {
			if !m.isLinked(s.subject()) {
				cut = append(cut, m.name)
			}
		}
		for _, w := range s.world.worlds {
			w.judge.ledger.cutFromStop = cut
			w.judge.ledger.allStoppedAt = w.now()
			w.judge.ledger.isStopForced = s.step.Has("force")
		}
	}
	for _, m := range leaving {
		s.nodes[m.index].shutdowns = append(s.nodes[m.index].shutdowns, s.order)
	}
	err := s.operate(ctx, node, request)
	for _, m := range leaving {
		orders := &s.nodes[m.index]
		orders.shutdowns = slices.DeleteFunc(orders.shutdowns, func(one *order) bool { return one == s.order && hadNoEffect(err) })
		if err == nil && m.id() == node && orders.mayHaveLeft() {
			m.checkWithdrawn("shutdown")
		}
	}

	return err
}

func (s shell) start(ctx context.Context) error {
	if s.step.Has("all") { // the operator still starts each node at the end, because this one may not reach all
		return s.operate(ctx, "", levelsmachine.OperationRequested{Kind: levels.OperationStart, IsOfAll: true})
	}
	err := s.call(func() error {
		_, _, err := s.process.agent.Operation(ctx, levelsmachine.OperationRequested{Kind: levels.OperationStart, By: requester})

		return err
	})
	if orders := &s.nodes[s.process.index]; err == nil {
		orders.shutdowns = slices.DeleteFunc(orders.shutdowns, func(one *order) bool { return !one.isInTransit })
	}

	return err
}

// failover pulls the plugs of the silent nodes first, unless the step has the flag unchecked.
func (s shell) failover(ctx context.Context) error {
	if s.step.Has("last-resort") {
		return s.lastResort(ctx)
	}
	m := s.process.machine
	j := &s.world.judge
	request := levels.FailoverRequest{
		Fenced: s.named("fenced"), By: requester, AcceptsDataLoss: s.step.Has("accept-data-loss"), Force: s.step.Has("force"),
	}
	if s.step.Option("fenced") == "off" {
		request.Fenced = levels.NodeID(strings.Join(m.silentVoters(), ","))
	}
	if request.Fenced != "" && !s.step.Has("unchecked") {
		s.pullPlugs(m)
	}
	mustAccept := s.mustAcceptStatement(m, request.Fenced)
	err := s.call(func() error { return s.process.agent.Failover(ctx, request) })
	if err != nil && !s.step.Has("unchecked") && s.switchOffAsTold(ctx, err) {
		err = s.call(func() error { return s.process.agent.Failover(ctx, request) })
	}
	if hadNoEffect(err) {
		if mustAccept && s.mustAcceptStatement(m, request.Fenced) {
			j.fail(InvariantObeyed, "refused:true-statement", m, "refuses the true statement that %s is off: %v", request.Fenced, err)
		}

		return err
	}
	for _, own := range s.concerned() {
		if err == nil || !strings.Contains(err.Error(), "group "+own.world.group+": refused") { // earlier statements stay in force there
			own.noteStatement(string(request.Fenced))
		}
	}
	if request.AcceptsDataLoss {
		j.ledger.acceptedOn = m
		j.ledger.members = nil
	}

	return err
}

// lastResort returns after the role has begun, so the judge learns first what the operator accepts in each group without another master.
func (s shell) lastResort(ctx context.Context) error {
	if !s.step.Has("unchecked") {
		s.pullPlugs(s.process.machine)
	}
	for _, own := range s.concerned() {
		m := own.process.machine
		l := &own.world.judge.ledger
		if own.world.find(func(other *machine) bool { return other != m && other.isMaster() }) == nil {
			own.declareOff(m, func(other *machine) bool { return other != m && !other.talksTo(m) })
			l.acceptedOn = m
			l.members = nil
			l.isSetLost = l.isSetLost || m.knowsNoSet()
		}
	}

	return s.call(func() error {
		return s.process.agent.Failover(ctx, levels.FailoverRequest{IsLastResort: true, By: requester})
	})
}

func (s shell) noteStatement(fenced string) {
	if fenced == "" {
		return
	}
	m := s.process.machine
	j := &s.world.judge
	s.declareOff(m, func(other *machine) bool { return slices.Contains(strings.Split(fenced, ","), other.name) })
	if j.except("unknown-set", m.settings().Has(database) && m.knowsNoSet()) {
		j.ledger.isSetLost = true // the cluster continues with the newest state of the nodes that remain
	}
}

// silentVoters returns the listed nodes, and the witness, to which the machine does not talk.
func (m *machine) silentVoters() []string {
	names := m.settings().Nodes()
	if m.settings().Has("cssc_witness") {
		names = append(names, history.WitnessMachine)
	}

	return slices.DeleteFunc(names, func(name string) bool { return m.world.machine(name).talksTo(m) })
}

func (s shell) voterReset(ctx context.Context) error {
	if !s.step.Has("unchecked") {
		s.pullPlugs(s.process.machine)
	}
	err := s.call(func() error { return s.process.agent.ResetVoter(ctx, requester) })
	if !hadNoEffect(err) {
		for _, own := range s.concerned() {
			own.declareOff(own.process.machine, func(m *machine) bool { return m != own.process.machine && !m.talksTo(own.process.machine) })
			own.world.judge.ledger.isSetLost = true
		}
	}

	return err
}

func (s shell) voterForget(ctx context.Context) error {
	err := s.call(func() error { return s.process.agent.ForgetCluster(ctx, requester) })
	if !hadNoEffect(err) {
		for _, own := range s.concerned() {
			own.world.judge.noteWipe(own.process.machine)
		}
	}

	return err
}

func (s shell) pause(ctx context.Context) error {
	const slack = 15 * time.Second
	s.step.Words = slices.Concat(s.step.Words, []string{"for=1h"}) // the default; the first one counts
	before := s.pausedUntil
	length := s.step.Duration("for")
	end := max(before, s.world.now()+length+slack)
	s.pausedUntil = end
	wasSteady := s.world.now()-s.world.judge.troubledAt > s.world.judge.calmTime()/2 && s.world.judge.isWhole()
	err := s.call(func() error {
		_, err := s.process.agent.Pause(ctx, levels.PauseRequest{Length: length, By: requester})

		return err
	})
	if err == nil {
		for _, own := range s.concerned() {
			own.notePause(wasSteady)
		}
	}
	if hadNoEffect(err) && s.pausedUntil == end {
		s.pausedUntil = before
	} else {
		s.pausedUntil = max(s.pausedUntil, end)
	}

	return err
}

func (s shell) resume(ctx context.Context) error {
	before := s.pausedUntil
	err := s.call(func() error {
		_, err := s.process.agent.Resume(ctx, requester)

		return err
	})
	if err == nil && s.pausedUntil == before {
		s.noteResume()
	}

	return err
}

func (s shell) sync(ctx context.Context) error {
	return s.call(func() error { return s.process.agent.Sync(ctx) })
}

func (s shell) stopService(ctx context.Context) error {
	return s.applyChanges(ctx, "stopped="+s.step.Option("unit"))
}

// startService starts or restarts a unit on one node. The start of a stopped service is a change of the configuration.
func (s shell) startService(ctx context.Context) error {
	name := s.step.Option("unit")
	request := levels.ServiceRequest{Node: s.subject().id(), Unit: unitOf(name), Restart: s.step.Kind == "service-restart", By: requester}
	if !request.Restart && s.process.settings()["stopped"] == name {
		return s.applyChanges(ctx, "stopped=")
	}

	s.dismiss(s.subject())

	return s.call(func() error { return s.process.agent.StartService(ctx, request) })
}

// sequence retries, skips or aborts the run of the node. A skip leaves a unit to the operator, as on_failure = "continue" does.
func (s shell) sequence(ctx context.Context) error {
	a := s.process.agent
	sequence := levels.Promote
	if status := a.Status(); status != nil && status.Run != nil && !s.step.Has("promote") {
		sequence = status.Run.Sequence
	}
	method := a.Retry
	if s.step.Has("skip") {
		method = a.Skip
	} else if s.step.Has("abort") {
		method = a.Abort
	}
	err := s.call(func() error { return method(ctx, sequence) })
	if err == nil && !s.step.Has("retry") {
		s.process.hasSkipped = true
	}

	return err
}

func (s shell) inSync(ctx context.Context) error {
	change := levels.InSyncChange{
		Verb: levels.InSyncRemove, Component: database, Term: s.process.run.term, Nodes: []levels.NodeID{s.named("node")}, By: requester,
	}
	if !s.process.settings().Has(database) {
		return levels.ErrInvalid
	}
	s.world.judge.noteSetChange(s.process.machine, change.Nodes)

	return s.call(func() error {
		_, err := s.process.agent.ChangeInSync(ctx, change)

		return err
	})
}

func (s shell) fence(ctx context.Context) error {
	request := levels.FenceRequest{Action: levels.FenceAction(s.step.Words[0]), By: requester}
	if request.Action != levels.FenceActionStatus {
		request.Node = s.named("node")
	}
	if request.Action == levels.FenceActionTest {
		s.order.tests = request.Node
	}

	return s.call(func() error {
		_, err := s.process.agent.Fence(ctx, request)

		return err
	})
}

// merge moves the named node, or else those of all clusters but the first, and waits for each.
func (s shell) merge(ctx context.Context) error {
	nodes := []levels.NodeID{s.named("node")}
	if status := s.process.agent.Status(); nodes[0] == "" && status != nil && len(status.Clusters) > 1 {
		nodes = diagnose.NodesToMerge(status.Clusters[1:])
	}
	for _, node := range nodes {
		s.dismissAll()
		err := s.call(func() error { return s.process.agent.MergeNode(ctx, levels.MergeRequest{Node: node, By: requester}) })
		if err != nil {
			return err
		}
		m := s.world.machine(string(node))
		s.world.await(time.Minute, func() bool { return m == nil || ctx.Err() != nil || s.world.judge.isVoter(m) })
	}

	return nil
}

func (s shell) rotateKeys(ctx context.Context) error {
	return s.call(func() error {
		_, err := s.process.agent.Keys(ctx, levels.KeyRequest{Verb: levels.KeysRotate, By: requester})

		return err
	})
}
