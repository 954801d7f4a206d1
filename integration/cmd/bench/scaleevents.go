package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

// eventLimit bounds the wait for an event. In a large cluster, suspicion of a member lasts long.
const eventLimit = 90 * time.Second

// clusterEvent is an event that all buses must report and all members must see.
type clusterEvent struct {
	// event is the signal that the buses report of node, with the fields.
	event, node string
	fields      []string
	// words are the states of the node that members may see, or none if only the buses count.
	words []string
	// member is true if it concerns a member and starts with the command.
	member bool
	make   func()
}

func eventNames() []string {
	return []string{"a spare is locked", "it is unlocked", "switchover", "a member leaves", "a member is killed"}
}

// happenings returns the events in the order of eventNames.
func (f *cluster) happenings(ctx context.Context, c *simulatedMembers, members int) ([]clusterEvent, error) {
	master := f.waitReady(ctx)
	view, err := master.View(ctx)
	if err != nil {
		return nil, err
	}
	vice, spare := f.node(view.Vice), master
	for _, node := range f.Nodes() {
		if node != master && node != vice {
			spare = node
		}
	}
	order := func(word string, member int) func() {
		return func() { _, _ = fmt.Fprintf(c.orders, "%s %d\n", word, member) }
	}
	all := []clusterEvent{
		{
			event: "NodeDisqualified", node: spare.Name, words: []string{"offline"},
			make: func() { spare.Run(f.t, "cssc", "lock", "--yes") },
		},
		{
			event: "NodeQualified", node: spare.Name, words: []string{"spare", "vice"},
			make: func() { spare.Run(f.t, "cssc", "unlock") },
		},
		{
			event: "RoleChanged", node: vice.Name, fields: []string{"role", "master"}, words: []string{masterKnown},
			make: func() { master.Run(f.t, "cssc", "switchover", "--to", vice.Name, "--yes") },
		},
	}
	if members > 1 {
		all = append(all,
			clusterEvent{event: "NodeLeft", node: memberName(members - 1), words: []string{"left"}, member: true, make: order("leave", members-1)},
			clusterEvent{
				event: "NodeFailed", node: memberName(members - 2), words: []string{"failed", "left"}, member: true, make: order("kill", members-2),
			},
		)
	}

	return all, nil
}

// masterKnown is the state of a member that knows the master.
const masterKnown = "leads"

// causeAll causes every event and returns a figure for each.
func (f *cluster) causeAll(ctx context.Context, c *simulatedMembers, members int) (figures []string, err error) {
	for _, node := range f.Nodes() {
		node.Background(f.t, "/bin/sh", "-c", "exec cssc events --follow --json --limit 1 >/lab/events."+node.Name)
	}
	_, _ = fmt.Fprintln(c.orders, "watch")
	all, err := f.happenings(ctx, c, members)
	if err != nil {
		return nil, err
	}
	witnesses := members
	for _, one := range all {
		f.waitReady(ctx)
		pause(ctx, 5*time.Second) // until gossip is idle
		if one.member {
			witnesses--
		}
		figure, err := f.causeEvent(ctx, c, one, witnesses)
		if err != nil {
			return nil, err
		}
		figures = append(figures, figure)
	}
	for len(figures) < len(eventNames()) {
		figures = append(figures, "-")
	}

	return figures, nil
}

// causeEvent causes one event and waits until all have received it, or for eventLimit.
func (f *cluster) causeEvent(ctx context.Context, c *simulatedMembers, what clusterEvent, witnesses int) (string, error) {
	begin := now()
	what.make()
	var reported []time.Duration
	var seen map[string]time.Duration
	err := lab.Await(ctx, eventLimit, func() error {
		reported = nil
		for _, node := range f.Nodes() {
			if at := f.signaledAt(node, what, begin); at != 0 {
				reported = append(reported, at)
			}
		}
		seen = c.seenTimes(what, begin)
		if len(reported) < len(f.Nodes()) || len(seen) < witnesses {
			return fmt.Errorf("%s of %s: reported on %d buses, seen by %d of %d members", what.event, what.node, len(reported), len(seen), witnesses)
		}

		return nil
	})
	if len(reported) < len(f.Nodes()) {
		return "", err
	}
	from := begin
	if !what.member {
		from = slices.Min(reported)
	}
	figure := milliseconds(slices.Max(reported) - from)
	if witnesses > 0 {
		var taken []time.Duration
		for _, at := range seen {
			taken = append(taken, max(0, at-from))
		}
		figure += fmt.Sprintf("; %d of %d; %s, %s", len(seen), witnesses, milliseconds(quantile(taken, 50)), milliseconds(quantile(taken, 100)))
	}
	fmt.Fprintf(os.Stderr, "%s of %s: %s\n", what.event, what.node, figure)

	return figure, nil
}

// signaledAt returns the time at which the node's bus reported the event, or 0.
func (f *cluster) signaledAt(node *lab.Node, what clusterEvent, since time.Duration) time.Duration {
	text, err := os.ReadFile(filepath.Join(f.Shared(), "events."+node.Name))
	if err != nil {
		return 0
	}
	wall := time.Now().Add(-now())
	for line := range strings.Lines(string(text)) {
		var one struct {
			Event  string
			At     time.Time
			Fields map[string]any
		}
		if json.Unmarshal([]byte(line), &one) != nil || one.Event != what.event || fmt.Sprint(one.Fields["node"]) != what.node {
			continue
		}
		if len(what.fields) == 2 && fmt.Sprint(one.Fields[what.fields[0]]) != what.fields[1] {
			continue
		}
		if at := one.At.Sub(wall); at >= since {
			return at
		}
	}

	return 0
}

// seenTimes returns the time at which each member first saw the event.
func (s *simulatedMembers) seenTimes(what clusterEvent, since time.Duration) map[string]time.Duration {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	seen := map[string]time.Duration{}
	for _, one := range s.states {
		if _, known := seen[one.member]; known || one.at < since {
			continue
		}
		if one.node == what.node && slices.Contains(what.words, one.word) {
			seen[one.member] = one.at
		}
	}

	return seen
}
