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

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// connection implements agentPort with a dbusapi.Client. It is safe for concurrent use.
type connection struct{ *dbusapi.Client }

func dialAgent(ctx context.Context, address string) (agentPort, error) {
	c, err := dial(ctx, address)
	if err != nil {
		return nil, err // an interface with a nil pointer would not be nil
	}

	return c, nil
}

func dialService(ctx context.Context, address string) (servicePort, error) {
	c, err := dial(ctx, address)
	if err != nil {
		return nil, err
	}

	return service{c.Client}, nil
}

func dial(ctx context.Context, address string) (*connection, error) {
	client, err := dbusapi.Connect(ctx, dbusapi.ClientOptions{
		Address: address,
		// On a terminal, polkit can ask for a password.
		Interactive: term.IsTerminal(int(os.Stdin.Fd())),
	})
	if err != nil {
		return nil, err
	}

	return &connection{client}, nil
}

func (c *connection) Status(ctx context.Context) (*levels.Status, error) {
	text, err := c.StatusText(ctx)
	if err != nil {
		return nil, err
	}

	return readReport(text)
}

func (c *connection) NodeStatus(ctx context.Context, node string) (*levels.Status, error) {
	text, err := c.NodeStatusText(ctx, levels.NodeID(node))
	if err != nil {
		return nil, err
	}

	return readReport(text)
}

func readReport(text string) (*levels.Status, error) {
	status := &levels.Status{}
	if err := json.Unmarshal([]byte(text), status); err != nil {
		return nil, fmt.Errorf("read the status: %w; cssc and the agent may have different versions: cssc version", err)
	}
	diagnose.Complete(status)

	return status, nil
}

func (c *connection) History(ctx context.Context, limit int) ([]record, error) {
	texts, err := c.Client.History(ctx, limit)

	return readRecords(texts, err)
}

// NodeHistory repeats the request while the agent is busy with too many of them.
func (c *connection) NodeHistory(ctx context.Context, node string, limit int) ([]record, error) {
	if node == "" {
		return c.History(ctx, limit)
	}
	const tries = 10
	pause := time.NewTicker(callTimeout / 50)
	defer pause.Stop()
	for try := 1; ; try++ {
		texts, err := c.Client.NodeHistory(ctx, levels.NodeID(node), limit)
		if try == tries || !errors.Is(err, levels.ErrBusy) {
			return readRecords(texts, err)
		}
		select {
		case <-pause.C:
		case <-ctx.Done():
			return nil, err
		}
	}
}

func readRecords(texts []string, err error) ([]record, error) {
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

func wireRequest(r request) dbusapi.OperationRequest {
	return dbusapi.OperationRequest{
		Kind: r.Kind, Node: levels.NodeID(r.Node), Mode: r.Mode, To: levels.NodeID(r.To), Force: r.Force, Reason: r.Reason,
	}
}

func (c *connection) Plan(ctx context.Context, wanted request) ([]string, error) {
	return c.PlanOperation(ctx, wireRequest(wanted))
}

func (c *connection) Obstacles(ctx context.Context, wanted request) ([]levels.Problem, error) {
	return c.ListObstacles(ctx, wireRequest(wanted))
}

func (c *connection) Request(ctx context.Context, wanted request) (levels.OperationID, error) {
	return c.RequestOperation(ctx, wireRequest(wanted))
}

// Events omits property changes, because the status contains the same data. The exception is the
// level that another node has reached, for which there is no signal.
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

// service implements servicePort with a dbusapi.Client.
type service struct{ client *dbusapi.Client }

func (s service) Close() error { return s.client.Close() }

func (s service) Done(ctx context.Context, tag levels.Tag, cause error) error {
	return s.client.Done(ctx, tag, cause)
}

func (s service) Register(ctx context.Context, wanted registration, handle func(context.Context, invocation)) error {
	return s.client.Register(ctx, dbusapi.Registration{
		Component: wanted.Component, Sequence: wanted.Position.Sequence, Level: wanted.Position.Level,
		Cookie: wanted.Cookie, Timeout: wanted.Limit, OnFailure: wanted.OnFailure,
	}, func(ctx context.Context, called dbusapi.Invocation) {
		handle(ctx, invocation{
			Tag: called.Tag, Component: called.Component,
			Position: levels.Position{Sequence: called.Sequence, Level: called.Level},
			Noboot:   called.Noboot, Failover: called.Failover, Cookie: called.Cookie, Info: called.Info,
		})
	})
}
