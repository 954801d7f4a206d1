package main

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/levels"
)

const broken = ": exit status 4: it is broken"

func sizePath() string { return rootDir + "/sys/block/drbd" + strconv.Itoa(testMinor) + "/size" }

func obstructed(path func(diskName) string) func(*node) {
	return func(n *node) { n.obstruct(path("data")) }
}

func withThirdNode(s *levels.Status) {
	s.Nodes = append(s.Nodes, levels.NodeView{Node: "n3", Eligible: true, Address: "127.0.0.3"})
}

// inSession runs work as a command would, and returns what it has said.
func (n *node) inSession(work func(context.Context, *session) error) (string, error) {
	return n.run(&cobra.Command{RunE: func(command *cobra.Command, _ []string) error { return inGroup(command, "", work) }}, "data")
}

func TestAFileSystemGrowsWithItsDevices(t *testing.T) {
	const (
		resizing = "drbdadm -- --assume-clean resize data"
		ext4     = resizing + "; resize2fs /dev/drbdN"
		grown    = "data has grown to 16 MiB."
		refused  = "data must be mounted, and in sync on both nodes; see: cssc insync list"
		full     = "data already fills the smaller device, with 16 MiB; enlarge the devices of both nodes"
	)
	showing := func(kind string, growth uint64, failsAt int) func(*node) {
		return func(n *node) {
			calls := 0
			swap(n.t, &sysStatfs, func(path string, s *unix.Statfs_t) error {
				if calls++; calls == failsAt || path != n.config.Mount {
					return unix.EIO
				}
				if kind == "xfs" {
					s.Type = unix.XFS_SUPER_MAGIC
				}
				s.Blocks = 100 + growth*uint64(strings.Count(n.read(rootDir+"/calls"), "resize data"))

				return nil
			})
		}
	}
	for name, c := range map[string]struct {
		change          func(*node)
		want, said, err string
	}{
		"ext4":                {nil, ext4, grown, ""},
		"XFS":                 {showing("xfs", 1, 0), resizing + "; xfs_growfs /srv", grown, ""},
		"no new space":        {showing("ext4", 0, 0), ext4, "", full},
		"no size before":      {showing("ext4", 1, 1), "", "", "input/output error"},
		"no size after":       {showing("ext4", 1, 2), ext4, "", "input/output error"},
		"a failed resize":     {failing("drbdadm -- --assume-clean"), resizing, "", resizing + broken},
		"a failed resize2fs":  {failing("resize2fs"), ext4, "", "resize2fs /dev/drbdN" + broken},
		"an incomplete peer":  {inState("SyncSource Primary/Secondary UpToDate/Inconsistent r"), "", "", refused},
		"an incomplete copy":  {inState("SyncTarget Primary/Secondary Inconsistent/UpToDate r"), "", "", refused},
		"no size of the disk": {func(n *node) { n.obstruct(sizePath()) }, ext4, "", "read /sys/block/drbdN/size: is a directory"},
	} {
		t.Run(name, func(t *testing.T) {
			n := newCluster(t, "n1", "n1 n2")
			n.setUp(primaryInSync)
			n.fakeMounts().add(ownSpace, "30 20 disk /srv")
			showing("ext4", 1, 0)(n)
			n.prepare(c.change)
			said, err := n.run(growCommand(), "data")
			n.wantLines(textOf(err), c.err)
			n.wantLines(said, c.said)
			n.wantChanges(c.want)
		})
	}
}

