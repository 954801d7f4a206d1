package levels

// PrimaryRestarts tells the other nodes that programs have become primary again on the master.
type PrimaryRestarts struct {
	// Count only has a meaning in comparison with an earlier one of the same term.
	Count uint32 `json:"count"`
	// Rank is that of the level of the last such program.
	Rank uint8 `json:"rank"`
}
