package peer

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/wire/peerwire"
	"github.com/cssc-ha/cssc/levels"
)

// Access says who may send the requests of a method. The zero value allows them to no node.
type Access struct {
	// needs returns the values that security.remote_operations must have for a request.
	needs           func(peerwire.Request) []string
	admitsOutsiders bool
	// isOpenAlone admits them on a cluster of one, too.
	isOpenAlone bool
	// advice replaces the reference to the configuration in a refusal.
	advice string
}

// Members is for what changes nothing and runs no command, and for what the agents need for elections, takeovers and the cluster state.
func Members() Access { return Needs() }

// KeyHolders also admits a sender that has the key and is no member.
func KeyHolders() Access { return Access{needs: Members().needs, admitsOutsiders: true} }

// FormerMembers is KeyHolders, and the only access that a cluster of one grants. It cannot rotate the key that those nodes have.
func FormerMembers() Access {
	return Access{needs: Members().needs, admitsOutsiders: true, isOpenAlone: true}
}

// Needs admits members if security.remote_operations has all of the values.
func Needs(values ...string) Access {
	return Access{needs: func(peerwire.Request) []string { return values }}
}

// NeedsFor is Needs with values that depend on the request, and on the user that the sender names.
func NeedsFor[Q any](values func(request Q, by string) []string) Access {
	return Access{needs: func(received peerwire.Request) []string {
		var request Q
		if json.Unmarshal(received.Body, &request) != nil {
			return nil // the handler is not called, and the response says why
		}

		return values(request, received.By)
	}}
}

// WithAdvice names a command that does the same on the node itself.
func (a Access) WithAdvice(command string) Access {
	a.advice = command

	return a
}

// ErrApplyForbidden is the refusal of a node whose security.remote_operations lacks "apply".
var ErrApplyForbidden = fmt.Errorf(
	"%w: other nodes may not replace its configuration; add \"apply\" to security.remote_operations there", levels.ErrRefused)

// Permit returns why a node with these settings refuses a request.
func (c *Client) Permit(request peerwire.Request, isOutside bool, security config.Security) error {
	access := c.methods[request.Ask].access
	switch {
	case access.needs == nil:
		return fmt.Errorf("%w: no rule allows the request %.40q", levels.ErrRefused, request.Ask)
	case isOutside && !access.admitsOutsiders:
		return fmt.Errorf("%w: only a member may ask that", levels.ErrRefused)
	}
	values := access.needs(request)
	for _, value := range values {
		switch {
		case security.Allows(value):
		case value == config.RemoteApply:
			return ErrApplyForbidden
		case access.advice != "":
			return fmt.Errorf("%w: its security.remote_operations lacks %s; run there: %s", levels.ErrRefused, strings.Join(values, " or "),
				access.advice)
		default:
			return fmt.Errorf("%w: %s is not what other nodes may ask of this one; see security.remote_operations in its configuration",
				levels.ErrRefused, value)
		}
	}

	return nil
}
