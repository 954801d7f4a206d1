package main

import (
	"context"
	"net"
	"net/netip"

	"github.com/cssc-ha/cssc/internal/linux/ifaddr"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/units"
)

// addressProber asks cssc-address.service, and starts that for the next probe if it does not answer. A node that gets its first address
// by an apply has not started it with the agent.
type addressProber struct{ system *units.System }

// Probe returns the answer, or a doubt.
func (p addressProber) Probe(ctx context.Context, request addressunit.ProbeRequest) addressunit.ProbeResult {
	result, err := addressunit.Probe(ctx, request)
	if err != nil {
		_ = p.system.StartService(ctx, addressunit.Holder) // the doubt says where to look

		return addressunit.ProbeResult{Doubt: addressunit.Holder + " does not answer; see: systemctl status " + addressunit.Holder}
	}

	return result
}

// connect opens and closes a TCP connection.
func connect(ctx context.Context, target netip.AddrPort) error {
	dialer := net.Dialer{ControlContext: ifaddr.BindOwnSource}
	conn, err := dialer.DialContext(ctx, "tcp", target.String())
	if err != nil {
		return err
	}

	return conn.Close()
}
