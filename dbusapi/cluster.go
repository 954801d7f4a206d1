package dbusapi

import (
	"context"
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// keyRow is one element of the reply to Keys.
type keyRow struct {
	Key            string
	Primary        bool
	Nodes, Missing []string
}

// keyNameLength is the length of a key's name, see levels.KeyView.
const keyNameLength = 12

func (s *Server) prepareKeys(c *call) (preparedCall, error) {
	request, err := parseKeys(c.body)
	if err != nil {
		return preparedCall{}, fmt.Errorf("keys: %w", err)
	}

	return preparedCall{
		details: map[string]string{"operation": request.Verb.String(), "key": request.Key},
		run: func(ctx context.Context) ([]any, error) {
			request.By = callerText(ctx)
			keys, err := s.backend.Keys(ctx, request)
			return result(lists.Map(keys, func(key levels.KeyView) keyRow {
				return keyRow{key.Key, key.Primary, lists.Convert[string](key.Nodes), lists.Convert[string](key.Missing)}
			}), err)
		},
	}, nil
}

// parseKeys reads the arguments of Keys. method.check has checked their types.
func parseKeys(body []any) (levels.KeyRequest, error) {
	var request levels.KeyRequest
	name := body[0].(string)
	key := body[1].(string)
	verb, err := levels.ParseKeyVerb(name)
	switch {
	case err != nil:
		return request, fmt.Errorf("verb %s: %w", quote(name), err)
	case verb == levels.KeysRemove && !isKeyName(key):
		return request, fmt.Errorf("remove: %w: %s is not the name of a key, want %d hexadecimal digits",
			levels.ErrInvalid, quote(key), keyNameLength)
	case verb != levels.KeysRemove && key != "":
		return request, fmt.Errorf("%s: %w: key %s, only remove takes one", verb, levels.ErrInvalid, quote(key))
	}

	return levels.KeyRequest{Verb: verb, Key: key}, nil
}

func isKeyName(text string) bool {
	return len(text) == keyNameLength && strings.Trim(text, "0123456789abcdef") == ""
}

// prepareVoter returns the preparation of ResetVoter or ForgetCluster.
func prepareVoter(operation string, do func(ctx context.Context, by string) error) preparer {
	return prepareSimple(operation, func(ctx context.Context) error { return do(ctx, callerText(ctx)) })
}

// Options of Failover.
const (
	optionAcceptLoss = "accept-data-loss"
	optionLastResort = "last-resort"
	optionForce      = "force"
)

func (s *Server) prepareFailover(c *call) (preparedCall, error) {
	fenced := c.body[0].(string)
	known := []option{{"reason", "s"}, {optionAcceptLoss, "b"}, {optionForce, "b"}, {optionLastResort, "b"}}
	values, reason, err := decodeRequest(c.body[2], known)
	if err != nil {
		return preparedCall{}, fmt.Errorf("failover: %w", err)
	}
	request := levels.FailoverRequest{
		Fenced: levels.NodeID(fenced), Reason: reason, AcceptsDataLoss: values[optionAcceptLoss] == true,
		Force: values[optionForce] == true, IsLastResort: values[optionLastResort] == true,
	}
	if request.IsLastResort && fenced != "" {
		return preparedCall{}, fmt.Errorf("failover: %w: the last resort stands for all unreachable nodes, so name none", levels.ErrInvalid)
	}
	now, err := s.status()
	if err != nil {
		return preparedCall{}, err
	}
	for name := range strings.SplitSeq(fenced, ",") {
		isNamed := func(n *levels.NodeView) bool { return string(n.Node) == strings.TrimSpace(name) }
		isHolder := now.Holder != nil && name != "" && string(now.Holder.Node) == strings.TrimSpace(name) // which may have been removed
		isKnown := lists.FindPointer(now.Nodes, isNamed) != nil || isHolder || name != "" && name == string(now.TakenOverBy)
		if !isKnown && !request.IsLastResort && (fenced != "" || !request.AcceptsDataLoss) {
			return preparedCall{}, fmt.Errorf("failover: %w: %s", levels.ErrNoSuchNode, quote(name))
		}
	}

	return preparedCall{
		details: map[string]string{"operation": "failover", "node": fenced},
		run: func(ctx context.Context) ([]any, error) {
			request.By = callerText(ctx)

			return nil, s.backend.Failover(ctx, request)
		},
	}, nil
}
