package mirror

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

var (
	histories = flag.Int("histories", 1500, "the number of random histories")
	firstSeed = flag.Int("first", 0, "the seed of the first one")
)

const (
	faultySteps = 4000
	calmSteps   = 60000
	stepTime    = 10 * time.Millisecond
	// writeBackTime is the length of each step of a write-back.
	writeBackTime = 2 * time.Second
)

// bug changes what passes between the machine and the world.
type bug struct {
	facts  func(*Facts)
	action func(Action, *Facts) Action
	result func(Action, *Result, *Machine)
}

// adapter is the process on a host. A decision is performed in a later step.
type adapter struct {
	Machine

	view    View
	hasView bool
	// isDemoting is the open call of a planned demote.
	isDemoting bool
	pending    Action
}

type world struct {
	pair
	bug

	random   *rand.Rand
	now      time.Duration
	adapters [2]adapter
	// The agents: master is an index or -1.
	master     int
	term       uint64
	isReady    bool
	isMember   [2]bool
	isIsolated [2]bool
	isUnsafe   bool
	isCalm     bool
	// isDemoting is the master's planned demote, and isHandover means that the last master has given up its role.
	isDemoting, isHandover bool
	// isPlanned lasts from the handover of a whole pair until the next fault.
	isPlanned bool
	trace     *strings.Builder
	// hasServedAlone lasts until the peer is complete.
	hasServedAlone [2]bool
	// snapshots are of the last time at which the pair was whole.
	snapshots [2]copyOnDisk
}

func newWorld(seed int, planted bug) *world {
	w := &world{bug: planted, random: rand.New(rand.NewPCG(uint64(seed), 0)), master: -1, isMember: [2]bool{true, true}}
	w.generations = 1
	for i := range w.hosts {
		w.hosts[i] = &host{isComplete: true, state: Consistent, generation: 1, isOn: true}
	}
	w.hosts[0].peer, w.hosts[1].peer = w.hosts[1], w.hosts[0]

	return w
}

func (w *world) note(i int, what any) {
	if w.trace != nil {
		fmt.Fprintf(w.trace, "%v n%d %v; master %d, set %v\n", w.now, i, what, w.master, w.isMember)
		for _, h := range w.hosts {
			fmt.Fprintf(w.trace, "\t%v %v\n", h.Kernel, h.copyOnDisk)
		}
	}
}

func (w *world) oneIn(n int) bool { return w.random.IntN(n) == 0 }

func (w *world) set(i int) Set { return Set{HasSelf: w.isMember[i], HasPeer: w.isMember[1-i]} }

func (w *world) depose(i int) {
	if w.master == i {
		w.master, w.isReady, w.isDemoting, w.isHandover = -1, false, false, false
	}
}

// handOver begins a planned demote, with a cache whose write-back may outlast every time limit.
func (w *world) handOver() {
	if !w.isReady || !w.hosts[w.master].isMounted {
		return
	}
	isSound := func(i int) bool { return !w.hosts[i].isBroken && !w.isIsolated[i] && w.adapters[i].pending <= Wait }
	w.isPlanned = w.isWhole() && !w.isCut && isSound(0) && isSound(1)
	w.isDemoting, w.isReady = true, false
	w.hosts[0].hasDropped, w.hosts[1].hasDropped = false, false
	w.hosts[w.master].dirty = w.random.IntN(int(2 * PromoteLimit / writeBackTime))
	w.note(w.master, "hands over")
}

// demote waits for the adapter's answer. Without an adapter that has registered, the role ends before the device is secondary.
func (w *world) demote(i int) {
	if a := &w.adapters[i]; a.facts.MustRelease && !a.facts.IsPrimary || w.oneIn(40) {
		w.depose(i)
		w.isHandover = true
		w.note(i, "has given up the role")
	}
}

func (w *world) fault(i int) {
	h := w.hosts[i]
	kinds := []string{
		"cable", "flap", "isolation", "lease", "power", "blackout", "kill", "disk", "outdate", "unsafe", "loss", "switchover", "restore",
	}
	kind := kinds[w.random.IntN(len(kinds))]
	w.isPlanned = false
	switch kind {
	case "switchover":
		w.handOver()
	case "restore":
		w.restore(i)
	case "cable", "flap":
		w.isCut = kind == "cable"
		w.unlink()
	case "isolation":
		w.isIsolated[i] = true
	case "lease":
		w.depose(i)
	case "blackout":
		w.powerOff(1 - i)
		w.powerOff(i)
	case "power":
		w.powerOff(i)
	case "kill":
		w.adapters[i], h.isReleasing = adapter{}, false
	case "disk":
		h.isBroken = h.isBroken || !w.hasUnlistedBlocks && !h.peer.isRestored // beside a restored copy, it would need an operator
	case "outdate":
		w.outdate(h)
	case "unsafe":
		w.isUnsafe = w.oneIn(4)
	case "loss":
		w.acceptLoss(i)
	}
	w.note(i, kind)
}

