package pausing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/voting"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// The master performs both commands, because only it knows which nodes answer.

const (
	// pauseTimeout bounds a command on the master, so that its result reaches another node within peer.ResponseTimeout.
	pauseTimeout = 6 * time.Second
	// confirmTimeout bounds the wait for the nodes beyond the quorum.
	confirmTimeout = time.Second
)

// pauseRequest asks the master to pause the cluster for Length, or to resume it if that is 0.
type pauseRequest struct {
	Length time.Duration `json:"length,omitempty"`
	Reason string        `json:"reason,omitempty"`
	// By is the user or program that requests it, without the node.
	By string `json:"by"`
}

type pauseResponse struct {
	WasPaused bool            `json:"was_paused,omitempty"`
	Until     time.Time       `json:"until,omitzero"`
	Missed    []levels.NodeID `json:"missed,omitempty"`
}

// pauseFacts is what the loop knows when a command begins.
type pauseFacts struct {
	seen election.View
	// master is the master of the pause that is in effect here, or empty. ended is that of voting.Election.EndedPause.
	master     levels.NodeID
	ended      uint64
	isAnswered bool
	// mustWaive reports that the pause is for this node, which cannot write its end: its disk fails, or its services do not stop.
	mustWaive bool
	// isMasterGone reports that another voter now has the name of that master.
	isMasterGone bool
	wayOut       string
	operation    string
}

func (f *Feature) readPauseFacts(ctx context.Context) (pauseFacts, error) {
	return tasks.Get(ctx, f.Tasks, func() pauseFacts {
		_ = f.Election.Step(election.Ticked{})
		machine := f.Election.Machine
		facts := pauseFacts{seen: machine.View(), ended: f.Election.EndedPause(), isAnswered: machine.IsAnswered()}
		facts.operation = f.Operations.OwnText()
		if machine.IsPaused() {
			pause := &f.Register.Stored().Pause
			cannotWrite := !f.Disk.CanSaveVote() || facts.seen.Phase == election.PhaseRestoring
			facts.master = pause.Master
			facts.mustWaive = pause.Voter == facts.seen.Voter && cannotWrite
			facts.isMasterGone = machine.IsReplaced(election.NodeID(pause.Master))
			facts.wayOut = machine.WayOut()
		}

		return facts
	})
}

// Pause is agent.Agent.Pause.
func (f *Feature) Pause(ctx context.Context, request levels.PauseRequest) (levels.PauseResult, error) {
	if err := checkPauseLength(request.Length); err != nil {
		return levels.PauseResult{}, fmt.Errorf("pause: %w", err)
	}
	answer, err := f.sendPause(ctx, pauseRequest(request))
	if err != nil {
		return levels.PauseResult{}, fmt.Errorf("pause: %w", err)
	}

	return levels.PauseResult{Until: answer.Until, Missed: answer.Missed}, nil
}

// Resume is agent.Agent.Resume.
func (f *Feature) Resume(ctx context.Context, by string) (bool, error) {
	answer, err := f.sendPause(ctx, pauseRequest{By: by})
	if err != nil {
		return false, fmt.Errorf("resume: %w", err)
	}

	return answer.WasPaused, nil
}

func checkPauseLength(length time.Duration) error {
	if length < levels.MinPause || length > levels.MaxPause {
		return fmt.Errorf("%w: %v, want one second to 24 hours", levels.ErrInvalid, length)
	}

	return nil
}

// sendPause passes a command to the master. The master of a pause can still resume as a caretaker if it cannot take its role.
func (f *Feature) sendPause(ctx context.Context, request pauseRequest) (pauseResponse, error) {
	facts, err := f.readPauseFacts(ctx)
	if err != nil {
		return pauseResponse{}, err
	}
	if facts.master != "" && facts.seen.Master == "" && facts.isMasterGone {
		return pauseResponse{}, fmt.Errorf("%w: %s", levels.ErrRefused, facts.seen.Why)
	}
	master := cmp.Or(levels.NodeID(facts.seen.Master), facts.master, f.Self())
	answer, err := f.command.Call(ctx, master, request)
	switch {
	case err == nil && master != f.Self() && (request.Length > 0 || answer.WasPaused):
		f.Journal.NoteCommand(request.By+" on "+string(f.Self()), request.text())
	case errors.Is(err, levels.ErrUnreachable) && facts.master != "" && facts.seen.Master == "": // other nodes may be off too
		return answer, fmt.Errorf("%w: the master %s does not answer: %s", levels.ErrRefused, master, facts.seen.Why)
	case errors.Is(err, levels.ErrUnreachable) && facts.master != "":
		return answer, fmt.Errorf(advice.PausedMasterSilent, levels.ErrRefused, master)
	}

	return answer, err
}

func (r pauseRequest) text() string {
	if r.Length == 0 {
		return "resume"
	}

	return fmt.Sprintf("pause for %v (%s)", r.Length, cmp.Or(peer.Clean(r.Reason), "no reason given"))
}

// handlePause performs a command that was given on the node from.
func (f *Feature) handlePause(ctx context.Context, from levels.NodeID, request pauseRequest) (answer pauseResponse, err error) {
	if err := checkPauseLength(request.Length); err != nil && request.Length != 0 {
		return answer, err
	}
	ctx, cancel := context.WithTimeout(ctx, pauseTimeout)
	defer cancel()
	facts, err := f.awaitAnswers(ctx)
	if err != nil {
		return answer, err
	}
	request.By = fmt.Sprintf("%s on %s", peer.Clean(request.By), from)
	request.Reason = peer.Clean(request.Reason)
	if request.Length == 0 {
		answer.WasPaused, err = f.endPause(ctx, &facts)
	} else {
		answer, err = f.beginPause(ctx, &facts, request)
	}
	f.Journal.Log(journal.Election, "topic", "operator", "text", request.text()+", asked by "+request.By, "error", problems.Text(err))
	if err == nil && (request.Length > 0 || answer.WasPaused) {
		f.Journal.NoteCommand(request.By, request.text())
	}

	return answer, err
}

