package routing

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// TableNumber returns the number of a routing table, which may be named in the files of iproute2 below root.
func TableNumber(root, name string) (int, error) {
	builtIn := map[string]int{
		"": syscall.RT_TABLE_MAIN, "main": syscall.RT_TABLE_MAIN, "default": syscall.RT_TABLE_DEFAULT, "local": syscall.RT_TABLE_LOCAL,
	}
	if number, isKnown := builtIn[name]; isKnown {
		return number, nil
	}
	if number, err := strconv.ParseUint(name, 0, 31); err == nil {
		return int(number), nil
	}
	for _, dir := range []string{"etc", "usr/share", "usr/lib"} {
		file := filepath.Join(root, dir, "iproute2/rt_tables")
		more, _ := filepath.Glob(file + ".d/*.conf") // the pattern is valid
		for _, path := range append(more, file) {
			text, _ := os.ReadFile(path) // each is optional
			for line := range strings.Lines(string(text)) {
				if words := strings.Fields(line); len(words) > 1 && words[1] == name {
					if number, err := strconv.ParseUint(words[0], 0, 31); err == nil {
						return int(number), nil
					}
				}
			}
		}
	}

	return 0, fmt.Errorf("/etc/iproute2/rt_tables of this node has no table %s; add it there, or write its number", name)
}
