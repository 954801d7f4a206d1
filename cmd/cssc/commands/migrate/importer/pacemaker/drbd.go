package pacemaker

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate/importer"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
)

const drbdProgram = "cssc-drbd"

// drbdNamePattern has the names that cssc-drbd takes.
var drbdNamePattern = regexp.MustCompile(`^[A-Za-z0-9][\w-]{0,31}$`)

func (p *primitive) isDRBD() bool { return p.class == "ocf" && p.name == "drbd" }

func (p *primitive) isOnDRBD() bool {
	return p.name == "Filesystem" && strings.HasPrefix(p.parameters.peek("device"), "/dev/drbd")
}

// recognizeDRBD leaves each DRBD resource, and the file system on it, to cssc-drbd.
func (t *translation) recognizeDRBD() {
	mounts := lists.Filter(t.primitives, (*primitive).isOnDRBD)
	for _, mount := range mounts {
		switch device := mount.device(); {
		case device == nil:
			t.omitf(importer.Lost, mount, "it is on a DRBD device, and the constraints do not tell of which resource; name the device as "+
				"/dev/drbd/by-res/RESOURCE/0, or see adopt in cssc-drbd(8)")
		case mount.isOmitted || device.isOmitted: // a finding has the reason
		case lists.Count(mounts, func(other *primitive) bool { return other.device() == device }) == 1:
			t.recognizeMount(mount, device)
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
	options := mount.parameters.peek("options")
	if len(config.ServicesOf(t.Base.Config.Services, unit.UnitNamePathEscape(directory)+".mount")) > 0 {
		t.markAdopted(drbdProgram, device, mount)

		return
	}
	name := device.parameters.peek("drbd_resource")
	a := &adoption{
		clone: device, program: drbdProgram, servers: t.serversOf(device),
		needs: "DRBD 8.4, and for " + shell.Quote(name) + " one volume, protocol C, a single primary and a .res file of its own",
	}
	a.steps = func(primary string, standbys []string) adoptionSteps {
		adopt := func(node, peer string) command {
			words := []string{drbdProgram, "adopt", name, "--mount", directory, "--peer", t.ownName(peer)}
			if options != "" {
				words = append(words, "--options", options)
			}

			return command{node, shell.Quote(words...)}
		}

		return adoptionSteps{adopt: []command{adopt(primary, standbys[0]), adopt(standbys[0], primary)}}
	}
	var obstacle string
	switch {
	case len(a.servers) > 2:
		obstacle = "a disk has two copies, but the CIB allows it on " + strings.Join(a.servers, ", ") + "; ban it from the other nodes"
	case !drbdNamePattern.MatchString(name) || !path.IsAbs(directory):
		obstacle = "want a drbd_resource of up to 32 letters, digits, - and _, and an absolute directory"
	case mount.clone != nil:
		obstacle = "only the master mounts a replicated disk"
	case isSecret("options", options):
		obstacle = "the mount options contain a secret"
	}
	t.offer(a, obstacle, mount)
}

// device returns the DRBD resource beneath a file system, or nil if that is not certain. A guess could mount the wrong disk.
func (p *primitive) device() *primitive {
	candidates := lists.Filter(p.prerequisites(), (*primitive).isDRBD)
	if rest, isNamed := strings.CutPrefix(p.parameters.peek("device"), "/dev/drbd/by-res/"); isNamed {
		name, _, _ := strings.Cut(rest, "/")
		candidates = slices.DeleteFunc(candidates, func(c *primitive) bool { return c.parameters.peek("drbd_resource") != name })
	}
	if len(candidates) != 1 {
		return nil
	}

	return candidates[0]
}