func TestNoCommandContinuesWithoutItsFacts(t *testing.T) {
	n := newCluster(t, "n1", "n1")
	changed(showInSync)(n)
	n.fill("/dev/disk")
	commands := map[string]func() *cobra.Command{
		"setup /dev/disk --mount /srv --format --overwrite": setupCommand, "adopt --mount /srv": adoptCommand, "token": tokenCommand,
		"replace /dev/spare": replaceCommand, "grow": growCommand, "relink": relinkCommand, "salvage": salvageCommand,
		"remove": removeCommand,
	}
	for _, c := range []struct {
		name, want string
		change     func(*node)
	}{
		{"all", `"all" is not a name for a disk`, nil},
		{"data", "/etc/cssc-drbd/data.toml: toml: ", func(n *node) { n.write(n.config.Name.configPath(), "mount = ") }},
		{"data", "want the DRBD 8.4", func(n *node) { n.write(rootDir+statePath, "version: 9.2.0\n") }},
		{"data", "drbdadm dump data" + broken, failing("drbdadm dump")},
	} {
		n.setUp(primaryAlone)
		n.prepare(c.change)
		for line, command := range commands {
			_, rest, _ := strings.Cut(line, " ")
			said, err := n.run(command(), c.name+" "+rest)
			n.wantText(line+": "+textOf(err), c.want)
			n.wantLines(said)
			n.wantChanges()
		}
	}
	n.wantFilled("/dev/disk", true)
}

func TestACommandSaysWhatItHasDoneOrWhatToDo(t *testing.T) {
	const (
		kept     = "/dev/disk and /etc/drbd.d/data.res are kept."
		detached = "the disk data is not attached; see: systemctl status cssc-drbd@data.service"
	)
	type command = func() *cobra.Command
	for name, c := range map[string]struct {
		command         command
		master          levels.NodeID
		members, kernel string
		flags           string
		change          func(*node)
		said, err       string
	}{
		"remove on a standby": {removeCommand, "n2", "n2", down, "", nil, kept, ""},
		"remove on the master": {
			removeCommand, "n1", "n1", down, "", nil,
			kept + "\nTo use the files without DRBD, run: wipefs --all --types drbd /dev/disk && mount /dev/disk /srv", "",
		},
		"remove too early": {
			removeCommand, "n1", "n1 n2", down, "", nil, "",
			"n2 is still in sync; remove the disk there first: the cluster already has a disk data; see: cssc insync list",
		},
		"relink": {
			relinkCommand, "n1", "n1", down, "--address 127.0.0.1 --peer-address 127.0.0.9", nil,
			"data replicates from 127.0.0.1:7788 to n2 at 127.0.0.9:7789, once that node has the same link; see: cssc insync list", "",
		},
		"relink to a foreign address": {
			relinkCommand, "n1", "n1", down, "--address 192.0.2.1 --peer-address 127.0.0.9", nil, "",
			"192.0.2.1 is not an address of this node; see: ip address",
		},
		"relink with one address": {
			relinkCommand, "n1", "n1", down, "--peer-address 127.0.0.9", nil, "", "give both --address and --peer-address, or neither",
		},
		"relink to no node": {
			relinkCommand, "n1", "n1", down, "--peer n9", nil, "", "name the node for the other copy with --peer; want one of: n2",
		},
		"relink from a member": {
			relinkCommand, "n1", "n1 n2", down, "--peer n3", changed(withThirdNode), "",
			"n2 is still in sync; first run there: cssc-drbd remove data",
		},
		"relink without a start": {relinkCommand, "n1", "n1", down, "", failing("systemctl start"), "", startUnit + broken},
		"replace":                {replaceCommand, "n2", "n2", down, "/dev/spare", changed(showInSync), "n1 is in sync.", ""},
		"replace without a start": {
			replaceCommand, "n2", "n2", down, "/dev/spare", failing("systemctl start"), "", startUnit + broken,
		},
		"replace a member": {
			replaceCommand, "n2", "n1 n2", down, "/dev/spare", func(n *node) { swap(n.t, &connectLimit, -1) }, "",
			"this node is in the in-sync set, so its copy must stay; see: cssc insync list",
		},
		"salvage": {
			salvageCommand, "n1", "n1", halfCopy, "", func(n *node) { n.on("e2fsck", "echo out; echo err >&2") },
			"out\nerr\nThe file system is repaired. Any file may still be old or damaged, so check your data.", "",
		},
		"salvage a whole copy": {
			salvageCommand, "n1", "n1", down, "", nil, "", "/dev/disk is not an incomplete copy that has lost the other; see: cssc insync list",
		},
		"salvage without a set": {
			salvageCommand, "n1", "n1", halfCopy, "", changed(func(s *levels.Status) { s.Replication = nil }), "",
			"the cluster waits for the copy on n2; if that is gone for good, first run: cssc failover --accept-data-loss",
		},
		"grow on a standby": {
			growCommand, "n2", "n2", down, "", nil, "",
			"grow needs the ready master, which n1 is not; see: cssc status; to switch over: cssc switchover --to n1",
		},
		"token of a detached disk": {tokenCommand, "n1", "n1", down, "", func(n *node) { n.write(sizePath(), "0\n") }, "", detached},
		"token without a size": {
			tokenCommand, "n1", "n1", down, "", func(n *node) { n.obstruct(sizePath()) }, "",
			detached + "\nread /sys/block/drbdN/size: is a directory",
		},
		"setup with another device": {
			setupCommand, "n1", "n1", down, "/dev/spare --mount /other", nil, "",
			"the disk data is already set up here, with /dev/disk on /srv; see replace and remove in cssc-drbd(8)",
		},
		"adopt again": {adoptCommand, "n1", "n1", down, "--mount /srv/", nil, "n1 is in sync.", ""},
	} {
		t.Run(name, func(t *testing.T) {
			n := newCluster(t, c.master, c.members)
			n.setUp(c.kernel)
			n.prepare(c.change)
			said, err := n.run(c.command(), "data "+c.flags)
			n.wantLines(textOf(err), c.err)
			n.wantLines(said, c.said)
		})
	}
}

