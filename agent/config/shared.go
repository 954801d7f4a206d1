package config

import (
	"crypto/sha256"
	"encoding/hex"
	"io"
	"slices"
	"strings"
)

// SharedDigest identifies the text of a cssc.toml without [local]. Empty lines and the kind of the line ends do not count,
// so files that differ only in [local] have the same digest.
func SharedDigest(text string) string {
	shared, _ := SplitLocal(strings.ReplaceAll(text, "\r\n", "\n"))
	var multiline []span // empty lines inside a value count
	if _, deep := findDeepKey(shared); !deep {
		multiline = slices.DeleteFunc(scan(shared).values, func(s span) bool { return !strings.Contains(shared[s.start:s.end], "\n") })
	}
	sum, offset := sha256.New(), 0
	for line := range strings.SplitSeq(shared, "\n") {
		if strings.TrimSpace(line) != "" || slices.ContainsFunc(multiline, func(s span) bool { return s.start < offset && offset < s.end }) {
			_, _ = io.WriteString(sum, line+"\n")
		}
		offset += len(line) + 1
	}

	return hex.EncodeToString(sum.Sum(nil))[:16]
}
