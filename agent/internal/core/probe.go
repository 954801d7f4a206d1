package core

import (
	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

// ProbeRequest asks who answers for the master's addresses.
func ProbeRequest(c *config.Config) addressunit.ProbeRequest {
	request := addressunit.ProbeRequest{Rate: c.ARPRate()}
	for _, address := range c.ProbedAddresses() {
		request.Addresses = append(request.Addresses, addressunit.ProbedAddress{IP: address.IP, Interface: address.Interface, MAC: address.MAC})
	}

	return request
}
