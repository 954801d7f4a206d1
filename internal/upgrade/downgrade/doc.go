// Package downgrade names what an earlier release could not run on this node. It changes nothing.
//
// "cssc-agent check" prints the result. The packages run that before they install an older version, and so does
// "cssc-agent downgrade".
package downgrade

import (
	"fmt"
	"slices"
)

// Release is the first two numbers of a version.
type Release string

// The releases, oldest first. Their names sort in the same order.
const (
	V01 Release = "0.1"
	V02 Release = "0.2"
	V03 Release = "0.3"
	V04 Release = "0.4"
	V05 Release = "0.5"
	V06 Release = "0.6"
	V07 Release = "0.7"
)

// ParseRelease accepts the name of an earlier release.
func ParseRelease(name string) (Release, error) {
	if !slices.Contains([]Release{V01, V02, V03, V04, V05, V06}, Release(name)) {
		return "", fmt.Errorf("%q is not an earlier release; want %s, %s, %s, %s, %s or %s", name, V01, V02, V03, V04, V05, V06)
	}

	return Release(name), nil
}

// KeepsPrefixes reports whether the release can take over an address that has the prefix length of its network.
func (r Release) KeepsPrefixes() bool { return !r.lacks(V05) }

// lacks reports whether the release is older than the one that has added something.
func (r Release) lacks(since Release) bool { return r < since }
