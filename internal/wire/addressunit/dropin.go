package addressunit

import (
	"regexp"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/names"
)

// IsDropInDir reports whether the drop-ins in a directory of that name are meant for the unit of an address. systemd also reads
// those of the part of a name that ends with a dash.
func IsDropInDir(name string) bool {
	return name == names.UnitPrefix+suffix+".d" || strings.HasPrefix(name, prefix)
}

// IsUnitFile reports whether a file of that name replaces the template or the unit of an address.
func IsUnitFile(name string) bool {
	return strings.HasPrefix(name, prefix) && strings.HasSuffix(name, suffix)
}

var startOption = regexp.MustCompile(`\s--?start\b`)

// HasStartOption reports whether a command line or a script has the option --start, which needs a oneshot service.
func HasStartOption(text string) bool { return startOption.MatchString(text) }

// NamesMainProcess reports whether the value of a setting refers to the main process, which a oneshot service lacks.
func NamesMainProcess(value string) bool { return strings.Contains(value, "MAINPID") }
