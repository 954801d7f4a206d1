package units

import "github.com/cssc-ha/cssc/levels"

// SetCompat does nothing.
func (*Driver) SetCompat(levels.Compat) {}