// awaitAnswers refuses while the master keeps its role only by the pause, because a change would take that away.
func (f *Feature) awaitAnswers(ctx context.Context) (pauseFacts, error) {
	for end := time.Now().Add(register.QuorumTimeout); ; {
		facts, err := f.readPauseFacts(ctx)
		if err != nil || facts.isAnswered || facts.master == "" || facts.seen.Lease.Term == 0 {
			return facts, err
		}
		if time.Now().After(end) || !async.Sleep(ctx, register.PollInterval) {
			return facts, fmt.Errorf("%w: no majority of the voters answers, so the master would stop its services; the pause is unchanged; "+
				"first start the other agents or repair the network; %s", levels.ErrRefused, cmp.Or(facts.wayOut, advice.SeeStatus))
		}
	}
}

// endPause gives the pause up if this node cannot save a resume. It may learn that only from the attempt.
func (f *Feature) endPause(ctx context.Context, facts *pauseFacts) (wasPaused bool, err error) {
	if !facts.mustWaive {
		if wasPaused, err = f.saveResume(ctx, facts); err == nil {
			return wasPaused, nil
		}
		if now, _ := f.readPauseFacts(context.WithoutCancel(ctx)); !now.mustWaive {
			return wasPaused, err
		}
	}

	return true, f.Tasks.Try(context.WithoutCancel(ctx), func() error { return voting.ToLevelsError(f.Election.Step(election.PauseWaived{})) })
}

func (f *Feature) saveResume(ctx context.Context, facts *pauseFacts) (wasPaused bool, err error) {
	state, err := f.Register.Change(ctx, func(state *agreed.State) error {
		if !state.IsPaused() {
			return agreed.ErrUnchanged
		}
		wasPaused = state.Pause.ID != facts.ended
		state.Pause = agreed.Pause{}

		return nil
	})
	if errors.Is(err, register.ErrOldNodes) { // such a cluster has no state
		return false, nil
	}
	if err == nil && wasPaused {
		f.awaitConfirmations(ctx, state.Version)
	}

	return wasPaused, err
}

func (f *Feature) beginPause(ctx context.Context, facts *pauseFacts, request pauseRequest) (pauseResponse, error) {
	if err := facts.checkMaster(); err != nil {
		return pauseResponse{}, err
	}
	before, err := f.Register.Read(ctx)
	if err == nil {
		err = f.Operations.RequireOthersIdle(ctx, before.Operation)
	}
	if err != nil {
		return pauseResponse{}, err
	}
	now := time.Now().UTC().Round(time.Second)
	next := agreed.Pause{
		ID: rand.Uint64()>>11 | 1, Master: levels.NodeID(facts.seen.Master), Voter: facts.seen.Voter, Vice: levels.NodeID(facts.seen.Vice),
		Length: request.Length, Since: now, Until: now.Add(request.Length), By: request.By, Reason: request.Reason,
	}
	state, err := f.Register.UpdateForGood(ctx, func(state *agreed.State) error {
		return state.BeginPause(next, facts.ended, before.Operation)
	})
	if err != nil {
		return pauseResponse{}, err
	}

	return pauseResponse{Until: next.Until, Missed: f.awaitConfirmations(ctx, state.Version)}, nil
}

// checkMaster returns why this node cannot begin a pause. A node that cannot store it would go on restarting its services.
func (facts *pauseFacts) checkMaster() error {
	outdated := lists.FilterMap(facts.seen.Peers, func(other election.PeerView) (election.NodeID, bool) { return other.Node, other.Outdated })
	old := lists.Union(facts.seen.NotUpgraded, outdated)
	switch {
	case facts.seen.Phase != election.PhaseLeading:
		return fmt.Errorf(advice.NoMasterToPause, levels.ErrRefused)
	case len(old) > 0:
		return fmt.Errorf("%w: %w", levels.ErrRefused, register.OldNodesError(problems.Names(old)))
	case facts.operation != "":
		return fmt.Errorf("%w: %s; wait until it ends", levels.ErrOperationInProgress, facts.operation)
	}

	return nil
}

// awaitConfirmations returns the voters and eligible nodes that do not report a version of the state in time.
func (f *Feature) awaitConfirmations(ctx context.Context, version uint64) (missed []levels.NodeID) {
	for end := time.Now().Add(confirmTimeout); ; {
		seen, err := f.Election.Seen(ctx)
		if err != nil {
			return missed
		}
		missed = nil
		nodes := f.Config().Election().Nodes
		mayAnswer := false
		for _, other := range seen.Peers {
			isEligible := slices.ContainsFunc(nodes, func(node election.Node) bool { return node.ID == other.Node && node.Eligible })
			if (other.IsVoter || isEligible) && other.Stamp.Serial < version {
				missed = append(missed, levels.NodeID(other.Node))
				mayAnswer = mayAnswer || other.Alive
			}
		}
		if !mayAnswer || time.Now().After(end) || !async.Sleep(ctx, register.PollInterval) {
			return missed
		}
	}
}
