package main

import (
	"encoding/binary"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/levels"
)

const (
	creating    = "drbdadm create-md --force data"
	forcing     = "drbdsetup primary N --force (permitted)"
	creatingSet = "agent AddInSync drbd-data 7 []"
	enabling    = "systemctl enable --no-reload srv.mount cssc-drbd@data.service; agent Reload"

	installingMaster  = enabling + "; " + startUnit + "; systemctl start srv.mount"
	installingStandby = enabling + "; cssc service add --yes --level 0 -- srv.mount; " + startUnit
)

func (n *node) freePort() uint16 {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	n.must(err)
	n.must(listener.Close())

	return netip.MustParseAddrPort(listener.Addr().String()).Port()
}

func (n *node) runSetup(flags string) (string, error) {
	return n.run(setupCommand(), "data /dev/disk --mount /srv/ --port "+strconv.Itoa(int(n.freePort()))+" "+flags)
}

// holdExt4 lets the filled /dev/disk show a file system of that size.
func holdExt4(size uint32) func(*node) {
	return func(n *node) {
		n.put("/dev/disk", 1024+4, binary.LittleEndian.AppendUint32(nil, size>>10))
		n.print("wipefs", "ext4\n")
	}
}

func occupyMountPoint(n *node) { n.write(n.config.Mount+"/file", "") }

func TestSetupKeepsOrFormats(t *testing.T) {
	for name, c := range map[string]struct {
		flags, format string
		size          uint32
	}{
		"a file system with room": {size: diskSize - 40<<10},
		"external metadata":       {flags: "--metadata /dev/meta --overwrite", size: diskSize},
		"a new file system":       {flags: "--format --overwrite", format: "; mkfs.ext4 -q /dev/drbdN", size: diskSize},
	} {
		t.Run(name, func(t *testing.T) {
			n := newCluster(t, "n1", "")
			changed(showInSync)(n)
			n.fill("/dev/disk")
			n.fill("/dev/meta")
			n.mark("failed failed.old keep-peer unflushed unshared")
			holdExt4(c.size)(n)
			said, err := n.runSetup(c.flags)
			n.must(err)
			n.wantChanges(creating, attaching, forcing+c.format, creatingSet, installingMaster)
			n.wantFilled("/dev/disk", c.format == "")
			n.wantFilled("/dev/meta", !strings.Contains(c.flags, "meta"))
			n.wantMarks("")
			n.wantText(said, "cssc-drbd join DEVICE")
			n.wantInstalled()

			n.fill("/dev/disk")
			_, err = n.runSetup(c.flags)
			n.must(err)
			n.wantChanges(installingMaster)
			n.wantFilled("/dev/disk", true)
		})
	}
}

func (n *node) wantInstalled() {
	n.t.Helper()
	if got, err := loadConfig("data"); got != n.config || err != nil {
		n.t.Errorf("the configuration is %+v (error: %v)", got, err)
	}
	n.wantText(n.read(n.config.mountUnitPath()), "What="+devicePath(testMinor)+"\nWhere=/srv\n")
	n.wantText(n.read(n.config.Name.dropInPath()), `required = ["init:0", "promote:0"]`)
	n.wantText(unsafeSetting(safeSettings("data"), statements(n.read(n.config.Name.resourcePath()))), "")
}

