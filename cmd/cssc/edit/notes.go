package edit

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/cssc-ha/cssc/internal/tomltext"
)

// Notes points out arguments that look mistyped. They change neither the exit status nor whether the command asks, because a playbook
// repeats its removals.
func (e Edit) Notes(agreedText string) []string {
	text, err := tomltext.Parse(agreedText)
	if err != nil || e.notes == nil { // Apply reports the error
		return nil
	}

	return e.notes(text)
}

func unknownSubject(e Edit) func(*tomltext.Document) []string {
	return func(text *tomltext.Document) []string {
		if len(findEntries(text, e.array, e.isSubject)) > 0 {
			return nil
		}

		return []string{fmt.Sprintf("the cluster has no %s %s; to list the %[1]ss: cssc %[1]s list", e.array, e.Subject)}
	}
}

func unknownAddresses(ips []netip.Addr) func(*tomltext.Document) []string {
	return func(text *tomltext.Document) (notes []string) {
		for _, ip := range ips {
			if len(findEntries(text, AddressArray, hasAnyOf(ip))) == 0 {
				notes = append(notes, "the cluster has no address "+ip.String()+"; to list the addresses: cssc address list")
			}
		}

		return notes
	}
}

// unusualLengths names the first address whose length is neither that of its network on this node nor that of a single host.
func unusualLengths(all []addressOptions) func(*tomltext.Document) []string {
	return func(*tomltext.Document) []string {
		for o := range slices.Values(all) {
			if local, err := o.localNetwork(); err == nil && o.bits >= 0 && o.bits != local.Bits() && o.bits != o.ip.BitLen() {
				return []string{fmt.Sprintf("%s/%d has another length than its network on this node, %s; without a length it gets /%d",
					o.ip, o.bits, local.Masked(), local.Bits())}
			}
		}

		return nil
	}
}
