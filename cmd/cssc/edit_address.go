package main

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/shell"
	"github.com/cssc-ha/cssc/internal/tomltext"
	"github.com/cssc-ha/cssc/levels"
)

const addressArray = "address"

func (a *app) addressCommand() *cobra.Command {
	return groupCommand("address", "Add an IP address that follows the master or the vice, or remove it",
		a.addressAddCommand(), a.addressRemoveCommand())
}

// addressOptions are the wanted settings of an address. What is not given keeps its value.
type addressOptions struct {
	ip netip.Addr
	// bits is the length of the network, or -1 to take it from the interfaces of this node.
	bits            int
	role, link      string
	other           []tomltext.Field
	localInterfaces func() ([]config.Interface, error)
}

func (a *app) addressAddCommand() *cobra.Command {
	var (
		flags    editFlags
		level    string
		fallback bool
	)
	options := &addressOptions{localInterfaces: config.Interfaces}
	cmd := &cobra.Command{
		Use:   "add IP[/LENGTH]",
		Short: "Add an IP address that follows the master, or the vice",
		Long: "Add an [[address]] to the agreed cssc.toml, and apply it as cssc apply does. Each node uses its\n" +
			"interface in the network of the address. An address that a machine already uses is refused.\n" +
			"If the address exists, the given options replace its settings, and an empty one removes it.",
		Example: "  cssc address add 192.0.2.100/24\n  cssc address add 192.0.2.101/24 --role vice --fallback",
		Args:    arguments(1, "IP"),

		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if options.ip, options.bits, err = parseServiceAddress(args[0]); err != nil {
				return prefixed("address add", err)
			}
			if err := options.readFlags(cmd, level, fallback); err != nil {
				return err
			}
			edit := addressEdit("address add", options.ip)
			edit.change = options.put
			edit.invalidHints = options.interfaceHints(strings.TrimSpace(args[0]))

			return a.runEdit(cmd.Context(), edit, flags)
		},
	}
	cmd.Flags().StringVar(&options.role, "role", "", "the `ROLE` that has the address: master or vice (default master)")
	cmd.Flags().StringVar(&options.link, "interface", "", "the `NAME` of the interface on every node (default: the one with its network)")
	cmd.Flags().StringVar(&level, "level", "", "add it at this `LEVEL` (default: after all services)")
	cmd.Flags().BoolVar(&fallback, "fallback", false, "give the address of the vice to the master while there is no vice")
	setCompletion(cmd, "role", completeFixed(levels.RoleMaster.String(), levels.RoleVice.String()))
	setCompletion(cmd, "level", a.completeLevel(levels.Init, levels.Promote))
	setCompletion(cmd, "interface", completeListed(func() []string {
		all, _ := config.Interfaces() // without a list nothing is offered

		return mapSlice(all, func(one config.Interface) string { return one.Name })
	}))
	a.addEditFlags(cmd, &flags, "the address is in use, or ")

	return cmd
}

func (a *app) addressRemoveCommand() *cobra.Command {
	var flags editFlags
	cmd := &cobra.Command{
		Use:     "remove IP",
		Short:   "Remove an IP address from the cluster",
		Example: "  cssc address remove 192.0.2.100",
		Args:    arguments(1, "IP"),

		ValidArgsFunction: a.completeEntries(addressArray, "ip"),
		RunE: func(cmd *cobra.Command, args []string) error {
			ip, _, err := parseServiceAddress(args[0])
			if err != nil {
				return prefixed("address remove", err)
			}

			return a.runEdit(cmd.Context(), addressEdit("address remove", ip), flags)
		},
	}
	a.addEditFlags(cmd, &flags, "")

	return cmd
}

// addressEdit returns an edit that removes the address.
func addressEdit(action string, ip netip.Addr) configEdit {
	return configEdit{
		action: action, subject: ip.String(), array: addressArray,
		isSubject: func(entry tomltext.Entry) bool { return prefixOf(entry).Addr() == ip },
		change:    func(text *tomltext.Document, found []int) error { return removeEntries(text, addressArray, found) },
		outcome: func(entries []tomltext.Entry) string {
			if len(entries) == 0 {
				return ip.String() + " is removed from the cluster"
			}

			return fmt.Sprintf("%s follows the %s", prefixOf(entries[0]), roleOf(entries[0]))
		},
	}
}

