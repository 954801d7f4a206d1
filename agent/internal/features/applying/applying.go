// Package applying is cssc apply. It checks a text on all nodes, makes the plan, and writes the text into the cluster state. run.go has the
// order of the steps, and most other files check one part of the configuration.
package applying

import (
	"context"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/checker"
	"github.com/cssc-ha/cssc/agent/internal/configchange"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
)

// Ports are what the feature uses of agent.Options. Each can be nil.
type Ports struct {
	Files              port.ConfigFiles
	Dial, DialObserver checker.Dialer
}

// Installer is the feature configuring, which installs on this node what an apply has written.
type Installer interface {
	CheckFile(ctx context.Context, shared string) (config.Config, error)
	Preview(ctx context.Context, shared string) (configchange.Preview, error)
	AgreedConfig(ctx context.Context, state *agreed.State) config.Config
	Expect(ctx context.Context, digest string, nodes []levels.NodeID) error
	AwaitGeneration(ctx context.Context, generation uint64)
}

// Feature has only methods for tasks.
type Feature struct {
	*host.Host

	ports     Ports
	installer Installer
	calls     calls
}

type calls struct {
	check          peer.Method[checkRequest, checkResponse]
	validate       peer.Method[validateRequest, validateResponse]
	tryChecks      peer.Method[trialRequest, trialResponse]
	probeAddresses peer.Method[addressProbeRequest, addressProbeResponse]
	removeOld      peer.Method[removeRequest, struct{}]
}

// New adds the feature.
func New(h *host.Host, ports Ports, installer Installer) *Feature {
	f := &Feature{Host: h, ports: ports, installer: installer}
	job := func(name string) peer.Spec {
		return peer.Spec{Name: name, Access: peer.Needs(config.RemoteApply), IsJob: true}
	}
	f.calls = calls{
		check:          peer.Register(f.Peers, job("check-configuration"), f.handleCheck),
		validate:       peer.Register(f.Peers, job("validate-configuration"), f.handleValidate),
		tryChecks:      peer.Register(f.Peers, job("try-checks"), f.runTrial),
		probeAddresses: peer.Register(f.Peers, job("probe-addresses"), f.runAddressProbes),
	}
	removal := peer.Spec{Name: "remove-voters", Access: peer.Needs(config.RemoteApply), Timeout: peer.RequestTimeout}
	f.calls.removeOld = peer.Register(f.Peers, removal, f.removeVoters)

	return f
}
