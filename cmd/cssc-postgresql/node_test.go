package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/levels"
)

// launcher is the file behind all fake programs. It is written before any test, because Linux runs no file that a forked process still
// has open for writing.
var launcher string

func TestMain(m *testing.M) {
	root, err := os.MkdirTemp("", "pg")
	launcher = filepath.Join(root, "launcher")
	if err == nil {
		err = os.WriteFile(launcher, []byte("#!/bin/sh\nprintf '%s\\n' \"$*\" >>\"$0.calls\"\n. \"$0.sh\"\n"), privateDirectoryMode)
	}
	if err != nil {
		panic(err)
	}
	defer func() { _ = os.RemoveAll(root) }()
	movePaths(root)
	waitInterval = time.Millisecond
	repairInterval = time.Millisecond
	m.Run()
}

// movePaths puts the files of this program below a directory.
func movePaths(root string) (restore func()) {
	before := map[*string]string{}
	for _, path := range []*string{
		&configPath, &passwordPath, &componentPath, &unitDirectory, &killedGroup, &recordPath, &keptListPath, &primaryProfilePath,
		&runDirectory, &severePath, &passfilePath, &ownProfilePath, &outerLink, &settingsPath, &reloadedPath, &restoreScriptPath, &missedPath,
		&debianDirectory,
	} {
		before[path] = *path
		*path = filepath.Join(root, strings.TrimPrefix(*path, filepath.Dir(launcher)))
	}

	return func() {
		for path, value := range before {
			*path = value
		}
	}
}

// fakeCluster is the agent of the node n1.
type fakeCluster struct {
	hosts    map[string]replicated.Host
	isMember bool
	failure  error
	changes  []string
}

func (c *fakeCluster) Hosts() (string, map[string]replicated.Host) { return "n1", c.hosts }
func (c *fakeCluster) HostOf(node string) replicated.Host          { return c.hosts[node] }
func (c *fakeCluster) IsInSync(context.Context) (bool, error)      { return c.isMember, c.failure }

func (c *fakeCluster) AddInSync(_ context.Context, term levels.Term, nodes ...levels.NodeID) error {
	c.changes = append(c.changes, fmt.Sprint("add ", nodes, " in ", uint64(term)))

	return c.failure
}

func (c *fakeCluster) RemoveInSync(_ context.Context, term levels.Term, nodes ...levels.NodeID) error {
	c.changes = append(c.changes, fmt.Sprint("remove ", nodes, " in ", uint64(term)))

	return c.failure
}

// testNode is a node with fake programs in a temporary directory. Its tests cannot run in parallel, because the paths are global. The
// names of its files are absolute, or relative to the data directory.
type testNode struct {
	*server

	t       *testing.T
	root    string
	cluster *fakeCluster
}

const (
	segmentSize = megabyte
	// The fake postgres prints the file of a setting for -C.
	settingScript = `if test "$1" = -C; then test ! -e "$0.$2" || exec cat "$0.$2"; exit; fi` + "\n"
	brokenScript  = `echo 'LOG:  syntax error' >&2; exit 1`
)

// at returns a position in a log file, counted from its start.
func at(timeline uint32, file, offset replica.LSN) replica.Position {
	return replica.Position{Timeline: timeline, LSN: file*segmentSize + offset}
}

func segment(timeline, file int) string { return fmt.Sprintf("%08X%016X", timeline, file) }

// newNode returns a node with the data of a primary that was shut down at at(1, 3, 0x28).
func newNode(t *testing.T) *testNode {
	t.Helper()
	root, err := os.MkdirTemp(filepath.Dir(launcher), "") //nolint:usetesting // the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(movePaths(root))
	i := &installation{log: slog.New(slog.DiscardHandler), password: "secret", cgroup: root + "/cgroup"}
	i.owner.credential = syscall.Credential{Uid: uint32(os.Getuid()), Gid: uint32(os.Getgid()), NoSetGroups: true}
	i.config = config{shared: defaultShared(), DataDirectory: root + "/db/data", ConfigFile: root + "/user.conf", BinDirectory: root + "/bin"}
	i.Version = 17
	i.Port = 5432
	i.SystemIdentifier = "7"
	n := &testNode{t: t, root: root, cluster: &fakeCluster{hosts: map[string]replicated.Host{}}}
	for _, name := range []string{"n1", "n2", "n3"} {
		n.cluster.hosts[name] = replicated.Host{Name: root + "/" + name} // the directory of a socket
	}
	n.server = &server{installation: i, agent: n.cluster, auditor: newAuditor(i), readTest: &readTest{}}
	n.comparer = newComparer(i, n.cluster, n.auditor)
	n.readTest.endedAt.Store(new(time.Now().Add(time.Hour))) // none is due
	t.Cleanup(n.disconnect)
	replace(t, &findOwner, func() (owner, error) { return i.owner, nil })
	t.Setenv("NOTIFY_SOCKET", "")
	t.Setenv("DBUS_SYSTEM_BUS_ADDRESS", "unix:path="+root+"/bus")
	t.Setenv(names.GroupVariable, "")
	t.Setenv("PATH", i.BinDirectory+":"+os.Getenv("PATH"))
	for _, name := range []string{"sync", "systemctl", "busctl"} {
		n.program(name, "")
	}
	n.program("postgres", settingScript)
	n.program("pg_controldata", `exec cat "$0.text"`)
	n.setControl()
	n.set("hba_file", n.path("pg_hba.conf"))
	n.configuredValues = map[string]string{"hba_file": n.path("pg_hba.conf")}
	n.touch("global/pg_control", "PG_VERSION", "base/1/1259", "pg_wal/archive_status/", "pg_stat_tmp/", runDirectory+"/")
	n.write("postmaster.opts", "postgres -c config_file="+settingsPath)

	return n
}