// interfaceHints names the option if no network of this node has the address. The agent only knows the key of the file.
func (o *addressOptions) interfaceHints(address string) []string {
	if _, err := o.localNetwork(); err == nil || o.link != "" {
		return nil
	}

	return []string{
		"list the interfaces of a node: ip -brief address",
		"if the address is right, name its interface: cssc address add " + shell.Quote(address) + " --interface NAME",
	}
}

func prefixOf(entry tomltext.Entry) netip.Prefix {
	prefix, _ := netip.ParsePrefix(textOf(entry, "ip")) // an invalid one matches no address

	return prefix
}

// parseServiceAddress returns -1 for a missing length.
func parseServiceAddress(text string) (ip netip.Addr, bits int, err error) {
	text = strings.TrimSpace(text)
	if prefix, err := netip.ParsePrefix(text); err == nil {
		return prefix.Addr(), prefix.Bits(), nil
	}
	if ip, err = netip.ParseAddr(text); err != nil || ip.Zone() != "" {
		return ip, 0, usageError("%.80q is not an IP address; want one like 192.0.2.100/24 or 2001:db8::100/64", text)
	}

	return ip, -1, nil
}

func (o *addressOptions) readFlags(cmd *cobra.Command, level string, fallback bool) (err error) {
	o.role, o.link = strings.TrimSpace(o.role), strings.TrimSpace(o.link)
	if o.role != "" && o.role != levels.RoleMaster.String() && o.role != levels.RoleVice.String() {
		return usageError("--role %.20s: only master and vice can have an address", o.role)
	}
	if o.other, err = levelFields(cmd, level); cmd.Flags().Changed("interface") {
		o.other = append(o.other, unlessEmpty("interface", o.link))
	}
	if cmd.Flags().Changed("fallback") {
		o.other = append(o.other, unlessEmpty("fallback", fallback))
	}

	return err
}

// unlessEmpty returns a field that is absent if it has the zero value.
func unlessEmpty[T comparable](key string, value T) tomltext.Field {
	if value == *new(T) {
		return setting(key, nil)
	}

	return setting(key, value)
}

func (o *addressOptions) put(text *tomltext.Document, found []int) (err error) {
	var now tomltext.Entry
	if len(found) > 0 {
		now = text.Entries(addressArray)[found[0]]
	}
	var fields []tomltext.Field
	if prefix := netip.PrefixFrom(o.ip, o.bits); now == nil || o.bits >= 0 && prefix != prefixOf(now) {
		if o.bits < 0 {
			if prefix, err = o.localNetwork(); err != nil {
				return err
			}
		}
		fields = append(fields, setting("ip", prefix.String()))
	}
	role := cmp.Or(o.role, roleOf(now))
	if role != roleOf(now) {
		fields = append(fields, setting("role", role))
	}
	if role != roleOf(now) && role == levels.RoleMaster.String() {
		fields = append(fields, setting("fallback", nil))
	}
	for _, other := range o.other {
		if other == setting("fallback", true) && role != levels.RoleVice.String() {
			return newFailure(exitUsage, errors.New("only an address of the vice can fall back to the master"), "add: --role vice")
		}
	}

	return putEntry(text, addressArray, found, append(fields, o.other...)...)
}

// localNetwork returns the address with the length of the smallest network of this node that contains it.
func (o *addressOptions) localNetwork() (netip.Prefix, error) {
	all, err := o.localInterfaces()
	if err != nil {
		return netip.Prefix{}, newFailure(exitFailed, err)
	}
	bits := -1
	for _, one := range all {
		for _, own := range one.Addresses {
			if own.Contains(o.ip) && !own.IsSingleIP() && cmp.Or(o.link, one.Name) == one.Name {
				bits = max(bits, own.Bits())
			}
		}
	}
	if bits < 0 {
		return netip.Prefix{}, newFailure(exitRefused, errors.New("it is in no network of this node"), "list the networks: ip -brief address",
			fmt.Sprintf("if the address is right, name its network and interface: cssc address add %s/LENGTH --interface NAME",
				shell.Quote(o.ip.String())))
	}

	return netip.PrefixFrom(o.ip, bits), nil
}
