package levels

// ApplyRequest replaces the configuration of the whole cluster.
type ApplyRequest struct {
	// File is the content of cssc.toml, in any supported encoding.
	File []byte
	// By is the requester. Reason is written to the journal.
	By, Reason string
	// DryRun only checks the file and reports what it would change.
	DryRun bool
}

// JoinRequest asks a node to take the configuration of a cluster and to join it.
type JoinRequest struct {
	// Address is that of any member, Keyring the file with the keys of the cluster; empty without encryption.
	Address, Keyring string
	By               string
	DryRun           bool
}

// PlanWarning begins a line of the plan of an ApplyRequest that is a warning and not a step.
const PlanWarning = "warning: "
