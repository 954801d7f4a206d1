package main

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/BurntSushi/toml"

	"github.com/cssc-ha/cssc/cmd/cssc-drbd/mirror"
	"github.com/cssc-ha/cssc/internal/replicated"
)

const procText = `version: 8.4.11 (api:1/proto:86-101)
srcversion: 0123
 0: cs:SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate C r-----
    ns:0 nr:8 dw:8 dr:0 al:8 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:4096
	[=======>............] sync'ed: 43.8% (4096/65496)K
	finish: 0:00:01 speed: 250 (250) want: 250 K/sec
 1: cs:StandAlone ro:Primary/Unknown ds:UpToDate/DUnknown   s-----
    ns:0 nr:0 dw:0 dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:1 ep:1 wo:f oos:0
 2: cs:Unconfigured

10: cs:WFReportParams ro:Secondary/Unknown ds:Consistent/Outdated C r-----
    ns:0 nr:0 dw:0 dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0
11: cs:Connected ro:Primary/Secondary ds:Failed/UpToDate C r-----
    ns:0 nr:0 dw:0 dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0
12: cs:Connected in another format
`

func TestStateIsParsed(t *testing.T) {
	t.Parallel()
	for minor, want := range map[int]struct {
		kernel mirror.Kernel
		text   string
	}{
		0:  {mirror.Kernel{Link: mirror.LinkUp, Disk: mirror.Inconsistent, PeerDisk: mirror.UpToDate, IsPeerPrimary: true}, "resyncing, 43 %"},
		1:  {mirror.Kernel{Disk: mirror.UpToDate, IsPrimary: true, IsFrozen: true}, "primary, writes wait"},
		2:  {mirror.Kernel{}, "secondary, no disk"},
		3:  {mirror.Kernel{}, "secondary, no disk"},
		10: {mirror.Kernel{Link: mirror.LinkWaiting, Disk: mirror.Consistent}, "secondary, disconnected"},
		11: {mirror.Kernel{Link: mirror.LinkUp, PeerDisk: mirror.UpToDate, IsPrimary: true}, "primary, no disk"},
	} {
		if got, err := parseState(procText, minor); err != nil || got.Kernel != want.kernel || got.describe() != want.text {
			t.Errorf("minor %d: got %+v, %q, %v; want %+v", minor, got, got.describe(), err, want)
		}
	}
	if _, err := parseState(procText, 12); err == nil {
		t.Error("an unknown format is accepted")
	}
}

func TestOnlyAConnectedStandbyMayHaveLostItsCache(t *testing.T) {
	t.Parallel()
	const generations = "5A3C0E1D7B9F2468:0000000000000000:1B2C3D4E5F607182:1B2B3D4E5F607182:"
	for flags, want := range map[string]bool{"1:1:0:1:0:0:0": true, "1:1:1:1:0:0:0": false, "1:1:0:0:0:0:0": false, "0:0:0:1:0:0:0": false} {
		if got := wasConnectedStandby(generations + flags + "\n"); got != want {
			t.Errorf("%s: got %t", flags, got)
		}
	}
}

// The output of drbdadm 9.22 for a resource whose section "common" has protocol A.
const (
	dumpText = `# resource r0 on n1: not ignored, not stacked
# defined at /etc/drbd.d/old.res:3
resource r0 {
    on n1 {
        device           /dev/drbd3 minor 3;
        disk             /dev/vdb;
        meta-disk        /dev/vdc;
        address          ipv6 [2001:db8::1]:7788;
    }
    on n2 {
        device           /dev/drbd3 minor 3;
        disk             /dev/sdb;
        meta-disk        internal;
        address          ipv6 [2001:db8::2]:7788;
    }
    net {
        after-sb-1pri    discard-secondary;
        shared-secret    "a&b";
    }
    handlers {
        fence-peer       /usr/lib/drbd/crm-fence-peer.sh;
        pri-on-incon-degr /usr/lib/drbd/notify-emergency-reboot.sh;
        after-resync-target /usr/lib/drbd/crm-unfence-peer.sh;
    }
}
`
	upText = `drbdsetup-84 new-resource r0
drbdsetup-84 new-minor r0 3 0
drbdmeta 3 v08 /dev/vdc flex-external apply-al
drbdsetup-84 attach 3 /dev/vdb /dev/vdc flexible
drbdsetup-84 connect r0 ipv6:\[2001:db8::1\]:7788 ipv6:\[2001:db8::2\]:7788 --protocol=A --after-sb-1pri=discard-secondary --shared-secret=a\&b
`
)

func TestResourceIsMadeSafe(t *testing.T) {
	t.Parallel()
	r, err := parseResource("r0", dumpText, upText)
	if err != nil || r.minor != 3 || r.device != "/dev/vdb" || r.remote.String() != "[2001:db8::2]:7788" || r.options["shared-secret"] != "a&b" ||
		r.path() != "/etc/drbd.d/old.res" {
		t.Fatalf("got %+v, %v", r, err)
	}
	if got := unsafeSetting(safeSettings("r0"), r.options); !strings.Contains(got, "protocol C") {
		t.Errorf("the inherited protocol gives %q", got)
	}
	text := withSafeSettings("r0", r.withStorage(&storage{device: "/dev/new"}))
	if got := unsafeSetting(safeSettings("r0"), statements(text)); got != "" || strings.Contains(text, "/usr/lib/drbd") || strings.Count(text, "net {") != 1 {
		t.Errorf("%q in\n%s", got, text)
	}
	if strings.Contains(text, "/dev/vd") || !strings.Contains(text, `"/dev/new"`) || !strings.Contains(text, "/dev/sdb") || !strings.Contains(text, "a&b") {
		t.Errorf("wrong devices or a lost option in\n%s", text)
	}
	if _, err = parseResource("r0", dumpText, upText+"drbdsetup-84 attach 4 /dev/vdd /dev/vdd internal\n"); err == nil {
		t.Error("two volumes are accepted")
	}
}

