package names

// MigrationName is the file in StateDir that exists from the beginning of a move until it is undone.
const MigrationName = "migration.json"

// RetiredName is the file in StateDir that keeps the old tool from starting, from its stop in a move until the way back.
const RetiredName = "old-tool-retired"

// What the scripts of keepalived find after a move.
const (
	KeepalivedUnit = "keepalived.service"
	// StandInUnit runs the process that scripts stop in place of keepalived.
	StandInUnit = UnitPrefix + "keepalived.service"
	// ScriptsUnit has the scripts of checks, and what they have started.
	ScriptsUnit = UnitPrefix + "scripts.service"
)

// MovingName is the file in RunDir that exists while a move is open. A takeover must not wait for the disk with the record.
const MovingName = "moving"
