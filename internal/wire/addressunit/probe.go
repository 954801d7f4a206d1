package addressunit

import (
	"context"
	"encoding/json"
	"net"
	"net/netip"
	"path/filepath"
)

// SocketName is the holder's socket in RunDir. A client sends one line: the instance of a unit with a request, or a ProbeRequest.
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
	MAC       string       `json:"mac,omitempty"`
}

// ProbeResult answers a ProbeRequest.
type ProbeResult struct {
	// User is the hardware address of another machine that has one of the addresses.
	User string `json:"user,omitempty"`
	// IsConflict reports that User would keep a unit like those of this node from adding the address.
	IsConflict bool `json:"conflict,omitempty"`
	// Doubt says why the lack of such a machine proves nothing.
	Doubt string `json:"doubt,omitempty"`
	// HasLink reports that an interface of the addresses has a carrier, IsHeld that this node has one of them.
	HasLink bool `json:"has_link"`
	IsHeld  bool `json:"held"`
	// Received changes when an ARP or IP packet has arrived on those interfaces. It is valid with IsCounted.
	Received  uint64 `json:"received,omitempty"`
	IsCounted bool   `json:"counted,omitempty"`
}

// Prober is the agent's port to the holder.
type Prober interface {
	Probe(ctx context.Context, request ProbeRequest) ProbeResult
}

// Probe asks the holder. It returns when ctx ends.
func Probe(ctx context.Context, request ProbeRequest) (result ProbeResult, _ error) {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", filepath.Join(RunDir, SocketName))
	if err != nil {
		return result, err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if err = json.NewEncoder(conn).Encode(request); err == nil {
		err = json.NewDecoder(conn).Decode(&result)
	}

	return result, err
}
