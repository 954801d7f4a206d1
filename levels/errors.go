package levels

import "errors"

// Errors that Step returns in Result.Err. Texts that wrap them name the operation, its object, the
// cause and what to do.
var (
	// ErrInvalid means that an argument is out of range or unknown.
	ErrInvalid = errors.New("invalid argument")
	// ErrAlreadyRegistered means that the component already has a registration for this level.
	ErrAlreadyRegistered = errors.New("already registered")
	// ErrNoSuchRegistration means that the registration never existed or ended with its client.
	ErrNoSuchRegistration = errors.New("no such registration")
	// ErrNoSuchInvocation means that the tag is not open: it was answered, canceled or never used.
	// It does not mean that the component's work was lost.
	ErrNoSuchInvocation = errors.New("no such invocation")
	// ErrNotYours means that the invocation or registration belongs to another client.
	ErrNotYours = errors.New("belongs to another client")
	// ErrOperationInProgress means that the node already runs an operation, which the text names.
	ErrOperationInProgress = errors.New("operation in progress")
	// ErrRefused means that a precondition of the operation is not met; the text names it.
	ErrRefused = errors.New("refused")
	// ErrNotHeld means that a retry, skip or abort was requested for a run that is not held.
	ErrNotHeld = errors.New("not held")
	// ErrTryAgain means that the agent cannot answer yet; the same request may succeed later.
	ErrTryAgain = errors.New("try again")
	// ErrAgentStops means that the agent has stopped before it could answer. It may have carried out the request.
	ErrAgentStops = errors.New("the agent is stopping; ask again when it is back")
	// ErrUnknownOutcome: a change of the cluster state may or may not take effect. Check the state before repeating it.
	ErrUnknownOutcome = errors.New("it is not known whether the change has taken effect")
	// ErrNoSuchNode means that the node table has no node of that name.
	ErrNoSuchNode = errors.New("no such node")
	// ErrUnreachable means that a request did not reach the other node and changed nothing there.
	ErrUnreachable = errors.New("cannot be reached")
	// ErrBusy means that a limit is reached, such as that of registrations. The request had no
	// effect.
	ErrBusy = errors.New("busy")
)
