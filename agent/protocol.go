package agent

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/clusterops"
)

// A peer request and its response are one JSON document each. A node refuses a request whose method or field it does not
// know, so that nodes of different versions can work together.

const (
	protocolVersion = 1
	// responseLimit is the maximum size of a response in bytes, below that of the network.
	responseLimit = 250 << 10
	// textLimit is the maximum size of a text of another node in bytes. A refusal can list many reasons.
	textLimit = 4 << 10
	// planLimit is the maximum number of lines of a plan of another node.
	planLimit = 512
	// maxObstacles is the maximum number of obstacles that a refusal carries beside its text.
	maxObstacles = 32
)

// clean makes a text of another node valid UTF-8 on one line, of at most textLimit bytes.
func clean(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}

		return r
	}, strings.ToValidUTF8(text[:min(len(text), textLimit)], " "))
}

// cleanProblems applies the limits of texts and plans to the problems of another node.
func cleanProblems(received []levels.Problem) []levels.Problem {
	list := slices.Clone(received[:min(len(received), planLimit)])
	for i := range list {
		p := &list[i]
		p.Kind, p.Severity = levels.ProblemKind(clean(string(p.Kind))), levels.Severity(clean(string(p.Severity)))
		p.Node, p.Unit, p.Text, p.Commands = levels.NodeID(clean(string(p.Node))), clean(p.Unit), clean(p.Text), cleanPlan(p.Commands)
	}

	return list
}

// requestEnvelope is the JSON form of a request.
type requestEnvelope struct {
	Version int             `json:"version"`
	Ask     string          `json:"ask"`
	Body    json.RawMessage `json:"body,omitempty"`
	// Job names work that may outlast this request, see peerjobs.go.
	Job string `json:"job,omitempty"`
	// By is the user of the sender who has caused the request. Earlier releases neither send nor read it.
	By string `json:"by,omitempty"`
}

// responseEnvelope is the JSON form of a response. It has a body or a refusal.
type responseEnvelope struct {
	Version int             `json:"version"`
	Refusal *errorEnvelope  `json:"refusal,omitempty"`
	Body    json.RawMessage `json:"body,omitempty"`
}

// errorEnvelope is the JSON form of an error.
type errorEnvelope struct {
	Kind string `json:"kind"`
	Text string `json:"text"`
	// Obstacles are those of a refusal. Earlier releases neither send nor read them.
	Obstacles []levels.Problem `json:"obstacles,omitempty"`
}

// The methods of peer requests. Each has a request type and a response type.
const (
	methodOperation      = "operation"
	methodOperationState = "operation-state"
	methodPermit         = "turn"
	methodPermitRelease  = "turn-over"
	methodIdle           = "idle"
	methodStatus         = "status"
	methodHistory        = "history"
	methodApply          = "apply"
	methodStage          = "stage-configuration"
	methodInstall        = "install-configuration"
	methodFile           = "configuration"
	methodCheck          = "check-configuration"
	methodRemove         = "remove-voters"
	methodRollout        = "rollout"
	methodAnnounce       = "newer-configuration"
	methodTakeover       = "takeover"
	methodInhibitors     = "inhibitors"
	methodProbe          = "probe-resources"
)

// operationRequest starts an operation, or with DryRun returns its steps.
type operationRequest struct {
	Kind   levels.OperationKind `json:"kind"`
	Mode   levels.Mode          `json:"mode,omitempty"`
	To     levels.NodeID        `json:"to,omitempty"`
	Force  bool                 `json:"force,omitempty"`
	Reason string               `json:"reason,omitempty"`
	// By is the user or program that requests it, without the node.
	By         string `json:"by"`
	KeepVoting bool   `json:"linger,omitempty"`
	DryRun     bool   `json:"dry_run,omitempty"`
	// Part means that it belongs to a cluster-wide operation that the sender coordinates.
	Part bool `json:"part,omitempty"`
	// Key identifies the request. A repetition with the same key starts no second operation.
	Key string `json:"key"`
}

type operationResponse struct {
	ID levels.OperationID `json:"id,omitempty"`
	// Incarnation is the boot in which the ID is valid.
	Incarnation string   `json:"incarnation"`
	Plan        []string `json:"plan,omitempty"`

	// before is what gossip showed of the node before the request. It is not sent.
	before levels.GossipState
}

// stateRequest asks for the state of an operation.
type stateRequest struct {
	ID          levels.OperationID `json:"id"`
	Incarnation string             `json:"incarnation"`
}

type stateResponse struct {
	// Known is false if the node has deleted the operation, or has booted since.
	Known     bool                 `json:"known"`
	Operation levels.OperationView `json:"operation"`
}

// permitRequest asks the master for an operation permit.
type permitRequest struct {
	Kind levels.OperationKind `json:"kind"`
	// By is the user or program that requested the operation.
	By string `json:"by"`
}

