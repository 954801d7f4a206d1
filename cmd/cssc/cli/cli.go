// Package cli has what the commands of cssc share with its packages edit and setup: errors with an exit status and hints,
// and the wait for a status.
package cli

// Map converts every element of a list.
func Map[From, To any](list []From, convert func(From) To) []To {
	converted := make([]To, len(list))
	for i, element := range list {
		converted[i] = convert(element)
	}

	return converted
}
