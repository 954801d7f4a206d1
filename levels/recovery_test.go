package levels

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// simulate runs a test with several seeds, on two and on three nodes.
func simulate(t *testing.T, seeds int, settings RecoveryConfig, test func(*simCluster, *rand.Rand)) {
	t.Helper()
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(uint64(seed), 0))
			test(newSimCluster(t, random, 2+seed%2, settings), random)
		})
	}
}

func upTo(random *rand.Rand, limit time.Duration) time.Duration {
	return time.Duration(random.Int64N(int64(limit)))
}

// TestRecoverySimulation injects random faults. The service must return within a bound after the last one, and every node must
// become fit.
func TestRecoverySimulation(t *testing.T) {
	t.Parallel()
	settings := RecoveryConfig{MoveLimit: 2, MoveWindow: 2 * time.Minute, Failback: 20 * time.Second}
	simulate(t, 10, settings, func(c *simCluster, random *rand.Rand) {
		for range 1 + random.IntN(20) {
			c.injectFault(random)
			c.run(upTo(random, 1<<random.IntN(5)*time.Second))
		}
		c.isGatewayDown = false
		for _, node := range c.nodes {
			node.isUnplugged, node.cannotStart = false, false
		}
		c.note("all causes are gone")
		c.requireServed(15 * time.Second)
		c.run(settings.MoveWindow + 2*settings.Failback)
		for _, node := range c.nodes {
			if view := node.view; len(view.Faults) > 0 || view.Recovery.Standing != (Standing{}) || node.machine.Check() != nil {
				c.fail("%s has not recovered: %v, %+v, %v", node.id, view.Faults, view.Recovery.Standing, node.machine.Check())
			}
		}
		if !c.isServed() || c.master != c.nodes[0] {
			c.fail("the preferred node does not serve")
		}
	})
}

func (c *simCluster) injectFault(random *rand.Rand) {
	node := c.nodes[random.IntN(len(c.nodes))]
	if c.master != nil && random.IntN(2) == 0 {
		node = c.master
	}
	switch random.IntN(6) {
	case 0:
		node.isUnplugged = !node.isUnplugged
	case 1:
		node.cannotStart = !node.cannotStart
	case 2:
		c.isGatewayDown = !c.isGatewayDown
	default:
		c.breakUnit(node, []string{simService, simProxy}[random.IntN(2)], []string{"failed", "hung"}[random.IntN(2)])
	}
	c.note("%s: unplugged %t, cannot start %t; gateway down %t", node.id, node.isUnplugged, node.cannotStart, c.isGatewayDown)
}

// TestSharedFaultMovesNothing lets the gateway, the switch and the proxy fail on all nodes for random times. The nodes notice that at
// different times.
func TestSharedFaultMovesNothing(t *testing.T) {
	t.Parallel()
	simulate(t, 10, RecoveryConfig{}, func(c *simCluster, random *rand.Rand) {
		for range 6 {
			kind, state := random.IntN(3), []string{"failed", "hung"}[random.IntN(2)]
			for _, isBroken := range []bool{true, false} {
				c.note("shared fault %d: %t", kind, isBroken)
				c.isGatewayDown = isBroken && kind == 0
				for _, node := range c.nodes {
					if node.isUnplugged, node.cannotStart = isBroken && kind == 1, isBroken && kind == 2; node.cannotStart {
						c.breakUnit(node, simProxy, state)
					}
				}
				c.run(upTo(random, 8*time.Second))
			}
			c.requireServed(15 * time.Second)
			c.run(15 * time.Second)
		}
		if c.term != 1 {
			c.fail("the role has moved")
		}
	})
}

// TestSingleFaultIsBrief bounds the outage of each kind of fault, twice in a row.
func TestSingleFaultIsBrief(t *testing.T) {
	t.Parallel()
	const reaction, detection = 600 * time.Millisecond, 2 * simInterval
	simulate(t, 4, RecoveryConfig{}, func(c *simCluster, _ *rand.Rand) {
		for range 2 {
			node := c.master
			node.isUnplugged = true
			c.requireServed(reaction)
			node.isUnplugged = false
			c.run(5 * time.Second)
		}
		for _, unit := range []string{simService, simProxy, simService, simProxy} {
			c.breakUnit(c.master, unit, "failed")
			c.requireServed(reaction)
			c.run(5 * time.Second)
			c.breakUnit(c.master, unit, "hung")
			c.requireServed(detection + reaction)
			c.run(map[string]time.Duration{simService: 20 * time.Second, simProxy: 2 * time.Minute}[unit]) // a standby gives it its stop time
		}
	})
}