type permitResponse struct {
	Outcome clusterops.PermitStatus `json:"outcome"`
	Permit  clusterops.PermitID     `json:"turn"`
	// Text names the operation that has the permit.
	Text string `json:"text,omitempty"`
}

// releaseRequest reports to the master that a permit, or an operation without one, has ended.
type releaseRequest struct {
	Permit clusterops.PermitID `json:"turn"`
	Number levels.OperationID  `json:"number"`
}

type releaseResponse struct{}

// idleRequest asks for operations in progress, which a new master must know.
type idleRequest struct {
	// Term is that of the mastership.
	Term levels.Term `json:"term"`
}

type idleResponse struct {
	// Idle means that no operation is in progress.
	Idle bool `json:"idle"`
	// Number is the newest operation that has ended.
	Number levels.OperationID `json:"number,omitempty"`
}

type statusRequest struct{}

type statusResponse struct {
	// Status is the document of GetStatus.
	Status json.RawMessage `json:"status"`
}

type historyRequest struct {
	// Limit is the maximum number of runs; 0 means all that fit.
	Limit int `json:"limit"`
}

type historyResponse struct {
	// Records are the newest runs that fit, newest first.
	Records []json.RawMessage `json:"records"`
}

// errorKind maps an error to its name in an errorEnvelope.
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
		{"try-again", levels.ErrTryAgain},
		{"busy", levels.ErrBusy},
		{"pending", errPending},
		{"try-again", context.DeadlineExceeded},
		{"try-again", errStopped},
	}
}

func encodeError(err error) *errorEnvelope {
	for _, row := range errorKinds() {
		if errors.Is(err, row.sentinel) {
			obstacles := levels.ObstaclesOf(err)

			return &errorEnvelope{Kind: row.kind, Text: err.Error(), Obstacles: obstacles[:min(len(obstacles), maxObstacles)]}
		}
	}

	return &errorEnvelope{Kind: "failed", Text: err.Error()}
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

func decodeError(node levels.NodeID, r *errorEnvelope) error {
	failure := &nodeError{node: node, text: clean(r.Text)}
	for _, row := range errorKinds() {
		if row.kind == r.Kind {
			failure.sentinel = row.sentinel

			break
		}
	}
	if len(r.Obstacles) > 0 && errors.Is(failure.sentinel, levels.ErrRefused) {
		failure.sentinel = &levels.RefusalError{Reason: failure.text, Obstacles: cleanProblems(r.Obstacles)}
	}

	return failure
}

func encodeRequest(ctx context.Context, method string, body any) ([]byte, error) {
	return encodeJob(ctx, method, "", body)
}

func encodeJob(ctx context.Context, method, job string, body any) ([]byte, error) {
	inner, err := json.Marshal(body)
	if err != nil {
		return nil, fmt.Errorf("encode the request %s: %w", method, err)
	}
	request := requestEnvelope{Version: protocolVersion, Ask: method, Body: inner, Job: job}
	if who := requesterOf(ctx); who.node == "" {
		request.By = who.user
	}

	return json.Marshal(request)
}

// decodeResponse returns the body of a response, or the error of the node.
func decodeResponse[A any](node levels.NodeID, data []byte) (A, error) {
	var outer responseEnvelope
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

// encodeResponse returns the JSON form of a handler's result. A result that is too long becomes a refusal.
func encodeResponse(body any, err error) []byte {
	outer := responseEnvelope{Version: protocolVersion}
	if err == nil {
		outer.Body, err = json.Marshal(body)
	}
	if err == nil && len(outer.Body) > responseLimit {
		err = fmt.Errorf("%w: the answer has %d bytes, limit %d", levels.ErrRefused, len(outer.Body), responseLimit)
	}
	if err != nil {
		outer.Refusal, outer.Body = encodeError(err), nil
	}
	text, _ := json.Marshal(outer) // cannot fail: all fields are text

	return text
}

// handler handles the requests of one method. It may wait until ctx ends, which takes a few seconds.
type handler func(ctx context.Context, from levels.NodeID, body []byte) (any, error)

// typedHandler returns a handler that decodes the request for a function. An unknown field is an error, because it may
// change the meaning of the request.
func typedHandler[Q any](answer func(ctx context.Context, from levels.NodeID, request Q) (any, error)) handler {
	return func(ctx context.Context, from levels.NodeID, body []byte) (any, error) {
		var request Q
		decoder := json.NewDecoder(bytes.NewReader(body))
		decoder.DisallowUnknownFields()
		if err := decoder.Decode(&request); err != nil {
			return nil, fmt.Errorf("%w: the request is not understood: %s; do the nodes run different versions?", levels.ErrRefused, err.Error())
		}

		return answer(ctx, from, request)
	}
}