func TestAFailedStepEndsItsCommand(t *testing.T) {
	const removal = "systemctl stop srv.mount; " + stopping + "; systemctl disable --no-reload srv.mount cssc-drbd@data.service; agent Reload"
	unwritable := func(n *node) {
		n.edit(n.config.Name.resourcePath(), writtenBy, "# defined at "+rootDir+"/dev/disk/data.res:1\n#")
	}
	badCluster := func(n *node) { n.write(rootDir+names.ConfigDir+"/"+names.DropInName+"/bad.toml", "[") }
	for name, c := range map[string]struct {
		command   func() *cobra.Command
		master    levels.NodeID
		flags     string
		change    func(*node)
		want, err string
	}{
		"grow, no state":      {growCommand, "n1", "", inState(unreadable), "", "unknown format"},
		"salvage, no state":   {salvageCommand, "n1", "", inState(unreadable), "", "unknown format"},
		"relink, no state":    {relinkCommand, "n1", "", inState(unreadable), stopUnit + "; " + startUnit, "unknown format"},
		"relink, no file":     {relinkCommand, "n1", "", unwritable, stopUnit + "; " + startUnit, "not a directory"},
		"replace, no file":    {replaceCommand, "n2", "/dev/spare", unwritable, stopping + "; " + startUnit, "not a directory"},
		"remove, no reload":   {removeCommand, "n1", "", failing("agent Reload"), removal, "it is broken"},
		"remove, no services": {removeCommand, "n1", "", badCluster, "", "bad.toml"},
		"remove, no unit":     {removeCommand, "n1", "", func(n *node) { n.obstruct(n.config.mountUnitPath()) }, removal, "not empty"},
		"setup, no files": {
			setupCommand, "n1", "/dev/disk --mount /srv", func(n *node) { n.obstruct(n.config.mountUnitPath()) }, "", "mount",
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := newCluster(t, c.master, string(c.master))
			changed(showInSync)(n)
			n.setUp(secondaryAlone)
			c.change(n)
			said, err := n.run(c.command(), "data "+c.flags)
			n.wantError(err, c.err)
			n.wantChanges(c.want)
			n.wantLines(said)
		})
	}
}

