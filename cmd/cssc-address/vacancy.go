package main

import (
	"context"
	"errors"

	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

// probeAll answers the agent's question whether the master's addresses are vacant. It has sockets of its own, because this process may
// hold the same addresses.
func (k *kernel) probeAll(ctx context.Context, asked addressunit.ProbeRequest) (result addressunit.ProbeResult) {
	sockets := &socketTable{sockets: map[socketKey]*sharedSocket{}}
	for _, address := range asked.Addresses {
		r := request{IP: address.IP, Interface: address.Interface, MAC: address.MAC, Rate: asked.Rate}
		err := k.withHost(ctx, r, unitPort{}, sockets, func(_ context.Context, host host) error { return probeVacancy(host, &result) })
		if err != nil {
			result.Doubt = address.IP.Addr().String() + ": " + err.Error()
		}
	}
	result.IsConflict = result.User != "" && k.forced.Load() == 0

	return result
}

// probeVacancy adds what it finds out about one address. An interface that is down or missing has no link.
func probeVacancy(host host, result *addressunit.ProbeResult) error {
	state, err := host.inspect()
	if _, isUsed := errors.AsType[*inUseError](err); isUsed {
		return err
	}
	hasLink := err == nil && state.connected
	result.IsHeld = result.IsHeld || state.present
	result.HasLink = result.HasLink || hasLink
	if hasLink && !state.present { // a master is spared the cost
		if result.Received, err = host.countTraffic(); err != nil {
			return err
		}
		result.IsCounted = true
	}
	if !hasLink || result.User != "" {
		return nil
	}
	user, err := askEverybody(host)
	if err == nil && user != "" {
		result.User, err = confirmUser(host, user)
	}

	return err
}
