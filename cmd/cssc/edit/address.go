package edit

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/shell"
	"github.com/cssc-ha/cssc/internal/tomltext"
	"github.com/cssc-ha/cssc/levels"
)

// AddressArray is the name of the entries of addresses.
const AddressArray = "address"

// AddressFlags are the flags of cssc address add. Those that are not given are empty or nil.
type AddressFlags struct {
	Role             string
	Interface, Level *string
	Fallback         *bool
}

// AddAddress returns the edit that adds IP[/LENGTH] or changes its settings.
func AddAddress(address string, flags AddressFlags) (_ Edit, err error) {
	options := &addressOptions{localInterfaces: config.Interfaces}
	if options.ip, options.bits, err = parseServiceAddress(address); err != nil {
		return Edit{}, cli.Prefixed("address add", err)
	}
	if err := options.readFlags(flags); err != nil {
		return Edit{}, err
	}
	e := addressEdit("address add", options.ip)
	e.Starts = true
	e.change, e.InvalidHints = options.put, options.interfaceHints(strings.TrimSpace(address))

	return e, nil
}

// RemoveAddress returns the edit that removes IP[/LENGTH].
func RemoveAddress(address string) (Edit, error) {
	ip, _, err := parseServiceAddress(address)
	if err != nil {
		return Edit{}, cli.Prefixed("address remove", err)
	}

	return addressEdit("address remove", ip), nil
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

// addressEdit returns an edit that removes the address.
func addressEdit(action string, ip netip.Addr) Edit {
	return Edit{
		Action: action, Subject: ip.String(), array: AddressArray,
		isSubject: func(entry tomltext.Entry) bool { return prefixOf(entry).Addr() == ip },
		change:    func(text *tomltext.Document, found []int) error { return removeEntries(text, AddressArray, found) },
		outcome: func(entries []tomltext.Entry) string {
			if len(entries) == 0 {
				return ip.String() + " is removed from the cluster"
			}

			return fmt.Sprintf("%s follows the %s", prefixOf(entries[0]), RoleOf(entries[0]))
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
	prefix, _ := netip.ParsePrefix(TextOf(entry, "ip")) // an invalid one matches no address

	return prefix
}

// parseServiceAddress returns -1 for a missing length.
func parseServiceAddress(text string) (ip netip.Addr, bits int, err error) {
	text = strings.TrimSpace(text)
	if prefix, err := netip.ParsePrefix(text); err == nil {
		return prefix.Addr(), prefix.Bits(), nil
	}
	if ip, err = netip.ParseAddr(text); err != nil || ip.Zone() != "" {
		return ip, 0, cli.Usagef("%.80q is not an IP address; want one like 192.0.2.100/24 or 2001:db8::100/64", text)
	}

	return ip, -1, nil
}

func (o *addressOptions) readFlags(flags AddressFlags) (err error) {
	o.role = strings.TrimSpace(flags.Role)
	if o.role != "" && o.role != levels.RoleMaster.String() && o.role != levels.RoleVice.String() {
		return cli.Usagef("--role %.20s: only master and vice can have an address", o.role)
	}
	if o.other, err = levelFields(flags.Level); flags.Interface != nil {
		o.link = strings.TrimSpace(*flags.Interface)
		o.other = append(o.other, unlessEmpty("interface", o.link))
	}
	if flags.Fallback != nil {
		o.other = append(o.other, unlessEmpty("fallback", *flags.Fallback))
	}

	return err
}

func (o *addressOptions) put(text *tomltext.Document, found []int) (err error) {
	var now tomltext.Entry
	if len(found) > 0 {
		now = text.Entries(AddressArray)[found[0]]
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
	role := cmp.Or(o.role, RoleOf(now))
	if role != RoleOf(now) {
		fields = append(fields, setting("role", role))
	}
	if role != RoleOf(now) && role == levels.RoleMaster.String() {
		fields = append(fields, setting("fallback", nil))
	}
	for _, other := range o.other {
		if other == setting("fallback", true) && role != levels.RoleVice.String() {
			return cli.Fail(cli.Usage, errors.New("only an address of the vice can fall back to the master"), "add: --role vice")
		}
	}

	return putEntry(text, AddressArray, found, append(fields, o.other...)...)
}

// localNetwork returns the address with the length of the smallest network of this node that contains it.
func (o *addressOptions) localNetwork() (netip.Prefix, error) {
	all, err := o.localInterfaces()
	if err != nil {
		return netip.Prefix{}, cli.Fail(cli.Failed, err)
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
		return netip.Prefix{}, cli.Fail(cli.Refused, errors.New("it is in no network of this node"), "list the networks: ip -brief address",
			fmt.Sprintf("if the address is right, name its network and interface: cssc address add %s/LENGTH --interface NAME",
				shell.Quote(o.ip.String())))
	}

	return netip.PrefixFrom(o.ip, bits), nil
}
