package serviceunit

// Servers has what is known of units, by their names.
type Servers map[string]Server

// Server has a TCP port on which a unit has listened.
type Server struct {
	Port uint16 `json:"port"`
	// Commands is a digest of what the unit ran for that. A unit that runs anything else may need no daemon.
	Commands string `json:"commands"`
}
