package peer

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/internal/wire/peerwire"
	"github.com/cssc-ha/cssc/levels"
)

// Options are the surroundings of a Client. All functions are safe for concurrent use.
type Options struct {
	// Version is that of this agent.
	Version string
	// Config returns the active configuration, or nil before the start.
	Config func() *config.Config
	// Call is port.Peers.Call, and CallAt is agent.Ports.AskAt, which can be nil.
	Call   func(ctx context.Context, node levels.NodeID, request []byte) ([]byte, error)
	CallAt func(ctx context.Context, keyring, address string, from levels.NodeID, request []byte) ([]byte, error)
	// CheckPresence returns levels.ErrUnreachable for a node that is known not to answer.
	CheckPresence func(ctx context.Context, node levels.NodeID) error
}

// Client has the methods of this node.
type Client struct {
	options Options
	methods map[string]served
}

type served struct {
	// request and response are zero values.
	request, response any
	access            Access
	handle            func(ctx context.Context, from levels.NodeID, body []byte) (any, error)
}

// New returns a client without methods.
func New(options Options) *Client { return &Client{options: options, methods: map[string]served{}} }

// CanCallAt reports whether this agent has a network for Method.CallAt.
func (c *Client) CanCallAt() bool { return c.options.CallAt != nil }

// Names returns the names of the methods, sorted.
func (c *Client) Names() []string { return slices.Sorted(maps.Keys(c.methods)) }

// Messages returns zero values of the request and the response of a method.
func (c *Client) Messages(name string) (request, response any) {
	return c.methods[name].request, c.methods[name].response
}

// Serve handles the requests of other nodes until ctx ends or next fails.
func (c *Client) Serve(ctx context.Context, next func(context.Context) (port.PeerRequest, error)) {
	slots := make(chan struct{}, maxConcurrentResponses)
	jobs := peerJobs{jobs: map[string]*peerJob{}}
	defer jobs.work.Wait()
	var work sync.WaitGroup
	defer work.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for {
		request, err := next(ctx)
		if err != nil {
			return
		}
		if !async.Send(ctx.Done(), slots, struct{}{}) {
			return
		}
		work.Go(func() {
			defer func() { <-slots }()
			handle := func(ctx context.Context) []byte { return c.Answer(ctx, request) }
			_ = request.Respond(jobs.respond(ctx, request, handle)) // after an error the other node times out
		})
	}
}

// Answer returns the response to a request.
func (c *Client) Answer(ctx context.Context, request port.PeerRequest) []byte {
	var received peerwire.Request
	if err := json.Unmarshal(request.Data, &received); err != nil {
		return EncodeResponse(nil, fmt.Errorf("%w: the request cannot be read: %s", levels.ErrInvalid, err.Error()))
	}
	method, isKnown := c.methods[received.Ask]
	if !isKnown || received.Version != peerwire.Version {
		// Version 0.7 looks for the words "does not know the question".
		text := fmt.Sprintf("its cssc-agent is of version %s and does not know the question %.40q (%d)",
			c.options.Version, received.Ask, received.Version)

		return EncodeResponse(nil, levels.Refuse(levels.NewProblem(levels.ProblemUnknownRequest, text)))
	}
	if request.Outside && c.options.Config().ClusterOfOne() && !method.access.isOpenAlone {
		return EncodeResponse(nil, levels.Refuse(levels.NewProblem(levels.ProblemNotListed, advice.NoOtherNode)))
	}
	if err := c.Permit(received, request.Outside, c.options.Config().Security); err != nil {
		return EncodeResponse(nil, err)
	}

	return EncodeResponse(method.handle(WithRequester(ctx, received.By, request.From), request.From, received.Body))
}
