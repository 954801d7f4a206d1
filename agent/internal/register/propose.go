package register

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Propose continues a write on this node's own register, so that it never goes to the master of a later term. It returns the final state,
// or election.ErrPending while a proposal is on its way. isProposed reports that this call has sent one.
func (r *Register) Propose(write *agreed.Write) (state agreed.State, isProposed bool, err error) {
	value, err := r.Election.Machine.Read()
	if err != nil {
		return agreed.State{}, false, err
	}
	data, state, err := write.Next(value)
	if data == "" {
		return state, false, err
	}

	return agreed.State{}, true, cmp.Or(r.Election.Step(election.Proposed{Base: value.Stamp, Data: data}), election.ErrPending)
}

// RequireTerm returns election.ErrNotMaster unless this node has the lease of the term now.
func (r *Register) RequireTerm(term levels.Term) error {
	_ = r.Election.Step(election.Ticked{}) // a lease that has ended allows no read
	switch own := levels.Term(r.Election.Machine.Lease().Term); {
	case own == 0:
		return fmt.Errorf("%w; only the service on the master may do this", election.ErrNotMaster)
	case own != term:
		return fmt.Errorf("%w of term %d, but of term %d", election.ErrNotMaster, term, own)
	default:
		return nil
	}
}

// IsPending reports whether the error of Propose only means that the write must be continued later.
func IsPending(err error) bool {
	_, awaitsSuccessor := errors.AsType[*election.SuccessorError](err)

	return awaitsSuccessor || errors.Is(err, election.ErrPending)
}

// ProposalError returns the error for the service whose write has ended with one of Propose or RequireTerm.
func ProposalError(write *agreed.Write, err error) error {
	old, isOld := errors.AsType[*election.OldNodesError](err)
	if errors.Is(err, election.ErrUnsaved) {
		err = fmt.Errorf("%w; make /var/lib/cssc writable", ErrCannotSave)
	}
	switch {
	case err == nil, errors.Is(err, agreed.ErrUnknownOutcome):
	case write.IsInDoubt():
		return Doubt(err)
	case isOld:
		err = ExchangeError(OldNodesError(problems.Names(old.Nodes)), false)
	case errors.Is(err, ErrCannotSave):
		err = fmt.Errorf("%w: %w", levels.ErrTryAgain, err)
	case errors.Is(err, election.ErrNotMaster):
		err = fmt.Errorf("%w: %w", levels.ErrRefused, err)
	}

	return WriteError(err)
}

// Doubt returns the error for a service whose write may take effect.
func Doubt(cause error) error {
	return fmt.Errorf("%w: %w: %s; repeat the request", levels.ErrTryAgain, levels.ErrUnknownOutcome, cause.Error())
}