func TestAnInterruptedCommandCleansUp(t *testing.T) {
	for _, c := range []struct {
		command    func() *cobra.Command
		master     levels.NodeID
		line, want string
	}{
		{setupCommand, "n1", "/dev/disk --mount /srv --format --port PORT", "check-resize data; drbdsetup down data; drbdadm wipe-md"},
		{replaceCommand, "n2", "/dev/disk", startUnit},
		{salvageCommand, "n1", "", "check-resize data; " + startUnit},
	} {
		t.Run(c.command().Name(), func(t *testing.T) {
			n := newCluster(t, c.master, string(c.master))
			if !strings.Contains(c.line, "--format") {
				n.setUp(halfCopy)
			}
			ctx, cancel := context.WithCancel(t.Context())
			statDevice = func(string, *syscall.Stat_t) error { // each of them examines its device halfway
				cancel()

				return nil
			}
			command := c.command()
			command.PreRun = func(command *cobra.Command, _ []string) { command.SetContext(ctx) }
			_, err := n.run(command, "data "+strings.Replace(c.line, "PORT", strconv.Itoa(int(n.freePort())), 1))
			n.wantError(err, "canceled")
			n.wantText(n.changes(), c.want)
		})
	}
}

func TestARelinkCutsTheLinkThatTheKernelHas(t *testing.T) {
	n := newCluster(t, "n1", "n1 n2")
	n.setUp(primaryInSync)
	n.print("drbdsetup show", "_remote_host {\n address ipv6 [::2]:2;\n}\n_this_host {\n address ipv4 127.0.0.5:1;\n device minor 1;\n")
	want := strings.NewReplacer(":7788", ":7000", ":7789", ":7000").Replace(n.plain(n.read(n.config.Name.resourcePath())))
	_, err := n.run(relinkCommand(), "data --port 7000")
	n.must(err)
	n.wantChanges(stopUnit, "drbdsetup disconnect ipv4:127.0.0.5:1 ipv6:[::2]:2 --force", startUnit)
	n.wantFile("/etc/drbd.d/data.res", 0o600, strings.TrimSpace(want))
}

func TestSetupAsksWritesAndSaysEverything(t *testing.T) {
	n := newCluster(t, "n1", "")
	changed(showInSync)(n)
	n.on("drbdadm sh-minor", "echo 0")
	n.print("drbdadm --dry-run up", fmt.Sprintf("drbdsetup attach %d %s/dev/disk\n"+
		"drbdsetup connect data ipv4:127.0.0.1:1 ipv4:127.0.0.2:2 --cram-hmac-alg=md5 --shared-secret=key\n", testMinor, rootDir))
	port := strconv.Itoa(int(n.freePort()))
	said, err := n.run(setupCommand(), "data /dev/disk --mount /srv --format --options ro --peer n2 --port "+port)
	n.must(err)
	const loading = "drbdadm dump data\ndrbdadm --dry-run up data\n"
	n.wantLines(strings.Join(queryPattern.FindAllString(n.read(rootDir+"/calls"), -1), ""),
		"systemctl is-enabled --quiet drbd.service", "findmnt --fstab --source /dev/disk",
		"wipefs --no-act --noheadings --output TYPE /dev/disk", "drbdadm sh-minor all", "drbdadm dump data",
		loading+"drbdadm get-gi data", strings.TrimSpace(loading+loading))
	text, err := replicated.EncodeToken(token{
		Name: "data", Peer: "n1", Mount: n.config.Mount, Options: "ro", Node: "n2", Size: minSize,
		link: link{testMinor, netip.MustParseAddrPort("127.0.0.2:2"), netip.MustParseAddrPort("127.0.0.1:1"), "md5", "key"},
	})
	n.must(err)
	n.wantLines(said, "n1 is in sync.", "data is mounted on /srv. No other node can be master until it has a copy. On n2, run:",
		"  cssc-drbd join DEVICE --token "+text, "Keep the token secret. To print it again: cssc-drbd token data")
	host, err := os.Hostname()
	n.must(err)
	values := statements(n.read(n.config.Name.resourcePath()))
	n.wantFile("/etc/drbd.d/data.res", 0o600, strings.NewReplacer(`n1"`, host+`"`, "minor 3", "minor 1",
		"vdb", "disk", `"/dev/vdc"`, "internal",
		"192.0.2.1:7788", "127.0.0.1:"+port, "ipv6 [2001:db8::2]:7789", "ipv4 127.0.0.2:"+port, `"key"`, values["shared-secret"],
		"ping-int 5", "ping-int 1", "ping-timeout 100", "ping-timeout 20", "connect-int 5", "connect-int 2").Replace(wholeResource))
	n.agent.change(func() { n.wantLines(strconv.Itoa(n.agent.syncs), "1") })
}

