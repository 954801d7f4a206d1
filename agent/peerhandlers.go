package agent

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// maxConcurrentResponses is the maximum number of peer requests that are handled at a time.
	maxConcurrentResponses = 16
	// responseTimeout limits the handling of one request that is no job. The other node waits no longer.
	responseTimeout = 8 * time.Second
)

// handlers returns the methods of peer requests. Each also needs a row in peerRules.
func (a *Agent) handlers() map[string]handler {
	all := map[string]handler{
		methodOperation:      typedHandler(a.handleOperation),
		methodOperationState: typedHandler(a.handleState),
		methodPermit:         typedHandler(a.handlePermitRequest),
		methodPermitRelease:  typedHandler(a.handlePermitRelease),
		methodIdle:           typedHandler(a.handleIdle),
		methodStatus:         typedHandler(a.handleStatus),
		methodHistory:        typedHandler(a.handleHistory),
		methodApply:          a.refuseOldApply,
		methodStage:          a.refuseOldApply,
		methodInstall:        a.refuseOldApply,
		methodCheck:          typedHandler(a.handleCheck),
		methodRemove:         typedHandler(a.handleRemove),
		methodRollout:        typedHandler(a.handleRollout),
		methodAnnounce:       typedHandler(a.handleAnnounce),
		methodFile:           typedHandler(a.handleFile),
		methodValidate:       typedHandler(a.handleValidate),
		methodTryChecks:      typedHandler(a.handleTryChecks),
		methodProbeAddresses: typedHandler(a.handleProbeAddresses),
		methodTakeover:       typedHandler(a.handleTakeover),
		methodInhibitors:     typedHandler(a.handleInhibitors),
		methodValue:          typedHandler(a.handleValue),
		methodExchange:       typedHandler(a.handleExchange),
		methodBusy:           typedHandler(a.handleBusy),
		methodBoot:           typedHandler(a.handleBoot),
		methodFenceCheck:     typedHandler(a.handleFenceCheck),
		methodFenceFindings:  typedHandler(a.handleFenceFindings),
		methodFenceHistory:   typedHandler(a.handleFenceHistory),
		methodPause:          typedHandler(a.handlePause),
		methodMerge:          typedHandler(a.handleMerge),
		methodHasStopped:     typedHandler(a.handleHasStopped),
		methodConfirmOff:     typedHandler(a.handleConfirmOff),
		methodProbe:          typedHandler(a.handleProbe),
		methodReplicas:       typedHandler(a.handleReplicas),
	}
	maps.Copy(all, a.keyHandlers())

	return all
}

// servePeers handles the requests of other nodes until ctx ends.
func (a *Agent) servePeers(ctx context.Context, peers Peers) {
	handlers := a.handlers()
	slots := make(chan struct{}, maxConcurrentResponses)
	jobs := peerJobs{jobs: map[string]*peerJob{}}
	defer jobs.work.Wait()
	var work sync.WaitGroup
	defer work.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for {
		request, err := peers.Requests(ctx)
		if err != nil {
			return
		}
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
			return
		}
		work.Go(func() {
			defer func() { <-slots }()
			handle := func(ctx context.Context) []byte { return a.dispatchPeerRequest(ctx, handlers, request) }
			_ = request.Respond(jobs.respond(ctx, request, handle)) // after an error the other node times out
		})
	}
}

func (a *Agent) dispatchPeerRequest(ctx context.Context, handlers map[string]handler, request PeerRequest) []byte {
	var received requestEnvelope
	if err := json.Unmarshal(request.Data, &received); err != nil {
		return encodeResponse(nil, fmt.Errorf("%w: the request cannot be read: %s", levels.ErrInvalid, err.Error()))
	}
	handle := handlers[received.Ask]
	if handle == nil || received.Version != protocolVersion {
		// Released nodes recognize this text, see levels.LegacyProblem.
		text := fmt.Sprintf("its cssc-agent is of version %s and does not know the question %.40q (%d)",
			a.options.Version, received.Ask, received.Version)

		return encodeResponse(nil, levels.Refuse(levels.NewProblem(levels.ProblemUnknownRequest, text)))
	}
	if err := peerRules()[received.Ask].check(received, request.Outside, a.config.Load().Security); err != nil {
		return encodeResponse(nil, err)
	}

	return encodeResponse(handle(withRequester(ctx, received.By, request.From), request.From, received.Body))
}

