package dbusapi

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/levels"
)

// maxGrants bounds the answers of polkit that are kept for one connection.
const maxGrants = 1024

// grant is a request for the action register that polkit has allowed. Services repeat such requests often.
type grant struct{ component, sequence, operation string }

func (p *preparedCall) grant() grant {
	return grant{p.details["component"], p.details["sequence"], p.details["operation"]}
}

// admit runs a call if its permission allows it, or asks polkit first.
func (s *session) admit(ctx context.Context, p *callerQueue, c *call, prepared *preparedCall) {
	isAllowed, err := s.isAllowedAtOnce(ctx, p, prepared)
	if err == nil && !isAllowed {
		// The calls of a service depend on each other, so the later ones wait. A password may take minutes.
		keepsOrder := prepared.action == actionRegister && !c.interactive()
		if err = s.callQueue.beginAuthorizing(p, keepsOrder); err == nil {
			s.group.Go(func() { s.callQueue.endAuthorizing(p, s.authorize(ctx, p, c, prepared), keepsOrder) })
		}
	}
	switch {
	case err != nil:
		s.answer(c, nil, err)
	case !isAllowed:
	case !prepared.isSlow:
		s.execute(ctx, p, c, prepared)
	case s.identify(ctx, p) == nil && s.server.privileged(p.identity.uid):
		s.callQueue.postpone(p, c, prepared, slowOfRoot)
	default:
		s.callQueue.postpone(p, c, prepared, slowOfOthers)
	}
}

// isAllowedAtOnce returns false if polkit must decide.
func (s *session) isAllowedAtOnce(ctx context.Context, p *callerQueue, prepared *preparedCall) (bool, error) {
	switch prepared.audience {
	case noCaller:
		return false, fmt.Errorf("%w: no rule allows this method", ErrAccessDenied)
	case everyUser:
		return true, nil
	case authorizedUsers, registrants:
	}
	if err := s.identify(ctx, p); err != nil {
		return false, err
	}
	switch id := &p.identity; {
	case s.server.privileged(id.uid), prepared.action == actionRegister && id.grants[prepared.grant()]:
		return true, nil
	case prepared.audience != registrants:
		return false, nil
	case id.hasRegistered:
		return true, nil
	}
	// An earlier process of the agent may have accepted the registration.
	now, err := s.server.status()
	if err != nil {
		return false, err
	}
	p.identity.hasRegistered = slices.ContainsFunc(now.Registrations, func(r levels.Registration) bool { return string(r.Client) == p.name })

	return p.identity.hasRegistered, nil
}

// authorize asks polkit, which may wait for the user's password. It returns the job that runs the call, or nil if it has answered the call.
func (s *session) authorize(ctx context.Context, p *callerQueue, c *call, prepared *preparedCall) *job {
	callCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.connection, cancel)()
	err := s.askPolkit(callCtx, c, prepared)
	if err == nil && prepared.runsCode {
		err = s.askPolkit(callCtx, c, &preparedCall{permission: needs(actionApply), details: prepared.details})
	}
	switch {
	case err == nil && prepared.isSlow:
		return &job{call: c, granted: prepared, speed: slowOfRoot}
	case err == nil:
		return &job{call: c, granted: prepared}
	case prepared.instead != nil && !errors.Is(err, errNoPolkit):
		return &job{call: c, granted: &preparedCall{run: prepared.instead}}
	default:
		s.answer(c, nil, err)

		return nil
	}
}

// noteAllowed records a call that is about to run.
func (s *session) noteAllowed(ctx context.Context, p *callerQueue, c *call, prepared *preparedCall) {
	id := &p.identity
	if prepared.isLogged {
		s.server.log.InfoContext(ctx, "request accepted", "method", c.member, "by", callerText(ctx))
	}
	if prepared.action != actionRegister {
		return
	}
	if id.grants == nil {
		id.grants = map[grant]bool{}
		s.server.watchClients(c.client())
	}
	// A registrant's call may have passed without polkit.
	if prepared.audience == authorizedUsers && len(id.grants) < maxGrants {
		id.grants[prepared.grant()] = true
	}
}
