package resource

import (
	"fmt"
	"os"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/agent/config"
)

func TestOtherStorageBesideDRBDIsARisk(t *testing.T) {
	t.Parallel()
	const block = "/sys/class/block/"
	files := map[string]string{
		block + "drbd0/size": "", block + "sdb/size": "", block + "dm-0/slaves/drbd0": "", "/sys/dev/block/.keep": "",
		"/dev/dm-0": "", "/dev/sdb": "", "/dev/null": "", "/srv/image": "",
	}
	disks := map[string]string{
		`<disk><source dev="/dev/sdb"/></disk>`:                                        "sure",
		`<disk><source dev="/dev/drbd1"/></disk><disk><source dev="/dev/sdb"/></disk>`: "sure",
		`<disk><source protocol="iscsi" name="iqn/1"/></disk>`:                         "sure",
		`<disk><source dev="/dev/vg/inactive"/></disk>`:                                "unsure",
		`<disk><source file="/srv/unmounted"/></disk>`:                                 "unsure",
		`<disk><source dev="/dev/dm-0"/></disk><disk device="cdrom"/>`:                 "",
		`<disk><source dev="/dev/sdb"/><readonly/></disk>`:                             "",
	}
	root := writeFiles(t, files)
	judge := func(r config.Resource) string {
		return riskText(t, root, Work{Resources: []config.Resource{r}, Mounts: []Mount{{What: "/dev/drbd0"}}})
	}
	guest := func(disk string) string {
		if err := os.WriteFile(root+"/vm.xml", []byte("<domain><devices>"+disk+"</devices></domain>"), 0o600); err != nil {
			t.Fatal(err)
		}

		return judge(ofAgent("VirtualDomain", map[string]string{"config": "/vm.xml"}))
	}
	for disk, want := range disks {
		if got := guest(disk); got != want {
			t.Errorf("%s: got %q, want %q", disk, got, want)
		}
	}
	for path, want := range map[string]string{"/dev/sdb": "unsure", "/dev/dm-0": "", "/dev/null": ""} {
		if got := judge(ofAgent("iSCSILogicalUnit", map[string]string{"path": path})); got != want {
			t.Errorf("a logical unit on %s: got %q, want %q", path, got, want)
		}
	}

	const image = `<disk><source file="/srv/image"/></disk>`
	if got := guest(image); got != "sure" {
		t.Errorf("an image on a file system without a device: got %q", got)
	}
	var stat syscall.Stat_t
	if err := syscall.Stat(root, &stat); err != nil {
		t.Fatal(err)
	}
	link := fmt.Sprintf("%s/sys/dev/block/%d:%d", root, unix.Major(stat.Dev), unix.Minor(stat.Dev))
	if err := os.Symlink("../../devices/virtual/block/dm-0", link); err != nil {
		t.Fatal(err)
	}
	if got := guest(image); got != "" {
		t.Errorf("an image on DRBD: got %q", got)
	}
}
