package clusterops

import (
	"fmt"
	"slices"
)

func actionNames() []string {
	return []string{"shutdown", "reboot", "switchover", "lock", "run", "unlock", "await"}
}

func stateNames() []string {
	return []string{"waiting", "ordered", "taken", "done", "skipped", "failed"}
}

// String returns the name.
func (i ItemAction) String() string { return enumText(i, actionNames()) }

// MarshalText returns the name.
func (i ItemAction) MarshalText() ([]byte, error) { return []byte(i.String()), nil }

// UnmarshalText parses a name and rejects an unknown one.
func (i *ItemAction) UnmarshalText(text []byte) error { return parseEnum(i, text, actionNames()) }

// String returns the name.
func (i ItemState) String() string { return enumText(i, stateNames()) }

// MarshalText returns the name.
func (i ItemState) MarshalText() ([]byte, error) { return []byte(i.String()), nil }

// UnmarshalText parses a name and rejects an unknown one.
func (i *ItemState) UnmarshalText(text []byte) error { return parseEnum(i, text, stateNames()) }

func enumText[T ~uint8](value T, names []string) string {
	if int(value) >= len(names) {
		return "unknown"
	}

	return names[value]
}

// parseEnum is the inverse of enumText. An unknown text gives the zero value and an error.
func parseEnum[T ~uint8](into *T, text []byte, names []string) error {
	value := slices.Index(names, string(text))
	*into = T(max(value, 0))
	if value < 0 {
		return fmt.Errorf("%q, want one of %q", text, names)
	}

	return nil
}
