package checkwire

// KindData is the kind of the check in an order that has a DataOrder.
const KindData = "data"

// DataOrder asks which files a unit writes. The result passes after a look, and fails with the reason if none was possible.
type DataOrder struct {
	Unit string
	// Others are the units that answer for themselves, even if they are part of Unit.
	Others []string `json:",omitempty"`
	// Folders are where the master mounts storage that the next master has too. Pools are such pools of ZFS.
	Folders []string `json:",omitempty"`
	Pools   []string `json:",omitempty"`
	// Known is a file of an earlier result, whose move the result is to report.
	Known string `json:",omitempty"`
	// CountsLastRun includes what a stopped unit has written before the first look, unless its files may have moved since.
	CountsLastRun bool `json:",omitempty"`
}

// DataResult is what a look at the files of a unit has found.
type DataResult struct {
	// File is data on storage that does not move with the master, or empty.
	File string `json:",omitempty"`
	// HasMoved means that DataOrder.Known is on storage that moves by now.
	HasMoved bool `json:",omitempty"`
	// ReadsTerm means that the unit reads role.env, as a service with an in-sync set of its own must.
	ReadsTerm bool `json:",omitempty"`
}
