package dbusapi

import (
	"debug/elf"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/cplayer"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// called matches the line that the test program prints for a callback. The group is the tag.
const called = `callback (0x[0-9a-f]+) init 3 flags=0 node=n1 .*`

// TestLibcsscAnswersCallbacks registers a component, invokes it and checks the answer.
func TestLibcsscAnswersCallbacks(t *testing.T) {
	bus, server := start(t)
	p := bus.startProgram(t)
	p.Exchange("register naming init 3 answer 5000000 1", "register OK")
	if r := server.agent.now().Registrations; len(r) != 1 || r[0].Timeout.Seconds() != 5 || r[0].OnFailure.String() != "hold" {
		t.Errorf("the agent has %+v", r)
	}
	server.agent.invoke("naming")
	p.ReadLine("callback 0x1 init 3 flags=0 node=n1 cluster=local state=initializing role=master term=3 master=n1 vice=")
	p.ReadLine("answered OK")
	if done := receive(t, "Done", server.agent.done); !done.OK {
		t.Errorf("done is %+v", done)
	}
	p.Exchange("register naming shut -1 hold", "register OK")
	r := server.agent.now().Registrations[1]
	if err := server.Invoke(machine.Invoke{Tag: 5, Registration: r, Position: r.Position, Noboot: true}); err != nil {
		t.Fatal(err)
	}
	p.ReadLine("callback 0x2 shut -1 flags=1 node= cluster= state=.* role=unknown term=0 master= vice=")
	p.Exchange("register web master-change 0 hold", "register OK")
	r = server.agent.now().Registrations[2]
	if err := server.Invoke(machine.Invoke{Tag: 6, Registration: r, Position: r.Position, Failover: true}); err != nil {
		t.Fatal(err)
	}
	p.ReadLine("callback 0x3 master-change 0 flags=2 .*")
	p.Exchange("info", "info OK node=n1 cluster=local state=up role=master term=3 master=n1 vice=")
	p.Exchange("master", "master OK n1 3")
	p.Exchange("conf 1 200", "conf OK org.cssc.Agent1")
	p.Exchange("conf 2 200", "conf OK type='signal',.*,member='MasterReady'")
	p.Exchange("conf 3 200", "conf OK type='signal',.*,member='NodeDisqualified'")
	p.Exchange("conf 4 200", "conf OK type='signal',.*,member='NodeQualified'")
	p.Exchange("conf levels init", "conf OK 10")
}

// TestLibcsscReportsFailure checks that the reason of a failure is shortened, and that control
// characters and invalid UTF-8 are replaced and never refused.
func TestLibcsscReportsFailure(t *testing.T) {
	bus, server := start(t)
	p := bus.startProgram(t)
	p.Exchange("register naming init 3 hold", "register OK")
	p.Exchange("register other init 3 refuse", "register OK")
	server.agent.invoke("naming")
	tag := p.ReadLine(called)[0]
	const given, want = "disk\x01full\r\uFFFD\u0085\xff\xed\xa0\x80\uFFFF\U0001F600", "disk?full \uFFFD????????\U0001F600ü"
	p.Exchange("fail "+tag+" "+given+strings.Repeat("ü", 600), "fail OK")
	done := receive(t, "Done", server.agent.done)
	if done.OK || !strings.HasPrefix(done.Message, want) || len(done.Message) > MaxMessage || len(done.Message) < MaxMessage-2 {
		t.Errorf("done is %+v (%d bytes)", done, len(done.Message))
	}
	server.agent.invoke("other")
	p.ReadLine(called)
	p.ReadLine("answered OK")
	if done = receive(t, "Done", server.agent.done); done.OK || done.Message != "" {
		t.Errorf("done is %+v", done)
	}
}

// TestLibcsscAnswersFromThreads answers invocations from threads while the main thread dispatches.
func TestLibcsscAnswersFromThreads(t *testing.T) {
	bus, server := start(t)
	p := bus.startProgram(t)
	const components = 20
	for index := range components {
		p.Exchange(fmt.Sprintf("register c%d init 3 thread", index), "register OK")
	}
	for range 5 {
		for index := range components {
			server.agent.invoke(fmt.Sprint("c", index))
		}
		for range components {
			if done := receive(t, "Done", server.agent.done); !done.OK {
				t.Fatalf("done is %+v", done)
			}
		}
	}
	for range 2 * 5 * components {
		p.ReadLine(called + "|answered OK")
	}
}

// TestLibcsscNeedsOneDescriptorAndPoll checks that the descriptor is readable also for messages
// that a call has already read from the socket.
func TestLibcsscNeedsOneDescriptorAndPoll(t *testing.T) {
	bus, server := start(t)
	p := bus.startProgram(t)
	p.Exchange("register naming init 3 hold", "register OK")
	p.Exchange("poll off", "poll OK")
	p.Exchange("fd", "fd OK open")
	// The connection is idle when nothing has arrived before a reply.
	for p.Exchange("info", "info OK .*"); p.Exchange("readable 0", "readable ([01])")[0] == "1"; p.Exchange("info", "info OK .*") {
		p.Exchange("dispatch", "dispatch OK")
	}
	p.Exchange("dispatch", "dispatch ENOMSG .*no message.*")
	p.Exchange("dispatch 0", "dispatch EBADF .*")
	p.Exchange("readable 0", "readable 0")
	server.agent.invoke("naming")
	p.Exchange("readable 60000", "readable 1")
	p.Exchange("dispatch", called)
	p.ReadLine("dispatch OK")
	p.Exchange("readable 0", "readable 0")
	r := server.agent.now().Registrations[0]
	for tag := range levels.Tag(3) {
		if err := server.Invoke(machine.Invoke{Tag: tag + 1, Registration: r, Position: r.Position}); err != nil {
			t.Fatal(err)
		}
	}
	p.Exchange("info", "info OK .*") // the reply arrives after the signals
	p.Exchange("readable 0", "readable 1")
	p.Exchange("dispatch", "callback 0x4 .*") // it replaces the two older ones
	p.ReadLine("dispatch OK")
	p.Exchange("dispatch", "dispatch ENOMSG .*")
	p.Exchange("readable 0", "readable 0")
}

// TestLibcsscReportsCancellation checks that only the invocations of the canceled sequence are
// closed.
func TestLibcsscReportsCancellation(t *testing.T) {
	bus, server := start(t)
	p := bus.startProgram(t)
	p.Exchange("notify", "notify OK")
	p.Exchange("notify", "notify EALREADY .*")
	p.Exchange("register naming init 3 hold", "register OK")
	p.Exchange("register other shut 1 hold", "register OK")
	server.agent.invoke("naming")
	naming := p.ReadLine(called)[0]
	server.agent.invoke("other")
	other := p.ReadLine(`callback (0x[0-9a-f]+) shut 1 .*`)[0]
	r := server.agent.now().Registrations
	server.NotifyCanceled(machine.NotifyCanceled{Clients: []levels.ClientID{r[0].Client}, Sequence: levels.Init, LastLevel: 3})
	p.ReadLine("canceled init 3")
	p.Exchange("done "+naming+" 0", "done ESRCH .*")
	p.Exchange("done "+other+" 0", "done OK")
	// A canceled invocation that was not delivered yet is dropped.
	p.Exchange("poll off", "poll OK")
	if err := server.Invoke(machine.Invoke{Tag: 77, Registration: r[0], Position: r[0].Position}); err != nil {
		t.Fatal(err)
	}
	server.NotifyCanceled(machine.NotifyCanceled{Clients: []levels.ClientID{r[0].Client}, Sequence: levels.Init, LastLevel: levels.Last})
	p.Exchange("info", "info OK .*")
	p.Exchange("poll on", "poll OK")
	p.ReadLine("canceled init -1")
}

// The node loses its role during the first of two callbacks that have arrived together.
func TestLibcsscStartsNoCallbackOfASequenceThatWasCanceledMeanwhile(t *testing.T) {
	bus, server := start(t)
	p := bus.startProgram(t)
	p.Exchange("notify", "notify OK")
	p.Exchange("register slow promote 1 block", "register OK")
	p.Exchange("register other promote 1 hold", "register OK")
	p.Exchange("poll off", "poll OK")
	server.agent.invoke("slow")
	server.agent.invoke("other")
	p.Exchange("info", "info OK .*") // the reply arrives after the signals
	p.Exchange("dispatch", "callback .*")
	client := server.agent.now().Registrations[0].Client
	server.NotifyCanceled(machine.NotifyCanceled{Clients: []levels.ClientID{client}, Sequence: levels.Promote, LastLevel: 1})
	p.Exchange("", "info OK .*")
	p.ReadLine("canceled promote 1")
	p.ReadLine("dispatch OK")
}

// TestLibcsscUnregisters checks that a removed registration is not invoked, and that an open
// invocation of it is answered.
func TestLibcsscUnregisters(t *testing.T) {
	bus, server := start(t)
	p := bus.startProgram(t)
	p.Exchange("register naming init 3 hold", "register OK")
	p.Exchange("poll off", "poll OK")
	server.agent.invoke("naming")
	p.Exchange("info", "info OK .*")
	p.Exchange("unregister naming init 3", "unregister OK")
	if left := server.agent.now().Registrations; len(left) != 0 {
		t.Errorf("the agent has %+v", left)
	}
	p.Exchange("poll on", "poll OK")
	if done := receive(t, "Done", server.agent.done); !done.OK {
		t.Errorf("done is %+v", done)
	}
	p.Exchange("unregister naming init 3", "unregister ENOENT .*")
	p.Exchange("register naming init 3 hold", "register OK")
	server.agent.invoke("naming")
	tag := p.ReadLine(called)[0]
	p.Exchange("unregister naming init 3", "unregister OK")
	p.Exchange("done "+tag+" 0", "done OK")
	receive(t, "Done", server.agent.done)
}

// TestLibcsscReopensAfterClose checks that the library can be used again after cssc_close.
func TestLibcsscReopensAfterClose(t *testing.T) {
	bus, server := start(t)
	p := bus.startProgram(t)
	for range 3 {
		p.Exchange("register naming init 3 hold", "register OK")
		server.agent.invoke("naming")
		tag := p.ReadLine(called)[0]
		p.Exchange("close", "close OK")
		receive(t, "the end of the client", server.agent.vanished)
		p.Exchange("done "+tag+" 0", "done ENOENT .*")
	}
}

// TestLibcsscIgnoresForgeries sends signals from another connection and signals with wrong
// arguments.
func TestLibcsscIgnoresForgeries(t *testing.T) {
	bus, server := start(t)
	p := bus.startProgram(t)
	p.Exchange("notify", "notify OK")
	p.Exchange("register naming init 3 hold", "register OK")
	server.agent.invoke("naming")
	tag := p.ReadLine(called)[0]
	to := string(server.agent.now().Registrations[0].Client)
	owner := server.session.Load().conn.Names()[0]
	forger, info := bus.Connect(t), options()
	forger.Send(signalMessage(to, RootPath, ManagerInterface, "Callback", uint64(5), RegistrationPath(7), "naming", "init", int32(3), uint64(0), info), nil)
	forger.Send(signalMessage(to, RootPath, ManagerInterface, "SequenceCanceled", "init", int32(3), info), nil)
	forger.Send(signalMessage(to, driverPath, driverName, "NameOwnerChanged", BusName, owner, forger.Names()[0]), nil)
	ask(t, forger, RootPath, peerInterface+".Ping")
	for _, body := range [][]any{{}, {"nonsense"}, {uint64(9), RegistrationPath(7), "naming", "nonsense", int32(3), uint64(0), info}} {
		server.session.Load().send(signalMessage(to, RootPath, ManagerInterface, "Callback", body...))
	}
	server.session.Load().send(signalMessage(to, RootPath, ManagerInterface, "SequenceCanceled", "nonsense", int32(1), info))
	p.Exchange("info", "info OK .*")
	p.Exchange("done "+tag+" 0", "done OK")
	server.agent.invoke("naming")
	p.ReadLine(called)
}

// TestLibcsscExportsItsInterface compares the exported symbols and the soname with the version
// script.
func TestLibcsscExportsItsInterface(t *testing.T) {
	library, err := elf.Open(filepath.Join(filepath.Dir(cplayer.Build(t, cplayer.Plain)), "libcssc.so"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = library.Close() }()
	symbols, err := library.DynamicSymbols()
	if err != nil {
		t.Fatal(err)
	}
	var exported, needed []string
	for _, symbol := range symbols {
		if symbol.Section != elf.SHN_UNDEF && elf.ST_TYPE(symbol.Info) == elf.STT_FUNC {
			exported = append(exported, symbol.Name)
		}
		if symbol.Section == elf.SHN_UNDEF && symbol.Library == "libc.so.6" {
			needed = append(needed, strings.TrimPrefix(symbol.Version, "GLIBC_"))
		}
	}
	script, err := os.ReadFile("../contrib/libcssc/libcssc.map")
	if err != nil {
		t.Fatal(err)
	}
	var wanted []string
	for _, match := range regexp.MustCompile(`(?m)^\s+(cssc_[a-z_]+);`).FindAllStringSubmatch(string(script), -1) {
		wanted = append(wanted, match[1])
	}
	slices.Sort(exported)
	slices.Sort(wanted)
	if !slices.Equal(exported, wanted) {
		t.Errorf("exported are\n%v\nwant\n%v", exported, wanted)
	}
	if soname, err := library.DynString(elf.DT_SONAME); err != nil || !slices.Equal(soname, []string{"libcssc.so.0"}) {
		t.Errorf("the soname is %v, %v", soname, err)
	}
	t.Logf("needs of glibc: %v", slices.Compact(slices.Sorted(slices.Values(needed))))
}

// TestLibcsscHeaderServesCAndCpp compiles the header alone as C11 and as C++, without warnings.
func TestLibcsscHeaderServesCAndCpp(t *testing.T) {
	cplayer.Build(t, cplayer.Plain)
	compilers := [][]string{{"cc", "-std=c11"}, {"cc", "-std=gnu2x"}}
	if _, err := exec.LookPath("c++"); err == nil {
		compilers = append(compilers, []string{"c++", "-std=c++11", "-x", "c++"})
	} else {
		t.Log("no C++ compiler: the header was tested as C only")
	}
	for _, compiler := range compilers {
		run(t, append(compiler, "-Wall", "-Wextra", "-Wpedantic", "-Werror", "-fsyntax-only", "-I../contrib/libcssc", headerSource)...)
	}
}

// headerSource is a program that needs only the header and the library.
const headerSource = "../contrib/libcssc/test/header.c"

// run returns the output of a command.
func run(t *testing.T, argv ...string) string {
	t.Helper()
	output, err := exec.Command(argv[0], argv[1:]...).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", argv, err, output)
	}

	return strings.TrimSpace(string(output))
}

// TestLibcsscIsInstalled installs the library, compiles a program with the flags of pkg-config and
// runs it.
func TestLibcsscIsInstalled(t *testing.T) {
	build, tree := filepath.Dir(cplayer.Build(t, cplayer.Plain)), t.TempDir()
	run(t, "make", "-s", "-C", "../contrib/libcssc", "install", "BUILD="+build, "CFLAGS="+cplayer.Plain, "DESTDIR="+tree, "PREFIX=/opt", "LIBDIR=/opt/lib")
	t.Setenv("PKG_CONFIG_LIBDIR", filepath.Join(tree, "opt/lib/pkgconfig"))
	t.Setenv("PKG_CONFIG_SYSROOT_DIR", tree)
	flags := strings.Fields(run(t, "pkg-config", "--cflags", "--libs", "libcssc"))
	program := filepath.Join(tree, "program")
	run(t, append([]string{"cc", "-o", program, headerSource, "-Wl,-rpath," + filepath.Join(tree, "opt/lib")}, flags...)...)
	t.Setenv("DBUS_SYSTEM_BUS_ADDRESS", "unix:path=/nonexistent/bus")
	if err := exec.Command(program).Run(); err == nil || err.Error() != "exit status 1" {
		t.Errorf("the program without a bus ended with %v, want exit status 1", err)
	}
}

// TestLibcsscUnderValgrind runs a complete exchange under valgrind, which also finds reads of
// uninitialized memory.
func TestLibcsscUnderValgrind(t *testing.T) {
	valgrind, err := exec.LookPath("valgrind")
	if err != nil {
		t.Skip("valgrind is not installed")
	}
	bus, server := start(t)
	p := playProgram(t, bus.address, valgrind, "-q", "--error-exitcode=9", "--leak-check=full", "--show-leak-kinds=all",
		"--errors-for-leak-kinds=all", "--track-fds=no", cplayer.Build(t, cplayer.Plain))
	p.Exchange("notify", "notify OK")
	p.Exchange("register naming init 3 hold", "register OK")
	for round := range 2 {
		server.agent.invoke("naming")
		tag := p.ReadLine(called)[0]
		p.Exchange("operation one 3 - 1", "operation OK")
		server.agent.finish(levels.OperationID(round+1), levels.ResultFailed, "no power")
		p.ReadLine("result one FAILED .*no power")
		p.Exchange("fail "+tag+" why", "fail OK")
		receive(t, "Done", server.agent.done)
		bus.Restart(t)
		receive(t, "BusLost", server.agent.lost)
		waitListed(t, server.agent, "naming")
	}
	p.Exchange("info", "info OK .*")
}
