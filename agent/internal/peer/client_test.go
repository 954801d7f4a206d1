package peer

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

func TestMethodWithoutAccessIsRefusedToOthers(t *testing.T) {
	t.Parallel()
	var c *Client
	cfg := &config.Config{Levels: machine.Config{Node: "n1"}}
	c = New(Options{
		Config: func() *config.Config { return cfg },
		Call: func(ctx context.Context, node levels.NodeID, data []byte) ([]byte, error) {
			return c.Answer(ctx, port.PeerRequest{From: "n1", Outside: node == "outside", Data: data}), nil
		},
	})
	echo := func(_ context.Context, _ levels.NodeID, text string) (string, error) { return text, nil }
	for i, one := range []struct {
		access Access
		nodes  int
		want   string
	}{
		{Access{}, 2, "n1"},
		{Needs(config.RemotePause), 2, "n1"},
		{Members(), 2, "n1 n2"},
		{KeyHolders(), 2, "n1 n2 outside"},
		{KeyHolders(), 1, "n1 n2"},
		{FormerMembers(), 1, "n1 n2 outside"},
	} {
		cfg.Nodes = make([]config.Node, one.nodes)
		var answered []string
		method := Register(c, Spec{Name: strconv.Itoa(i), Access: one.access, Timeout: time.Minute}, echo)
		for _, result := range method.All(t.Context(), []levels.NodeID{"n1", "n2", "outside"}, "hello") {
			if result.Answer == "hello" {
				answered = append(answered, string(result.Node))
			} else if !errors.Is(result.Err, levels.ErrRefused) {
				t.Errorf("case %d: %+v, want a refusal", i, result)
			}
		}
		if got := strings.Join(answered, " "); got != one.want {
			t.Errorf("case %d: %q have answered, want %q", i, got, one.want)
		}
	}
}
