package cli

import (
	"context"
	"maps"
	"time"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
)

// Event is a signal of the agent. AgentLost and AgentFound are generated locally when the
// connection changes.
type Event struct {
	Name string `json:"event"`
	// At is the time of arrival, in RFC 3339.
	At string `json:"at"`
	// Fields holds the arguments of the signal by name.
	Fields map[string]any `json:"fields,omitempty"`
}

// The names of the events that the client makes itself.
const (
	EventAgentLost  = "AgentLost"
	EventAgentFound = "AgentFound"
)

// Events subscribes to the signals; the channel is closed when the bus connection is lost or ctx ends. It omits property
// changes, because the status contains the same data. The exception is the level that another node has reached, for which
// there is no signal.
func (c *Agent) Events(ctx context.Context) (<-chan Event, error) {
	source, err := c.Client.Events(ctx)
	if err != nil {
		return nil, err
	}
	events := make(chan Event) // closed by the goroutine when the source is
	go func() {
		defer close(events)
		for happened := range source {
			converted := newEvent(happened)
			if happened.Name == dbusapi.EventPropertiesChanged {
				var counts bool
				if converted, counts = c.remoteLevelEvent(ctx, happened); !counts {
					continue
				}
			}
			if !async.Send(ctx.Done(), events, converted) {
				return
			}
		}
	}()

	return events, nil
}

// Changes reports that at least one event has happened since the last read.
func (c *Agent) Changes(ctx context.Context) (<-chan struct{}, error) {
	source, err := c.Client.Events(ctx)
	if err != nil {
		return nil, err
	}
	changes := make(chan struct{}, 1) // closed by the goroutine when the source is
	go func() {
		defer close(changes)
		for range source {
			async.Wake(changes)
		}
	}()

	return changes, nil
}

// remoteLevelEvent converts a property change to an event if another node has reached a level of
// init. Otherwise, or without a status, it returns false.
func (c *Agent) remoteLevelEvent(ctx context.Context, happened dbusapi.Event) (Event, bool) {
	if _, reached := reachedLevelOf(happened); !reached {
		return Event{}, false
	}
	status, err := c.Status(ctx)
	if err != nil {
		return Event{}, false
	}

	return levelReached(happened, status.Nodes)
}

// reachedLevelOf returns the reached level in a property change of a node.
func reachedLevelOf(happened dbusapi.Event) (level string, reached bool) {
	changed, _ := happened.Fields["changed"].(map[string]any)
	level, _ = changed["ReachedLevel"].(string)

	return level, level != "" && happened.Fields["interface"] == dbusapi.NodeInterface
}

// levelReached creates the event for a property change of another node.
func levelReached(happened dbusapi.Event, nodes []levels.NodeView) (Event, bool) {
	level, reached := reachedLevelOf(happened)
	for _, node := range nodes {
		if reached && !node.Self && happened.Fields["path"] == string(dbusapi.NodePath(node.Node)) {
			return newEvent(dbusapi.Event{Name: "LevelReached", Fields: map[string]any{
				"node": string(node.Node), "sequence": levels.Init.String(), "level": level,
			}}), true
		}
	}

	return Event{}, false
}

// newEvent adds the time, converts levels to text as in the status, and unpacks the info dictionary
// of the signal.
func newEvent(happened dbusapi.Event) Event {
	fields := make(map[string]any, len(happened.Fields))
	for name, value := range happened.Fields {
		number, isNumber := value.(int32)
		info, isInfo := value.(map[string]any)
		switch {
		case isNumber && (name == "level" || name == "last_level"):
			fields[name] = levels.Level(number).String()
		case isInfo && name == "info":
			maps.Copy(fields, info)
		default:
			fields[name] = value
		}
	}

	return Event{Name: happened.Name, At: time.Now().Format(time.RFC3339Nano), Fields: fields}
}
