package config

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
)

// minPort is the lowest port that the agent can bind without CAP_NET_BIND_SERVICE.
const minPort = 1024

const listenKey = "endpoints.listen"

// endpoints reads the [endpoints] table.
func (r *reader) endpoints(t *table) {
	text := ""
	if t.text("listen", &text) {
		listen, err := listenAddress(text)
		if err != nil {
			t.problem("listen", "%q is not an address to listen on: %v; want ip:port, like %q", text, err, "127.0.0.1:7947")
		} else {
			r.config.Endpoints.Listen = listen
			t.recordPlace("listen")
		}
	}
	t.flag("exposed", &r.config.Endpoints.Exposed)
}

// listenAddress returns the normal form of an address. Host names are refused, because their
// address may change. An empty text stays empty.
func listenAddress(text string) (string, error) {
	if text == "" {
		return "", nil
	}
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		return "", errors.New("it is not of the form ip:port")
	}
	address, err := netip.ParseAddr(host)
	if err != nil {
		return "", fmt.Errorf("%q is not an IP address", host)
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil || number < minPort {
		return "", fmt.Errorf("port %q is not a number in %d…65535", port, minPort)
	}

	return netip.AddrPortFrom(address, uint16(number)).String(), nil
}

// checkEndpoints requires an explicit permission for an address that other machines can reach.
func (r *reader) checkEndpoints() {
	e := r.config.Endpoints
	address, err := netip.ParseAddrPort(e.Listen)
	if err != nil || e.Exposed || address.Addr().Unmap().IsLoopback() {
		return
	}
	r.relation(r.places[listenKey], listenKey, "other machines can reach %s without authentication or encryption; "+
		"use a loopback address, or set endpoints.exposed = true", e.Listen)
}
