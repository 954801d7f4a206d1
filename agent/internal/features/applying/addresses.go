package applying

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

// Before an apply adds an address, one node probes for it. An address in use would otherwise fail on one master after the other.
// The agent may open no packet socket, so the checker runs "cssc-address --probe" for it.

// addressProbeRequest asks a node whether a machine uses the addresses.
type addressProbeRequest struct {
	Addresses []probedAddress `json:"addresses"`
}

type probedAddress struct {
	IP        netip.Prefix `json:"ip"`
	Interface string       `json:"interface,omitempty"`
}

type addressProbeResponse struct {
	// Results are named after the addresses. Those that the node has loaded itself have none.
	Results []levels.CheckView `json:"results"`
	// InUse names the addresses that a machine has. The other probes that have failed could not tell.
	InUse []string `json:"in_use,omitempty"`
}

func hasAddress(c *config.Config, ip netip.Addr) bool {
	return slices.ContainsFunc(c.Merged().Addresses, func(address config.Address) bool { return address.IP.Addr() == ip })
}

// probeAddresses refuses a new address that is in use, unless the apply is forced. It returns warnings for the plan.
func (r *run) probeAddresses(ctx context.Context) ([]levels.ConfigStep, error) {
	request := addressProbeRequest{lists.FilterMap(r.next.Merged().Addresses, func(address config.Address) (probedAddress, bool) {
		return probedAddress{address.IP, address.Interface}, !hasAddress(&r.now, address.IP.Addr())
	})}
	if len(request.Addresses) == 0 {
		return nil, nil
	}
	node := r.addressProber()
	answer := addressProbeResponse{}
	err := errors.New("no eligible node is reachable")
	if node != "" {
		answer, err = r.calls.probeAddresses.Call(ctx, node, request)
	}
	if err != nil {
		return warningSteps("it is not known whether the new addresses are in use: " + peer.Clean(err.Error())), nil
	}

	return judgeAddressProbes(node, answer, r.asked.Force)
}

// addressProber returns the master, or else a reachable node that could be master. Only the master can tell an address that it holds
// after a reload by hand from that of another machine.
func (r *run) addressProber() levels.NodeID {
	for _, name := range append([]levels.NodeID{r.seen.Master}, r.members...) {
		isWitness := slices.ContainsFunc(r.next.Nodes, func(node config.Node) bool { return node.Name == name && !node.Eligible })
		if slices.Contains(r.members, name) && !isWitness {
			return name
		}
	}

	return ""
}

func judgeAddressProbes(node levels.NodeID, answer addressProbeResponse, force bool) (steps []levels.ConfigStep, _ error) {
	var refusals []error
	for _, result := range answer.Results {
		output := probeCause(result)
		ip := levels.ConfigStepKind(peer.Clean(result.Name))
		inUse := fmt.Sprintf("%s cannot take %s: %s", node, ip, output)
		switch {
		case result.State == levels.CheckPassing:
		case !slices.Contains(answer.InUse, result.Name):
			steps = append(steps, warningStep(agreed.StepNotProbed+ip, fmt.Sprintf("%s cannot tell whether %s is in use: %s", node, ip, output)))
		case force:
			steps = append(steps, warningStep(agreed.StepInUse+ip, inUse))
		default:
			refusals = append(refusals, errors.New(inUse))
		}
	}
	if len(refusals) > 0 {
		return nil, fmt.Errorf("%w: %w; then run the command again", levels.ErrRefused, firstOf(refusals))
	}

	return steps, nil
}

// probeCause returns the output of a probe without its prefixes.
func probeCause(result levels.CheckView) string {
	if _, cause, found := strings.Cut(result.Output, "cssc-address: "+result.Name+": "); found {
		return peer.Clean(cause)
	}

	return peer.Clean(result.Output)
}

// IsVacant reports whether this node's probes have found that no machine has any of the addresses.
func (f *Feature) IsVacant(ctx context.Context, addresses []migration.Address) bool {
	probed := lists.Map(addresses, func(a migration.Address) probedAddress { return probedAddress{a.IP, a.Interface} })
	answer, err := f.runAddressProbes(ctx, f.Self(), addressProbeRequest{probed})

	return err == nil && len(answer.Results) == len(addresses) &&
		!slices.ContainsFunc(answer.Results, func(result levels.CheckView) bool { return result.State != levels.CheckPassing })
}

// probesAtOnce bounds the processes that probe. The default rate has no room for more.
const probesAtOnce = 8

// runAddressProbes probes once for each address.
func (f *Feature) runAddressProbes(ctx context.Context, _ levels.NodeID, asked addressProbeRequest,
) (answer addressProbeResponse, err error) {
	for some := range slices.Chunk(asked.Addresses, probesAtOnce) {
		if err := f.probeSome(ctx, some, &answer); err != nil {
			return answer, err
		}
	}

	return answer, nil
}

func (f *Feature) probeSome(ctx context.Context, addresses []probedAddress, answer *addressProbeResponse) error {
	timeout := trialStartTime + probesAtOnce*orderStartTime
	rate := fmt.Sprintf("--arp-rate=%d", f.Config().ARPRate())
	var request checkwire.Request
	for _, address := range addresses {
		if hasAddress(f.Config(), address.IP.Addr()) {
			continue
		}
		request.Orders = append(request.Orders, checkwire.Order{ID: uint64(len(request.Orders)), Check: config.HealthCheck{
			Name: address.IP.Addr().String(), Kind: config.CheckCommand, User: "root",
			Command:  []string{names.AddressProgram, "--probe", rate, "--interface=" + address.Interface, address.IP.String()},
			Interval: time.Hour, Timeout: timeout, Fall: 1, Rise: 1,
		}})
	}
	results, err := f.runOrders(ctx, request, func(result checkwire.Result) {
		if result.ExitStatus == addressunit.ExitInUse {
			answer.InUse = append(answer.InUse, request.Orders[result.ID].Check.Name)
		}
	})
	answer.Results = append(answer.Results, results...)

	return err
}
