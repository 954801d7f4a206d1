package units

import (
	"regexp"
	"slices"
)

var (
	anyPath = regexp.MustCompile(`(?:/[\w.@+-]+)+`)
	comment = regexp.MustCompile(`(?m)^\s*[#;].*`)
)

func isTrue(value string) bool { return slices.Contains([]string{"1", "yes", "true", "on"}, value) }