func TestARefusedSetupChangesNothing(t *testing.T) {
	const destroy = "--format --overwrite"
	third := levels.NodeView{Node: "n3", Eligible: true}
	for want, c := range map[string]struct {
		flags  string
		change func(*node)
	}{
		"holds unknown data; to destroy":  {"--format", nil},
		"only ext4 and XFS can be kept":   {"--overwrite", nil},
		"leaves no room":                  {"", holdExt4(diskSize - 39<<10)},
		"setup needs the ready master":    {destroy, changed(func(s *levels.Status) { s.Master = "n2" })},
		"ready master, which n1 is not":   {destroy, changed(func(s *levels.Status) { s.MasterReady = false })},
		"no other eligible node":          {destroy, changed(func(s *levels.Status) { s.Nodes[1].Eligible = false })},
		"want one of: n2, n3":             {destroy, changed(func(s *levels.Status) { s.Nodes = append(s.Nodes, third) })},
		"name the node":                   {destroy + " --peer n1", nil},
		"whether the group db has":        {destroy, changed(func(s *levels.Status) { s.Groups = []levels.GroupView{{Name: "db"}} })},
		"already has a disk data":         {destroy, func(n *node) { n.agent.change(func() { n.agent.sets = []string{"n2"} }) }},
		"it is broken":                    {destroy, failing("agent GetInSync")},
		"wipefs --no-act":                 {destroy, failing("wipefs")},
		"is not empty":                    {destroy, occupyMountPoint},
		"is in /etc/fstab":                {destroy, func(n *node) { n.on("findmnt", "") }},
		"drbd.service would connect":      {destroy, func(n *node) { n.on("systemctl is-enabled", "") }},
		"already mounts something else":   {destroy, func(n *node) { n.write(n.config.mountUnitPath(), "[Mount]\n") }},
		"a file for data":                 {destroy, func(n *node) { n.write(n.config.Name.resourcePath(), "resource data {}\n") }},
		"DRBD already has a resource":     {destroy, func(n *node) { n.on("drbdadm dump", "") }},
		"the mount point of the disk old": {destroy, addInnerDisk},
		"is already set up here":          {destroy + " --options ro", func(n *node) { n.setUp(primaryAlone) }},
		"give both --address":             {destroy + " --address 127.0.0.1", nil},
	} {
		t.Run(want, func(t *testing.T) {
			n := newCluster(t, "n1", "")
			changed(showInSync)(n)
			n.fill("/dev/disk")
			n.prepare(c.change)
			_, err := n.runSetup(c.flags)
			n.wantError(err, want)
			n.wantChanges()
			n.wantFilled("/dev/disk", true)
		})
	}
}

func addInnerDisk(n *node) { n.write(diskName("old").configPath(), `mount = "`+n.config.Mount+`/old"`) }

func TestAFailedSetupIsUndone(t *testing.T) {
	const undoing = "drbdsetup down data; drbdadm wipe-md --force data"
	for failure, want := range map[string][]string{
		"drbdadm create-md": {creating, undoing},
		"drbdadm attach":    {creating, attaching, undoing},
		"drbdsetup primary": {creating, attaching, forcing, undoing},
		"agent AddInSync":   {creating, attaching, forcing, "mkfs.ext4 -q /dev/drbdN", creatingSet, undoing},
		"drbdadm --dry-run": nil,
	} {
		t.Run(failure, func(t *testing.T) {
			n := newCluster(t, "n1", "")
			changed(showInSync)(n)
			n.fail(failure)
			_, err := n.runSetup("--format")
			n.wantError(err, "it is broken")
			n.wantChanges(want...)
			n.wantText(n.read(n.config.Name.resourcePath())+n.read(n.config.Name.configPath()), "")
		})
	}
}

func TestANewDiskTakesAFreeDeviceAndPort(t *testing.T) {
	n := newNode(t)
	n.print("drbdadm sh-minor", "0\n2\n")
	n.write(rootDir+devicePath(1), "")
	s := session{status: new(statusOf("n1", ""))}
	l, err := s.newLink(t.Context(), &newDisk{config: n.config})
	if err != nil || l.Minor != 3 || l.Local.String() != "127.0.0.1:7791" || l.Remote.String() != "127.0.0.2:7791" || l.Secret == "" {
		t.Errorf("got %+v, %v", l, err)
	}
}

func TestTheTokenHasTheViewOfThePeer(t *testing.T) {
	n := newCluster(t, "n1", "n1")
	r := n.setUp(primaryAlone)
	said, err := n.run(tokenCommand(), "data")
	n.must(err)
	got, err := decodeToken(said)
	if err != nil || got.Node != "n2" || got.Peer != "n1" || got.Local != r.remote || got.Remote != r.local || got.Size != minSize {
		t.Errorf("got %+v, %v", got, err)
	}
}

