// Package nodeaddr converts the addresses of a node between the command line and cssc.toml.
package nodeaddr

import (
	"net"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

// SplitList splits the addresses of NODE=ADDRESS,ADDRESS. more is nil only if the text has no comma.
func SplitList(text string) (first string, more []string) {
	all := lists.Map(strings.Split(text, ","), strings.TrimSpace)
	if len(all) == 1 {
		return all[0], nil
	}

	return all[0], all[1:]
}

// Split splits an address of the configuration, which always has a port.
func Split(address string) (host string, port uint16) {
	host, text, _ := net.SplitHostPort(address)
	number, _ := strconv.ParseUint(text, 10, 16)

	return host, uint16(number)
}

// AddPort returns an address as host:port. A port in the address has precedence.
func AddPort(address string, port uint16) string {
	if _, _, err := net.SplitHostPort(address); err == nil {
		return address
	}

	return net.JoinHostPort(strings.TrimSuffix(strings.TrimPrefix(address, "["), "]"), strconv.Itoa(int(port)))
}

// HostAndPort returns an empty port if the address has none.
func HostAndPort(address string) (host, port string) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return strings.Trim(address, "[]"), ""
	}

	return host, port
}

// Further returns the values of more_addresses for a node. It omits each port that is that of the first address.
func Further(node config.Node) []string {
	_, port := Split(node.Address)

	return lists.Map(node.MoreAddresses.List(), func(address string) string {
		if host, own := HostAndPort(address); own == strconv.Itoa(int(port)) {
			return host
		}

		return address
	})
}
