package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	meterEvery = 5 * time.Millisecond
	restWindow = 10 * time.Second
)

// reading is what a node has sent so far, and the CPU time of its agent.
type reading struct {
	at             time.Duration
	packets, bytes float64
	processor      time.Duration
}

// meter reads the counters of a node until it is stopped.
type meter struct {
	node *lab.Node
	stop func()

	// The reading goroutine owns all until stop has returned.
	all []reading
}

func newMeter(ctx context.Context, node *lab.Node) *meter {
	ctx, cancel := context.WithCancel(ctx)
	m := &meter{node: node}
	var work sync.WaitGroup
	work.Go(func() {
		for ctx.Err() == nil {
			if one, err := readNode(node); err == nil {
				m.all = append(m.all, one)
			}
			pause(ctx, meterEvery)
		}
	})
	m.stop = func() { cancel(); work.Wait() }

	return m
}

func readNode(node *lab.Node) (one reading, err error) {
	one.at = now()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/dev", node.PID()))
	if err != nil {
		return one, err
	}
	_, rest, _ := strings.Cut(string(text), "host0:")
	fields := strings.Fields(rest)
	if len(fields) < 10 {
		return one, fmt.Errorf("node %s has no interface host0", node.Name)
	}
	one.bytes, _ = strconv.ParseFloat(fields[8], 64)
	one.packets, _ = strconv.ParseFloat(fields[9], 64)
	one.processor, _ = node.UnitProcessor(agentUnit) // 0 without an agent

	return one, nil
}

// before returns the last reading before a time.
func (m *meter) before(at time.Duration) (last reading) {
	for _, one := range m.all {
		if one.at > at {
			break
		}
		last = one
	}

	return last
}

// gateCost is the cost of the inits of a cluster.
type gateCost struct {
	members int
	// known has the times until a member knew a level, missed the number of levels that a member never knew,
	// begun the times until another node started the next level.
	known, begun []time.Duration
	missed       int
	levels       int
	// packets and bytes are those of the master's node over all levels.
	packets, bytes   float64
	processor, taken time.Duration
	// membersCPU is the CPU time of all members while the agents started, elected and initialized.
	membersCPU time.Duration
	// idlePackets and idleBytes are those of an idle cluster, for a second.
	idlePackets, idleBytes float64
	idleCPU, idleMemberCPU time.Duration
}

// measureIdle measures the cost of an idle cluster.
func (f *cluster) measureIdle(ctx context.Context, c *simulatedMembers, all *gateCost) error {
	master := f.waitReady(ctx)
	from, err := readNode(master)
	if err != nil {
		return err
	}
	crowdFrom, _ := c.processor()
	pause(ctx, restWindow)
	to, err := readNode(master)
	if err != nil {
		return err
	}
	crowdTo, err := c.processor()
	seconds := (to.at - from.at).Seconds()
	all.idlePackets, all.idleBytes = (to.packets-from.packets)/seconds, (to.bytes-from.bytes)/seconds
	all.idleCPU = time.Duration(float64(to.processor-from.processor) / seconds)
	all.idleMemberCPU = time.Duration(float64(crowdTo-crowdFrom) / seconds / float64(max(1, all.members)))

	return err
}

// processor returns the CPU time of the members, or 0 without members.
func (s *simulatedMembers) processor() (time.Duration, error) {
	if s.pid == 0 {
		return 0, nil
	}

	return processorOf(s.pid)
}

// runAllInits runs init on all agents' nodes at the same time, with a new master.
func (f *cluster) runAllInits(ctx context.Context, c *simulatedMembers, all *gateCost) error {
	for _, node := range f.Nodes() {
		f.system.stopDaemon(f.t, node)
	}
	since := time.Now()
	var meters []*meter
	for _, node := range f.Nodes() {
		meters = append(meters, newMeter(ctx, node))
	}
	crowdFrom, _ := c.processor()
	f.runOnAll(ctx, "systemctl", "start", "--no-block", agentUnit)
	master := f.waitReady(ctx)
	crowdTo, err := c.processor()
	for _, one := range meters {
		one.stop()
	}
	if err != nil {
		return err
	}
	view, err := master.View(ctx)
	if err != nil {
		return err
	}
	reached := f.reached(master, since)
	if len(reached) < scaleLevels {
		return fmt.Errorf("the journal of the master %s has %d levels: %v", master.Name, len(reached), reached)
	}
	all.membersCPU += crowdTo - crowdFrom
	for _, one := range meters {
		if one.node == master {
			all.meter(one, reached)
		} else {
			f.follower(one.node, since, reached, all)
		}
	}
	c.levels(view.Term, reached, all)

	return nil
}

