package harness

import "time"

// The addresses of master and vice, and their entries in the configuration. The nodes have no other IPv6 address than that of the link.
const (
	SharedAddress = "192.0.2.100"
	SharedIPv6    = "2001:db8::100"
	NextAddress   = "192.0.2.101"
	ViceAddress   = "192.0.2.102"
	AddressText   = "[[address]]\nip = \"" + SharedAddress + "/24\"\nlevel = 1\n[[address]]\nip = \"" + SharedIPv6 + "/128\"\ninterface = \"host0\"\n" +
		"[[address]]\nip = \"" + ViceAddress + "/24\"\nrole = \"vice\"\n"
)

// ClientAddress is the master's address in the client network.
const ClientAddress = "198.51.100.100"

// ClientInterval is the time between two requests of a client.
const ClientInterval = 25 * time.Millisecond
