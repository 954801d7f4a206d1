package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moby/sys/mountinfo"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/replicated"
)

const (
	// testMinor is that of no real device. Commands show it as N.
	testMinor = 987654
	diskSize  = 32 << 20
	programs  = "drbdadm drbdsetup systemctl modprobe cssc findmnt wipefs blkid mkfs.ext4 e2fsck xfs_repair resize2fs xfs_growfs"

	// States of the kernel: the connection, the roles, the disks, and whether the I/O runs or is suspended.
	down           = ""
	primaryInSync  = "Connected Primary/Secondary UpToDate/UpToDate r"
	primaryAlone   = "StandAlone Primary/Unknown UpToDate/DUnknown r"
	primaryFrozen  = "StandAlone Primary/Unknown UpToDate/DUnknown s"
	standbyInSync  = "Connected Secondary/Primary UpToDate/UpToDate r"
	bothSecondary  = "Connected Secondary/Secondary UpToDate/UpToDate r"
	secondaryAlone = "StandAlone Secondary/Unknown UpToDate/DUnknown r"
	halfCopy       = "StandAlone Secondary/Unknown Inconsistent/DUnknown r"
	withoutDisk    = "StandAlone Secondary/Unknown Diskless/DUnknown r"
	unreadable     = "Connected in another format"

	attaching = "drbdsetup down data; drbdadm check-resize data; drbdadm new-resource data; drbdadm new-minor data; drbdadm attach data"
	cutting   = "drbdsetup disconnect ipv4:127.0.0.1:7788 ipv4:127.0.0.2:7789 --force"
	stopUnit  = "systemctl stop cssc-drbd@data.service"
	startUnit = "systemctl start cssc-drbd@data.service"
)

// node is the machine n1 in a directory, with programs that only record their arguments. Its peer is n2, and its disk is called data.
// Its devices are the files /dev/disk, /dev/spare and /dev/meta. A test that has one cannot be parallel.
type node struct {
	t      *testing.T
	config config
	agent  *fakeAgent
	// rules are the cases of the programs' script.
	rules       string
	isProtected bool
}

func swap[T any](t *testing.T, variable *T, value T) {
	t.Helper()
	old := *variable
	*variable = value
	t.Cleanup(func() { *variable = old })
}

func newNode(t *testing.T) *node {
	t.Helper()
	n := &node{t: t}
	root, err := os.MkdirTemp("", "drbd") //nolint:usetesting // the path of a device must be short and plain
	n.must(err)
	t.Cleanup(func() { n.must(os.RemoveAll(root)) })
	swap(t, &rootDir, root)
	swap(t, &deviceMode, 0)
	swap(t, &awaitInterval, time.Microsecond)
	swap(t, &checkUnit, func(replicated.Group, string) error { return nil })
	swap(t, &statDevice, func(path string, s *syscall.Stat_t) error {
		err := syscall.Stat(path, s)
		s.Rdev = s.Ino

		return err
	})
	swap(t, &protect, func(_ string, isOn bool) error {
		n.isProtected = isOn

		return nil
	})
	// No mistake may reach a real mount or file system.
	swap(t, &ownMounts, func(mountinfo.FilterFunc) ([]mount, error) { return nil, nil })
	swap(t, &sysSetns, func(int, int) error { return syscall.EPERM })
	swap(t, &sysIoctlSet, func(file int, request uint, value int) error {
		return n.record("ioctl %s %#x %#x", pathOf(file), request, value)
	})
	t.Setenv("PATH", root+"/bin")
	t.Setenv("DBUS_SYSTEM_BUS_ADDRESS", "unix:path="+root+"/no-bus")
	t.Setenv("NOTIFY_SOCKET", "")
	t.Setenv(names.GroupVariable, "")
	n.config = config{Name: "data", Peer: "n2", Mount: root + "/srv"}
	for _, device := range []string{"/dev/disk", "/dev/spare", "/dev/meta"} {
		n.write(root+device, "")
		n.must(os.Truncate(root+device, diskSize))
	}
	n.write(root+"/sys/block/drbd"+strconv.Itoa(testMinor)+"/size", strconv.Itoa(minSize/512))
	n.setKernel(down)
	n.installPrograms()

	return n
}

func (n *node) installPrograms() {
	script := rootDir + "/bin/script"
	n.write(script, "#!/bin/sh\nline=\"${0##*/} $*\"\n"+
		"[ -e '"+n.config.Name.permitPath()+"' ] && permit=' (permitted)' || permit=\n"+
		"echo \"$line$permit\" >>'"+rootDir+"/calls'\n. '"+rootDir+"/rules'\n")
	n.must(os.Chmod(script, 0o700))
	for name := range strings.FieldsSeq(programs) {
		n.must(os.Symlink("script", rootDir+"/bin/"+name))
	}
	n.installRules()
}

