package resource

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

// riskText says "sure" or "unsure" for each risk.
func riskText(t *testing.T, root string, w Work) (text string) {
	t.Helper()
	for _, risk := range w.Risks(t.Context(), root) {
		text += map[bool]string{true: "sure", false: "unsure"}[risk.IsCertain]
	}

	return text
}

func ofAgent(kind string, parameters map[string]string) config.Resource {
	return config.Resource{Name: kind, Agent: "ocf:heartbeat:" + kind, Parameters: parameters, Target: levels.RoleTarget(levels.RoleMaster, 0)}
}

func writeFiles(t *testing.T, files map[string]string) string {
	t.Helper()
	root := t.TempDir()
	for path, text := range files {
		if err := os.MkdirAll(filepath.Dir(root+path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(root+path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	return root
}

// TestSharedDisksAreRisks gives each file system as a resource and as a mount unit.
func TestSharedDisksAreRisks(t *testing.T) {
	t.Parallel()
	image := func(features byte) string {
		data := make([]byte, 2048)
		data[0x438], data[0x439], data[0x461] = 0x53, 0xEF, features

		return writeFiles(t, map[string]string{"/disk": string(data)}) + "/disk"
	}
	root := t.TempDir()
	for m, want := range map[Mount]string{
		{What: image(2), Type: "ext4"}:               "sure",
		{What: image(3), Type: "ext4"}:               "",
		{What: "UUID=absent"}:                        "unsure",
		{What: "-L data", Type: "xfs"}:               "sure",
		{What: "tank/data", Type: "zfs"}:             "sure",
		{What: "/dev/sdb", Type: "gfs2"}:             "",
		{What: "/dev/drbd0", Type: "xfs"}:            "",
		{What: "server:/data", Type: "nfs"}:          "",
		{What: "//server/data", Type: "cifs"}:        "",
		{What: "/srv", Options: "rw,bind"}:           "",
		{What: "/dev/sdb", Options: exclusiveOption}: "",
	} {
		r := ofAgent("Filesystem", map[string]string{"device": m.What, "fstype": m.Type, "options": m.Options})
		for _, w := range []Work{{Mounts: []Mount{m}}, {Resources: []config.Resource{r}}} {
			if got := riskText(t, root, w); got != want {
				t.Errorf("%+v: got %q, want %q", w, got, want)
			}
		}
		r.ExclusiveDisk, m.IsOfOthers = true, true
		c := pairWith(r)
		if got := riskText(t, root, WorkOf(&c, []Mount{m})); got != "" {
			t.Errorf("%+v with exclusive_disk, and of the vice: got %q", m, got)
		}
		if warnings := StandbyDisks(t.Context(), c, []Mount{m}); (len(warnings) > 0) != (want != "") {
			t.Errorf("%+v of the vice: got %v", m, warnings)
		}
	}
}

func TestResourcesThatMayWriteOutsideTheirUnits(t *testing.T) {
	t.Parallel()
	for kind, want := range map[string]string{
		"VirtualDomain": "sure", "podman": "sure", "LVM-activate": "sure", "ZFS": "sure", "mysql": "unsure", "iSCSILogicalUnit": "unsure",
		"IPaddr2": "", "nginx": "", "awsvip": "", "gcp-vpc-move-vip": "", "openstack-floating-ip": "", "FloatingIP": "", "exportfs": "",
	} {
		if got := riskText(t, t.TempDir(), Work{Resources: []config.Resource{ofAgent(kind, nil)}}); got != want {
			t.Errorf("%s: got %q, want %q", kind, got, want)
		}
	}
}

func TestWorkOnDRBDIsNoRisk(t *testing.T) {
	t.Parallel()
	const block = "/sys/class/block/"
	root := writeFiles(t, map[string]string{
		block + "drbd0/size": "", "/dev/dm-0": "", "/dev/dm-1": "",
		block + "dm-0/dm/name": "my--vg-data\n", block + "dm-0/slaves/drbd0": "",
		block + "dm-1/dm/name": "my-data\n", block + "dm-1/slaves/sdb": "",
	})
	group := func(name string) config.Resource { return ofAgent("LVM-activate", map[string]string{"vgname": name}) }
	replicated := []Mount{{What: "/dev/drbd0"}}
	for i, c := range []struct {
		work Work
		want string
	}{
		{Work{Resources: []config.Resource{group("my-vg"), ofAgent("VirtualDomain", nil)}}, ""},
		{Work{Resources: []config.Resource{group("my")}, Mounts: replicated}, "sure"},
		{Work{Resources: []config.Resource{group("inactive")}}, "unsure"},
		{Work{Mounts: []Mount{{What: "/dev/dm-0", Type: "xfs"}}}, ""},
		{Work{Mounts: []Mount{{What: "/dev/dm-1", Type: "xfs"}}}, "sure"},
		{Work{Resources: []config.Resource{ofAgent("mysql", nil)}, Mounts: replicated}, ""},
		{Work{Resources: []config.Resource{ofAgent("iSCSILogicalUnit", map[string]string{"path": "/dev/drbd0"})}}, ""},
	} {
		if got := riskText(t, root, c.work); got != c.want {
			t.Errorf("case %d, %s: got %q, want %q", i, fmt.Sprint(c.work), got, c.want)
		}
	}
}