func TestANewResourceNeedsItsAddressesAndFiles(t *testing.T) {
	n := newNode(t)
	s := session{status: new(statusOf("n1", ""))}
	n.wantError(s.resolve(t.Context(), &link{}, &ends{}, "n9", 1), "the address for replication: ")
	s.status.Node = "n9"
	n.wantError(s.resolve(t.Context(), &link{}, &ends{}, "n2", 1), "the address for replication: ")
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	n.must(err)
	l := &link{Local: netip.MustParseAddrPort(listener.Addr().String())}
	_, err = define(t.Context(), "data", l, &storage{})
	n.wantError(err, "this node cannot replicate at "+l.Local.String()+": ")
	n.must(listener.Close())
	l.Local = netip.MustParseAddrPort("127.0.0.1:0")
	n.define() // an interrupted command has left it
	_, err = define(t.Context(), "data", l, &storage{})
	n.must(err)
	n.obstruct(n.config.Name.resourcePath())
	n.fail("drbdadm dump")
	_, err = define(t.Context(), "data", l, &storage{})
	n.wantError(err, "data.res")
	n.write(rootDir+names.ConfigDir+"/"+names.DropInName+"/bad.toml", "[")
	_, err = define(t.Context(), "data", l, &storage{})
	n.wantError(err, "bad.toml")
	n.write(n.config.Mount, "")
	n.wantError(n.config.makeMountPoint(), "make the mount point: ")
}

func TestJoinReadsItsTokenAndStopsAtAFailure(t *testing.T) {
	n := newCluster(t, "n2", "n2")
	changed(showInSync)(n)
	address := netip.MustParseAddrPort("127.0.0.1:0")
	text, err := replicated.EncodeToken(token{config: n.config, Local: address, Remote: address, Node: "n1", Size: 1})
	n.must(err)
	n.fail("drbdadm create-md")
	for flags, want := range map[string]string{"": creating, "--token -": creating, "--token wrong": ""} {
		command := joinCommand()
		command.SetIn(strings.NewReader(text + "\n"))
		_, err = n.run(command, "--overwrite /dev/disk "+flags)
		n.wantError(err, map[bool]string{true: "the token is incomplete", false: creating + broken}[want == ""])
		n.wantChanges(want)
	}
	n.wantLines(textOf(n.runJoin("n3", 1, "/dev/disk")), `the token is for the node "n3", and this is n1`)
}

