// Package nodecheck finds out whether this machine can run with a configuration. The agent asks before it installs a file, and
// "cssc init" and "cssc join" before there is an agent.
package nodecheck

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/resource"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/linux/fence"
	"github.com/cssc-ha/cssc/internal/linux/needs"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/units"
)

// Check returns the configuration that results from a text of cssc.toml in dir. It refuses a node with none of its addresses, and
// an address of a role or a resource that this machine cannot have. It does not read the keyring. The machine may have
// the addresses in handedOver, which another tool is about to give up.
func Check(ctx context.Context, dir, text string, handedOver ...netip.Addr) (config.Config, error) {
	c, err := config.Check(dir, text)
	if err == nil {
		err = checkAddresses(c.Merged(), handedOver)
	}
	if err == nil {
		merged := c.Merged()
		for _, own := range c.WithGroups() {
			merged.Warnings = append(merged.Warnings, bindWarnings(*own)...)
		}
		err = checkResources(ctx, &merged)
		c.Warnings = merged.Warnings
	}
	if err != nil || c.ClusterOfOne() {
		return c, err
	}
	if all := ownAddresses(c); len(all) > 0 && len(MissingAddresses(ctx, c)) == len(all) {
		return c, ownAddress(ctx, all[0])
	}

	return c, nil
}

// MissingAddresses returns the addresses of this node that the machine does not have.
func MissingAddresses(ctx context.Context, c config.Config) []string {
	return slices.DeleteFunc(ownAddresses(c), func(address string) bool { return ownAddress(ctx, address) == nil })
}

// ownAddresses returns the addresses at which this node listens.
func ownAddresses(c config.Config) []string {
	at := slices.IndexFunc(c.Nodes, func(node config.Node) bool { return node.Name == c.Levels.Node })
	if at < 0 || c.ClusterOfOne() {
		return nil
	}

	return slices.DeleteFunc(c.Nodes[at].Addresses(), func(address string) bool { return address == "" })
}

func checkAddresses(c config.Config, handedOver []netip.Addr) error {
	if len(c.Addresses) == 0 {
		return nil
	}
	all, err := config.Interfaces()
	if err != nil {
		return err
	}
	for i := range all {
		all[i].Addresses = slices.DeleteFunc(all[i].Addresses, func(ip netip.Prefix) bool { return slices.Contains(handedOver, ip.Addr()) })
	}
	required := lists.Filter(needs.Of(&c, c.Levels.Node), needs.Need.IsRequired)
	if missing := (Machine{Interfaces: all}).Missing(&c, required); len(missing) > 0 {
		return &config.InvalidError{Problems: lists.Map(missing, needs.Missing.Problem)}
	}

	return nil
}

// bindWarnings names the services of this node that cannot bind an address.
func bindWarnings(c config.Config) []config.Problem {
	addresses := lists.Map(c.Addresses, func(a config.Address) units.Address {
		return units.Address{IP: a.IP, Target: a.Target, Fallback: a.Fallback}
	})
	findings := units.Listed(activeconfig.Services(&c)).CheckBinds("/", addresses)

	return lists.Map(findings, func(text string) config.Problem { return config.Problem{Key: "address", Text: text} })
}

// fenceShare divides the time of a caller with a deadline, to give that for the metadata of fence agents. A slow agent must not make
// the caller give up.
const fenceShare = 5

// checkResources refuses a resource that this node cannot start and a fence device that it cannot use, and adds the warnings to c.
func checkResources(ctx context.Context, c *config.Config) error {
	problems, warnings := resource.Verify(ctx, resource.Root, *c)
	if end, isLimited := ctx.Deadline(); isLimited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, time.Until(end)/fenceShare, errors.New(advice.FenceCheckSlow))
		defer cancel()
	}
	fenceProblems, fenceWarnings := fence.Verify(ctx, *c, true)
	problems = append(problems, fenceProblems...)
	c.Warnings = slices.Concat(c.Warnings, warnings, fenceWarnings)
	if len(problems) > 0 {
		return &config.InvalidError{Problems: problems}
	}

	return nil
}

// resolveTimeout limits the resolution of a host name.
const resolveTimeout = time.Second

// ownAddress returns an error if this machine does not have the address. A name that cannot be
// resolved is accepted.
func ownAddress(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return err
	}
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil || len(found) == 0 {
		return nil // the agent reports it as a problem and tries again
	}
	var listen net.ListenConfig
	listener, err := listen.Listen(ctx, "tcp", net.JoinHostPort(found[0].Unmap().String(), "0"))
	if err != nil {
		return fmt.Errorf("this machine does not have the address %s: %w; "+
			"correct the address in the file, or assign it to this machine", host, err)
	}

	return listener.Close()
}
