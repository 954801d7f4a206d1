package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc-drbd/mirror"
	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/levels"
)

func relinkCommand() *cobra.Command {
	var wanted ends
	var peer string
	command := &cobra.Command{
		Use: "relink NAME", Short: "Change the addresses for replication, or the name of the other node; on both nodes", Args: cobra.ExactArgs(1),
		RunE: withDisk(func(ctx context.Context, s *session, c *config, r *resource) error {
			if err := s.changePeer(ctx, c, levels.NodeID(peer)); err != nil {
				return err
			}
			var l link
			if err := s.resolve(ctx, &l, &wanted, c.Peer, r.local.Port()); err != nil {
				return err
			}
			if wanted.port == 0 {
				l.Remote = netip.AddrPortFrom(l.Remote.Addr(), r.remote.Port())
			}
			if !isOwnAddress(ctx, l.Local.Addr()) {
				return fmt.Errorf("%s is not an address of this node; see: ip address", l.Local.Addr())
			}
			err := relink(ctx, c, r, &l)
			if err = errors.Join(err, c.Name.startUnit(context.WithoutCancel(ctx))); err == nil {
				s.say("%s replicates from %s to %s at %s, once that node has the same link; see: cssc insync list",
					c.Name, l.Local, c.Peer, l.Remote)
			}

			return err
		}),
	}
	wanted.addFlags(command.Flags(), "unchanged")
	command.Flags().StringVar(&peer, "peer", "", "the `NODE` with the other copy (default: unchanged)")

	return command
}

// changePeer refuses to forget a member, which nobody would then take out of the set.
func (s *session) changePeer(ctx context.Context, c *config, peer levels.NodeID) error {
	old := c.Peer
	if _, isNode := replicated.HostsOf(s.status)[string(old)]; peer != "" || !isNode {
		c.Peer = peer
	}
	if err := s.choosePeer(c); err != nil || c.Peer == old {
		return err
	}
	members, err := s.client.InSync(ctx, c.Name.component())
	if err == nil && slices.Contains(members, old) {
		err = fmt.Errorf("%s is still in sync; first run there: cssc-drbd remove %s", old, c.Name)
	}

	return err
}

// relink leaves the link off. A primary freezes, as after any loss of the link, until the unit runs again.
func relink(ctx context.Context, c *config, r *resource, l *link) error {
	if err := execute(ctx, systemctl("stop", c.Name.unit())); err != nil {
		return err
	}
	kernel, err := readState(r.minor)
	if err == nil && kernel.Link != mirror.LinkOff {
		err = cmp.Or(runningResource(ctx, c.Name), r).perform(ctx, mirror.Disconnect)
	}
	if err != nil {
		return err
	}
	if err = writeFile(r.path(), withSafeSettings(c.Name, r.withLink(l)), privateMode); err != nil {
		return err
	}

	return c.saveOwn()
}

var addressPattern = regexp.MustCompile(`(?m)^( +(?:address|floating) +)\w+ (\S+?)(;| \{)$`)

// withLink returns the definition with other addresses.
func (r *resource) withLink(l *link) string {
	return addressPattern.ReplaceAllStringFunc(r.text, func(line string) string {
		parts := addressPattern.FindStringSubmatch(line)
		address := l.Remote
		if parts[2] == r.local.String() {
			address = l.Local
		}

		return parts[1] + family(address) + " " + address.String() + parts[3]
	})
}
