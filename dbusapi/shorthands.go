package dbusapi

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// shorthand translates the one string of a method such as Lock into an operation and the node that performs it.
type shorthand func(argument string) (machine.OperationRequested, levels.NodeID, error)

// prepareShorthand returns the preparation of a method that stands for a common use of RequestOperation.
func (s *Server) prepareShorthand(translate shorthand) preparer {
	return func(c *call) (preparedCall, error) {
		now, unready := s.status()
		request, node, err := translate(c.body[0].(string))
		if err = cmp.Or(unready, err); err != nil {
			return preparedCall{}, fmt.Errorf("%s: %w", strings.ToLower(c.member), err)
		}

		return s.operationCall(request, node, now.Node), nil
	}
}

// shutdownRequest has no default mode, so that an unset variable in a script does not reboot the node.
func shutdownRequest(text string) (machine.OperationRequested, levels.NodeID, error) {
	mode, err := levels.ParseMode(text[:min(len(text), MaxNodeName)]) // the error quotes it

	return machine.OperationRequested{Kind: levels.OperationShutdown, Mode: mode}, "", err
}

func switchoverRequest(name string) (machine.OperationRequested, levels.NodeID, error) {
	to, err := parseNode(name)

	return machine.OperationRequested{Kind: levels.OperationSwitchover, To: to}, "", err
}

func nodeRequest(kind levels.OperationKind) shorthand {
	return func(name string) (machine.OperationRequested, levels.NodeID, error) {
		node, err := parseNode(name)

		return machine.OperationRequested{Kind: kind}, node, err
	}
}
