package applying

import (
	"context"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// checkNewAddresses refuses to give this node an address that the machine lacks, which is probably mistyped. An address in use may
// be missing, so that a failed network prevents no other change.
func (f *Feature) checkNewAddresses(ctx context.Context, next *config.Config) error {
	if f.ports.Files == nil {
		return nil
	}
	inUse := addressesOf(f.Config(), next.Levels.Node)
	for _, address := range f.ports.Files.MissingAddresses(ctx, *next) {
		if !slices.Contains(inUse, address) {
			return fmt.Errorf("%w: this machine does not have the address %s; correct the address in the file, or assign it to this machine",
				levels.ErrInvalid, address)
		}
	}

	return nil
}

// checkNetworks refuses a file that leaves two nodes only networks that are silent between them.
func (r *run) checkNetworks() error {
	for i := range r.seen.Nodes {
		to := &r.seen.Nodes[i]
		for _, network := range to.Networks {
			for _, from := range network.Silent {
				if sender := diagnose.FindNode(r.seen.Nodes, from); sharesOnlySilentNetworks(&r.next, &sender, to) {
					return fmt.Errorf(advice.LastNetworkRemoved, levels.ErrRefused, from, to.Node, network.Network)
				}
			}
		}
	}

	return nil
}

// sharesOnlySilentNetworks reports whether a configuration lists both nodes, and all their common networks are silent now.
func sharesOnlySilentNetworks(c *config.Config, from, to *levels.NodeView) bool {
	senders := addressesOf(c, from.Node)
	receivers := addressesOf(c, to.Node)
	for i := range min(len(senders), len(receivers)) {
		isSilent := slices.ContainsFunc(to.Networks, func(n levels.NetworkView) bool {
			return n.Address == receivers[i] && slices.Contains(n.Silent, from.Node) &&
				slices.ContainsFunc(from.Networks, func(other levels.NetworkView) bool { return other.Address == senders[i] })
		})
		if senders[i] != "" && receivers[i] != "" && !isSilent {
			return false
		}
	}

	return len(senders) > 0 && len(receivers) > 0
}

// networkNotices returns the warnings about more_addresses that are new with the file.
func (r *run) networkNotices() []string {
	return lists.FilterMap(r.next.Warnings, func(warning config.Problem) (string, bool) {
		isKnown := slices.ContainsFunc(r.now.Warnings, func(old config.Problem) bool { return old.Text == warning.Text })

		return warning.Text, warning.Key == config.MoreAddressesKey && !isKnown
	})
}

// addressesOf returns the addresses of a node, or nil if it is not listed.
func addressesOf(c *config.Config, name levels.NodeID) []string {
	if node, isListed := core.FindNode(c, name); isListed {
		return node.Addresses()
	}

	return nil
}
