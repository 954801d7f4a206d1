package addressunit

import (
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/names"
)

// NotAdded begins the problem of an address that a running unit has been given, but cannot add yet.
const NotAdded = "it is not added: "

// SharedName returns a unit that has many addresses, such as "cssc-addresses@master.service".
func SharedName(instance string) string { return names.SharedPrefix + instance + suffix }

// IsShared reports whether the unit is one of SharedName.
func IsShared(unit string) bool { return strings.HasPrefix(unit, names.SharedPrefix) }

// Member is an address of a shared unit. Its JSON omits no field, so that a later list in a request replaces an earlier one.
type Member struct {
	IP                    netip.Prefix
	Interface, Label, MAC string
}

// String returns the argument of cssc-address: IP/LENGTH[,INTERFACE[,LABEL[,MAC]]].
func (m Member) String() string {
	return strings.TrimRight(strings.Join([]string{m.IP.String(), m.Interface, m.Label, m.MAC}, ","), ",")
}

// ParseMember is the inverse of String.
func ParseMember(text string) (Member, error) {
	var parts [4]string
	copy(parts[:], strings.SplitN(text, ",", len(parts)))
	ip, err := netip.ParsePrefix(parts[0])
	if err != nil || parts[3] != "" && !IsMAC(parts[3]) {
		return Member{}, fmt.Errorf("want IP/LENGTH[,INTERFACE[,LABEL[,MAC]]], like 192.0.2.100/24,eth0, got %q", text)
	}

	return Member{ip, parts[1], parts[2], parts[3]}, nil
}

// IsMAC reports whether the text is an Ethernet address.
func IsMAC(text string) bool {
	mac, err := net.ParseMAC(text)

	return err == nil && len(mac) == 6
}

// Added returns the addresses that a unit may have added. Those of a shared unit are in its request below dir.
func Added(dir, unit string) (all []netip.Addr) {
	if ip, ok := Parse(unit); ok {
		return []netip.Addr{ip}
	}
	if !IsShared(unit) {
		return nil
	}
	file, err := os.Open(RequestPath(dir, Instance(unit)))
	if err != nil {
		return nil
	}
	defer func() { _ = file.Close() }()
	var request struct{ Links map[netip.Addr]int }
	for decoder := json.NewDecoder(file); err == nil; {
		err = decoder.Decode(&request)
	}
	for ip, link := range request.Links {
		if link != 0 {
			all = append(all, ip)
		}
	}

	return all
}

// Missing returns why a shared unit with these Problems has not added an address, or "".
func Missing(problems string, ip netip.Addr) string {
	for part := range strings.SplitSeq(problems, problemSeparator) {
		if reason, found := strings.CutPrefix(part, ip.String()+": "+NotAdded); found {
			return reason
		}
	}

	return ""
}
