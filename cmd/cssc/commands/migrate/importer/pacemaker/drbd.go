package pacemaker

import (
	"cmp"
	"path"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/lists"
	"github.com/cssc-ha/cssc/internal/shell"
)

func (p *primitive) isDRBD() bool { return p.class == "ocf" && p.name == "drbd" }

func (p *primitive) isOnDRBD() bool {
	return p.name == "Filesystem" && strings.HasPrefix(p.parameters.peek("device"), "/dev/drbd")
}

// recognizeDRBD leaves each DRBD resource, and each file system on one, to cssc-drbd. What needs them is translated only after that has
// adopted them, so that no service starts without its data.
func (t *translation) recognizeDRBD() {
	for _, mount := range t.primitives {
		if mount.isOnDRBD() {
			t.recognizeMount(mount, mount.device())
		}
	}
	for _, p := range t.primitives {
		if p.isDRBD() {
			t.omitf(importer.Lost, p, "cssc-drbd adopts only a resource with one file system directly on it; keep Pacemaker for this one")
		}
	}
}

func (t *translation) recognizeMount(mount, device *primitive) {
	directory := path.Clean(mount.parameters.peek("directory"))
	switch {
	case device == nil:
		t.omitf(importer.Lost, mount, "it is on a DRBD device, and no constraint names its resource; see adopt in cssc-drbd(8)")
	case len(config.ServicesOf(t.Base.Config.Services, unit.UnitNamePathEscape(directory)+".mount")) > 0:
		for _, p := range []*primitive{device, mount} {
			p.isAdopted = true
			t.omitf(importer.Differs, p, "this cluster already mounts that file system, as cssc-drbd does")
		}
	default:
		name := cmp.Or(device.parameters.peek("drbd_resource"), "RESOURCE")
		command := []string{"cssc-drbd", "adopt", name, "--mount", directory}
		if mount.parameters.peek("options") != "" {
			command = append(command, "--options", "OPTIONS")
		}
		t.omitf(importer.Lost, device, "cssc-drbd can adopt it; stop and disable Pacemaker, and run on both nodes: %s; "+
			"then, first on the master: %s; then import again", shell.Quote("drbdadm", "up", name), shell.Quote(command...))
		t.omitf(importer.Lost, mount, "it is on %.80q, which cssc-drbd has not adopted yet", device.id)
	}
}

// device returns the DRBD resource that a file system needs, or nil.
func (p *primitive) device() *primitive {
	found, _ := lists.Find(p.prerequisites(), (*primitive).isDRBD)

	return found
}
