package names

// What the scripts of keepalived find after a move.
const (
	KeepalivedUnit = "keepalived.service"
	// StandInUnit runs the process that scripts stop in place of keepalived.
	StandInUnit = UnitPrefix + "keepalived.service"
	// ScriptsUnit has the scripts of checks, and what they have started.
	ScriptsUnit = UnitPrefix + "scripts.service"
)
