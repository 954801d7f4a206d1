//go:build integration && trials

// Package soak_test runs one cluster for hours. "make soak" starts it.
package soak_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/database"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	databaseAddress, proxyAddress = "192.0.2.100", "192.0.2.101"
	proxyPort                     = 6432
	// writePause keeps the table small enough to compare all its rows after each event.
	writePause = 300 * time.Millisecond

	proxyFile = `defaults
	timeout connect 1s
	timeout client 30s
	timeout server 30s
listen database
	bind :6432
	server primary 192.0.2.100:5432
frontend health
	mode http
	bind :8080
	monitor-uri /
`
)

// addresses has that of each group.
var addresses = map[string]string{"default": databaseAddress, "proxy": proxyAddress}

type soak struct {
	*database.Database

	t       *testing.T
	random  *rand.Rand
	proxied *database.Writers
	masters map[string]mastership
	// storeClients has a client for each node.
	storeClients []*lab.WebClient
	// updates counts the rolling updates that have begun.
	updates int
}

// mastership is the node whose kernel has the address of a group. The term shows a failover that has ended on the same node.
type mastership struct {
	node *lab.Node
	term string
}

func (m mastership) String() string { return m.node.Name + " " + m.term }

// TestTrialSoak
//
// Goal: in hours of ordinary events, no acknowledged row is lost, no group fails over without a cause, a service with callbacks has one
// primary, and no program keeps growing.
// Method: PostgreSQL and the store run on three nodes, and HAProxy in a second group. Clients write through both addresses, and one event
// happens each minute, for CSSC_MINUTES. The agent and the store of n1 run all that time, so that no restart hides a leak. That is why the
// rolling update, which reboots n1 too, comes only before the first minute and after the last.
func TestTrialSoak(t *testing.T) {
	minutes, err := strconv.Atoi(cmp.Or(os.Getenv("CSSC_MINUTES"), "120"))
	if err != nil || minutes < 4*len(events()) {
		t.Fatalf("CSSC_MINUTES must be a number of at least %d, so that each quarter of the run has every event", 4*len(events()))
	}
	s := newSoak(t)
	update, lasting := event{"rolling update", (*soak).update}, []string{harness.AgentUnit, harness.GuardUnit, storeUnit}
	s.play("at the beginning", update, nil)
	processes := harness.MainPIDs(t, s.Servers[0], lasting...)
	var deck []event
	samples, ticks := []sample{measure(t, s.Servers)}, time.Tick(time.Minute)
	for minute := range minutes {
		if len(deck) == 0 {
			deck = events()
			s.random.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
		}
		s.visit(s.Servers)
		s.play(fmt.Sprint("minute ", minute+1), deck[0], ticks)
		deck, samples = deck[1:], append(samples, measure(t, s.Servers))
	}
	if now := harness.MainPIDs(t, s.Servers[0], lasting...); now != processes {
		t.Errorf("one of %v has restarted on n1: %q, before %q", lasting, now, processes)
	}
	t.Logf("%d rows were acknowledged\n%s", s.Writers.Count()+s.proxied.Count(), table(samples))
	for _, name := range growing(samples) {
		all := series(samples, name)
		late := all[len(all)/2:]
		each := float64(late[len(late)-1]-late[0]) / float64(len(late))
		t.Errorf("%s keeps growing, by %.2f for each event, or %.3f for each foreign unit: %v", name, each, each/visitsPerMinute, all)
	}
	s.play("at the end", update, nil)
}

// play judges an event. With ticks, it also watches the cluster at rest until the next one.
func (s *soak) play(when string, next event, ticks <-chan time.Time) {
	s.t.Helper()
	begin, since := time.Now(), lab.Now()
	s.t.Logf("%s %s: %s, with %v", begin.Format(time.TimeOnly), when, next.name, s.masters)
	next.play(s)
	s.Settle("after the " + next.name)
	s.requireMasters("after the " + next.name)
	if ticks != nil {
		<-ticks
		s.requireMasters("at rest")
	}
	s.requireOnePrimary(since)
	s.t.Logf("the proxy's clients have waited for %v", s.proxied.LongestPause(begin).Round(time.Second/10))
}

func newSoak(t *testing.T) *soak {
	t.Helper()
	store := lab.BuildProgram(t, "./"+callbacksFolder+"/store")
	d := database.New(t, database.Config{Suite: lab.Bookworm, Extra: lab.WithProxiedPostgreSQL, HasThreeServers: true})
	d.RaisePriority()
	d.Writers.Pace(writePause)
	for _, node := range d.Servers {
		node.WriteFile(t, "/etc/haproxy/haproxy.cfg", proxyFile)
		node.WriteFile(t, "/etc/systemd/system/idle.service", "[Service]\nExecStart=/bin/sleep infinity\n")
		node.WriteFile(t, "/etc/systemd/system/update.service", updateFile)
		node.Run(t, "systemctl", "restart", "haproxy")
	}
	d.Settle("before the proxy")
	d.Servers[0].Run(t, "sh", "-ec", `cssc group add proxy --yes
		cssc service add haproxy --role all --group proxy --check http://localhost:8080/ --yes
		cssc address add $0/24 --group proxy --yes`, proxyAddress)
	s := &soak{Database: d, t: t, random: rand.New(rand.NewPCG(harness.Seed(t), 0)), proxied: d.Writers.StartOn(t, proxyPort, proxyAddress)}
	s.proxied.Pace(writePause)
	s.addStore(store)
	d.Settle("at the beginning")
	s.masters = s.awaitMasters("at the beginning")

	return s
}

// awaitMasters waits until clients write through both addresses and the store answers, and requires all earlier rows.
func (s *soak) awaitMasters(when string) map[string]mastership {
	s.t.Helper()
	s.proxied.Await(s.t, when)
	masters := map[string]mastership{}
	for group, address := range addresses {
		folder := strings.TrimSuffix("/run/cssc/groups/"+group, "/groups/default")
		for _, node := range s.Servers {
			if !node.Running() || node.Run(s.t, "ip", "-o", "address", "show", "to", address) == "" {
				continue
			}
			if other, exists := masters[group]; exists {
				s.t.Fatalf("%s: %s and %s have %s", when, other.node.Name, node.Name, address)
			}
			masters[group] = mastership{node, node.Run(s.t, "sh", "-ec", `. "$0"; printf %s "$CSSC_TERM"`, folder+"/role.env")}
		}
	}
	if len(masters) != len(addresses) {
		s.t.Fatalf("%s: an address is missing: %v", when, masters)
	}
	s.awaitStore(when, masters["default"])

	return masters
}

// requireMasters requires that only the named groups have failed over since the last call.
func (s *soak) requireMasters(when string, mayHaveMoved ...string) {
	s.t.Helper()
	now := s.awaitMasters(when)
	for _, group := range mayHaveMoved {
		s.masters[group] = now[group]
	}
	if !maps.Equal(now, s.masters) {
		log, _, _ := s.Servers[0].Exec("sh", "-c", "cssc log | tail -n 40")
		s.t.Errorf("%s: a failover without a cause, from %v to %v\n%s", when, s.masters, now, log)
	}
	s.masters = now
}

// groupsOf returns the groups whose master is the node.
func (s *soak) groupsOf(node *lab.Node) (groups []string) {
	for group, master := range s.masters {
		if master.node == node {
			groups = append(groups, group)
		}
	}

	return groups
}

// command runs cssc on any node.
func (s *soak) command(format string, args ...any) {
	s.t.Helper()
	harness.Shell(s.t, s.Servers[s.random.IntN(len(s.Servers))], "cssc "+fmt.Sprintf(format, args...)+" --yes")
}
