package main

import (
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/replicated"
)

const wholeResource = `# Written by cssc-drbd(8). It names the settings that must stay.
resource "data" {
    on "n1" {
        device minor 3;
        disk "/dev/vdb";
        meta-disk "/dev/vdc";
        address ipv4 192.0.2.1:7788;
    }
    on "peer-of-n1" {
        device minor 3;
        disk "/dev/vdb";
        meta-disk "/dev/vdc";
        address ipv6 [2001:db8::2]:7789;
    }
    net {
        protocol C;
        allow-two-primaries no;
        after-sb-0pri disconnect;
        after-sb-1pri disconnect;
        after-sb-2pri disconnect;
        rr-conflict disconnect;
        on-congestion block;
        cram-hmac-alg "sha256";
        shared-secret "key";
        ping-int 5;
        ping-timeout 100;
        connect-int 5;
        socket-check-timeout 2;
        ko-count 3;
        max-buffers 8000;
    }
    disk {
        fencing resource-and-stonith;
        on-io-error call-local-io-error;
        disk-flushes yes;
        disk-drain yes;
        md-flushes yes;
        c-fill-target 1M;
        c-min-rate 10M;
    }
    handlers {
        fence-peer "test -e /run/cssc-drbd/data.alone && exit 7; exit 1";
        local-io-error "touch /var/lib/cssc-drbd/data.failed && sync /var/lib/cssc-drbd";
    }
    options {
        on-no-data-accessible io-error;
    }
}`

func TestTheWholeTextOfAResource(t *testing.T) {
	n := newNode(t)
	l := link{3, netip.MustParseAddrPort("192.0.2.1:7788"), netip.MustParseAddrPort("[2001:db8::2]:7789"), "sha256", "key"}
	target := &storage{device: "/dev/vdb", metadata: "/dev/vdc"}
	for lease, want := range map[time.Duration][3]int{
		time.Millisecond: {1, 10, 2}, 2500 * time.Millisecond: {1, 25, 2}, 10 * time.Second: {5, 100, 5}, time.Hour: {15, 300, 15},
	} {
		times := strings.NewReplacer("ping-int 5", fmt.Sprint("ping-int ", want[0]), "ping-timeout 100", fmt.Sprint("ping-timeout ", want[1]),
			"connect-int 5", fmt.Sprint("connect-int ", want[2]))
		n.wantLines(l.definition("data", "n1", target, lease), times.Replace(wholeResource))
	}
	n.wantLines(withSafeSettings("data", "# a comment\n\n"+wholeResource+"\n"), wholeResource)
	r := resource{text: wholeResource, local: l.Local}
	n.wantLines(r.withStorage(&storage{device: "/dev/new"}),
		strings.Replace(strings.Replace(wholeResource, "/dev/vdb", "/dev/new", 1), `"/dev/vdc"`, "internal", 1))
	l.Algorithm = ""
	n.wantLines(l.definition("data", "n1", target, 10*time.Second),
		strings.Replace(wholeResource, "        cram-hmac-alg \"sha256\";\n        shared-secret \"key\";\n", "", 1))
}

