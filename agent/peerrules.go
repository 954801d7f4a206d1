package agent

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

// peerRule says who may send the requests of one method. The zero value allows them to no node.
type peerRule struct {
	// needs returns the values that security.remote_operations must have for a request.
	needs func(requestEnvelope) []string
	// admitsOutsiders is set if the sender needs only the key, and need not be a member.
	admitsOutsiders bool
}

// peerRules classifies every method of a peer request.
func peerRules() map[string]peerRule {
	needs := func(names ...string) peerRule {
		return peerRule{needs: func(requestEnvelope) []string { return names }}
	}
	var (
		// read changes nothing, and runs no command.
		read = needs()
		// protocol is what the agents need for elections, takeovers and the cluster state.
		protocol = needs()
		outside  = peerRule{needs: protocol.needs, admitsOutsiders: true}
		apply    = needs(config.RemoteApply)
	)

	return map[string]peerRule{
		methodOperationState: read,
		methodStatus:         read,
		methodHistory:        read,
		methodFenceHistory:   read,
		methodRollout:        read,
		methodTakeover:       read,
		methodInhibitors:     read,
		methodBusy:           read,
		methodBoot:           read,
		methodHasStopped:     read,
		methodValue:          read,

		methodFile:          outside,
		methodAnnounce:      outside,  // filePart.isForbidden decides whether the text is installed
		methodExchange:      protocol, // the same
		methodPermit:        protocol, // for an operation of the sender itself
		methodPermitRelease: protocol,
		methodIdle:          protocol,
		methodProbe:         protocol,
		methodReplicas:      protocol,
		methodFenceFindings: protocol, // a node must not use a device that switches the wrong machine
		// These requests of version 0.2 only get the advice to upgrade.
		methodApply:   protocol,
		methodStage:   protocol,
		methodInstall: protocol,

		methodOperation:      {needs: needsOfOperation},
		methodMerge:          needs(levels.OperationShutdown.String(), levels.OperationStart.String()),
		methodCheck:          apply,
		methodValidate:       apply,
		methodTryChecks:      apply,
		methodProbeAddresses: apply,
		methodRemove:         apply,
		methodPause:          needs(config.RemotePause),
		methodConfirmKeys:    {needs: needsOfKeys},
		methodFenceCheck:     needs(config.RemoteFence),
		methodConfirmOff:     needs(config.RemoteFailover),
	}
}

func needsOfOperation(request requestEnvelope) []string {
	var body operationRequest
	if json.Unmarshal(request.Body, &body) != nil {
		return nil // the handler says why it cannot read the request
	}

	return []string{body.Kind.String()}
}

// needsOfKeys lets the master compare the keyrings, which it does without a requester. Version 0.3 names no requester either, so its
// rotation is refused when the new key arrives.
func needsOfKeys(request requestEnvelope) []string {
	var body confirmKeysRequest
	if json.Unmarshal(request.Body, &body) == nil && body.Secret == "" && request.By == "" {
		return nil
	}

	return []string{config.RemoteKeys}
}

// check returns why a node with these settings refuses a request.
func (r peerRule) check(request requestEnvelope, isOutside bool, security config.Security) error {
	switch {
	case r.needs == nil:
		return fmt.Errorf("%w: no rule allows the request %.40q", levels.ErrRefused, request.Ask)
	case isOutside && !r.admitsOutsiders:
		return fmt.Errorf("%w: only a member may ask that", levels.ErrRefused)
	}
	for _, name := range r.needs(request) {
		switch {
		case security.Allows(name):
		case name == config.RemoteApply:
			return errApplyForbidden
		case request.Ask == methodMerge:
			return fmt.Errorf("%w: its security.remote_operations lacks %s; run there: cssc shutdown --noboot && cssc voter forget && cssc start",
				levels.ErrRefused, strings.Join(r.needs(request), " or "))
		default:
			return fmt.Errorf("%w: %s is not what other nodes may ask of this one; see security.remote_operations in its configuration",
				levels.ErrRefused, name)
		}
	}

	return nil
}
