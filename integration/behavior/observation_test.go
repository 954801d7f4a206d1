package behavior

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/behavior/life"
	"github.com/cssc-ha/cssc/integration/history"
)

func alive(node string) life.Life { return life.Life{Node: node, IsAlive: true} }

func ended(node, note string) life.Life { return life.Life{Node: node, End: note} }

func nodes(names ...string) []string { return names }

func lives(all ...life.Life) []life.Life { return all }

func TestAddressWords(t *testing.T) {
	t.Parallel()
	for want, o := range map[string]observation{
		"stays":                      {holders: nodes("n1"), isHeld: true},
		"moved":                      {holders: nodes("n1", "n2"), isHeld: true},
		"moved twice":                {holders: nodes("n1", "n2", "n1"), isHeld: true},
		"moves again and again":      {holders: nodes("n1", "n2", "n3", "n1", "n2")},
		"removed":                    {holders: nodes("n1", "n2")},
		"moved, was on two nodes":    {holders: nodes("n1", "n2"), isHeld: true, wasHeldTwice: true},
		"moved, the other group too": {holders: nodes("n1", "n2"), isHeld: true, hasOtherMoved: true},

		"moves again and again, then stays": {holders: nodes("n1", "n2", "n3", "n1"), isHeld: true, rest: time.Minute},
	} {
		if got := o.addressWords(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestProcessWords(t *testing.T) {
	t.Parallel()
	stays, moved := nodes("n2"), nodes("n2", "n1")
	crashed, failed := ended("n2", life.Marked), ended("n2", "")
	for want, o := range map[string]observation{
		"kept running":                       {holders: stays, before: lives(alive("n2"))},
		"left stopped":                       {holders: moved, before: lives(alive("n1"), crashed)},
		"stopped, left stopped":              {holders: stays, before: lives(ended("n2", life.Stopped))},
		"restarted":                          {holders: stays, before: lives(crashed), after: lives(failed, alive("n2"))},
		"killed, restarted":                  {holders: moved, before: lives(alive("n1"), ended("n2", "")), after: lives(alive("n2"))},
		"started on the new master":          {holders: moved, before: lives(crashed), after: lives(failed, failed, failed, alive("n1"))},
		"started again and again":            {holders: stays, before: lives(crashed), after: lives(failed, failed, alive("n2"))},
		"started in vain":                    {holders: moved, before: lives(crashed), after: lives(ended("n1", ""))},
		"tried on each master":               {holders: nodes("n2", "n1", "n3", "n2"), before: lives(ended("n1", ""), crashed)},
		"restarted, on a standby too":        {holders: moved, before: lives(ended("n1", ""), crashed), after: lives(alive("n1"), alive("n2"))},
		"kept running, ran on two nodes":     {holders: moved, before: lives(alive("n2")), after: lives(alive("n1")), ranTwice: true},
		"left stopped, the command fails":    {holders: stays, before: lives(crashed), command: commandFails},
		"left stopped, the job runs nowhere": {holders: stays, before: lives(crashed), hasJob: true},

		"kept running, the job runs on the master": {holders: moved, before: lives(alive("n2")), hasJob: true, jobNodes: nodes("n1")},
		"kept running, the job runs on a standby":  {holders: moved, before: lives(alive("n2")), hasJob: true, jobNodes: nodes("n1", "n2")},
	} {
		if got := o.processWords(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestClientWords(t *testing.T) {
	t.Parallel()
	for want, o := range map[string]observation{
		"not served":               {},
		"served":                   {isServed: true, longestOutage: 8 * time.Second},
		"served after a wait":      {isServed: true, longestOutage: 21 * time.Second},
		"served after a long wait": {isServed: true, longestOutage: 90 * time.Second},
	} {
		if got := o.clientWords(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestStatusWords(t *testing.T) {
	t.Parallel()
	moved, all := nodes("n1", "n2"), nodes("n1", "n2", "n3")
	for want, o := range map[string]observation{
		"passes":                            {holders: moved, passedInOutage: true, isServed: true, longestOutage: 11 * time.Second},
		"passes, passed in the outage":      {holders: moved, passedInOutage: true, isServed: true, longestOutage: time.Minute},
		"fails":                             {holders: moved, failing: all},
		"fails, passed in the outage":       {holders: moved, failing: all, passedInOutage: true},
		"fails on the master":               {holders: moved, failing: nodes("n2"), passedInOutage: true},
		"fails on the master and a standby": {holders: moved, failing: nodes("n2", "n3")},
		"fails on a standby":                {holders: moved, failing: nodes("n1")},
		"fails on the standbys":             {holders: moved, failing: nodes("n1", "n3")},
		"fails on some nodes":               {holders: nodes("n1", "n2", "n3", "n1"), failing: nodes("n1")},
	} {
		if got := o.statusWords(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestLongestGap(t *testing.T) {
	t.Parallel()
	if got := longestGap([]history.Answer{{Received: 100}, {Received: 101}, {Received: 108}, {Received: 110}}); got != 7 {
		t.Errorf("got %d, want 7", got)
	}
}