// TestPackedFaultsMayBeCut checks that every prefix that gossip may carry keeps the number of faults and invents no name.
func TestPackedFaultsMayBeCut(t *testing.T) {
	t.Parallel()
	faults := []Fault{{FaultCheck, "link:eth0", "no carrier"}, {FaultUnit, "a b.service", "x|y\nz"}, {FaultPromote, "master", strings.Repeat("e", 300)}}
	packed := PackFaults(faults)
	if got := packed.Unpack(); len(packed) != MaxPackedFaults || got[0] != faults[0] || got[1].Text != "x?y?z" || !strings.HasSuffix(got[2].Text, "e...") {
		t.Errorf("got %q from %d bytes", got, len(packed))
	}
	for end := 1; end <= len(packed); end++ {
		if got := packed[:end].Unpack(); !slices.EqualFunc(got, faults, func(a, b Fault) bool { return a == Fault{} || a.Name == b.Name }) {
			t.Errorf("%q gives %q", packed[:end], got)
		}
	}
	for text, want := range map[PackedFaults]int{PackFaults(nil): 0, "-1|": 0, "x": 0, "99999|check a|": maxFaults} {
		if got := text.Unpack(); len(got) != want {
			t.Errorf("%q gives %d faults, want %d", text, len(got), want)
		}
	}
	old := GossipState{Problem: "failed: db.service: killed", InBackoff: true}
	if got := DescribeFaults(old.KnownFaults()); got != "db.service has failed: killed; promote has failed" {
		t.Errorf("the faults of an earlier release: %s", got)
	}
}

// TestDelaysOfAnEarlierReleaseEnd restores a state in which only an operator could end the back-off and the mark. Its replay
// must restart nothing before the first PeersObserved.
func TestDelaysOfAnEarlierReleaseEnd(t *testing.T) {
	t.Parallel()
	snapshot := machineAfter(t,
		MembersObserved{Members: map[Target][]string{ReadyTarget(): {"a.service"}}},
		RoleChanged{Role: RoleMaster, Term: 1, Master: "n1"},
		TaskFinished{Task: 1, Members: []Member{{Unit: "a.service", Outcome: OutcomeDone}}}).Save()
	old := `{"recovery":null,"bar":{"failures":3,"role":"master","active":true,"until":0,"reason":"x"},
		"member_failure":{"attempts":1,"next":5,"requested":true,"term":1,"unit":"a.service","reason":"y"}}`
	if err := json.Unmarshal([]byte(old), &snapshot); err != nil {
		t.Fatal(err)
	}
	machine, err := Restore(Config{}, snapshot)
	if err != nil {
		t.Fatal(err)
	}
	restarts := func(event Event) bool {
		return slices.ContainsFunc(machine.Step(100, event).Actions, func(a Action) bool { _, is := a.(StartUnits); return is })
	}
	if restarts(MembersEnded{Members: []Member{{Unit: "a.service", Outcome: OutcomeFailed}}}) || !restarts(PeersObserved{}) {
		t.Errorf("want a restart only after the replay:\n%s", machine.Describe())
	}
	if state := machine.Save(); state.Backoff.Active || state.MemberFailure != nil {
		t.Errorf("a delay remains:\n%s", machine.Describe())
	}
}

func TestManualHasTheTableOfTheRecovery(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../docs/services.md")
	if err != nil {
		t.Fatal(err)
	}
	var got, want []string
	for _, row := range regexp.MustCompile(`(?m)^\| \*\*([a-z ]+)\*\*[^|]*\| (stays)?[^|]*\| (left alone)?`).FindAllStringSubmatch(string(page), -1) {
		got = append(got, fmt.Sprint(row[1], row[2] != "", row[3] != ""))
	}
	isNever := func(at func(*Machine, *localFault) Instant) bool {
		return reflect.ValueOf(at).Pointer() == reflect.ValueOf(notAtAll).Pointer()
	}
	for _, row := range situations() {
		want = append(want, fmt.Sprint(row.name, isNever(row.moveAt), isNever(row.restartAt)))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the rows of the manual, with whether the role stays and the unit is left alone:\ngot  %q\nwant %q", got, want)
	}
}