func TestAdoptSaysWhatItHasDoneOrWhatToDo(t *testing.T) {
	const (
		secured   = "/etc/drbd.d/data.res gets the settings that cssc-drbd(8) requires; the old file is /etc/drbd.d/data.res.before-cssc"
		adjusting = "drbdadm adjust data"
	)
	for name, c := range map[string]struct {
		master          levels.NodeID
		change          func(*node)
		want, said, err string
	}{
		"the master": {
			"n1", nil, adjusting + "; " + creatingSet + "; " + installingMaster,
			secured + "\nn1 is in sync.\ndata is mounted on /srv. No other node can be master until you run the same command on n2.", "",
		},
		"a standby":       {"n2", nil, adjusting + "; " + installingStandby, secured + "\nn1 is in sync.", ""},
		"a safe file":     {"n2", (*node).define, adjusting + "; " + installingStandby, "n1 is in sync.", ""},
		"a failed adjust": {"n1", failing("drbdadm adjust"), adjusting, secured, adjusting + broken},
		"no resource":     {"n1", failing("drbdadm dump"), "", "", "drbdadm dump data" + broken},
		"a stuck voter":   {"n1", obstructed(diskName.voterPath), "", secured, "/var/lib/cssc-drbd/data.voter"},
		"no backup":       {"n1", func(n *node) { n.obstruct(n.config.Name.resourcePath() + backupSuffix) }, "", "", backupSuffix},
		"no mount": {
			"n1", func(n *node) { n.fail("systemctl start " + n.config.mountUnit()) }, adjusting + "; " + creatingSet + "; " + installingMaster,
			secured + "\nn1 is in sync.", broken,
		},
		"an obstacle": {
			"n1", changed(func(s *levels.Status) { s.Replication[0].Replicas[0].Obstacle = "it is unsafe" }),
			adjusting + "; " + creatingSet + "; " + enabling + "; " + startUnit, secured, "it is unsafe",
		},
		"no peer": {"n1", changed(withThirdNode), "", "", "want one of: n2, n3"},
		"another group": {
			"n1", changed(func(s *levels.Status) { s.Groups = []levels.GroupView{{Name: "db"}} }), "", "", "whether the group db has",
		},
		"a foreign unit": {
			"n1", func(n *node) { checkUnit = func(_ replicated.Group, _ string) error { return os.ErrExist } }, "", "", "already exists",
		},
		"a wrong protocol": {"n1", makeUnsafe, "", "", "{ protocol C; }; change that on both nodes, and run: drbdadm adjust data"},
	} {
		t.Run(name, func(t *testing.T) {
			n := newCluster(t, c.master, string(c.master))
			changed(showInSync)(n)
			n.defineForeign()
			n.edit(n.config.Name.resourcePath(), "after-sb-0pri disconnect", "after-sb-0pri discard-zero-changes")
			n.setKernel(bothSecondary)
			n.prepare(c.change)
			said, err := n.run(adoptCommand(), "data --mount /srv/")
			n.wantError(err, c.err)
			n.wantLines(said, c.said)
			n.wantChanges(c.want)
		})
	}
}

func TestOnlyAFileOfItsOwnIsSecured(t *testing.T) {
	n := newNode(t)
	s := session{command: &cobra.Command{}}
	s.command.SetOut(&strings.Builder{})
	for file, want := range map[string]string{
		"/etc/drbd.conf": "/etc/drbd.conf has more than the resource data; move its definition to /etc/drbd.d/data.res", "/etc/old.res": "",
	} {
		r := &resource{name: "data", text: "# defined at " + rootDir + file + ":1\n" + wholeResource + "\n"}
		n.wantError(s.secure(r), "no such file")
		n.write(rootDir+file, "resource data {}")
		n.wantLines(textOf(s.secure(r)), want)
	}
	n.wantFile("/etc/old.res", 0o600, wholeResource)
	n.wantFile("/etc/old.res.before-cssc", 0o600, "resource data {}")
}