func TestOnlyADefaultMayBeLeftOut(t *testing.T) {
	t.Parallel()
	for _, s := range safeSettings("data") {
		want := ""
		if strings.Contains(" fencing on-io-error fence-peer local-io-error ", " "+s.name+" ") {
			want = "DRBD needs " + s.section + " { " + s.name + " " + s.value + "; }"
		}
		if got := unsafeSetting([]setting{s}, nil); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAnUnsupportedResourceIsRefused(t *testing.T) {
	const unsupported = "the resource r0 is not supported; want DRBD 8.4 with one volume on two hosts; see: drbdadm dump r0"
	n := newNode(t)
	for _, c := range []struct{ text, old, word, want string }{
		{"", " attach ", " other ", unsupported},
		{"", " connect ", " other ", unsupported},
		{"stacked-on-top-of r1 {", "", "", unsupported},
		{"proxy on n1 {", "", "", unsupported},
		{"", "attach 3", "attach 99999999999999999999", "out of range"},
		{"", "db8::1", "db8::x", "db8::x"},
		{"", "db8::2", "db8::y", "db8::y"},
	} {
		_, err := parseResource("r0", dumpText+c.text, strings.Replace(upText, c.old, c.word, 1))
		n.wantError(err, c.want)
	}
	r, err := parseResource("r0", dumpText, strings.ReplaceAll(upText, "/dev/vdb", `/dev/a\:b`))
	n.must(err)
	n.wantLines(fmt.Sprintln(r.name, r.device, r.local, r.options["meta-disk"]), "r0 /dev/a:b [2001:db8::1]:7788 internal")
	n.wantLines(fmt.Sprint(parseRunning("r0", "_this_host {\n device minor 0;") != nil), "true")
}

func TestTheWholeTextOfTheOtherFiles(t *testing.T) {
	n := newNode(t)
	n.config.Options = "noatime,x=5%"
	n.config.Group = "db"
	n.must(n.config.save(3))
	n.wantFile("/etc/systemd/system/srv.mount", 0o644, writtenBy,
		"[Unit]", "Description=Replicated disk data", "Documentation=man:cssc-drbd(8)", "DefaultDependencies=no",
		"After=cssc-drbd@data.service", "Before=cssc-master-0@db.target umount.target", "Conflicts=umount.target", "",
		"[Mount]", "What=/dev/drbd3", "Where=/srv", "Options=noatime,x=5%%", "",
		"[Install]", "WantedBy=cssc-master-0@db.target")
	n.wantFile(n.plain(n.config.Name.dropInPath()), 0o644,
		writtenBy, "[[component]]", `name = "drbd-data"`, `required = ["init:0", "promote:0"]`, `group = "db"`)
	n.wantFile("/etc/cssc-drbd/data.toml", 0o644, `peer = "n2"`, `mount = "/srv"`, `options = "noatime,x=5%"`, `group = "db"`)
	n.must(os.Remove(n.config.Mount))
	n.wantLines(textOf(n.config.checkGroup("web")), "/etc/cssc-drbd/data.toml names the group db, but the disk runs in the group web, by "+
		n.plain(n.config.Name.dropInPath())+"; undo that change, restart cssc-drbd@data.service, and see GROUPS in cssc-drbd(8)")
}

func TestANodeWithoutAllFilesIsNotSetUp(t *testing.T) {
	for _, path := range []func(*config) string{(*config).mountUnitPath, func(c *config) string { return c.Name.dropInPath() }} {
		n := newNode(t)
		n.obstruct(path(&n.config))
		if err := n.config.save(testMinor); err == nil || mayExist(n.config.Name.configPath()) {
			t.Errorf("the configuration is saved (error: %v)", err)
		}
	}
}

func TestNamesAndPathsAreChecked(t *testing.T) {
	const (
		noName    = " is not a name for a disk; want up to 32 letters, digits, - and _, like data"
		noPath    = " is not a mount point; want an absolute path, like /srv/data"
		noOptions = " is not a list of mount options; want one like noatime,nodev"
	)
	n := newNode(t)
	longest := diskName(strings.Repeat("a", 32))
	for c, want := range map[config]string{
		{Name: longest, Mount: "/a b"}:              "",
		{Name: longest + "a", Mount: "/a"}:          `"` + string(longest) + `a"` + noName,
		{Name: "minor-1", Mount: "/a"}:              `"minor-1"` + noName,
		{Name: "-a", Mount: "/a"}:                   `"-a"` + noName,
		{Name: "a", Mount: "/a/../b"}:               `"/a/../b"` + noPath,
		{Name: "a", Mount: "/a "}:                   `"/a "` + noPath,
		{Name: "a", Mount: "/a", Options: "ro\nrw"}: `"ro\nrw"` + noOptions,
	} {
		n.wantLines(textOf(c.check()), want)
	}
	n.wantLines(cleanPath("/")+" "+cleanPath("/a//"), "/ /a")
	for text, want := range map[string]string{"mount = ": "/etc/cssc-drbd/data.toml: toml: ", `mount = "a"`: `"a"` + noPath} {
		n.write(n.config.Name.configPath(), text)
		_, err := loadConfig("data")
		n.wantError(err, want)
	}
	n.write(diskName("own").configPath(), `mount = "/own"`)
	n.write(diskName("logs").configPath(), `mount = "/logs"`)
	n.wantLines(fmt.Sprint(len(otherDisks("own"))), "1")
	n.wantLines(textOf((&config{Name: "own", Mount: "/logs/a"}).checkApart(otherDisks("own"))),
		"/logs/a overlaps /logs, the mount point of the disk logs; mount own beside it, and make a symbolic link")
	if !mayExist(rootDir + "/dev/disk/below") {
		t.Error("a file that cannot be examined counts as missing")
	}
}

func TestATokenNeedsEachPart(t *testing.T) {
	t.Parallel()
	address := netip.MustParseAddrPort("192.0.2.1:7788")
	c := config{Name: "data", Mount: "/srv"}
	for _, invalid := range []token{
		{config: c, Local: address, Remote: address},
		{config: c, Local: address, Size: 1},
		{config: c, Remote: address, Size: 1},
	} {
		text, _ := replicated.EncodeToken(invalid)
		if _, err := decodeToken(text); !strings.Contains(textOf(err), "the token is incomplete") {
			t.Errorf("%+v: got %v", invalid, err)
		}
	}
}

func TestTheSizeOfAFileSystemIsRead(t *testing.T) {
	t.Parallel()
	head := make([]byte, block)
	binary.BigEndian.PutUint32(head[4:], 512)
	binary.BigEndian.PutUint64(head[8:], 7)
	for offset, value := range map[int]uint32{0x4: 5, 0x18: 1, 0x60: 0x7f, 0x150: 9} {
		binary.LittleEndian.PutUint32(head[1024+offset:], value)
	}
	for kinds, want := range map[string]int64{"xfs": 7 * 512, "ext2": 10 << 10, "ext3": 10 << 10, "ext4": 10 << 10, "vfat": 0, "xfs ext4": 0} {
		if got := contentOf(1, head, nil, strings.Fields(kinds)); got != (content{1, strings.ReplaceAll(kinds, " ", " and "), want}) {
			t.Errorf("%s: got %+v", kinds, got)
		}
		if got := contentOf(1, head[:block-1], nil, strings.Fields(kinds)); got.fileSystemSize != 0 {
			t.Errorf("%s on a tiny device: got %+v", kinds, got)
		}
	}
	binary.LittleEndian.PutUint32(head[1024+0x60:], 0x80)
	if got := contentOf(1, head, nil, []string{"ext4"}).fileSystemSize; got != (9<<32+5)*2048 {
		t.Errorf("with 64 bits: got %d", got)
	}
	for size, want := range map[int64]int64{1: 40 << 10, 128 << 20: 40 << 10, 128<<20 + 1: 44 << 10} {
		if got := metadataSize(size); got != want {
			t.Errorf("the metadata for %d: got %d", size, got)
		}
	}
}

func TestDataThatCannotBeKeptAreNamed(t *testing.T) {
	const full = "the file system on vdb leaves no room for DRBD's metadata; add --metadata DEVICE, or enlarge the device"
	n := newNode(t)
	for data, want := range map[content]string{
		{}:                "vdb is empty; to make a file system, add --format",
		{0, "drbd", 0}:    "vdb belongs to a DRBD resource; use cssc-drbd adopt, or destroy it with --format --overwrite",
		{0, "vfat", 0}:    "vdb holds vfat, but only ext4 and XFS can be kept; to destroy it, add --format --overwrite",
		{0, "xfs", 2048}:  "",
		{0, "xfs", 2049}:  full,
		{0, "ext4", 2049}: full + ", or run: e2fsck -f vdb && resize2fs vdb 2K",
	} {
		n.wantLines(textOf((&newDisk{device: "vdb"}).judge(data, 2048)), want)
	}
}

func TestTheDevicesOfACopyAreChecked(t *testing.T) {
	for _, c := range []struct {
		device, metadata string
		change           func(*node)
		size             int64
		want             string
	}{
		{"/dev/disk", "", resized("/dev/disk", minSize), 1, ""},
		{"/dev/disk", "", resized("/dev/disk", 5), 1, "/dev/disk has 5 bytes; want at least 16 MiB"},
		{"/dev/disk", "", resized("/dev/disk", diskSize+512), diskSize, "/dev/disk has room for 33513472 bytes, but the disk has 33554432"},
		{"/dev/disk", "/dev/meta", resized("/dev/meta", edge+40<<10), diskSize, ""},
		{"/dev/disk", "/dev/meta", resized("/dev/meta", 5), 1, "/dev/meta has 5 bytes, but the metadata need 1089536"},
		{"/dev/disk", "/dev/meta", filled("/dev/meta"), 1, "/dev/meta holds unknown data; to destroy that, add --overwrite"},
		{"/dev/disk", "/dev/none", nil, 1, "stat /dev/none: no such file or directory"},
		{"/dev/none", "", nil, 1, "stat /dev/none: no such file or directory"},
		{
			"/dev/a;b", "", func(n *node) { n.write(rootDir+"/dev/a;b", "") }, 1,
			`"/dev/a;b" is not the plain, absolute path of a block device; see: lsblk --paths`,
		},
	} {
		n := newNode(t)
		n.prepare(c.change)
		s := storage{device: rootDir + c.device, metadata: strings.Replace(c.metadata, "/", rootDir+"/", 1)}
		n.wantLines(textOf(s.checkTarget(t.Context(), c.size)), c.want)
	}
}

func TestNoMetadataAreWrittenAfterAFailedWipe(t *testing.T) {
	n := newNode(t)
	n.mark("failed")
	n.fill("/dev/disk")
	missing := rootDir + "/dev/none"
	for _, s := range []storage{{device: missing}, {device: rootDir + "/dev/disk", metadata: missing}} {
		n.wantError(s.initialize(t.Context(), "data", false), "no such file")
	}
	n.wantChanges()
	n.wantFilled("/dev/disk", true)
	n.wantMarks("failed")
	if isSameDevice(missing, missing) {
		t.Error("missing devices are the same")
	}
}