func TestEachUnsafeSettingIsFound(t *testing.T) {
	t.Parallel()
	l := link{Local: netip.MustParseAddrPort("192.0.2.1:7788"), Remote: netip.MustParseAddrPort("192.0.2.2:7788")}
	text := l.definition("data", "n1", &storage{device: "/dev/vdb"}, 2*time.Second)
	if got := unsafeSetting(safeSettings("data"), statements(text)); got != "" {
		t.Fatalf("%s in\n%s", got, text)
	}
	for _, s := range safeSettings("data") {
		values := statements(text)
		values[s.name] = "other"
		if got := unsafeSetting(safeSettings("data"), values); !strings.Contains(got, s.name) {
			t.Errorf("another %s gives %q", s.name, got)
		}
	}
}

func TestDataAreNotDestroyedUnasked(t *testing.T) {
	t.Parallel()
	const size = 64 << 20
	zeros := make([]byte, edge)
	ext4 := func(blocks, high uint32) content {
		head := bytes.Clone(zeros)
		for offset, value := range map[int]uint32{0x4: blocks, 0x18: 2, 0x60: 0x80, 0x150: high} {
			binary.LittleEndian.PutUint32(head[1024+offset:], value)
		}

		return contentOf(size, head, zeros, []string{"ext4"})
	}
	empty, raw := contentOf(size, zeros, zeros, nil), contentOf(size, zeros, append(bytes.Clone(zeros), 1), nil)
	for _, c := range []struct {
		data                    content
		mayFormat, mayOverwrite bool
		want                    string
	}{
		{empty, false, false, "add --format"},
		{empty, true, false, ""},
		{raw, true, false, "add --overwrite"},
		{raw, false, true, "only ext4 and XFS"},
		{raw, true, true, ""},
		{ext4(16374, 0), false, false, ""},
		{ext4(16374, 0), true, false, "holds ext4"},
		{ext4(16375, 0), false, true, "resize2fs /dev/vdb 65496K"},
		{ext4(1, 1), false, false, "no room"},
		{contentOf(size, zeros, zeros, []string{"drbd", "ext4"}), false, false, "adopt"},
	} {
		d := newDisk{device: "/dev/vdb", mayOverwrite: c.mayOverwrite, mayFormat: c.mayFormat}
		if err := d.judge(c.data, size-metadataSize(size)); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestTokenIsChecked(t *testing.T) {
	t.Parallel()
	address := netip.MustParseAddrPort("192.0.2.1:7788")
	valid := token{Name: "data", Peer: "n1", Mount: "/srv/my 100%", link: link{1, address, address, "sha256", "k"}, Node: "n2", Size: 1}
	text, _ := replicated.EncodeToken(valid)
	if got, err := decodeToken(text); err != nil || got != valid || !strings.Contains(got.mountUnitText(1), "Where=/srv/my 100%%\n") {
		t.Errorf("got %+v, %v", got, err)
	}
	if _, err := decodeToken(text[1:]); err == nil {
		t.Error("an incomplete token is accepted")
	}
	for _, change := range []func(*token){
		func(t *token) { t.Name = "../x" }, func(t *token) { t.Name = "all" }, func(t *token) { t.Mount = "/" },
		func(t *token) { t.Group = "db\n" },
		func(t *token) { t.Mount = "srv" }, func(t *token) { t.Mount = "/a\nb" }, func(t *token) { t.Options = "ro\\" },
	} {
		invalid := valid
		change(&invalid)
		text, _ = replicated.EncodeToken(invalid)
		if _, err := decodeToken(text); err == nil {
			t.Errorf("%+v is accepted", invalid)
		}
	}
}

func TestDiskFollowsItsGroup(t *testing.T) {
	t.Parallel()
	address := netip.MustParseAddrPort("192.0.2.1:7788")
	for group, want := range map[replicated.Group]struct{ target, flag, line string }{
		"":   {"cssc-master-0.target", "", ""},
		"db": {"cssc-master-0@db.target", " --group db", "group = \"db\"\n"},
	} {
		first := config{Name: "data", Peer: "n1", Mount: "/srv", Group: group}
		text, _ := replicated.EncodeToken(token{config: first, Local: address, Remote: address, Size: 1})
		joined, err := decodeToken(text)
		if saved, _ := toml.Marshal(joined.config); err != nil || string(saved) != "peer = \"n1\"\nmount = \"/srv\"\n"+want.line {
			t.Errorf("%s: %v, saved as\n%s", group, err, saved)
		}
		if unit := joined.mountUnitText(1); !strings.Contains(unit, "Before="+want.target) || !strings.HasSuffix(unit, "WantedBy="+want.target+"\n") {
			t.Errorf("%s: got\n%s", group, unit)
		}
		if got := strings.Join(joined.serviceCommand("add"), " "); got != "cssc service add"+want.flag+" -- srv.mount" {
			t.Errorf("%s: got %q", group, got)
		}
		if joined.checkGroup(group) != nil || joined.checkGroup("web") == nil || groupPattern.MatchString(group.Line()) != (group != "") {
			t.Errorf("%s is not told from other groups", group)
		}
	}
}
