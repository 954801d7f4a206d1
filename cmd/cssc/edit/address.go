package edit

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/levels"
)

// AddressArray is the name of the entries of addresses.
const AddressArray = "address"

// AddressFlags are the flags of cssc address add. Those that are not given are empty or nil.
type AddressFlags struct {
	Role                         string
	Interface, Level, Label, MAC *string
	Fallback                     *bool
	// Group is that of a new address.
	Group string
}

// AddAddress returns the edit that adds each IP[/LENGTH] or changes its settings.
func AddAddress(addresses []string, flags AddressFlags) (Edit, error) {
	if err := refuseNetmask("address add", addresses); err != nil {
		return Edit{}, err
	}
	common := addressOptions{group: flags.Group, localInterfaces: config.Interfaces, isOneOfMany: len(addresses) > 1}
	all := make([]addressOptions, len(addresses))
	ips := make([]netip.Addr, len(addresses))
	flagsErr := common.readFlags(flags)
	var hints []string
	for i, address := range addresses {
		var err error
		all[i] = common
		if all[i].ip, all[i].bits, err = parseServiceAddress(address); err != nil {
			return Edit{}, cli.Prefixed("address add", err)
		}
		ips[i] = all[i].ip
		if hints == nil {
			hints = all[i].interfaceHints(strings.TrimSpace(address))
		}
	}
	e := addressEdit("address add", ips)
	e.Starts = true
	e.InvalidHints = hints
	e.notes = unusualLengths(all)
	e.change = func(text *tomltext.Document, _ []int) error {
		for _, options := range all {
			if err := options.put(text); err != nil {
				return err
			}
		}

		return nil
	}

	return e, flagsErr
}

// RemoveAddress returns the edit that removes each IP[/LENGTH].
func RemoveAddress(addresses []string) (_ Edit, err error) {
	if err := refuseNetmask("address remove", addresses); err != nil {
		return Edit{}, err
	}
	ips := make([]netip.Addr, len(addresses))
	for i, address := range addresses {
		if ips[i], _, err = parseServiceAddress(address); err != nil {
			return Edit{}, cli.Prefixed("address remove", err)
		}
	}

	e := addressEdit("address remove", ips)
	e.notes = unknownAddresses(ips)

	return e, nil
}

// addressOptions are the wanted settings of an address. What is not given keeps its value.
type addressOptions struct {
	ip netip.Addr
	// bits is the length of the network, or -1 to take it from the interfaces of this node.
	bits              int
	role, link, group string
	other             []tomltext.Field
	isOneOfMany       bool
	localInterfaces   func() ([]config.Interface, error)
}

// addressEdit returns an edit that removes the addresses.
func addressEdit(action string, ips []netip.Addr) Edit {
	subject := ips[0].String()
	more := ""
	is := "is"
	follows := "follows"
	if len(ips) > 1 {
		more = fmt.Sprintf(" and %d more", len(ips)-1)
		is = "are"
		follows = "follow"
	}

	return Edit{
		Action: action, Subject: subject + more, Subjects: lists.Map(ips, netip.Addr.String), array: AddressArray, isSubject: hasAnyOf(ips...),
		change: func(text *tomltext.Document, found []int) error { return removeAddresses(text, found, ips...) },
		outcome: func(entries []tomltext.Entry) string {
			if len(entries) == 0 {
				return fmt.Sprintf("%s%s %s removed from the cluster", subject, more, is)
			}
			if len(ips) == 1 {
				subject = prefixIn(entries[0], ips[0]).String()
			}
			roles := lists.Union(lists.Map(entries, RoleOf))
			group := cli.Optional(" of group ", groupOf(entries[0]))

			return fmt.Sprintf("%s%s %s the %s%s", subject, more, follows, strings.Join(roles, " or the "), group)
		},
	}
}

// AddressesOf returns the ip or the ips of an entry.
func AddressesOf(entry tomltext.Entry) []string {
	if list, isList := entry["ips"].([]any); isList {
		return lists.Map(list, func(item any) string { return fmt.Sprint(item) })
	}

	return []string{TextOf(entry, "ip")}
}

func addressOf(text string) netip.Addr {
	prefix, _ := netip.ParsePrefix(text) // an invalid one matches no address

	return prefix.Addr()
}

func hasAnyOf(ips ...netip.Addr) func(tomltext.Entry) bool {
	return func(entry tomltext.Entry) bool {
		return slices.ContainsFunc(AddressesOf(entry), func(text string) bool { return slices.Contains(ips, addressOf(text)) })
	}
}

// prefixIn returns the address with the length that the entry gives it, or the zero value.
func prefixIn(entry tomltext.Entry, ip netip.Addr) netip.Prefix {
	for _, text := range AddressesOf(entry) {
		if prefix, _ := netip.ParsePrefix(text); prefix.Addr() == ip {
			return prefix
		}
	}

	return netip.Prefix{}
}

func listSetting(ips []string) tomltext.Field {
	return setting("ips", lists.Map(ips, func(ip string) any { return ip }))
}

