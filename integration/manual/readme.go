package manual

import (
	"path/filepath"

	"github.com/cssc-ha/cssc/integration/lab"
)

// The headings of the README's two examples.
const (
	PrimarySection = "A primary in one call"
	NginxSection   = "nginx behind one address"
)

// Clone is the folder of a node that stands for the reader's clone. A [Reader] types its commands there.
const Clone = "/root"

// CopyPrimary copies the files of the README's primary to [Clone], as they are after the README's go build.
func CopyPrimary(t lab.TB, node *lab.Node) {
	t.Helper()
	const example = "contrib/examples/primary"
	node.Copy(t, lab.BuildProgram(t, "./"+example+"/go"), filepath.Join(Clone, "build/door"))
	unit := filepath.Join(example, "door.service")
	node.WriteFile(t, filepath.Join(Clone, unit), readPage(t, unit))
}
