// Package peer is the one way to send a request to another node and to answer one. A feature registers a method with its permission,
// its time limit and its handler, and gets a typed way to call it on any node, this one included.
//
// A request and its response are one JSON document each. A node refuses a request whose method or field it does not know, so that nodes
// of different versions can work together.
package peer

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
)

// Spec describes a method.
type Spec struct {
	// Name identifies it on the network.
	Name   string
	Access Access
	// Timeout limits a call on another node.
	Timeout time.Duration
	// IsJob replaces Timeout for work that grows with the configuration: the caller waits for as long as the node answers that it works.
	IsJob bool
	// SkipsAbsent spares the wait for a node that is known not to answer.
	SkipsAbsent bool
}

// Handler answers a request of a node. It runs outside the event loop, and may wait until ctx ends.
type Handler[Q, A any] func(ctx context.Context, from levels.NodeID, request Q) (A, error)

// Method calls a registered method. It is safe for concurrent use, and must not be used in the event loop.
type Method[Q, A any] struct {
	spec   Spec
	client *Client
	handle Handler[Q, A]
}

// Register makes this node answer a method. It must precede Serve.
func Register[Q, A any](c *Client, spec Spec, handle Handler[Q, A]) Method[Q, A] {
	if _, exists := c.methods[spec.Name]; exists {
		panic("peer: two methods are named " + spec.Name)
	}
	decode := func(ctx context.Context, from levels.NodeID, body []byte) (any, error) {
		var request Q
		decoder := json.NewDecoder(bytes.NewReader(body))
		decoder.DisallowUnknownFields() // such a field may change the meaning of the request
		if err := decoder.Decode(&request); err != nil {
			return nil, fmt.Errorf("%w: the request is not understood: %s; do the nodes run different versions?", levels.ErrRefused, err.Error())
		}

		return handle(ctx, from, request)
	}
	c.methods[spec.Name] = served{request: *new(Q), response: *new(A), access: spec.Access, handle: decode}

	return Method[Q, A]{spec: spec, client: c, handle: handle}
}

// Call returns the response of a node. Errors are those of the node and of port.Peers.Call. On this node it runs the handler, without
// the limits and the permission.
func (m Method[Q, A]) Call(ctx context.Context, node levels.NodeID, request Q) (none A, _ error) {
	options := &m.client.options
	if c := options.Config(); c != nil && node == c.Levels.Node {
		return m.handle(ctx, node, request)
	}
	if m.spec.SkipsAbsent {
		if err := options.CheckPresence(ctx, node); err != nil {
			return none, err
		}
	}
	data, err := encodeRequest(ctx, m.spec, request)
	if err != nil {
		return none, err
	}
	if m.spec.IsJob {
		return runJob[A](ctx, m.client, node, data)
	}
	ctx, cancel := context.WithTimeout(ctx, m.spec.Timeout)
	defer cancel()
	if data, err = options.Call(ctx, node, data); err != nil {
		return none, err
	}

	return DecodeResponse[A](node, data)
}

// Result is the outcome of a call on one node.
type Result[A any] struct {
	Node   levels.NodeID
	Answer A
	Err    error
}

// All calls the nodes at the same time, and returns the results in their order.
func (m Method[Q, A]) All(ctx context.Context, nodes []levels.NodeID, request Q) []Result[A] {
	return async.MapParallel(nodes, MaxConcurrentCalls, func(node levels.NodeID) Result[A] {
		answer, err := m.Call(ctx, node, request)

		return Result[A]{Node: node, Answer: answer, Err: err}
	})
}

// CallAt calls the node at an address, which need not list this one. The request is encrypted with the keys of a keyring file.
func (m Method[Q, A]) CallAt(ctx context.Context, keyring, address string, request Q) (none A, _ error) {
	options := &m.client.options
	if !m.client.CanCallAt() {
		return none, fmt.Errorf("%w: this agent has no network", levels.ErrRefused)
	}
	ctx, cancel := context.WithTimeout(ctx, m.spec.Timeout)
	defer cancel()
	data, err := encodeRequest(ctx, m.spec, request)
	if err == nil {
		data, err = options.CallAt(ctx, keyring, address, options.Config().Levels.Node, data)
		if err != nil && len(data) > 0 {
			err = &OtherKeysError{Notice: data, cause: err}
		}
	}
	if err != nil {
		return none, err
	}

	return DecodeResponse[A](levels.NodeID(address), data)
}

// OtherKeysError is the error of CallAt for a node that has sent its notice, because it cannot decrypt the request.
type OtherKeysError struct {
	// Notice is not authenticated.
	Notice []byte
	cause  error
}

// Error returns the text of the cause.
func (e *OtherKeysError) Error() string { return e.cause.Error() }

// Unwrap returns the cause.
func (e *OtherKeysError) Unwrap() error { return e.cause }
