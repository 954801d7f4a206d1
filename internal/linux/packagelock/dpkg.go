package packagelock

import (
	"bytes"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// concerns reports whether a package that the running dpkg has not finished contains one of the units, or names it in a script. The scripts
// count because a unit may be in another package than its program, as that of nginx is.
func concerns(dpkg fs.FS, units []string) bool {
	if len(units) == 0 {
		return false
	}
	scripts, contents := openPackages(dpkg)

	return slices.ContainsFunc(units, func(unit string) bool {
		name, _, isInstance := strings.Cut(strings.TrimSuffix(unit, path.Ext(unit)), "@")
		if isInstance {
			unit = name + "@" + path.Ext(unit)
		}

		return bytes.Contains(contents, []byte("/"+unit+"\n")) || regexp.MustCompile(`(?m)^[^#\n]*\b`+regexp.QuoteMeta(name)+`\b`).Match(scripts)
	})
}

// openPackages returns their scripts and their lists of files. dpkg notes a package in "updates" before it runs any of its scripts.
// It empties that journal now and then, but the scripts of the package that it is unpacking are also in "tmp.ci".
func openPackages(dpkg fs.FS) (scripts, contents []byte) {
	prefixes := map[string]bool{"tmp.ci/": true}
	journal, _ := fs.Glob(dpkg, "updates/[0-9]*") // the pattern is valid
	for _, name := range journal {
		entry, _ := fs.ReadFile(dpkg, name) // dpkg may have removed it
		prefix := "info/" + field(entry, "Package")
		isOpen := slices.Contains([]string{"half-installed", "unpacked", "half-configured"}, field(entry, "Status"))
		prefixes[prefix+"."], prefixes[prefix+":"+field(entry, "Architecture")+"."] = isOpen, isOpen
	}
	for prefix, isOpen := range prefixes {
		if !isOpen {
			continue
		}
		for _, name := range []string{"preinst", "prerm", "postinst", "postrm"} {
			script, _ := fs.ReadFile(dpkg, prefix+name) // each is optional
			scripts = append(append(scripts, script...), '\n')
		}
		list, _ := fs.ReadFile(dpkg, prefix+"list")
		contents = append(contents, list...)
	}

	return scripts, contents
}

// field returns the last word of a field.
func field(entry []byte, name string) string {
	for line := range strings.Lines(string(entry)) {
		if words := strings.Fields(line); strings.HasPrefix(line, name+":") {
			return words[len(words)-1]
		}
	}

	return ""
}