// acceptLoss is "cssc failover --accept-data-loss". Its operator may not know what the peer has written alone.
func (w *world) acceptLoss(i int) {
	h, a := w.hosts[i], &w.adapters[i]
	if h.isRestored && (a.view.IsPeerServing || a.pending == Invalidate) {
		return // an operator is slower than one action
	}
	if w.master >= 0 || !h.isOn || h.peer.isOn || w.isMember[i] || h.isMarked || h.state != Consistent && (h.Disk != Outdated || h.Link != LinkOff) {
		return
	}
	h.hasOnlyCopy = false
	h.peer.hasOnlyCopy = w.hasServedAlone[1-i] || h.peer.isUnshared && h.peer.state != Inconsistent
	w.term++
	w.master, w.isMember[i], w.isMember[1-i], h.isComplete, h.isCached = i, true, false, true, false
	h.peer.isComplete, w.hasServedAlone = h.peer.isComplete && h.base == 0, [2]bool{}
}

// giveUp is the operator who follows the status. A copy that is kept without a cause stays out of sync.
func (w *world) giveUp(i int) {
	if h := w.hosts[i]; w.adapters[i].IsKept() && (h.hasOnlyCopy || h.isRestored) {
		h.isUnshared, h.hasOnlyCopy = false, false
	}
}

// restore rolls a node back beside a sound member. The agent notices that before it shows a master, and leaves the set.
func (w *world) restore(i int) {
	h, other := w.hosts[i], w.hosts[1-i]
	isSound := w.isMember[1-i] && other.isComplete && !other.isCached && !other.isMarked && !other.isBroken && other.state == Consistent
	mayAdd := other.hasCompletePeer() || w.adapters[1-i].pending == Add // that does not outlast a boot
	if !h.isOn && isSound && !mayAdd && w.snapshots[i].generation != 0 {
		h.copyOnDisk = w.snapshots[i]
		h.isComplete, h.lacksOnlyCache, h.isRestored, w.isMember[i], w.hasUnlistedBlocks = false, false, true, false, true
	}
}

func (w *world) powerOff(i int) {
	w.cutPower(w.hosts[i])
	w.depose(i)
	w.adapters[i], w.hosts[i].isReleasing = adapter{}, false
}

func (w *world) repair(i int) {
	switch h := w.hosts[i]; w.random.IntN(5) {
	case 0:
		w.isCut, w.isUnsafe = false, false
	case 1:
		w.isIsolated[i] = false
	case 2:
		h.isBroken = false
		w.giveUp(i)
	default:
		if !h.isOn { // DRBD's ping finds a dead link in less time than a boot takes
			w.notice(h.peer)
		}
		h.isOn = true
	}
}

// runAgent elects, mounts and hands over. It stops no writer, since that may be outside the cluster's units.
func (w *world) runAgent(i int) error {
	h, a := w.hosts[i], &w.adapters[i]
	canSucceed := w.isMember[1-i] && h.peer.isOn && !w.isIsolated[1-i]
	switch {
	case w.master < 0 && w.isMember[i] && !w.isIsolated[i] && w.oneIn(4):
		w.term++
		w.master = i
		w.note(i, "elected")
	case w.master != i:
	case w.isIsolated[i] && w.oneIn(10), canSucceed && (a.CannotPromote() && a.facts.Term == w.term || h.isMarked && w.oneIn(10)):
		w.depose(i)
		w.isHandover = !w.isIsolated[i]
		w.note(i, "deposed")
	case w.isDemoting:
		w.demote(i)
	case h.IsPrimary && !h.IsFrozen && !h.isReleasing && a.pending != Release && a.facts.Term == w.term:
		h.isMounted, w.isReady = true, true
		if h.Disk != Diskless && !h.isComplete {
			return fmt.Errorf("n%d serves a copy that lacks a write", i)
		}
	}

	return nil
}

