//go:build integration && trials

package fencing_test

import (
	"errors"
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// randomSite plays random sequences on a site with tally.
type randomSite struct {
	*site
	sequence

	// unaided counts the faults that the cluster had to survive by itself, aided the other times at which service was due during one.
	unaided, aided int
}

// sequence is what the steps of one sequence have done.
type sequence struct {
	// isIntact reports that the cluster was complete before the present step.
	isIntact bool
	// isLast reports that a further fault could make a statement of the operator false.
	isLast bool
	// removed is the node of a removal, which may have taken effect although it has failed.
	removed *machine
	// losses counts the steps that may cost a node its power.
	losses int
}

// TestTrialTwoNodesRandom
//
// Goal: under any mix of faults, pauses and removals, no service runs twice, no acknowledged write is lost, and only a node that can
// serve powers off a serving master. The service returns by itself after one fault, and otherwise by the commands that the status names.
// Method: CSSC_TRIALS sequences, with fence_ipmilan and ipmi_sim. CSSC_SEED fixes the choices, but not the timing.
func TestTrialTwoNodesRandom(t *testing.T) { playRandom(t, 2) }

// TestTrialThreeNodesRandom is TestTrialTwoNodesRandom on three nodes.
func TestTrialThreeNodesRandom(t *testing.T) { playRandom(t, 3) }

func playRandom(t *testing.T, size int) {
	t.Parallel()
	r := &randomSite{site: newSite(t, siteConfig{size: size, hasTally: true, requiresStopped: true})}
	for i := range harness.Trials() {
		if r.requiresStopped && 3*i >= 2*harness.Trials() { // only once, because an apply takes seconds
			r.requiresStopped = false
			lab.Eventually(t, harness.SettleLimit, "the end of require_stopped", r.applyText)
			lab.Eventually(t, harness.SettleLimit, "a complete cluster", r.checkComplete)
		}
		begin := time.Now()
		r.playSequence()
		if violations := history.Check(r.Records(), r.Rules()).Violations; t.Failed() || len(violations) > 0 {
			t.Fatalf("sequence %d has failed", i+1)
		}
		r.note("sequence %d has passed after %v\n", i+1, time.Since(begin).Round(time.Second))
	}
	t.Logf("%d sequences passed; served during a fault %d times without an operator and %d times with one at hand; "+
		"%d commands accepted, %d refused; %d power-offs", harness.Trials(), r.unaided, r.aided, r.commands, r.refusals, r.allPowerOffs())
}

func (r *randomSite) playSequence() {
	r.note("require_stopped = %t, master %s", r.requiresStopped, r.master().Name)
	if !r.isFenced() {
		r.recordForAll(history.Unreachable)
		defer r.recordForAll(history.Reachable)
	}
	r.sequence = sequence{isIntact: true}
	before := r.allPowerOffs()
	if r.Random.IntN(4) == 0 {
		r.pause()
		r.isIntact = false
	}
	for steps := 2 + r.Random.IntN(2); steps > 0 && !r.isLast; steps-- {
		for !r.drawStep()() {
		}
		r.isIntact = false
		r.SleepLeases(r.Random.Float64() * r.Random.Float64() * 1.5)
		if steps > 1 && r.Random.IntN(3) == 0 {
			r.requireDueService()
		}
	}
	if r.isCut {
		r.SleepLeases(r.Random.Float64() * 2)
		r.healLinks()
	}
	r.requireDueService()
	r.restore()
	r.requireData()
	if got := r.allPowerOffs() - before; got > r.losses {
		r.T.Errorf("the boards have cut the power %d times for %d faults", got, r.losses)
	}
}

// drawStep returns a step, which reports whether it was possible.
func (r *randomSite) drawStep() func() bool {
	steps := []func() bool{
		r.cutPower, r.cutPower, r.cutPower, r.blackout, r.cutLink, r.cutLink, r.cutLink, r.pullCable, r.pullCable, r.removeUnit,
		r.failDisk, r.failDisk, r.failDisk, r.failStop, r.failStop, r.wipe, r.wipe, r.remove, r.remove,
		r.returnEarly, r.returnEarly, r.returnEarly, r.returnEarly, r.pause, r.command, r.disturbAgent, r.freeze, r.hangBoard,
	}

	return steps[r.Random.IntN(len(steps))]
}

// isFenced reports whether a silent master is powered off before the next one starts.
func (r *randomSite) isFenced() bool { return r.size == 2 || r.requiresStopped }

func (r *randomSite) recordForAll(word string) {
	for _, m := range r.machines {
		r.WriteRecord(word, m.Name, "")
	}
}

func (r *randomSite) allPowerOffs() (count int) {
	for _, m := range r.machines {
		count += m.powerOffs()
	}

	return count
}

// applyText applies the configuration with all nodes.
func (r *randomSite) applyText() error {
	text := regexp.MustCompile(`require_stopped = \w+`).ReplaceAllString(r.Text(), fmt.Sprint("require_stopped = ", r.requiresStopped))
	master := r.master()
	master.setFile("/etc/cluster.toml", text)
	_, err := master.run("cssc apply --yes /etc/cluster.toml")

	return err
}

// pick returns one of the nodes with the property, or nil.
func (r *randomSite) pick(is func(*machine) bool) *machine {
	if some := r.where(is); len(some) > 0 {
		return some[r.Random.IntN(len(some))]
	}

	return nil
}

// target returns the master in most cases, and otherwise any node.
func (r *randomSite) target() *machine {
	if r.Random.IntN(3) == 0 {
		return r.master()
	}

	return r.machines[r.Random.IntN(r.size)]
}

// mayRequireService mostly requires that the cluster survives its only fault without an operator.
func (r *randomSite) mayRequireService(lost *machine) bool {
	if r.isIntact && r.Random.IntN(4) > 0 {
		r.unaided++
		since := time.Now()
		lab.Eventually(r.T, harness.SettleLimit, "service without an operator", func() error {
			if lost != nil && r.client.Last().Node == lost.Name {
				return fmt.Errorf("no takeover from %s", lost.Name)
			}

			return r.checkServed(since)
		})
		r.note("served by %s", r.client.Last().Node)
	}

	return true
}

// requireDueService requires service while the faults last, as long as a sound node has all data and the links work.
func (r *randomSite) requireDueService() {
	r.T.Helper()
	if r.isCut || r.has(func(m *machine) bool { return m.isDiskFrozen }) {
		return
	}
	since := time.Now()
	r.awaitWithOperator("service during the faults", func() error {
		err := r.checkServed(since)
		switch {
		case err == nil:
			r.aided++
			r.note("served by %s", r.client.Last().Node)
		case !r.has((*machine).isBest):
			r.note("no sound node has all data")

			return nil
		case 2*len(r.where(func(m *machine) bool { return m.Running() && !m.isDiskFull })) < r.size &&
			r.master().try("cssc status | grep -q 'in-sync sets cannot be changed'"):
			r.note("no majority can save")

			return nil
		}

		return err
	})
}

// restore ends all faults, and waits for a complete cluster.
func (r *randomSite) restore() {
	r.T.Helper()
	r.fault("all faults end")
	for _, i := range r.Random.Perm(r.size) {
		r.machines[i].repair()
		r.machines[i].bringBack()
	}
	since := time.Now()
	switchOn := func() { // also after a late power-off
		for _, m := range r.machines {
			m.bringBack()
		}
	}
	r.awaitWithOperator("service after the faults", func() error {
		switchOn()

		return r.checkServed(since)
	})
	r.note("served by %s", r.client.Last().Node)
	_, _ = r.master().run("cssc resume --yes") // there may be no pause
	r.awaitWithOperator("a complete cluster", func() error {
		switchOn()

		return errors.Join(r.addRemoved(), r.checkComplete())
	})
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.silencedAt = 0
	for _, m := range r.machines {
		m.isWiped = false
	}
}

// addRemoved lists the removed node again.
func (r *randomSite) addRemoved() error {
	if m := r.removed; m != nil {
		if err := r.applyText(); err != nil {
			return err
		}
		r.note("%s is listed again", m.Name)
		m.setUnable(&m.isRemoved, false)
		r.removed = nil
		m.try("cssc start")
	}

	return nil
}

func (r *randomSite) cutPower() bool {
	m := r.target()
	if !m.Running() {
		return false
	}
	r.losses++
	r.silence("power cut of %s", m.Name)
	if m.cutPower(); r.Random.IntN(3) > 0 {
		return r.mayRequireService(m)
	}
	r.SleepLeases(r.Random.Float64() * 1.5)
	r.note("%s has power again", m.Name)
	m.switchOn()

	return true
}

func (r *randomSite) blackout() bool {
	m := r.pick(func(m *machine) bool { return m.declaredBy == nil })
	r.losses++
	r.silence("blackout, and %s returns", m.Name)
	for _, each := range r.machines {
		each.cutPower()
	}
	m.switchOn()

	return true
}

func (r *randomSite) cutLink() bool {
	m, master := r.target(), r.master()
	r.losses++
	switch r.Random.IntN(4) {
	case 0:
		r.silence("the messages of %s are lost", m.Name)
		r.DropOutgoing(r.T, m.Node)
		r.isCut = true

		return true
	case 1: // until about the time of the power-off
		m.isolate()
		r.SleepLeases(0.8 + r.Random.Float64())
		r.healLinks()

		return true
	}
	if m.isolate(); r.size == 2 {
		m = master
	}

	return r.mayRequireService(m)
}

// pullCable takes the client network from a node, and often the other nodes with it. The boards remain.
func (r *randomSite) pullCable() bool {
	m := r.machines[r.Random.IntN(r.size)]
	if m.pullCable(); r.Random.IntN(2) == 0 {
		r.losses++
		m.isolate()
		r.SleepLeases(2)
	}

	return r.mayRequireService(m)
}

func (r *randomSite) removeUnit() bool {
	m := r.pick(func(m *machine) bool { return m != r.master() })
	m.removeUnit()

	return r.mayRequireService(nil)
}

func (r *randomSite) failDisk() bool {
	m := r.target()
	r.losses++
	switch r.Random.IntN(5) {
	case 0:
		r.silence("the disk of %s is frozen", m.Name)
		m.FreezeDisk(r.T)
		m.isDiskFrozen = true
	case 1:
		r.silence("the disk of %s is full", m.Name)
		m.FillDisk(r.T)
		m.isDiskFull = true
	default:
		m.loseDisk()
		r.mayRequireService(m)
	}

	return true
}

// failStop needs a fence, without which the mount of a silent node would stay beside the next one.
func (r *randomSite) failStop() bool {
	m := r.master()
	if !r.isFenced() || !m.Running() {
		return false
	}
	r.losses++
	if r.Random.IntN(3) == 0 {
		m.failActions("stop")

		return true
	}
	m.failActions("stop monitor")
	r.SleepLeases(1) // until the monitor has run

	return r.mayRequireService(m)
}

// wipe leaves the cluster a node that knows its state and every statement.
func (r *randomSite) wipe() bool {
	if r.removed != nil || r.has(func(m *machine) bool { return m.isWiped || m.declaredBy != nil }) {
		return false
	}
	m := r.target()
	r.losses++
	m.wipe()
	r.SleepLeases(r.Random.Float64() * r.Random.Float64() * 2)
	m.switchOn()

	return true
}

// remove prefers a node that is off, and may be refused.
func (r *randomSite) remove() bool {
	if r.removed != nil {
		return false
	}
	r.requireDueService()
	master := r.master()
	m := r.pick(func(m *machine) bool { return m != master && !m.Running() })
	if m == nil {
		m = r.pick(func(m *machine) bool { return m != master })
	}
	r.fault("on %s: cssc node remove %s", master.Name, m.Name) // it is listed again without a join
	if r.removed = m; master.try("cssc node remove --yes --keep-keys " + m.Name) {
		m.setUnable(&m.isRemoved, true)
	}

	return true
}

// returnEarly switches a node on while the other faults last.
func (r *randomSite) returnEarly() bool {
	m := r.pick(func(m *machine) bool { return !m.Running() })
	if m == nil {
		return false
	}
	r.fault("%s is switched on", m.Name)
	r.isLast = !m.bringBack()

	return true
}

func (r *randomSite) pause() bool {
	return r.onAnyNode([]string{"cssc pause --for 1h", "cssc pause --for 1h", "cssc pause --for 4s"})
}

func (r *randomSite) command() bool {
	return r.onAnyNode([]string{
		"cssc switchover --yes", "cssc switchover --yes", "cssc lock --yes; cssc unlock", "cssc shutdown --yes --noboot; cssc start",
		"cssc shutdown --yes --poweroff", "poweroff", "cssc resume --yes",
	})
}

func (r *randomSite) onAnyNode(lines []string) bool {
	m, line := r.pick(func(m *machine) bool { return m.Running() && !m.isRemoved }), lines[r.Random.IntN(len(lines))]
	if m == nil {
		return false
	}
	r.fault("on %s: %s", m.Name, line)
	m.try(line)

	return true
}

func (r *randomSite) disturbAgent() bool {
	m := r.target()
	line := []string{"restart", "stop", "kill --signal KILL --kill-whom main"}[r.Random.IntN(3)]
	if line != "restart" {
		r.losses++
	}
	r.silence("on %s: systemctl %s cssc-agent", m.Name, line)
	m.isAgentStopped = m.try("systemctl "+line+" cssc-agent") && line == "stop" || m.isAgentStopped

	return true
}

// freeze needs a fence, without which the node would answer beside the next master for a moment. A frozen standby costs no power.
func (r *randomSite) freeze() bool {
	m := r.target()
	if !r.isFenced() || !m.Running() || m.isDiskFrozen {
		return false
	}
	if m == r.master() || !r.isIntact {
		r.losses++
	}
	r.silence("%s is frozen for two leases", m.Name)
	m.whileStable(m.Freeze)
	r.SleepLeases(2)
	m.whileStable(m.Thaw)

	return true
}

// hangBoard adds a loss that no board confirms until the repair.
func (r *randomSite) hangBoard() bool {
	m := r.master()
	r.losses += 2 // the board executes the old commands when it recovers
	r.silence("the board of %s hangs, and the node loses its power", m.Name)
	m.board.Hang(r.T)
	m.isBoardHung = true
	m.cutPower()

	return true
}