// handleOperation starts an operation for another node.
func (a *Agent) handleOperation(ctx context.Context, from levels.NodeID, received operationRequest) (any, error) {
	for _, text := range []string{received.Reason, received.By, string(received.To), received.Key} {
		if text != clean(text) {
			return nil, fmt.Errorf("%w: a text of the request is longer than %d bytes or holds control characters", levels.ErrInvalid, textLimit)
		}
	}
	var r request
	if received.Key != "" {
		r.idempotencyKey = string(from) + " " + received.Key
	}
	if received.Part {
		r.coordinator = from
	}
	id, plan, err := a.operate(ctx, levels.OperationRequested{
		Kind: received.Kind, Mode: received.Mode, To: received.To, Force: received.Force, Reason: received.Reason,
		By: fmt.Sprintf("%s on %s", received.By, from), KeepVoting: received.KeepVoting, DryRun: received.DryRun,
	}, r)

	return operationResponse{ID: id, Incarnation: a.options.Incarnation, Plan: plan}, err
}

func (a *Agent) handleState(ctx context.Context, _ levels.NodeID, request stateRequest) (any, error) {
	a.WaitPublished(ctx)
	var answer stateResponse
	status := a.Status()
	if status == nil { // "not known" would mean that the operation has ended with a boot
		return nil, fmt.Errorf("%w: the agent has just started", levels.ErrTryAgain)
	}
	at := slices.IndexFunc(status.Operations, func(o levels.OperationView) bool { return o.ID == request.ID })
	// A cluster-wide operation continues after a boot of its coordinator.
	if at >= 0 && (request.Incarnation == a.options.Incarnation || status.Operations[at].Kind.OfCluster()) {
		answer = stateResponse{Known: true, Operation: status.Operations[at]}
	}

	return answer, nil
}

// handleStatus returns the status. If it is too long, the problems of other nodes are left out. If that is not enough, the
// longest lists are replaced by a problem.
func (a *Agent) handleStatus(ctx context.Context, _ levels.NodeID, _ statusRequest) (any, error) {
	document, err := a.statusDocument(ctx)
	if err != nil || len(document) <= responseLimit {
		return statusResponse{Status: document}, err
	}
	short := a.withClocks(a.Status())
	keepLocalProblems(short)
	document, err = json.Marshal(short.Document())
	leaveOut := func(what string) {
		notice := levels.NewProblem(levels.ProblemStatusShortened,
			what+" are left out, because they are too long for a response; run on this node: cssc status", "cssc status")
		short.Problems = append(slices.Clone(short.Problems), notice.Text)
		short.Diagnosis = append(short.Diagnosis, notice.WithNode(short.Node))
		document, err = json.Marshal(short.Document())
	}
	if len(document) > responseLimit {
		short.Registrations, short.Members, short.Pending, short.Services = nil, nil, nil, nil
		leaveOut("registrations, members and invocations")
	}
	if len(document) > responseLimit {
		short.Nodes = slices.DeleteFunc(short.Nodes, func(n levels.NodeView) bool { return !n.Self && !n.Vote && !n.Role.Leads() })
		short.Replication = nil
		leaveOut("replicas and nodes without a vote")
	}

	return statusResponse{Status: document}, err
}

// keepLocalProblems removes from a copy of the status the problems that grow with the number of nodes. Their texts stay in Why.
func keepLocalProblems(status *levels.Status) {
	status.Diagnosis, status.Nodes = diagnose.Local(status), slices.Clone(status.Nodes)
	for i := range status.Nodes {
		if !status.Nodes[i].Self {
			status.Nodes[i].Problem = levels.Problem{}
		}
	}
}

// statusDocument returns the document of GetStatus with the clocks of this node.
func (a *Agent) statusDocument(ctx context.Context) ([]byte, error) {
	a.WaitPublished(ctx)
	status := a.Status()
	if status == nil {
		return nil, fmt.Errorf("%w: the agent has just started", levels.ErrTryAgain)
	}

	return json.Marshal(a.withClocks(status).Document())
}

func (a *Agent) withClocks(status *levels.Status) *levels.Status {
	timed := *status
	timed.Clock = &levels.ClockView{CalendarUSec: time.Now().UnixMicro(), Lease: int64(a.options.Ports.LeaseClock())}
	timed.Clock.Boot = a.options.Ports.Clock()

	return &timed
}

// handleHistory returns the newest runs that fit into a response.
func (a *Agent) handleHistory(ctx context.Context, _ levels.NodeID, request historyRequest) (any, error) {
	records, err := a.History(ctx, max(0, request.Limit))
	if err != nil {
		return nil, err
	}
	answer, size := historyResponse{Records: []json.RawMessage{}}, len(`{"records":[]}`)
	for _, record := range records {
		if size += len(record) + 1; size > responseLimit {
			break
		}
		answer.Records = append(answer.Records, json.RawMessage(record))
	}

	return answer, nil
}
