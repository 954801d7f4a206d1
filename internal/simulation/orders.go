package simulation

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
)

// order is a command that is under way, or that may have had an effect.
type order struct {
	step history.Step
	// end is 0 until the command has returned.
	begin, end time.Duration
	// isUnfinished reports that the command has returned without a success, so that the cluster may still work on it.
	isUnfinished bool
	// isInTransit reports that no agent has accepted or refused its operation yet, so that a later command may overtake it.
	isInTransit bool
	// dismisses are the machines whose services it may stop.
	dismisses [history.MaxNodes]bool
	// only is the group that it concerns, or nil for all.
	only *world
	// tests is the node that a "cssc fence test" powers off.
	tests levels.NodeID
}

// pause is an acknowledged pause.
type pause struct {
	*order

	master *machine
	until  time.Duration
	// isKnownToAll reports that the cluster was steady, so that no node has missed the pause or had work in progress.
	isKnownToAll bool
}

// open records the begin of a command.
func (s shell) open() *order {
	next := &order{step: s.step, begin: s.world.now()}
	s.orders = append(s.orders, next)
	if s.step.Kind == "switchover" || s.step.Kind == "service-restart" {
		next.only = s.world
	}
	if slices.Contains([]string{"pause", "resume", "failover", "voter-reset", "voter-forget", "merge", "join"}, s.step.Kind) {
		for _, w := range s.world.worlds {
			w.operator.lastPause = nil
		}
	}

	return next
}

// close records the end of a command.
func (s shell) close(err error) {
	s.order.end = s.world.now()
	s.order.isUnfinished = err != nil
	if hadNoEffect(err) {
		s.orders = slices.DeleteFunc(s.orders, func(other *order) bool { return other == s.order })
	}
}

// notePause follows an acknowledged pause.
func (s shell) notePause(wasSteady bool) {
	w := s.world
	master := w.find((*machine).isMaster)
	if s.process.run.settings == nil { // a machine without a configuration has paused only itself
		return
	}
	if master == nil || slices.ContainsFunc(s.orders, func(one *order) bool { return one != s.order && (one.isUnfinished || s.lasts(one)) }) {
		return
	}
	p := &pause{order: s.order, master: master, until: s.order.begin + s.step.Duration("for")*9/10 - w.judge.longestLease}
	s.lastPause = p
	w.after(time.Second, func() { p.isKnownToAll = wasSteady && w.judge.lastFault < p.begin })
}

// certainPause returns the pause that is certainly in effect, or nil.
func (o *operator) certainPause() *pause {
	if o.lastPause == nil || o.world.now() > o.lastPause.until {
		return nil
	}

	return o.lastPause
}

// lasts reports whether the cluster may still carry the order out.
func (o *operator) lasts(one *order) bool {
	age := o.world.now() - one.end

	return one.end == 0 || age < o.world.judge.calmTime() || one.isUnfinished && age < commandTime
}

func (o *operator) isBusy() bool {
	return slices.ContainsFunc(o.orders, func(one *order) bool { return one.end == 0 })
}

func (o *operator) hasUnfinishedOrder() bool {
	return slices.ContainsFunc(o.orders, func(one *order) bool {
		return one.isUnfinished && o.isMetBy(one) && slices.Contains(one.dismisses[:], true)
	})
}

func (o *operator) isMetBy(one *order) bool { return one.only == nil || one.only == o.world }

// hasWithdrawnNode reports whether the operator has asked for a shutdown or a lock shortly before that time, or since.
func (o *operator) hasWithdrawnNode(since time.Duration) bool {
	return slices.ContainsFunc(o.orders, func(one *order) bool {
		return slices.Contains([]string{"shutdown", "shutdown-all", "lock"}, one.step.Kind) && one.begin > since-o.world.judge.calmTime()
	})
}

func (s shell) dismiss(m *machine) { s.order.dismisses[m.index] = true }

// isDismissed reports whether the operator has asked for something that may stop the services of the machine.
func (o *operator) isDismissed(m *machine) bool {
	return o.nodes[m.index].mayHaveLeft() || m.system != nil && m.system.isPreparing ||
		slices.ContainsFunc(o.orders, func(one *order) bool { return one.dismisses[m.index] && o.isMetBy(one) && o.lasts(one) })
}

// takeBackOrders ends each shutdown, pause, lock, stop and edit by hand that may be in effect. A command that is refused for lack of
// a master gets its next try in the next round.
func (o *operator) takeBackOrders() {
	w := o.world
	reference := w.judge.reference()
	members := slices.DeleteFunc(w.resolve("all"), func(m *machine) bool { return !reference.Lists(m.name) })
	if len(members) == 0 {
		return
	}
	give := func(m *machine, kind string) { _ = o.run(m, history.Step{Kind: kind}) } // run logs the error
	console := members[max(0, slices.IndexFunc(members, (*machine).isMaster))]
	for _, m := range members {
		if m.settings() == nil {
			give(m, "join")
		} else if o.nodes[m.index].mayHaveLeft() {
			give(m, "start")
		}
		o.followHeir(m)
	}
	if o.mayBePaused() {
		give(console, "resume")
	}
	for _, m := range members {
		if o.nodes[m.index].lock != lockClear {
			give(m, "unlock")
		}
	}
	differs := func(m *machine) bool { return m.settings().String() != console.settings().String() }
	mayDiffer := w.judge.ever["edit-by-hand"] || o.hasUnfinishedOrder() || w.judge.ledger.epoch > 0 // the status then names "cssc apply"
	if reference.Has("stopped") || mayDiffer && slices.ContainsFunc(members, differs) {
		o.agreeOnFile(console)
	}
}

// agreeOnFile applies the file of a node. If that is refused, it discards an edit there, or else does what the refusal says.
func (o *operator) agreeOnFile(m *machine) {
	give := func(kind string, words ...string) error { return o.run(m, history.Step{Kind: kind, Words: words}) }
	refusal := fmt.Sprint(give("apply", "stopped=", "force"))
	if _, node, isNamed := strings.Cut(refusal, "cssc shutdown "); isNamed {
		_ = give("shutdown", "noboot", "on="+nodePattern.FindString(node))
		o.world.pass(time.Second)
		_ = give("apply", "stopped=", "force")
	} else if strings.Contains(refusal, "remove it with one") && give("config-discard") != nil {
		_ = give("apply", "stopped=", "dns=", "dns_address=", "resource=", "force")
	}
}

// followHeir copies the files of a removed node that has taken over, as the status says, if those have become the files of the cluster.
func (o *operator) followHeir(m *machine) {
	if m.agent() == nil || m.agent().agent.Status() == nil {
		return
	}
	heir := o.world.machine(string(m.agent().agent.Status().TakenOverBy))
	if heir != nil && heir.isMaster() && o.world.judge.reference().Lists(heir.name) && heir.settings().Lists(m.name) {
		m.etc.keys = heir.etc.keys
		m.writeConfig(heir.etc.text)
		_ = o.run(m, history.Step{Kind: "edit"}) // it reloads, and run logs the error
	}
}