func (w *world) refresh(i int) {
	a := &w.adapters[i]
	a.hasView, a.view, a.isDemoting = true, View{Set: a.view.Set}, w.master == i && w.isDemoting
	if w.master == i {
		a.view.Term = w.term
	} else if w.isIsolated[i] {
		return
	}
	a.view.HasMaster, a.view.IsMasterReady, a.view.Set = w.master >= 0, w.isReady, w.set(i)
	a.view.IsPeerAlive, a.view.IsPeerSetUp = w.hosts[1-i].isOn && !w.isIsolated[1-i], w.adapters[1-i].now != 0
	a.view.IsPeerServing, a.view.IsPeerDamaged = w.adapters[1-i].facts.IsPrimary, w.adapters[1-i].facts.IsDamaged()
}

func (w *world) runAdapter(i int) {
	h, a := w.hosts[i], &w.adapters[i]
	if !a.hasView {
		return
	}
	if a.pending <= Wait {
		facts := Facts{Kernel: h.Kernel, View: a.view, CalledTerm: a.view.Term, IsMarked: h.isMarked, IsUnsafe: w.isUnsafe}
		facts.IsHandover, facts.IsReleasing, facts.MustRelease = w.isHandover, h.isReleasing, a.isDemoting || a.view.Term == 0
		facts.IsUnshared = h.isUnshared
		if facts.IsRestored = h.isRestored; a.isDemoting {
			facts.CalledTerm = 0
		}
		if facts.IsUnflushed = h.isUnflushed; w.facts != nil {
			w.facts(&facts)
		}
		a.pending = a.Next(w.now, facts)

		return
	}
	action := a.pending
	if w.action != nil {
		action = w.action(action, &a.facts)
	}
	var result Result
	if action < Read {
		result.HasFailed = !w.perform(h, action)
	} else {
		result = w.call(i, action)
	}
	if action == MarkUnshared {
		h.isUnshared = true
	}
	if (action == Resume || action == PromoteAlone) && !result.HasFailed && w.master == i && a.facts.Term == w.term {
		w.hasServedAlone[i] = true
	}
	if (a.pending == Invalidate || a.pending == InvalidatePeer) && !result.HasFailed {
		h.isRestored = !w.isCalm && w.oneIn(4) // the process may end before it has saved the voter
	}
	w.note(i, fmt.Sprint(action, result))
	if w.result != nil {
		w.result(action, &result, &a.Machine)
	}
	a.Done(w.now, a.pending, result)
	a.pending = Idle
}

// call asks the agent. A request or its answer may get lost.
func (w *world) call(i int, action Action) Result {
	isLost := func() bool { return !w.isCalm && w.oneIn(8) }
	if w.master < 0 || w.isIsolated[i] || w.isIsolated[w.master] || isLost() {
		return Result{HasFailed: true}
	}
	if action != Read {
		if w.master != i || w.adapters[i].facts.Term != w.term {
			return Result{HasFailed: true}
		}
		w.isMember[1-i] = action == Add
	}

	return Result{HasFailed: isLost(), Set: w.set(i)}
}

func (w *world) step(faultOneIn int) error {
	w.now += stepTime
	if w.isWhole() {
		w.snapshots = [2]copyOnDisk{w.hosts[0].copyOnDisk, w.hosts[1].copyOnDisk}
	}
	for i, h := range w.hosts {
		if h.hasCompletePeer() {
			w.hasServedAlone[i] = false
		}
	}
	i := w.random.IntN(2)
	h := w.hosts[i]
	switch kind := w.random.IntN(16); {
	case !w.isCalm && w.oneIn(faultOneIn):
		w.fault(i)
	case w.oneIn(20):
		w.repair(i)
	case !w.isCalm && w.oneIn(200):
		w.now += PeerWait
	case !h.isOn:
	case kind < 7:
		w.runAdapter(i)
	case kind < 9:
		w.refresh(i)
	case kind < 11:
		return w.runAgent(i)
	case kind < 13 && h.isReleasing && w.oneIn(2):
		if h.dirty > 0 {
			w.now += writeBackTime
		}
		w.release(h)
	case kind < 13:
		if w.write(h) && !h.isComplete && !h.peer.isComplete {
			return fmt.Errorf("n%d acknowledges a write on a copy that lacks another", i)
		}
	case kind < 14:
		w.notice(h)
	case kind < 15:
		w.handshake()
	case w.oneIn(2):
		w.finishResync()
	}

	return nil
}