// patience ends a wait that only a defect makes long.
const patience = 30 * time.Second

// replace changes a global variable until the end of the test.
func replace[T any](t *testing.T, variable *T, value T) {
	t.Helper()
	before := *variable
	*variable = value
	t.Cleanup(func() { *variable = before })
}

// await waits for a state of another process, which sends no event.
func (n *testNode) await(what string, isReached func() bool) {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(n.t.Context(), patience)
	defer cancel()
	for !isReached() {
		if !async.Sleep(ctx, time.Millisecond) {
			n.t.Fatal("waited in vain for " + what)
		}
	}
}

// keepLog returns a function that reads the lines of the log.
func (n *testNode) keepLog() func() []string {
	file, err := os.Create(n.root + "/log")
	n.must(err)
	n.t.Cleanup(func() { _ = file.Close() })
	n.log = slog.New(slog.NewTextHandler(file, nil))

	return func() []string {
		return lists.Map(lines(n.read(file.Name())), func(line string) string { return line[strings.Index(line, "msg=")+len("msg="):] })
	}
}

func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}

func (n *testNode) expectLines(what string, got []string, want ...string) {
	n.t.Helper()
	if !slices.Equal(got, want) {
		n.t.Errorf("%s: got\n%s\nwant\n%s", what, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func (n *testNode) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *testNode) expect(what string, got, want any) {
	n.t.Helper()
	if !reflect.DeepEqual(got, want) {
		n.t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

// expectText requires that a text has the parts. For an empty part, it must be empty.
func (n *testNode) expectText(got string, parts ...string) {
	n.t.Helper()
	for _, part := range parts {
		if !strings.Contains(got, part) || part == "" && got != "" {
			n.t.Errorf("got %q, want %q", got, part)
		}
	}
}

// expectError requires an error with the text, or none for an empty one.
func (n *testNode) expectError(err error, want string) {
	n.t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		n.t.Errorf("got the error %v, want %q", err, want)
	}
}

func (n *testNode) resolve(name string) string {
	if filepath.IsAbs(name) {
		return name
	}

	return n.path(name)
}

func (n *testNode) write(name, text string) {
	n.t.Helper()
	n.must(os.MkdirAll(filepath.Dir(n.resolve(name)), privateDirectoryMode))
	n.must(os.WriteFile(n.resolve(name), []byte(text), privateMode))
}

// touch creates empty files, and directories for the names that end with a slash.
func (n *testNode) touch(paths ...string) {
	n.t.Helper()
	for _, name := range paths {
		if strings.HasSuffix(name, "/") {
			n.must(os.MkdirAll(n.resolve(name), privateDirectoryMode))
		} else {
			n.write(name, "")
		}
	}
}

func (n *testNode) remove(name string) {
	n.t.Helper()
	n.must(os.RemoveAll(n.resolve(name)))
}

func (n *testNode) link(name, target string) {
	n.t.Helper()
	n.must(os.MkdirAll(filepath.Dir(n.resolve(name)), privateDirectoryMode))
	n.must(relinkFile(target, n.resolve(name)))
}

func (n *testNode) has(name string) bool { return mayExist(n.resolve(name)) }

func (n *testNode) read(name string) string {
	text, _ := os.ReadFile(n.resolve(name))

	return string(text)
}

// list returns the names in a directory, with spaces between them.
func (n *testNode) list(name string) string {
	entries, _ := os.ReadDir(n.resolve(name))

	return strings.Join(lists.Map(entries, fs.DirEntry.Name), " ")
}

func (n *testNode) program(name, script string) {
	n.t.Helper()
	n.link(n.BinDirectory+"/"+name, launcher)
	n.write(n.BinDirectory+"/"+name+".sh", script)
}

// calls returns a line with the arguments of each run of a program.
func (n *testNode) calls(name string) string { return n.read(n.BinDirectory + "/" + name + ".calls") }

func (n *testNode) set(name, value string) { n.write(n.BinDirectory+"/postgres."+name, value+"\n") }

// setControl replaces lines of pg_controldata.
func (n *testNode) setControl(lines ...string) {
	n.write(n.BinDirectory+"/pg_controldata.text", strings.Join(slices.Concat([]string{
		"Database system identifier:  7", "Database cluster state:  shut down", "Latest checkpoint location:  0/300028",
		"Latest checkpoint's TimeLineID:  1", "Latest checkpoint's NextXID:  0:1000", "Latest checkpoint's NextOID:  16384",
		"Minimum recovery ending location:  0/0", "Min recovery ending loc's timeline:  0", "wal_level setting:  replica",
		"wal_log_hints setting:  on", fmt.Sprint("Bytes per WAL segment:  ", segmentSize),
	}, lines), "\n"))
}

// addSegment creates a log file that begins with its name, and its marks for the archiver.
func (n *testNode) addSegment(name string, marks ...string) {
	n.t.Helper()
	n.write("pg_wal/"+name, name)
	n.must(os.Truncate(n.path("pg_wal", name), segmentSize))
	for _, mark := range marks {
		n.touch(n.archiveStatus(name + mark))
	}
}

// addTablespace creates a tablespace with one table.
func (n *testNode) addTablespace() string {
	directory := n.root + "/disk/space"
	n.touch(directory + "/PG_17_1/5/16400")
	n.link("pg_tblspc/16390", directory)

	return directory
}

func (n *testNode) save(r record) {
	n.t.Helper()
	n.must(changeRecord(func(saved *record) { *saved = r }))
}

func (n *testNode) record() record {
	n.t.Helper()
	r, err := loadRecord()
	n.must(err)

	return r
}

// do performs a task of the machine.
func (n *testNode) do(task replica.Action) (result replica.Finished, err error) {
	err = n.perform(n.t.Context(), &task, &result)

	return result, err
}

func (n *testNode) mustDo(task replica.Action) replica.Finished {
	n.t.Helper()
	result, err := n.do(task)
	n.must(err)

	return result
}

func (n *testNode) data() replica.Data {
	n.t.Helper()

	return n.mustDo(replica.Action{Kind: replica.Inspect}).Data
}

func (n *testNode) writeLockFile(pid int, status string) {
	n.write(lockFileName, fmt.Sprintf("%d\n%s\n0\n5432\n%s/n1\n*\n1 2\n%s\n", pid, n.DataDirectory, n.root, status))
}

// runPostmaster starts a process that owns the lock file, and that any signal ends. The result ends it, and returns that signal or -1.
func (n *testNode) runPostmaster() (end func() syscall.Signal) {
	n.t.Helper()
	signals := make(chan os.Signal, 1) // in a background job, the process would otherwise ignore them
	signal.Notify(signals, syscall.SIGHUP, syscall.SIGINT)
	defer signal.Stop(signals)
	command := exec.Command("cat")
	command.Dir = n.DataDirectory
	input, err := command.StdinPipe()
	n.must(errors.Join(err, command.Start()))
	n.process = command.Process
	n.writeLockFile(n.process.Pid, "ready")
	end = func() syscall.Signal {
		_ = input.Close()
		_ = command.Wait()
		status, _ := command.ProcessState.Sys().(syscall.WaitStatus)

		return status.Signal()
	}
	n.t.Cleanup(func() { end() })

	return end
}

// forEach runs each case on a new node.
func forEach[Case any](t *testing.T, cases map[string]Case, test func(*testNode, Case)) {
	t.Helper()
	for name, c := range cases {
		t.Run(name, func(t *testing.T) { test(newNode(t), c) })
	}
}

// A change prepares a case.
type change func(*testNode)

func (n *testNode) apply(changes ...change) {
	for _, c := range changes {
		c(n)
	}
}

func with(paths ...string) change { return func(n *testNode) { n.touch(paths...) } }
func without(name string) change  { return func(n *testNode) { n.remove(name) } }
func withText(name, text string) change {
	return func(n *testNode) { n.write(name, text) }
}
func withControl(lines ...string) change { return func(n *testNode) { n.setControl(lines...) } }
func withRecord(r record) change         { return func(n *testNode) { n.save(r) } }
func withSetting(name, value string) change {
	return func(n *testNode) { n.set(name, value) }
}

func withProgram(name, script string) change {
	return func(n *testNode) { n.program(name, script) }
}

func asStandby(n *testNode)       { n.touch("standby.signal") }
func asOtherDatabase(n *testNode) { n.setControl("Database system identifier: 8") }
func asStartedByHand(n *testNode) { n.write("postmaster.opts", "postgres -D data") }
func withServer(n *testNode)      { n.runPostmaster() }

// caseName serves the cases that are named by the message that they expect.
func (n *testNode) caseName() string {
	_, name, _ := strings.Cut(n.t.Name(), "/")

	return strings.ReplaceAll(name, "_", " ")
}