// reached returns the time at which a node has reached each level with units, by its journal.
func (f *cluster) reached(node *lab.Node, since time.Time) map[int]time.Duration {
	all := map[int]time.Duration{}
	wall := time.Now().Add(-now())
	text := node.Run(f.t, "journalctl", "--unit="+agentUnit, "--output=json", fmt.Sprintf("--since=@%d", since.Unix()))
	for line := range strings.Lines(text) {
		var entry struct {
			Message string `json:"MESSAGE"`
			Sent    int64  `json:"_SOURCE_REALTIME_TIMESTAMP,string"`
		}
		if json.Unmarshal([]byte(line), &entry) != nil || time.UnixMicro(entry.Sent).Before(since) ||
			!strings.Contains(entry.Message, "level reached") || !strings.Contains(entry.Message, "sequence=init") {
			continue
		}
		_, rest, _ := strings.Cut(entry.Message, "level=")
		level, err := strconv.Atoi(strings.Fields(rest + " ")[0])
		if err == nil && level < scaleLevels {
			all[level] = time.UnixMicro(entry.Sent).Sub(wall)
		}
	}

	return all
}

// meter adds what the master's node sent from each level to the next one.
func (g *gateCost) meter(m *meter, reached map[int]time.Duration) {
	from, to := m.before(reached[0]), m.before(reached[scaleLevels-1])
	g.levels += scaleLevels - 1
	g.packets, g.bytes = g.packets+to.packets-from.packets, g.bytes+to.bytes-from.bytes
	g.processor += to.processor - from.processor
	g.taken += to.at - from.at
}

// follower adds how long the gates of a node delayed it although both it and the master had reached the
// level, until systemd started the next one.
func (f *cluster) follower(node *lab.Node, since time.Time, master map[int]time.Duration, all *gateCost) {
	own := f.reached(node, since)
	for level := range scaleLevels - 1 {
		text := node.Run(f.t, "systemctl", "show", "--value", "-p", "InactiveExitTimestampMonotonic", stepUnit(level+1))
		micros, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
		open := max(master[level], own[level])
		if begun := time.Duration(micros) * time.Microsecond; err == nil && own[level] != 0 && begun >= open {
			all.begun = append(all.begun, begun-open)
		}
	}
}

// levels adds the time at which each member knew each level of the master in that term.
func (s *simulatedMembers) levels(term uint64, reached map[int]time.Duration, all *gateCost) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for level, from := range reached {
		first := map[string]time.Duration{}
		for _, one := range s.news {
			if _, known := first[one.member]; !known && one.term == term && (one.started && one.reached >= level || one.complete) {
				first[one.member] = one.at
			}
		}
		for _, at := range first {
			all.known = append(all.known, max(0, at-from))
		}
		all.missed += all.members - len(first)
	}
	s.news = nil
}

func (g *gateCost) column() []string {
	each := float64(max(1, g.levels))
	processor := g.processor - time.Duration(float64(g.idleCPU)*g.taken.Seconds())
	members := []string{"-", "-", "-"}
	if g.members > 0 {
		members = []string{
			milliseconds(quantile(g.known, 50)) + ", " + milliseconds(quantile(g.known, 100)), strconv.Itoa(g.missed),
			fmt.Sprintf("%.2g, %.2g", inMilliseconds(g.membersCPU)/float64(g.members*scaleInits), 100*g.idleMemberCPU.Seconds()),
		}
	}

	return []string{
		members[0], members[1],
		milliseconds(quantile(g.begun, 50)) + ", " + milliseconds(quantile(g.begun, 100)),
		fmt.Sprintf("%.0f, %.1f; %.0f", g.packets/each, g.bytes/each/1000, inMilliseconds(g.taken)/each),
		fmt.Sprintf("%.0f, %.1f", g.idlePackets, g.idleBytes/1000),
		fmt.Sprintf("%.2g; %.2g", inMilliseconds(processor)/each, 100*g.idleCPU.Seconds()),
		members[2],
	}
}
