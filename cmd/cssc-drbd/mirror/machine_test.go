package mirror

import (
	"slices"
	"testing"
	"time"
)

// TestRulesOutsideTheModel covers what the simulation cannot tell from a harmless delay, or never does.
func TestRulesOutsideTheModel(t *testing.T) {
	t.Parallel()
	both := Set{HasSelf: true, HasPeer: true}
	master := View{Term: 2, HasMaster: true, IsMasterReady: true, Set: both, IsPeerAlive: true, IsPeerSetUp: true}
	newPeer, noSet, lostPeer := master, master, master
	newPeer.IsPeerSetUp, newPeer.Set.HasPeer, noSet.Set, lostPeer.IsPeerAlive = false, false, Set{}, false
	alone := master
	alone.Set.HasPeer = false
	connected := Kernel{Link: LinkUp, Disk: UpToDate, PeerDisk: UpToDate}
	primary, underPrimary := connected, connected
	primary.IsPrimary, underPrimary.IsPeerPrimary = true, true
	for name, c := range map[string]struct {
		facts Facts
		// want are the first actions, and then the one after later.
		want  []Action
		later time.Duration
	}{
		"after a boot it waits for the other member": {Facts{Link: LinkWaiting, Disk: Consistent, View: master}, []Action{Read, Wait, Disconnect}, PeerWait},
		"a master that hands over is not cut off":    {Facts{Kernel: underPrimary, View: master, IsHandover: true}, []Action{Wait, Wait}, time.Hour},
		"a master without its lease is cut off":      {Facts{Kernel: underPrimary, View: master}, []Action{Disconnect}, 0},
		"a write-back outlasts the link":             {Facts{Disk: UpToDate, IsPrimary: true, IsFrozen: true, View: master, MustRelease: true, IsReleasing: true, IsUnshared: true}, []Action{Remove, Resume}, 0},
		"a former master gives up a disk that hangs": {Facts{Kernel: primary, IsDiskBusy: true, MustRelease: true, IsReleasing: true}, []Action{Disconnect}, 0},
		"a lost master is cut off at once":           {Facts{Kernel: underPrimary, View: lostPeer, IsHandover: true}, []Action{Disconnect}, 0},
		"nothing is promoted without a set":          {Facts{Kernel: connected, View: noSet}, []Action{Read, Wait, Wait}, time.Hour},
		"a peer without the program is not added":    {Facts{Kernel: primary, View: newPeer}, []Action{Idle, Idle}, time.Hour},
		"a sole member with half a copy connects":    {Facts{Disk: Inconsistent, View: alone}, []Action{Read, Connect}, 0},
		"an unsafe setting removes the peer":         {Facts{Kernel: primary, View: master, IsUnsafe: true}, []Action{Remove, Idle}, 0},
		"a member does not connect to a primary":     {Facts{Disk: Consistent, HasMaster: true, Set: both, IsPeerServing: true}, []Action{Idle}, 0},
	} {
		var m Machine
		var got []Action
		for i := range c.want {
			now := time.Minute
			if i == len(c.want)-1 {
				now += c.later
			}
			got = append(got, m.Next(now, c.facts))
			m.Done(now, got[i], Result{Set: c.facts.Set})
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestARestoredCopyYieldsOnlyToASoundPrimary(t *testing.T) {
	t.Parallel()
	off, peer := Kernel{Disk: Consistent}, Set{HasPeer: true}
	serving := View{HasMaster: true, Set: peer, IsPeerSetUp: true, IsPeerServing: true}
	damaged, starting := serving, serving
	damaged.IsPeerDamaged, starting.IsPeerServing = true, false
	master := View{Term: 2, HasMaster: true, Set: Set{HasSelf: true}, IsPeerSetUp: true}
	for name, c := range map[string]struct {
		kernel Kernel
		view   View
		answer Set
		want   Action
	}{
		"a sound primary":          {off, serving, peer, Invalidate},
		"a damaged primary":        {off, damaged, peer, Idle},
		"no primary":               {off, starting, peer, Idle},
		"a member after all":       {off, serving, Set{HasSelf: true, HasPeer: true}, Idle},
		"a link that is up":        {Kernel{Link: LinkUp, Disk: UpToDate, PeerDisk: UpToDate, IsPeerPrimary: true}, serving, peer, Disconnect},
		"a primary without a disk": {Kernel{Link: LinkUp, Disk: UpToDate, IsPeerPrimary: true}, serving, peer, Idle},
		"a master adds nobody":     {Kernel{Link: LinkUp, Disk: UpToDate, PeerDisk: UpToDate, IsPrimary: true}, master, Set{}, Disconnect},
	} {
		var m Machine
		facts := Facts{Kernel: c.kernel, View: c.view, IsRestored: true}
		m.Done(time.Minute, m.Next(time.Minute, facts), Result{Set: c.answer})
		if got := m.Next(time.Minute, facts); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestOnlyChosenDataReplaceALostSet(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		isChosen bool
		set      Set
		want     []Action
	}{
		{true, Set{}, []Action{Read, Remove, PromoteAlone}},
		{false, Set{}, []Action{Read, Wait}},
		{true, Set{HasPeer: true}, []Action{Read, Wait}},
	} {
		var m Machine
		facts := Facts{Disk: Consistent, Term: 2, Set: c.set, IsDataChosen: c.isChosen, CalledTerm: 2, IsUnshared: true}
		for _, want := range c.want {
			if got := m.Next(time.Minute, facts); got != want || m.CannotPromote() != (want == Wait) {
				t.Fatalf("%+v: got %v, want %v; gives up: %t", c, got, want, m.CannotPromote())
			}
			m.Done(time.Minute, want, Result{Set: c.set})
		}
	}
}

func TestADiskThatHangsIsReported(t *testing.T) {
	t.Parallel()
	var m Machine
	for i, step := range []struct {
		facts Facts
		want  bool
	}{
		{Facts{}, false},
		{Facts{}, false},
		{Facts{IsDiskBusy: true, DiskProgress: "1"}, false},
		{Facts{IsDiskBusy: true, DiskProgress: "2"}, false},
		{Facts{IsDiskBusy: true, DiskProgress: "2"}, true},
		{Facts{DiskProgress: "2"}, false},
	} {
		if m.Next(time.Duration(i)*StallLimit, step.facts); m.IsStalled() != step.want {
			t.Errorf("step %d: stalled is %t", i, !step.want)
		}
	}
}

func TestAnIncompleteCopyReplacesNoLostSet(t *testing.T) {
	t.Parallel()
	var m Machine
	facts := Facts{Disk: Inconsistent, Term: 2, IsDataChosen: true, CalledTerm: 2}
	m.Done(time.Minute, m.Next(time.Minute, facts), Result{})
	if got := m.Next(time.Minute, facts); got != Wait || !m.CannotPromote() {
		t.Fatalf("got %v, want it to give up", got)
	}
}

func TestOnlyAnOperatorGivesUpUnsharedWrites(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		isUnshared, isRestored bool
		want                   Action
	}{{true, false, Idle}, {true, true, Idle}, {false, false, ConnectAndYield}, {false, true, Invalidate}} {
		var m Machine
		view := View{HasMaster: true, Set: Set{HasPeer: true}, IsPeerSetUp: true, IsPeerServing: true}
		facts := Facts{Disk: Consistent, View: view, IsUnshared: c.isUnshared, IsRestored: c.isRestored}
		m.Done(time.Minute, m.Next(time.Minute, facts), Result{Set: view.Set})
		if got := m.Next(time.Minute, facts); got != c.want || m.IsKept() != (c.want == Idle) {
			t.Errorf("%+v: got %v; kept: %t", c, got, m.IsKept())
		}
	}
}

func TestARestoredMasterKeepsThePeerUnlessItWasChosen(t *testing.T) {
	t.Parallel()
	for isChosen, want := range map[bool][]Action{false: {KeepPeer, InvalidatePeer, Idle}, true: {InvalidatePeer, Connect}} {
		var m Machine
		view := View{Term: 2, HasMaster: true, Set: Set{HasSelf: true}, IsDataChosen: isChosen}
		facts := Facts{Disk: UpToDate, IsPrimary: true, View: view, IsUnshared: true}
		m.Done(time.Minute, m.Next(time.Minute, facts), Result{})
		facts.IsDataChosen, facts.IsRestored, facts.IsRestoredMaster = false, true, true
		var got []Action
		for range want {
			action := m.Next(time.Minute, facts)
			m.Done(time.Minute, action, Result{})
			got = append(got, action)
			facts.IsPeerKept, facts.IsRestored = facts.IsPeerKept || action == KeepPeer, facts.IsRestored && action != InvalidatePeer
		}
		if !slices.Equal(got, want) || m.IsPeerKept() == isChosen {
			t.Errorf("chosen: %t: got %v, want %v; kept: %t", isChosen, got, want, m.IsPeerKept())
		}
	}
}

func TestAMarkThatCannotBeSavedStopsNoWrite(t *testing.T) {
	t.Parallel()
	var m Machine
	facts := Facts{Disk: UpToDate, IsPrimary: true, IsFrozen: true, Term: 2}
	for _, want := range []Action{Remove, MarkUnshared, Resume} {
		if got := m.Next(time.Minute, facts); got != want {
			t.Fatalf("got %v, want %v", got, want)
		}
		m.Done(time.Minute, want, Result{HasFailed: want == MarkUnshared})
	}
}
