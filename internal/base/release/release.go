// Package release provides the version that all programs report.
//
// The file VERSION holds the number. "git archive" writes the time, the hash and the description of the commit into the file COMMIT.
// contrib/packages/version.sh derives the same versions for make.
package release

import (
	_ "embed"
	"fmt"
	"runtime/debug"
	"strconv"
	"strings"
	"time"
)

var (
	//go:embed VERSION
	versionFile string
	//go:embed COMMIT
	commitFile string

	// linked is the version that make passes to the linker.
	linked string //nolint:gochecknoglobals // the linker can only set a variable
)

// Version returns the version of this build, for example:
//
//	0.3.0                                 the commit with the tag v0.3.0, or sources of an unknown commit
//	0.3.0~20261226.084623.g58743cf        a commit before that tag, with its time in UTC
//	0.3.0+20270105.120000.g1a2b3c4        a commit after it
//	0.3.0+20270105.120000.g1a2b3c4.dirty  the same with uncommitted changes
func Version() string {
	if linked != "" {
		return linked
	}
	var module string
	if info, ok := debug.ReadBuildInfo(); ok {
		module = info.Main.Version
	}

	return derive(strings.TrimSpace(versionFile), commitFile, module)
}

// commit describes the sources of a build.
type commit struct {
	time time.Time
	hash string
	// tag is the newest release in the history, without its "v". isTagged reports that it is this commit.
	tag               string
	isTagged, isDirty bool
}

// derive returns the version from the contents of both files and the version that Go has recorded for the module.
func derive(version, archived, module string) string {
	c, isKnown := parseArchived(archived)
	if !isKnown {
		c, isKnown = parseModule(module)
	}
	if !isKnown {
		return version
	}
	number, _, _ := strings.Cut(strings.ReplaceAll(version, "+", "~"), "~") // the archive of "make dist" has the whole version
	version = number
	if c.hash != "" && (!c.isTagged || c.tag != number) {
		order := "~"
		if c.tag == number {
			order = "+"
		}
		version += fmt.Sprintf("%s%s.g%.7s", order, c.time.UTC().Format("20060102.150405"), c.hash)
	}
	if c.isDirty {
		version += ".dirty"
	}

	return version
}

// parseArchived reads the file COMMIT, such as "1798274783 58743cf… v0.3.0-4-g58743cf".
func parseArchived(text string) (commit, bool) {
	fields := append(strings.Fields(text), "", "", "")
	seconds, err := strconv.ParseInt(fields[0], 10, 64)
	tag, _, isLater := strings.Cut(strings.TrimPrefix(fields[2], "v"), "-")

	return commit{time: time.Unix(seconds, 0), hash: fields[1], tag: tag, isTagged: !isLater}, err == nil
}

// parseModule reads a tag or a pseudo-version of Go. The commits after v0.3.0 have the form "v0.3.1-0.20270105120000-1a2b3c4d5e6f".
func parseModule(text string) (commit, bool) {
	text, isDirty := strings.CutSuffix(text, "+dirty")
	var major, minor, patch int
	if _, err := fmt.Sscanf(text, "v%d.%d.%d", &major, &minor, &patch); err != nil {
		return commit{}, false
	}
	fields := strings.Split(text, "-")
	if len(fields) != 3 {
		return commit{isDirty: isDirty}, true
	}
	at, err := time.Parse("20060102150405", strings.TrimPrefix(fields[1], "0."))

	return commit{time: at, hash: fields[2], tag: fmt.Sprintf("%d.%d.%d", major, minor, patch-1), isDirty: isDirty}, err == nil
}