func TestACommandShowsEachNewStateOnce(t *testing.T) {
	n := newCluster(t, "n2", "n2")
	await := func(states ...string) (string, error) {
		return n.inSession(func(ctx context.Context, s *session) error {
			for _, state := range states {
				n.agent.change(func() {
					n.agent.later = append(n.agent.later, func(s *levels.Status) {
						s.Replication[0].Replicas[0].State = state
						s.Replication[0].Replicas[0].InSync = state == "secondary"
					})
				})
			}

			return s.await(ctx, "data")
		})
	}
	said, err := await("secondary, disconnected", "", "secondary, disconnected", "resyncing, 1 %", "resyncing, 1 %", "secondary")
	n.must(err)
	n.wantLines(said, "n1: secondary, disconnected", "n1: resyncing, 1 %", "n1 is in sync.")
	swap(t, &connectLimit, -1)
	said, err = await("resyncing, 1 %", "secondary, disconnected", "secondary")
	n.wantLines(said, "n1: resyncing, 1 %")
	n.wantLines(textOf(err), "DRBD does not connect, and keeps trying; check the firewall, and see: journalctl -u cssc-drbd@data.service")
	changed(func(s *levels.Status) { s.Replication = nil })(n)
	n.agent.change(func() { n.agent.later = nil })
	_, err = await()
	n.wantError(err, "does not connect")
}

func TestAMountThatAThirdNodeLacksIsOnlyAWarning(t *testing.T) {
	n := newCluster(t, "n2", "n2")
	changed(withThirdNode)(n)
	listMount := func(ctx context.Context, s *session) error { return s.listMount(ctx, &n.config) }
	said, err := n.inSession(listMount)
	n.wantLines(said + textOf(err))
	n.fail("cssc service")
	said, err = n.inSession(listMount)
	n.must(err)
	n.wantText(n.plain(said), "copy /etc/systemd/system/srv.mount to the other eligible nodes, reload systemd there, "+
		"and repeat this command. The cause: cssc service add")
}

func TestTheMasterOfAGroupNamesTheGroup(t *testing.T) {
	n := newCluster(t, "n1", "n1")
	n.define()
	n.config.Group = "db"
	said, err := n.inSession(func(ctx context.Context, s *session) error { return s.install(ctx, &n.config) })
	n.must(err)
	n.wantLines(said, "n1 is in sync.", "Add its services and addresses with --group db, so that they move with the disk.")
	n.changes()
	n.fail("drbdadm dump")
	_, err = n.inSession(func(ctx context.Context, s *session) error { return s.install(ctx, &n.config) })
	n.wantError(err, broken)
	n.wantChanges()
}

// The node has no agent, so the error tells which group a command has asked.
func TestACommandAsksTheGroupOfItsDisk(t *testing.T) {
	const noGroup = "this needs a running node of a cluster"
	for _, c := range []struct {
		command           func() *cobra.Command
		line, saved, want string
	}{
		{adoptCommand, "--mount /srv --group web", `group = "db"`, "has the group web"},
		{adoptCommand, "--mount /srv", `group = "db"`, "has the group db"},
		{adoptCommand, "--mount /srv", "[[component]]", noGroup},
		{adoptCommand, "--mount /srv", "", "has the group shell"},
		{adoptCommand, "", "", `"mount" not set`},
		{tokenCommand, "", `group = "db"`, "has the group db"},
		{tokenCommand, "", "", noGroup},
	} {
		n := newNode(t)
		t.Setenv(names.GroupVariable, "shell")
		if c.saved != "" {
			n.write(n.config.Name.dropInPath(), c.saved)
		}
		_, err := n.run(c.command(), "data "+c.line)
		n.wantError(err, c.want)
	}
}

func TestTheProgramHasAllCommands(t *testing.T) {
	n := newNode(t)
	for name := range strings.FieldsSeq("setup join adopt token replace grow relink salvage remove serve") {
		var out, errOut strings.Builder
		if status := run(t.Context(), []string{name}, &out, &errOut); status != 2 || out.Len() > 0 {
			t.Errorf("%s: got %d and %q", name, status, out.String())
		}
		n.wantText(errOut.String(), "cssc-drbd: accepts ")
	}
	t.Setenv(names.GroupVariable, "shell")
	n.on("cssc", `echo "group: $`+names.GroupVariable+`, path: $PATH"`)
	said, err := output(t.Context(), "cssc")
	n.wantLines(said+textOf(err), "group: , path: /bin")
}
