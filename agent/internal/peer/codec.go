package peer

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/wire/peerwire"
	"github.com/cssc-ha/cssc/levels"
)

// errorKind maps an error to its name in a peerwire.Refusal.
type errorKind struct {
	kind     string
	sentinel error
}

func errorKinds() []errorKind {
	return []errorKind{
		{"invalid", levels.ErrInvalid},
		{"operation-in-progress", levels.ErrOperationInProgress},
		{"refused", levels.ErrRefused},
		{"not-held", levels.ErrNotHeld},
		{"no-such-node", levels.ErrNoSuchNode},
		{"unreachable", levels.ErrUnreachable},
		{"unknown-outcome", levels.ErrUnknownOutcome},
		{peerwire.KindTryAgain, levels.ErrTryAgain},
		{"busy", levels.ErrBusy},
		{"pending", errPending},
		{peerwire.KindTryAgain, context.DeadlineExceeded},
		{peerwire.KindTryAgain, levels.ErrAgentStops},
	}
}

func encodeError(err error) *peerwire.Refusal {
	for _, row := range errorKinds() {
		if errors.Is(err, row.sentinel) {
			obstacles := levels.ObstaclesOf(err)

			return &peerwire.Refusal{Kind: row.kind, Text: err.Error(), Obstacles: lists.Head(obstacles, maxObstacles)}
		}
	}

	return &peerwire.Refusal{Kind: "failed", Text: err.Error()}
}

// nodeError is an error that another node has returned.
type nodeError struct {
	node     levels.NodeID
	text     string
	sentinel error
}

// Error returns the node and its text.
func (e *nodeError) Error() string { return fmt.Sprintf("%s: %s", e.node, e.text) }

// Unwrap returns the sentinel error, or nil if there is none for it.
func (e *nodeError) Unwrap() error { return e.sentinel }

func decodeError(node levels.NodeID, r *peerwire.Refusal) error {
	row, _ := lists.Find(errorKinds(), func(row errorKind) bool { return row.kind == r.Kind })
	failure := &nodeError{node: node, text: Clean(r.Text), sentinel: row.sentinel}
	if slices.ContainsFunc(r.Obstacles, func(p levels.Problem) bool { return p.Kind == levels.ProblemUnknownRequest }) {
		failure.text += "; upgrade cssc there"
	}
	if len(r.Obstacles) > 0 && errors.Is(failure.sentinel, levels.ErrRefused) {
		failure.sentinel = &levels.RefusalError{Reason: failure.text, Obstacles: CleanProblems(r.Obstacles)}
	}

	return failure
}

func encodeRequest(ctx context.Context, spec Spec, body any) ([]byte, error) {
	inner, err := json.Marshal(body)
	if err != nil {
		return nil, fmt.Errorf("encode the request %s: %w", spec.Name, err)
	}
	request := peerwire.Request{Version: peerwire.Version, Ask: spec.Name, Body: inner}
	if spec.IsJob {
		request.Job = rand.Text()
	}
	if who := requesterOf(ctx); who.node == "" {
		request.By = who.user
	}

	return json.Marshal(request)
}

// DecodeResponse returns the body of a response, or the error of the node.
func DecodeResponse[A any](node levels.NodeID, data []byte) (A, error) {
	var outer peerwire.Response
	var body A
	err := json.Unmarshal(data, &outer)
	if err == nil && outer.Refusal != nil {
		return body, decodeError(node, outer.Refusal)
	}
	if err == nil {
		err = json.Unmarshal(outer.Body, &body)
	}

	return body, problems.Wrap(err, "read the answer of "+string(node))
}

// EncodeResponse returns the JSON form of a handler's result. A result that is too long becomes a refusal.
func EncodeResponse(body any, err error) []byte {
	outer := peerwire.Response{Version: peerwire.Version}
	if err == nil {
		outer.Body, err = json.Marshal(body)
	}
	if err == nil && len(outer.Body) > ResponseLimit {
		err = fmt.Errorf("%w: the answer has %d bytes, limit %d", levels.ErrRefused, len(outer.Body), ResponseLimit)
	}
	if err != nil {
		outer.Refusal = encodeError(err)
		outer.Body = nil
	}
	text, _ := json.Marshal(outer) // cannot fail: all fields are text

	return text
}

// IsAnswer reports whether an error is one that the other node has sent.
func IsAnswer(err error) bool {
	_, isAnswer := errors.AsType[*nodeError](err)

	return isAnswer
}

// Reason returns the text of an error, without the name of the node if that has sent it.
func Reason(err error) string {
	if answer, isAnswer := errors.AsType[*nodeError](err); isAnswer {
		return answer.text
	}

	return err.Error()
}
