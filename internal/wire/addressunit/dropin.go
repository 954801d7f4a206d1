package addressunit

import (
	"regexp"
	"strings"
)

var startOption = regexp.MustCompile(`\s--?start\b`)

// HasStartOption reports whether a command line or a script has the option --start, which needs a oneshot service.
func HasStartOption(text string) bool { return startOption.MatchString(text) }

// NamesMainProcess reports whether the value of a setting refers to the main process, which a oneshot service lacks.
func NamesMainProcess(value string) bool { return strings.Contains(value, "MAINPID") }
