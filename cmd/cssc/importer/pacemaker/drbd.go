package pacemaker

import (
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/importer"
)

func (p *primitive) isDRBD() bool { return p.class == "ocf" && p.name == "drbd" }

// recognizeDRBD leaves out each DRBD resource, and each file system on one, also if no constraint connects the two.
func (t *translation) recognizeDRBD() {
	for _, p := range t.primitives {
		switch {
		case p.isDRBD():
			t.omitf(importer.Lost, p, "cssc does not promote DRBD; keep Pacemaker for it, or move the data to a shared disk or a file server")
		case p.name == "Filesystem" && strings.HasPrefix(p.parameters.peek("device"), "/dev/drbd"):
			t.omitf(importer.Lost, p, "it is on a DRBD device, which cssc does not promote")
		}
	}
}
