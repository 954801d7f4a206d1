package mirror

import (
	"testing"
	"time"
)

func TestARepetitionWaits(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		done, next Action
		hasFailed  bool
		want       time.Duration
	}{
		{Promote, Promote, false, 0},
		{Promote, Promote, true, retryPause},
		{Read, Read, false, retryPause},
		{Connect, Connect, false, repeatPause},
		{ConnectAndYield, Connect, false, repeatPause},
		{PromoteAlone, Connect, false, repeatPause},
		{Invalidate, Invalidate, false, refusedPause},
		{InvalidatePeer, InvalidatePeer, true, refusedPause},
		{MarkUnshared, MarkUnshared, false, 0},
		{MarkShared, MarkShared, true, refusedPause},
	} {
		var m Machine
		m.Done(time.Hour, c.done, Result{HasFailed: c.hasFailed})
		if got := max(m.notBefore[c.next]-time.Hour, 0); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestADiskThatKeepsFailingIsAttachedEverMoreRarely(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		isMarked, hasFailed bool
		pauses              []int
	}{
		"a sound disk":           {false, false, []int{1, 1, 1}},
		"a failed attachment":    {false, true, []int{1, 2, 4, 8, 16, 32, 60, 60}},
		"one that does not last": {true, false, []int{1, 2, 4}},
	} {
		var m Machine
		var now time.Duration
		facts := Facts{IsMarked: c.isMarked}
		m.Next(now, facts)
		for _, pause := range c.pauses {
			m.Done(now, Attach, Result{HasFailed: c.hasFailed})
			now += time.Duration(pause) * time.Second
			if before, after := m.Next(now-1, facts), m.Next(now, facts); before != Wait || after != Attach {
				t.Errorf("%s: got %v and %v at %v", name, before, after, now)
			}
		}
	}
}

func TestARefusalIsReportedUntilTheLinkIsUp(t *testing.T) {
	t.Parallel()
	var m Machine
	for attempt := range maxRefusals + 1 {
		if m.IsRefused() || m.notBefore[Connect] > repeatPause {
			t.Fatalf("refused after %d attempts", attempt)
		}
		m.Done(0, Connect, Result{})
	}
	m.Next(0, Facts{Link: LinkWaiting})
	if !m.IsRefused() || m.notBefore[Connect] < refusedPause {
		t.Error("the refusal is not noticed")
	}
	m.Next(0, Facts{Link: LinkUp})
	if m.IsRefused() {
		t.Error("the refusal outlasts the connection")
	}
}

func TestAMasterGivesUpEarlyOnlyForABetterCopy(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*Facts)
		want   bool
	}{
		"a damaged copy":   {func(*Facts) {}, true},
		"a sound one":      {func(f *Facts) { f.IsMarked = false }, false},
		"a stale peer":     {func(f *Facts) { f.Set.HasPeer = false }, false},
		"a damaged peer":   {func(f *Facts) { f.IsPeerDamaged = true }, false},
		"a resync":         {func(f *Facts) { f.Link = LinkUp }, false},
		"no call to do so": {func(f *Facts) { f.IsMasterReady = false }, false},
	} {
		view := View{Term: 2, IsMasterReady: true, Set: Set{HasSelf: true, HasPeer: true}}
		facts := Facts{Disk: Consistent, View: view, IsMarked: true}
		c.change(&facts)
		var m Machine
		m.Next(time.Hour, facts)
		early := m.CannotPromote()
		m.Next(time.Hour+PromoteLimit, facts)
		if early != c.want || m.CannotPromote() != facts.IsMasterReady {
			t.Errorf("%s: got %t at once and %t at the limit", name, early, m.CannotPromote())
		}
	}
}

func TestACopyIsReportedAsKeptOnlyWhileItStaysAway(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change             func(*Facts)
		isKept, isPeerKept bool
	}{
		"both marks":     {func(*Facts) {}, true, true},
		"a master":       {func(f *Facts) { f.Term = 2 }, false, true},
		"a member":       {func(f *Facts) { f.Set.HasSelf = true }, false, true},
		"a link":         {func(f *Facts) { f.Link = LinkWaiting }, false, false},
		"no own writes":  {func(f *Facts) { f.IsUnshared = false }, false, true},
		"no better peer": {func(f *Facts) { f.IsPeerKept = false }, true, false},
	} {
		facts := Facts{Set: Set{HasPeer: true}, IsUnshared: true, IsPeerKept: true}
		c.change(&facts)
		var m Machine
		m.Next(0, facts)
		if m.IsKept() != c.isKept || m.IsPeerKept() != c.isPeerKept {
			t.Errorf("%s: got %t and %t", name, m.IsKept(), m.IsPeerKept())
		}
	}
}

func TestADiskThatIsMarkedAsFailedIsNotPromoted(t *testing.T) {
	t.Parallel()
	var m Machine
	f := Facts{
		IsMarked: true, CalledTerm: 1,
		Disk: UpToDate,
		Link: LinkOff,
		Term: 1,
		Set:  Set{HasSelf: true},
	}
	for _, want := range []Action{Read, Wait} {
		got := m.Next(time.Minute, f)
		if got != want {
			t.Fatalf("got %v, want %v", got, want)
		}
		m.Done(time.Minute, got, Result{Set: f.Set})
	}
}
