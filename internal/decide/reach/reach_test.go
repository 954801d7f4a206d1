package reach

import (
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestVerdict(t *testing.T) {
	closed, silent := Test{Failure: "refused", HasEcho: true}, Test{Failure: "no answer"}
	closedNow := Test{Failure: "refused", HasEcho: true, HasPassed: true}
	for name, c := range map[string]struct {
		record  Record
		tests   []Test
		state   levels.CheckState
		isFault bool
	}{
		"no tester":                         {Record{hasPassed: true}, nil, levels.CheckIdle, false},
		"another tester connects":           {Record{hasPassed: true}, []Test{closedNow, {}}, levels.CheckPassing, false},
		"never open":                        {Record{}, []Test{closed, closed}, levels.CheckFailing, false},
		"the testers may be cut off":        {Record{hasPassed: true}, []Test{silent, silent}, levels.CheckFailing, false},
		"the master has seen it open":       {Record{hasPassed: true}, []Test{silent, closed}, levels.CheckFailing, true},
		"a tester has seen it open":         {Record{}, []Test{closedNow}, levels.CheckFailing, true},
		"closed under the last master too":  {Record{hasPassed: true, failedIn: 1}, []Test{closed}, levels.CheckFailing, false},
		"only this node failed as a tester": {Record{hasPassed: true, failedIn: 1}, []Test{closedNow}, levels.CheckFailing, true},
	} {
		var v Verdict
		for range fall {
			if v.State == levels.CheckFailing || v.IsMastersFault() {
				t.Errorf("%s: fails early: %+v", name, v)
			}
			v.Step(2, c.tests, &c.record)
		}
		if v.State != c.state || v.IsMastersFault() != c.isFault || !v.IsSettled() {
			t.Errorf("%s: %+v", name, v)
		}
		if v.Step(2, []Test{{}}, &c.record); v.State != levels.CheckPassing || v.IsMastersFault() || !c.record.HasPassed(3) {
			t.Errorf("%s, after the repair: %+v", name, v)
		}
	}
}

func TestOneEchoAfterAnOutageOfTheNetworkIsNoFault(t *testing.T) {
	v, record := Verdict{}, Record{hasPassed: true}
	for range fall {
		v.Step(1, []Test{{Failure: "no answer"}}, &record)
	}
	if v.Step(1, []Test{{Failure: "no answer", HasEcho: true}}, &record); v.IsMastersFault() || v.IsSettled() {
		t.Errorf("%+v", v)
	}
}

func TestRefusal(t *testing.T) {
	for name, c := range map[string]struct {
		Refusal

		want bool
	}{
		"it binds the addresses of its start":    {Refusal{IsOnChecked: true, IsOnNode: true}, true},
		"it has listened under another master":   {Refusal{IsOnChecked: true, WasOpen: true}, true},
		"it has lost one of its addresses":       {Refusal{IsOnChecked: true, WasOpen: true, HasOpenNeighbor: true}, true},
		"a health port":                          {Refusal{IsOnChecked: true}, false},
		"it is a backend, or on another address": {Refusal{IsOnChecked: true, IsOnNode: true, HasOpenNeighbor: true}, false},
		"it has crashed":                         {Refusal{WasOpen: true}, false},
	} {
		if got := c.ShutsOutClients(); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestRefusalFailsAndMovesNothing(t *testing.T) {
	v, record := Verdict{}, Record{hasPassed: true}
	for range 2 * fall {
		v.Step(2, []Test{{Failure: "refused", IsRefusal: true}}, &record)
	}
	if v.State != levels.CheckFailing || !v.Failed.IsRefusal || v.IsMastersFault() || !v.IsSettled() {
		t.Errorf("%+v", v)
	}
}