func (w *world) check() error {
	for i, h := range w.hosts {
		if w.isPlanned && h.hasDropped {
			return fmt.Errorf("n%d has lost its cache in a planned handover", i)
		}
		if h.hasOnlyCopy && h.state == Inconsistent {
			return fmt.Errorf("n%d is overwritten, although nobody has given up its writes", i)
		}
		if w.isMember[i] && !h.isComplete && !h.isMarked && !h.isUnflushed && h.state == Consistent {
			return fmt.Errorf("n%d is a member that lacks a write, and could be promoted", i)
		}
	}
	if !w.hosts[0].isComplete && !w.hosts[1].isComplete {
		return errors.New("no copy has every write")
	}

	return nil
}

func (w *world) isWhole() bool {
	a, b := w.hosts[0], w.hosts[1]

	return w.isReady && w.hosts[w.master].isMounted && w.isLinked && w.isMember == [2]bool{true, true} &&
		a.Disk == UpToDate && b.Disk == UpToDate && a.isComplete && b.isComplete && !a.isMarked && !b.isMarked
}

func (w *world) play() error {
	faultOneIn := 20 << w.random.IntN(5)
	handovers := 2 // when the faults have ended
	for step := range faultySteps + calmSteps {
		if w.isCalm = step >= faultySteps; w.isCalm && w.isWhole() {
			if handovers--; handovers < 0 {
				return nil
			}
			w.handOver()
		}
		if err := w.step(faultOneIn); err != nil {
			return err
		}
		if err := w.check(); err != nil {
			return err
		}
	}

	return errors.New("the copies are not in sync when the faults have ended")
}

func TestRandomHistories(t *testing.T) {
	t.Parallel()
	for seed := *firstSeed; seed < *firstSeed+*histories; seed++ {
		w := newWorld(seed, bug{})
		if err := w.play(); err != nil {
			w = newWorld(seed, bug{})
			w.trace = &strings.Builder{}
			_ = w.play()
			t.Fatalf("%s\nseed %d: %v", w.trace, seed, err)
		}
	}
}

func replace(from, to Action) bug {
	return bug{action: func(action Action, _ *Facts) Action { return map[bool]Action{true: to, false: action}[action == from] }}
}

func TestPlantedBugsAreFound(t *testing.T) {
	t.Parallel()
	for name, planted := range map[string]bug{
		"a failed removal counts": {result: func(a Action, r *Result, _ *Machine) { r.HasFailed = r.HasFailed && a != Remove }},
		"the status proves a removal": {result: func(a Action, r *Result, m *Machine) {
			r.HasFailed = r.HasFailed && (a != Remove || m.facts.Set.HasPeer)
		}},
		"a deposed primary resumes":    replace(Abandon, Resume),
		"a frozen primary is kept":     replace(Abandon, Idle),
		"a handover cuts the link":     {facts: func(f *Facts) { f.IsHandover = false }},
		"nobody releases the device":   replace(Release, Idle),
		"a split brain stays":          replace(ConnectAndYield, Connect),
		"an outdated copy is not used": replace(PromoteOutdated, PromoteAlone),
		"the mark is ignored":          {facts: func(f *Facts) { f.IsMarked = f.Disk == Diskless }},
		"a standby's cache is trusted": {facts: func(f *Facts) { f.IsUnflushed = f.IsUnflushed && f.Disk == UpToDate }},
		"every former master yields":   {facts: func(f *Facts) { f.IsUnshared = f.IsUnshared && f.Term != 0 }},
		"a restored standby's bitmap":  replace(Invalidate, Idle),
		"a restored master's bitmap":   replace(InvalidatePeer, Idle),
		"a failed disk removes the peer": {action: func(a Action, f *Facts) Action {
			return map[bool]Action{true: Remove, false: a}[a == Disconnect && f.IsPrimary && f.Disk == Diskless]
		}, facts: func(f *Facts) { f.PeerDisk = map[bool]Disk{true: Diskless, false: f.PeerDisk}[f.Disk == Diskless] }},
		"a promotion removes nobody": {action: func(a Action, f *Facts) Action {
			return map[bool]Action{true: Idle, false: a}[a == Remove && !f.IsPrimary]
		}},
		"the status proves that an addition has failed": {action: func(a Action, f *Facts) Action {
			return map[bool]Action{true: Idle, false: a}[a == Remove && !f.Set.HasPeer]
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := *firstSeed; seed < *firstSeed+*histories; seed++ {
				if err := newWorld(seed, planted).play(); err != nil {
					t.Logf("seed %d: %v", seed, err)

					return
				}
			}
			t.Errorf("not found in %d histories", *histories)
		})
	}
}
