package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"time"

	"golang.org/x/term"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// connection is a dbusapi.Client that decodes the agent's documents and events. It is safe for concurrent use.
type connection struct{ *dbusapi.Client }

// record is a run in the history with its calendar times.
type record struct {
	levels.RunRecord

	// Incarnation identifies the boot of the run.
	Incarnation string `json:"incarnation,omitempty"`
	StartedAt   string `json:"started_at,omitempty"`
	EndedAt     string `json:"ended_at,omitempty"`
	// Shortened means that the history had no room for the levels.
	Shortened bool `json:"shortened,omitempty"`
}

// event is a signal of the agent. AgentLost and AgentFound are generated locally when the
// connection changes.
type event struct {
	Name string `json:"event"`
	// At is the time of arrival, in RFC 3339.
	At string `json:"at"`
	// Fields holds the arguments of the signal by name.
	Fields map[string]any `json:"fields,omitempty"`
}

const (
	eventAgentLost  = "AgentLost"
	eventAgentFound = "AgentFound"
)

func dial(ctx context.Context, address string) (*connection, error) {
	defer cli.BeginWait(ctx, "the message bus").End()
	client, err := dbusapi.Connect(ctx, dbusapi.ClientOptions{
		Address: address, Observer: callWaits{},
		// On a terminal, polkit can ask for a password.
		Interactive: term.IsTerminal(int(os.Stdin.Fd())),
	})
	if err != nil {
		return nil, err
	}

	return &connection{client}, nil
}

func (c *connection) Status(ctx context.Context) (*levels.Status, error) {
	return decodeStatus(c.StatusText(ctx))
}

// NodeStatus returns the status of another node, as its own agent reports it.
func (c *connection) NodeStatus(ctx context.Context, node string) (*levels.Status, error) {
	return decodeStatus(c.NodeStatusText(ctx, levels.NodeID(node)))
}

func decodeStatus(text string, err error) (*levels.Status, error) {
	if err != nil {
		return nil, err
	}
	var document levels.StatusDocument
	if err := json.Unmarshal([]byte(text), &document); err != nil {
		return nil, fmt.Errorf("read the status: %w; cssc and the agent may have different versions: cssc version", err)
	}
	status := document.Merged()
	diagnose.Complete(status)

	return status, nil
}

// NodeHistory returns the newest records of a node first; "" is this node, and limit 0 means all. Another node sends as
// many as fit into one response. The request is repeated while the agent is busy with too many of them.
func (c *connection) NodeHistory(ctx context.Context, node string, limit int) ([]record, error) {
	if node == "" {
		return decodeRecords(c.History(ctx, limit))
	}
	const maxTries = 10
	for try := 1; ; try++ {
		texts, err := c.Client.NodeHistory(ctx, levels.NodeID(node), limit)
		if try == maxTries || !errors.Is(err, levels.ErrBusy) || !cli.Sleep(ctx, callTimeout/50) {
			return decodeRecords(texts, err)
		}
	}
}

func decodeRecords(texts []string, err error) ([]record, error) {
	if err != nil {
		return nil, err
	}
	records := make([]record, len(texts))
	for i, text := range texts {
		if err := json.Unmarshal([]byte(text), &records[i]); err != nil {
			return nil, fmt.Errorf("read the history: %w; cssc and the agent may have different versions: cssc version", err)
		}
	}

	return records, nil
}

// Events subscribes to the signals; the channel is closed when the bus connection is lost or ctx ends. It omits property
// changes, because the status contains the same data. The exception is the level that another node has reached, for which
// there is no signal.
func (c *connection) Events(ctx context.Context) (<-chan event, error) {
	source, err := c.Client.Events(ctx)
	if err != nil {
		return nil, err
	}
	events := make(chan event) // closed by the goroutine when the source is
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
			select {
			case events <- converted:
			case <-ctx.Done():
				return
			}
		}
	}()

	return events, nil
}

// Changes reports that at least one event has happened since the last read.
func (c *connection) Changes(ctx context.Context) (<-chan struct{}, error) {
	source, err := c.Client.Events(ctx)
	if err != nil {
		return nil, err
	}
	changes := make(chan struct{}, 1) // closed by the goroutine when the source is
	go func() {
		defer close(changes)
		for range source {
			select {
			case changes <- struct{}{}:
			default:
			}
		}
	}()

	return changes, nil
}

// remoteLevelEvent converts a property change to an event if another node has reached a level of
// init. Otherwise, or without a status, it returns false.
func (c *connection) remoteLevelEvent(ctx context.Context, happened dbusapi.Event) (event, bool) {
	if _, reached := reachedLevelOf(happened); !reached {
		return event{}, false
	}
	status, err := c.Status(ctx)
	if err != nil {
		return event{}, false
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
func levelReached(happened dbusapi.Event, nodes []levels.NodeView) (event, bool) {
	level, reached := reachedLevelOf(happened)
	for _, node := range nodes {
		if reached && !node.Self && happened.Fields["path"] == string(dbusapi.NodePath(node.Node)) {
			return newEvent(dbusapi.Event{Name: "LevelReached", Fields: map[string]any{
				"node": string(node.Node), "sequence": levels.Init.String(), "level": level,
			}}), true
		}
	}

	return event{}, false
}

// newEvent adds the time, converts levels to text as in the status, and unpacks the info dictionary
// of the signal.
func newEvent(happened dbusapi.Event) event {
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

	return event{Name: happened.Name, At: time.Now().Format(time.RFC3339Nano), Fields: fields}
}
