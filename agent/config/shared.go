package config

import (
	"crypto/sha256"
	"encoding/hex"
	"io"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/tomltext"
)

// SharedDigest identifies the text of a cssc.toml without [local]. Empty lines and the kind of the line ends do not count,
// so files that differ only in [local] have the same digest.
func SharedDigest(text string) string {
	shared, _ := SplitLocal(strings.ReplaceAll(text, "\r\n", "\n"))
	var multiline []tomltext.Span // empty lines inside a value count
	if _, deep := tomltext.FindDeepKey(shared); !deep {
		isOneLine := func(s tomltext.Span) bool { return !strings.Contains(shared[s.Start:s.End], "\n") }
		multiline = slices.DeleteFunc(tomltext.Scan(shared).Values, isOneLine)
	}
	sum := sha256.New()
	offset := 0
	for line := range strings.SplitSeq(shared, "\n") {
		hasLine := func(s tomltext.Span) bool { return s.Start < offset && offset < s.End }
		if strings.TrimSpace(line) != "" || slices.ContainsFunc(multiline, hasLine) {
			_, _ = io.WriteString(sum, line+"\n")
		}
		offset += len(line) + 1
	}

	return hex.EncodeToString(sum.Sum(nil))[:16]
}
