package addressunit

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
)

// SocketName is the holder's socket in RunDir. A client sends one line: an address that it has requested, or a ProbeRequest.
const SocketName = "socket"

// ProbeRequest asks the holder who has the addresses. It changes nothing.
type ProbeRequest struct {
	Addresses []ProbedAddress `json:"addresses"`
	// Rate limits the packets per second and interface, unless it is 0.
	Rate int `json:"rate"`
}

// ProbedAddress is an address with its interface, which may be empty.
type ProbedAddress struct {
	IP        netip.Prefix `json:"ip"`
	Interface string       `json:"interface,omitempty"`
}

// ProbeResult answers a ProbeRequest.
type ProbeResult struct {
	// User is the hardware address of another machine that has one of the addresses.
	User string `json:"user,omitempty"`
	// Doubt says why the lack of such a machine proves nothing.
	Doubt string `json:"doubt,omitempty"`
	// HasLink reports that an interface of the addresses has a carrier, IsHeld that this node has one of them.
	HasLink bool `json:"has_link"`
	IsHeld  bool `json:"held"`
}

// Prober asks the holder that listens in a directory.
type Prober struct{ Dir string }

// Probe returns when ctx ends. A failure is a doubt.
func (p Prober) Probe(ctx context.Context, request ProbeRequest) (result ProbeResult) {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", filepath.Join(p.Dir, SocketName))
	if err == nil {
		defer func() { _ = conn.Close() }()
		defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
		err = json.NewEncoder(conn).Encode(request)
	}
	if err == nil {
		err = json.NewDecoder(conn).Decode(&result)
	}
	if err != nil {
		return ProbeResult{Doubt: fmt.Sprintf("%s does not answer: %v", Holder, err)}
	}

	return result
}
