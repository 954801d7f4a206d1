package dbusapi

import (
	"errors"
	"strings"

	"github.com/cssc-ha/cssc/levels"
)

// isUnknownOption reports whether an agent of version 0.3 has refused an option. It says so only in words.
func isUnknownOption(err error, option string) bool {
	return errors.Is(err, levels.ErrInvalid) && strings.Contains(err.Error(), "unknown option "+quote(option))
}
