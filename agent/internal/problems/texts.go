package problems

import (
	"fmt"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// Wrap puts a prefix before the text of err. It returns nil if err is nil.
func Wrap(err error, prefix string) error {
	if err == nil {
		return nil
	}

	return fmt.Errorf("%s: %w", prefix, err)
}

// Text returns the text of an error, or "" for nil.
func Text(err error) string {
	if err == nil {
		return ""
	}

	return err.Error()
}

// Names lists nodes for a message.
func Names[Node ~string](nodes []Node) string { return lists.Join(nodes, ", ") }