func (n *node) installRules() {
	n.fail("findmnt")
	n.fail("systemctl is-enabled")
	n.on("drbdadm dump", `while IFS= read -r line; do printf '%s\n' "$line"; done <'`+n.config.Name.resourcePath()+"'")
	n.print("drbdadm --dry-run up", fmt.Sprintf("drbdsetup attach %d %s/dev/disk\n"+
		"drbdsetup connect data ipv4:127.0.0.1:7788 ipv4:127.0.0.2:7789\n", testMinor, rootDir))
}

// on gives a script to the commands that begin with a text. The last one counts.
func (n *node) on(command, script string) {
	n.rules = "'" + strings.ReplaceAll(command, " N", " "+strconv.Itoa(testMinor)) + "'*) " + script + ";;\n" + n.rules
	n.write(rootDir+"/rules", "case \"$line\" in\n"+n.rules+"esac\n")
}

func (n *node) print(command, text string) { n.on(command, "printf %s '"+text+"'") }

// fail makes a command or a method of the agent fail. It does nothing for "".
func (n *node) fail(command string) {
	if method, isMethod := strings.CutPrefix(command, "agent "); isMethod {
		n.agent.change(func() { n.agent.refused = method })
	} else if command != "" {
		n.on(command, "echo it is broken >&2; exit 4")
	}
}

// after lets a command change the state of the kernel.
func (n *node) after(command, kernel string) {
	n.on(command, "printf %s '"+kernelText(kernel)+"' >'"+rootDir+statePath+"'")
}

func kernelText(kernel string) string {
	text := "version: 8.4.11 (api:1/proto:86-101)\n"
	if f := strings.Fields(kernel); kernel != down {
		text += fmt.Sprintf("%d: cs:%s ro:%s ds:%s C %s-----\n", testMinor, f[0], f[1], f[2], f[3]) +
			"    ns:0 nr:0 dw:0 dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:4\n"
	}

	return text
}

func (n *node) setKernel(kernel string) { n.write(rootDir+statePath, kernelText(kernel)) }

// setRole writes the file by which the master's units may run.
func (n *node) setRole() { n.write(rootDir+names.RunDir+"/role/master", "") }

// define writes DRBD's file, as setup does.
func (n *node) define() {
	l := link{Minor: testMinor, Local: netip.MustParseAddrPort("127.0.0.1:7788"), Remote: netip.MustParseAddrPort("127.0.0.2:7789")}
	n.write(n.config.Name.resourcePath(), l.definition("data", "n1", &storage{device: rootDir + "/dev/disk"}, time.Second))
}

// setUp leaves the files of a node that has the disk.
func (n *node) setUp(kernel string) *resource {
	n.define()
	n.setKernel(kernel)
	n.write(n.config.Name.configPath(), fmt.Sprintf("peer = \"n2\"\nmount = %q\n", n.config.Mount))
	n.must(errors.Join(os.MkdirAll(n.config.Mount, directoryMode), os.MkdirAll(stateDir(), directoryMode)))
	r, err := loadResource(n.t.Context(), "data")
	n.must(err)

	return r
}

// edit replaces a text in a file.
func (n *node) edit(path, old, text string) {
	n.write(path, strings.ReplaceAll(n.read(path), old, text))
}

func (n *node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *node) write(path, text string) {
	n.t.Helper()
	n.must(cmp.Or(os.MkdirAll(filepath.Dir(path), directoryMode), os.WriteFile(path, []byte(text), privateMode)))
}

// read returns "" for a missing file.
func (n *node) read(path string) string {
	n.t.Helper()
	text, err := os.ReadFile(path)
	if !errors.Is(err, fs.ErrNotExist) {
		n.must(err)
	}

	return string(text)
}

// mark creates files in the state directory, by their extensions.
func (n *node) mark(marks string) {
	for mark := range strings.FieldsSeq(marks) {
		n.write(stateDir()+"/data."+mark, "")
	}
}

func (n *node) wantMarks(want string) {
	n.t.Helper()
	paths, err := filepath.Glob(stateDir() + "/data.*")
	if got := strings.ReplaceAll(strings.Join(paths, " "), stateDir()+"/data.", ""); got != want || err != nil {
		n.t.Errorf("the marks are %q, want %q (error: %v)", got, want, err)
	}
}

// put writes to a device.
func (n *node) put(device string, offset int64, data []byte) {
	file, err := os.OpenFile(rootDir+device, os.O_WRONLY, 0)
	n.must(err)
	_, err = file.WriteAt(data, offset)
	n.must(errors.Join(err, file.Close()))
}

