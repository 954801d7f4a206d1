package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"golang.org/x/term"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

// Agent is a dbusapi.Client that decodes the agent's documents and events. It is safe for concurrent use.
type Agent struct{ *dbusapi.Client }

// Record is a run in the history with its calendar times.
type Record struct {
	levels.RunRecord

	// Incarnation identifies the boot of the run.
	Incarnation string `json:"incarnation,omitempty"`
	StartedAt   string `json:"started_at,omitempty"`
	EndedAt     string `json:"ended_at,omitempty"`
	// Shortened means that the history had no room for the levels.
	Shortened bool `json:"shortened,omitempty"`
}

func dial(ctx context.Context, address, group string) (*Agent, error) {
	defer BeginWait(ctx, "the message bus").End()
	client, err := dbusapi.Connect(ctx, dbusapi.ClientOptions{
		Address: address, Group: GroupName(group), Observer: callWaits{},
		// On a terminal, polkit can ask for a password.
		Interactive: term.IsTerminal(int(os.Stdin.Fd())),
	})
	if err != nil {
		return nil, err
	}

	return &Agent{client}, nil
}

// Status returns the status of this node.
func (c *Agent) Status(ctx context.Context) (*levels.Status, error) {
	return decodeStatus(c.StatusText(ctx))
}

// NodeStatus returns the status of another node, as its own agent reports it.
func (c *Agent) NodeStatus(ctx context.Context, node string) (*levels.Status, error) {
	return decodeStatus(c.NodeStatusText(ctx, levels.NodeID(node)))
}

func decodeStatus(text string, err error) (*levels.Status, error) {
	documents, err := decodeAll[levels.StatusDocument]("the status", []string{text}, err)
	if err != nil {
		return nil, err
	}

	return documents[0].Merged(), nil
}

// NodeHistory returns the newest records of a node first; "" is this node, and limit 0 means all. Another node sends as
// many as fit into one response. The request is repeated while the agent is busy with too many of them.
func (c *Agent) NodeHistory(ctx context.Context, node string, limit int) ([]Record, error) {
	const patience = 3 * time.Second
	var texts []string
	err := WhileBusy(ctx, "", patience, func() (err error) {
		if node == "" {
			texts, err = c.History(ctx, limit)
		} else {
			texts, err = c.Client.NodeHistory(ctx, levels.NodeID(node), limit)
		}

		return err
	})

	return decodeAll[Record]("the history", texts, err)
}

// decodeAll decodes the JSON documents of an answer. what names them in an error.
func decodeAll[T any](what string, texts []string, err error) ([]T, error) {
	if err != nil {
		return nil, err
	}
	decoded := make([]T, len(texts))
	for i, text := range texts {
		if err := json.Unmarshal([]byte(text), &decoded[i]); err != nil {
			return nil, fmt.Errorf("read %s: %w; cssc and the agent may have different versions: cssc version", what, err)
		}
	}

	return decoded, nil
}

// NodeTimeout limits a request to another node whose answer is optional.
const NodeTimeout = 3 * time.Second

// AgreedEntry returns the agreed text. Before there is one, the agent returns the text that it has loaded, which may be empty.
func AgreedEntry(ctx context.Context, agent *Agent) (levels.ConfigEntry, error) {
	history, err := agent.ConfigHistory(ctx)
	if err != nil || len(history.Entries) == 0 {
		return levels.ConfigEntry{}, err
	}

	return history.Entries[0], nil
}

// FenceHistory returns the newest attempts of a node first; "" is this node.
func (c *Agent) FenceHistory(ctx context.Context, node string, limit int) ([]levels.FenceAttempt, error) {
	texts, err := c.Client.FenceHistory(ctx, levels.NodeID(node), limit)

	return decodeAll[levels.FenceAttempt]("the history of fencing", texts, err)
}

// History returns the newest records of a node; "" is this node.
func (a *App) History(ctx context.Context, node string, limit int) ([]Record, error) {
	return Ask(ctx, a, CallTimeout, func(ctx context.Context, agent *Agent) ([]Record, error) {
		return agent.NodeHistory(ctx, node, limit)
	})
}

// RecentRuns is the number of runs that a command reads if it needs only the last few.
const RecentRuns = 20

// Keys sends a key request to the agent, which contacts every node.
func (a *App) Keys(ctx context.Context, request levels.KeyRequest) ([]levels.KeyView, error) {
	return Ask(ctx, a, KeysTimeout, func(ctx context.Context, agent *Agent) ([]levels.KeyView, error) {
		return agent.Keys(ctx, request)
	})
}

// ListKeys asks every node for its keys.
func (a *App) ListKeys(ctx context.Context) ([]levels.KeyView, error) {
	return a.Keys(ctx, levels.KeyRequest{Verb: levels.KeysList})
}

// HistoryTimeout limits the requests to all nodes together.
const HistoryTimeout = time.Minute

// Begin returns the start time; zero if the record has none.
func (r Record) Begin() time.Time {
	stamp, _ := time.Parse(time.RFC3339Nano, r.StartedAt)

	return stamp
}
