//go:build integration && trials

package callbacks_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// maxEventCost is the longest time without service that one event may cause.
const maxEventCost = 15 * time.Second

// loopTime is the longest time for which a client counts as being in a restart loop, after three events that have made it exit.
const loopTime = time.Minute

// TestTrialPrimariesUnderRandomEvents
//
// Goal: an application of primaries that each register in one call never has two primaries, is never green without one, promotes no tier
// before the one below it, and loses at most maxEventCost of service in an event.
// Method: the lowest tier is the example script beside Debian's Redis, which counts as primary while it accepts a write. Each higher tier
// asks the one below it when it is promoted. A client on each node exits when it loses its server. CSSC_TRIALS multiplies the 50 events.
func TestTrialPrimariesUnderRandomEvents(t *testing.T) {
	t.Parallel()
	p := newPrimaries(t)
	faults := []fault{partCrash, partCrash, partRestart, partRestart, isolation, powerCut, agentCrash, agentRestart, busCrash, busRestart, switchover}
	master, vice := p.awaitPrimaries()
	var worst time.Duration
	for i, number := range p.Random.Perm(50 * harness.Trials()) {
		e := event{fault: faults[number%len(faults)], part: p.drawUnits(number%2 == 0)}
		node := master
		if e.fault != switchover && p.Random.IntN(4) == 0 {
			node = vice
		}
		p.Printf("event %d at %.1f: %v on %s; the master is %s", i+1, lab.Now().Seconds(), e, node.Name, master.Name)
		p.Fault("%v on %s", e, node.Name)
		from := lab.Now()
		master, vice = p.playAndJudge(node, e)
		var cost time.Duration
		for _, outage := range history.Outages(history.Span{From: from, To: lab.Now()}, p.answers(allTiers), minOutage) {
			cost += outage.Length()
		}
		if cost > maxEventCost {
			t.Errorf("the %v has cost %v", e, cost)
		}
		worst = max(worst, cost)
		if early := p.ReadShared("/lab/early"); early != "" {
			t.Errorf("promoted before the tier below: %s", early)
		}
		if t.Failed() {
			t.FailNow()
		}
	}
	p.Printf("the worst event has cost %.1f s", worst.Seconds())
}

// TestTrialFailedDemoteEndsTheNamedUnit cuts off a master whose script cannot demote Redis.
func TestTrialFailedDemoteEndsTheNamedUnit(t *testing.T) {
	t.Parallel()
	p := newPrimaries(t)
	master, _ := p.awaitPrimaries()
	process := harness.MainPIDs(t, master, "redis-server")
	master.WriteFile(t, "/run/fail-demote", "")
	p.Expect(master, 1, "cssc switchover --yes", "no demote today")
	if after, _ := p.awaitPrimaries(); after != master || harness.MainPIDs(t, master, "redis-server") != process {
		t.Fatal("the failed demote has not undone the switchover")
	}
	p.Isolate(t, master)
	p.awaitServedWithout(master)
	master.Run(t, "rm", "/run/fail-demote")
	p.HealNetwork()
	p.awaitPrimaries()
	if harness.MainPIDs(t, master, "redis-server") == process {
		t.Error("Redis has kept its process")
	}
}

// TestTrialStoppedScriptDelaysNoFailover stops the script on a master whose Redis has saved its role.
func TestTrialStoppedScriptDelaysNoFailover(t *testing.T) {
	t.Parallel()
	p := newPrimaries(t)
	master, _ := p.awaitPrimaries()
	master.Run(t, "redis-cli", "-e", "config", "rewrite")
	from := lab.Now()
	master.Run(t, "systemctl", "stop", "redis-role")
	p.awaitServedWithout(master)
	if cost := lab.Now() - from; cost > maxEventCost {
		t.Errorf("the failover has taken %v", cost)
	}
	master.Run(t, "systemctl", "start", "redis-role")
	p.awaitPrimaries()
}

// TestTrialStoppedServerIsPromotedAtItsStart switches over while the unit that the script has named is stopped on all nodes, and
// back while the script is.
func TestTrialStoppedServerIsPromotedAtItsStart(t *testing.T) {
	t.Parallel()
	p := newPrimaries(t)
	master, vice := p.awaitPrimaries()
	for _, unit := range []string{"client", "front", "api", "redis-server"} {
		p.RequireSuccess(master, "cssc", "service", "stop", unit, "--yes")
	}
	p.RequireSuccess(master, "cssc", "switchover", "--yes")
	p.RequireSuccess(master, "cssc", "service", "start", "redis-server", "--yes")
	harness.AwaitSuccess(t, vice, "redis-cli -e set key value")
	p.WaitCheck(0, "")

	p.RequireSuccess(master, "cssc", "service", "stop", "redis-role", "--yes")
	process := harness.MainPIDs(t, vice, "redis-server")
	p.RequireSuccess(vice, "cssc", "switchover", "--to", master.Name, "--yes")
	p.WaitCheck(0, "")
	if harness.MainPIDs(t, vice, "redis-server") != process {
		t.Error("Redis was ended, although its script had demoted it")
	}
	for _, unit := range []string{"redis-role", "api", "front", "client"} {
		p.RequireSuccess(master, "cssc", "service", "start", unit, "--yes")
	}
	if now, _ := p.awaitPrimaries(); now != master {
		t.Errorf("%s is master, want %s", now.Name, master.Name)
	}
}

// primaries is an application whose parts are primaryUnits.
type primaries struct{ *application }

func primaryUnits() []string { return []string{"redis-server", "redis-role", "api", "front", "client"} }