// removeAddresses removes the addresses from the found entries, and the entries that have no others.
func removeAddresses(text *tomltext.Document, found []int, ips ...netip.Addr) (err error) {
	for _, i := range slices.Backward(found) {
		all := AddressesOf(text.Entries(AddressArray)[i])
		rest := slices.DeleteFunc(all, func(one string) bool { return slices.Contains(ips, addressOf(one)) })
		if len(rest) == 0 {
			err = text.Remove(AddressArray, i)
		} else {
			err = text.Set(AddressArray, i, listSetting(rest))
		}
		if err != nil {
			return err
		}
	}

	return nil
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

// separateLength matches an address with a netmask, as ifconfig takes it, or with its length in another argument.
var separateLength = regexp.MustCompile(`(?:^| )([\d.]+|[[:xdigit:]:]+)(?:[ /](?:netmask |mask )?(255(?:\.\d+){3})| /?(\d{1,3}))(?: |$)`)

// refuseNetmask suggests IP/LENGTH for the other ways to write a network.
func refuseNetmask(action string, arguments []string) error {
	match := separateLength.FindStringSubmatch(strings.Join(arguments, " "))
	if match == nil {
		return nil
	}
	length := match[3]
	if ones, _ := net.IPMask(net.ParseIP(match[2]).To4()).Size(); ones > 0 {
		length = strconv.Itoa(ones)
	}

	return cli.Usagef("%s: write the address and its network as IP/LENGTH", action).
		WithHints(fmt.Sprintf("did you mean: cssc %s %s/%s", action, match[1], cmp.Or(length, "LENGTH")))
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
	o.other, err = levelFields(flags.Level)
	if flags.Interface != nil {
		o.link = strings.TrimSpace(*flags.Interface)
		o.other = append(o.other, unlessEmpty("interface", o.link))
	}
	if flags.Label != nil {
		o.other = append(o.other, unlessEmpty("label", strings.TrimSpace(*flags.Label)))
	}
	if flags.MAC != nil {
		o.other = append(o.other, unlessEmpty("mac", strings.TrimSpace(*flags.MAC)))
	}
	if flags.Fallback != nil {
		o.other = append(o.other, unlessEmpty("fallback", *flags.Fallback))
	}

	return err
}

// put leaves an address that has an entry of its own there. Any other joins the list that has its settings, if there is one.
func (o *addressOptions) put(text *tomltext.Document) (err error) {
	var now tomltext.Entry
	found := findEntries(text, AddressArray, hasAnyOf(o.ip))
	if len(found) > 0 {
		now = text.Entries(AddressArray)[found[0]]
	}
	prefix := netip.PrefixFrom(o.ip, o.bits)
	switch {
	case o.bits >= 0:
	case now != nil:
		prefix = prefixIn(now, o.ip)
	default:
		if prefix, err = o.localNetwork(); err != nil {
			return err
		}
	}
	fields, err := o.fields(now)
	if err != nil {
		return err
	}
	wanted := listSettings(now, fields...)
	isWanted := func(entry tomltext.Entry) bool { return entry["ips"] != nil && maps.Equal(listSettings(entry), wanted) }
	if now["ips"] != nil || now == nil && (o.isOneOfMany || len(findEntries(text, AddressArray, isWanted)) > 0) {
		return putInList(text, found, prefix, wanted, isWanted)
	}
	if prefix != prefixIn(now, o.ip) {
		fields = slices.Insert(fields, 0, setting("ip", prefix.String()))
	}

	return putEntry(text, AddressArray, found, fields...)
}

// fields returns the changes that the options make to an entry, which may be nil.
func (o *addressOptions) fields(now tomltext.Entry) (fields []tomltext.Field, _ error) {
	if now == nil && o.group != "" {
		fields = append(fields, setting(groupKey, o.group))
	}
	role := cmp.Or(o.role, RoleOf(now))
	if role != RoleOf(now) {
		fields = append(fields, setting("role", role))
	}
	if role != RoleOf(now) && role == levels.RoleMaster.String() {
		fields = append(fields, setting("fallback", nil))
	}
	if slices.Contains(o.other, setting("fallback", true)) && role != levels.RoleVice.String() {
		return nil, cli.Usagef("only an address of the vice can fall back to the master").WithHints("add: --role vice")
	}

	return append(fields, o.other...), nil
}

// listSettings returns the keys that apply to all addresses of an entry after some changes, without those that have their defaults.
func listSettings(entry tomltext.Entry, changes ...tomltext.Field) tomltext.Entry {
	settings := tomltext.Entry{}
	maps.Copy(settings, entry)
	for _, change := range changes {
		settings[change.Key] = change.Value
	}
	maps.DeleteFunc(settings, func(key string, value any) bool {
		switch value := value.(type) {
		case string:
			return key == "role" && value == levels.RoleMaster.String()
		case bool:
			return !value
		case int64:
			return false
		default:
			return true
		}
	})

	return settings
}

// putInList moves an address from the found list to one with the wanted settings.
func putInList(text *tomltext.Document, found []int, prefix netip.Prefix, wanted tomltext.Entry, isWanted func(tomltext.Entry) bool) error {
	if entries := text.Entries(AddressArray); len(found) > 0 && isWanted(entries[found[0]]) {
		ips := AddressesOf(entries[found[0]])
		if prefixIn(entries[found[0]], prefix.Addr()) != prefix {
			ips[slices.IndexFunc(ips, func(one string) bool { return addressOf(one) == prefix.Addr() })] = prefix.String()
		}

		return text.Set(AddressArray, found[0], listSetting(ips))
	}
	if err := removeAddresses(text, found, prefix.Addr()); err != nil {
		return err
	}
	if known := findEntries(text, AddressArray, isWanted); len(known) > 0 {
		return text.Set(AddressArray, known[0], listSetting(append(AddressesOf(text.Entries(AddressArray)[known[0]]), prefix.String())))
	}
	fields := []tomltext.Field{listSetting([]string{prefix.String()})}
	for _, key := range slices.Sorted(maps.Keys(wanted)) {
		fields = append(fields, setting(key, wanted[key]))
	}

	return text.Append(AddressArray, fields...)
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
		return netip.Prefix{}, cli.Refusef("it is in no network of this node").WithHints(
			"list the networks: ip -brief address",
			fmt.Sprintf("if the address is right, name its network and interface: cssc address add %s/LENGTH --interface NAME",
				shell.Quote(o.ip.String())))
	}

	return netip.PrefixFrom(o.ip, bits), nil
}