func (n *node) runJoin(to levels.NodeID, size int64, line string) error {
	address := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), n.freePort())
	text, err := replicated.EncodeToken(token{config: n.config, Local: address, Remote: address, Node: to, Size: size})
	n.must(err)
	_, err = n.run(joinCommand(), "--token "+text+" "+line)

	return err
}

func TestJoinWipesTheDeviceOnce(t *testing.T) {
	const room = diskSize - 40<<10
	n := newCluster(t, "n2", "n2")
	changed(showInSync)(n)
	n.fill("/dev/disk")
	n.must(n.runJoin("n1", room, "/dev/disk --overwrite"))
	n.wantChanges(creating, installingStandby)
	n.wantFilled("/dev/disk", false)
	n.wantInstalled()

	n.fill("/dev/disk")
	n.must(n.runJoin("n1", room, "/dev/disk --overwrite"))
	n.wantChanges(installingStandby)
	n.wantFilled("/dev/disk", true)
	n.wantError(n.runJoin("n1", room, "/dev/spare"), "is already set up here")
}

func TestARefusedJoinChangesNothing(t *testing.T) {
	const destroy = "/dev/disk --overwrite"
	for want, c := range map[string]struct {
		members string
		to      levels.NodeID
		size    int64
		line    string
		change  func(*node)
	}{
		"the token is for the node": {"n2", "n3", minSize, destroy, nil},
		"its copy must stay":        {"n1 n2", "n1", minSize, destroy, nil},
		"n2 has no disk data":       {"", "n1", minSize, destroy, nil},
		"it is broken":              {"n2", "n1", minSize, destroy, failing("agent GetInSync")},
		"has room for":              {"n2", "n1", diskSize - 40<<10 + 1, destroy, nil},
		"add --overwrite":           {"n2", "n1", minSize, "/dev/disk", nil},
		"is not empty":              {"n2", "n1", minSize, destroy, occupyMountPoint},
		"drbd.service would":        {"n2", "n1", minSize, destroy, func(n *node) { n.on("systemctl is-enabled", "") }},
		"already has a resource":    {"n2", "n1", minSize, destroy, func(n *node) { n.on("drbdadm dump", "") }},
		"/dev/disk holds unknown":   {"n2", "n1", minSize, "/dev/spare --metadata /dev/disk", nil},
		"needs another device":      {"n2", "n1", minSize, destroy + " --metadata /dev/disk", nil},
		"but the metadata need":     {"n2", "n1", minSize, destroy + " --metadata /dev/meta", resized("/dev/meta", edge+40<<10-1)},
		"want at least 16 MiB":      {"n2", "n1", 1, "/dev/spare", resized("/dev/spare", minSize-1)},
		"of a block device":         {"n2", "n1", minSize, "/dev", nil},
	} {
		t.Run(want, func(t *testing.T) {
			n := newCluster(t, "n2", c.members)
			changed(showInSync)(n)
			n.fill("/dev/disk")
			n.prepare(c.change)
			n.wantError(n.runJoin(c.to, c.size, c.line), want)
			n.wantChanges()
			n.wantFilled("/dev/disk", true)
		})
	}
}

func resized(device string, size int64) func(*node) {
	return func(n *node) { n.must(os.Truncate(rootDir+device, size)) }
}

func TestDataOnEitherEndOfADeviceCount(t *testing.T) {
	for offset, want := range map[int64]string{edge - 1: "unknown data", diskSize - edge: "unknown data", edge: ""} {
		n := newNode(t)
		n.put("/dev/disk", offset, []byte{1})
		got, err := examineDevice(t.Context(), rootDir+"/dev/disk")
		n.must(err)
		n.wantText(got.kind, want)
	}
}