// primaryPages returns port and path of the page of each tier.
func primaryPages() map[string]string {
	return map[string]string{"redis": ":8001/", "api": ":8002/", "front": ":8003/", allTiers: ":8003/all"}
}

// roleScript notes the term for the page of Redis, and runs the example.
const roleScript = `#!/bin/sh
[ ! -e "/run/fail-$CSSC_ACTION" ] || { echo "no $CSSC_ACTION today" >&2; exit 1; }
[ "$CSSC_ACTION" = demote ] || echo "$CSSC_NODE $CSSC_TERM" >/run/redis-promoted
exec /usr/local/bin/redis-example
`

func newPrimaries(t *testing.T) primaries {
	t.Helper()
	config := lab.ClusterConfig{Size: 3, Extra: lab.WithMariaDBRedis}
	p := primaries{&application{Cluster: harness.NewStoppedCluster(t, config, harness.CalmLease), clients: map[string][]*lab.WebClient{}}}
	for _, node := range p.Members() {
		p.install(node)
	}
	p.Boot(t)
	master := p.WaitStable().Master
	p.WaitVotes(master)
	p.HostAddress(t)
	t.Cleanup(func() {
		for page := range primaryPages() {
			if violations := history.CheckAnswers(p.answers(page), p.Records()); len(violations) > 0 {
				t.Errorf("two primaries of %s, %d times; first %s", page, len(violations), violations[0])
			}
		}
	})
	for name, page := range primaryPages() {
		for _, node := range p.Members() {
			p.clients[name] = append(p.clients[name], p.StartWebClient(t.Context(), t, "http://"+node.Address+page, requestInterval))
		}
	}
	for _, unit := range primaryUnits() {
		p.RequireSuccess(master, "cssc", "service", "add", unit, "--role", "all", "--level", "0")
	}

	return p
}

func (p primaries) install(node *lab.Node) {
	t := p.T
	t.Helper()
	const units = "/etc/systemd/system/"
	example := func(name string) string { return harness.SourcePath(t, "contrib/examples/primary", name) }
	node.Copy(t, lab.BuildProgram(t, "./integration/cluster/callbacks/tier"), "/usr/local/bin/tier")
	node.Copy(t, example("redis-role"), "/usr/local/bin/redis-example")
	node.Copy(t, example("redis-role.service"), units+"redis-role.service")
	client := "client"
	for _, other := range p.Members() {
		client += " http://" + other.Address + primaryPages()[allTiers]
	}
	for name, arguments := range map[string]string{"api": "primary api 4 8002 8001", "front": "primary front 6 8003 8002", "client": client, "page": "redis 8001"} {
		node.WriteFile(t, units+name+".service", "[Unit]\nAfter=dbus.service\n[Service]\nType=notify\nRestart=on-failure\nExecStart=/usr/local/bin/tier "+arguments+"\n")
	}
	for _, unit := range primaryUnits() { // the events follow each other faster than systemd allows by default
		node.WriteFile(t, units+unit+".service.d/lab.conf", "[Unit]\nStartLimitIntervalSec=0\n")
	}
	node.Copy(t, example("redis-standby.conf"), units+"redis-server.service.d/standby.conf")
	wants := filepath.Join(node.Root(), units, "multi-user.target.wants")
	err := errors.Join(
		os.WriteFile(filepath.Join(node.Root(), "usr/local/bin/redis-role"), []byte(roleScript), 0o755),
		os.Remove(wants+"/mariadb.service"), os.Remove(wants+"/redis-sentinel.service"), os.Symlink(units+"page.service", wants+"/page.service"))
	if err != nil {
		t.Fatal(err)
	}
}

// drawUnits returns one unit, or several with spaces between them.
func (p primaries) drawUnits(isOne bool) string {
	all := primaryUnits()
	p.Random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	if isOne {
		return all[0]
	}

	return strings.Join(all[:2+p.Random.IntN(len(all)-1)], " ")
}

func (p primaries) playAndJudge(node *lab.Node, e event) (master, vice *lab.Node) {
	p.T.Helper()
	limit := reportDelay
	if e.fault == isolation || e.fault == powerCut {
		limit += harness.CalmLease // the other nodes learn nothing until the lease ends
	}
	defer p.monitorStatus(limit)()
	switch e.fault {
	case partCrash:
		harness.Shell(p.T, node, "kill -KILL $(systemctl show -P MainPID "+e.part+" | grep -vx 0)")
	case partRestart:
		harness.Shell(p.T, node, "systemctl restart "+e.part)
	default:
		p.strike(node, e)()
	}

	return p.awaitPrimaries()
}

// awaitPrimaries returns the master and the vice, once only the master serves and the status is green on all nodes.
func (p primaries) awaitPrimaries() (master, vice *lab.Node) {
	p.T.Helper()
	p.WaitStable()
	lab.Eventually(p.T, recoveryTimeout+loopTime, "a healthy application", func() error {
		for _, node := range p.Members() {
			if output, code, err := node.Exec("cssc", "status", "--check"); err != nil || code != 0 {
				return errors.Join(err, fmt.Errorf("the status of %s is\n%s", node.Name, output))
			}
		}
		roles, err := p.ReadRoles(p.Members())
		if err != nil {
			return err
		}
		master, vice = roles.Master, roles.Vice
		for name, page := range primaryPages() {
			serving := harness.Names(slices.DeleteFunc(p.Members(), func(node *lab.Node) bool {
				_, ok := p.Get(p.T.Context(), "http://"+node.Address+page)

				return !ok
			}))
			if serving != master.Name {
				return fmt.Errorf("the status is green and %s is master, but %s is primary on %q", master.Name, name, serving)
			}
		}

		return nil
	})

	return master, vice
}