// fill puts data without a signature on both ends of a device.
func (n *node) fill(device string) {
	n.put(device, 0, []byte{1})
	n.put(device, diskSize-1, []byte{1})
}

// wantFilled checks whether the data of fill are still there.
func (n *node) wantFilled(device string, want bool) {
	n.t.Helper()
	file, err := os.Open(rootDir + device)
	n.must(err)
	var ends [2]byte
	_, headErr := file.ReadAt(ends[:1], 0)
	_, tailErr := file.ReadAt(ends[1:], diskSize-1)
	n.must(errors.Join(headErr, tailErr, file.Close()))
	if (ends[0] == 1) != want || (ends[1] == 1) != want {
		n.t.Errorf("the ends of %s are %v, want data: %t", device, ends, want)
	}
}

var queryPattern = regexp.MustCompile(
	`(?m)^(drbdadm (dump|--dry-run|get-gi|sh-minor)|drbdsetup (show|events2)|systemctl is-|findmnt|wipefs --no-act|blkid).*\n`)

// changes returns the commands and requests that have changed something since its last call.
func (n *node) changes() string {
	text := queryPattern.ReplaceAllString(n.read(rootDir+"/calls"), "")
	n.write(rootDir+"/calls", "")

	return strings.ReplaceAll(n.plain(strings.TrimSpace(text)), "\n", "; ")
}

// plain returns a text as it would be on a real node.
func (n *node) plain(text string) string {
	return strings.NewReplacer(n.config.mountUnit(), "srv.mount", rootDir, "", strconv.Itoa(testMinor), "N").Replace(text)
}

// record adds a system call to the changes.
func (n *node) record(format string, args ...any) error {
	file, err := os.OpenFile(rootDir+"/calls", os.O_WRONLY|os.O_APPEND|os.O_CREATE, privateMode)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(file, format+"\n", args...)

	return errors.Join(err, file.Close())
}

// wantLines wants the whole of a text.
func (n *node) wantLines(got string, want ...string) {
	n.t.Helper()
	if got = strings.TrimSuffix(n.plain(got), "\n"); got != strings.Join(want, "\n") {
		n.t.Errorf("got\n%s\nwant\n%s", got, strings.Join(want, "\n"))
	}
}

// wantFile wants the mode and the whole text of a file inside the node.
func (n *node) wantFile(path string, mode fs.FileMode, want ...string) {
	n.t.Helper()
	info, err := os.Stat(rootDir + strings.Replace(path, "srv.mount", n.config.mountUnit(), 1))
	n.must(err)
	if info.Mode() != mode {
		n.t.Errorf("%s has the mode %v, want %v", path, info.Mode(), mode)
	}
	n.wantLines(n.read(rootDir+filepath.Dir(path)+"/"+info.Name()), want...)
}

// obstruct puts a directory with a file in the place of a path, so that not even root can read, write or remove it.
func (n *node) obstruct(path string) {
	n.must(os.RemoveAll(path))
	n.write(path+"/file", "")
}

// journal returns a logger that writes only the level, the message and the attributes.
func journal(text *strings.Builder) *slog.Logger {
	return slog.New(slog.NewTextHandler(text, &slog.HandlerOptions{ReplaceAttr: func(_ []string, attribute slog.Attr) slog.Attr {
		if attribute.Key == slog.TimeKey {
			return slog.Attr{}
		}

		return attribute
	}}))
}

func textOf(err error) string { return cmp.Or(err, errors.New("")).Error() }

func (n *node) wantChanges(want ...string) {
	n.t.Helper()
	if got := n.changes(); got != strings.Join(want, "; ") {
		n.t.Errorf("the changes are\n%s\nwant\n%s", got, strings.Join(want, "; "))
	}
}

// wantText wants a part of a text, or for "" an empty text.
func (n *node) wantText(got, want string) {
	n.t.Helper()
	if got = strings.ReplaceAll(got, rootDir, ""); !strings.Contains(got, want) || want == "" && got != "" {
		n.t.Errorf("got %q, want %q", got, want)
	}
}

// wantError wants a part of an error, or for "" none.
func (n *node) wantError(err error, want string) {
	n.t.Helper()
	n.wantText(textOf(err), want)
}

// prepare runs the optional part of a table's row.
func (n *node) prepare(change func(*node)) {
	if change != nil {
		change(n)
	}
}

// Changes that several tables use.

func failing(command string) func(*node) { return func(n *node) { n.fail(command) } }
func filled(device string) func(*node)   { return func(n *node) { n.fill(device) } }
func inState(kernel string) func(*node)  { return func(n *node) { n.setKernel(kernel) } }
func marked(marks string) func(*node)    { return func(n *node) { n.mark(marks) } }

func makeUnsafe(n *node) { n.edit(n.config.Name.resourcePath(), "protocol C", "protocol A") }
