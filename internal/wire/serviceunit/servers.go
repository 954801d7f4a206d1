package serviceunit

import (
	"github.com/cssc-ha/cssc/internal/base/lists"
)

// MaxServers bounds the entries of a unit. Its commands may differ between the nodes, as by an address or the release of a script.
const MaxServers = 8

// Servers has what is known of units by their names, the oldest entry first.
type Servers map[string][]Server

// Server has a TCP port on which a unit has listened.
type Server struct {
	Port uint16 `json:"port"`
	// Commands is a digest of what the unit ran for that. A unit that runs anything else may need no daemon.
	Commands string `json:"commands"`
}

// Port returns 0 unless the unit has listened after these commands.
func (s Servers) Port(unit, commands string) uint16 {
	server, _ := lists.Find(s[unit], func(one Server) bool { return one.Commands == commands })

	return server.Port
}

// With returns the entries of a unit after one more, which replaces that of the same commands, or the oldest of too many.
func (s Servers) With(unit string, added Server) []Server {
	all := append(lists.Without(s[unit], func(one Server) bool { return one.Commands == added.Commands }), added)

	return all[max(0, len(all)-MaxServers):]
}
