// Package cli has what all commands of cssc need. [App] holds the streams, the clocks and the client. [Poll] is the one way to wait
// for a condition, [AskAll] the one way to ask several nodes, and the Print methods of App the one way to print. Errors carry an exit
// status and hints, see [Fail].
package cli

// Map converts every element of a list.
func Map[From, To any](list []From, convert func(From) To) []To {
	converted := make([]To, len(list))
	for i, element := range list {
		converted[i] = convert(element)
	}

	return converted
}
