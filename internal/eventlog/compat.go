package eventlog

import "strings"

// isEarlierDoubt recognizes the text that version 0.4 gives for a check without a verdict.
func isEarlierDoubt(outage string) bool { return strings.HasSuffix(outage, " has no verdict") }
