//go:build integration

package clients_test

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/cplayer"
	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// playerFolder is the node's folder of the program and the library.
const playerFolder = "/opt/libcssc"

// libcsscNode is a node and the programs on it that use libcssc.
type libcsscNode struct {
	*harness.Node
	p        *cplayer.Program // takes part in levels
	programs []*cplayer.Program
}

// play starts the program in the node as a user, behind a prefix. This machine has built it, and the library
// is copied with it.
func (l *libcsscNode) play(uid int, prefix ...string) *cplayer.Program {
	l.T.Helper()
	p := cplayer.Start(l.T, l.Command(context.Background(), uid, append(prefix, playerFolder+"/player")...))
	l.programs = append(l.programs, p)

	return p
}

// invocation returns the pattern of a callback's line. Its group is the tag.
func invocation(position, more string) string {
	return `callback (0x[0-9a-f]+) ` + position + ` ` + more + `.*`
}

// TestLibcsscOnRealNodes runs a C program through init, an answer during a restart of the agent, a restart of
// the bus during a level, a failed and retried shutdown, a cancellation and results. It also causes every
// error that the manual names for each function.
func TestLibcsscOnRealNodes(t *testing.T) {
	t.Parallel()
	program := cplayer.Build(t, cplayer.Plain)
	harness.RunOnEachSuite(t, func(t *testing.T, n *harness.Node) {
		for _, file := range []string{"player", "libcssc.so.0"} {
			n.Copy(t, filepath.Join(filepath.Dir(program), file), playerFolder+"/"+file)
		}
		n.WriteConfig("[[component]]\nname = \"naming\"\nrequired = [\"init:3\"]\n")
		n.Boot(t)
		c := &libcsscNode{Node: n}
		c.p = c.play(0)
		c.initialize()
		c.checkErrors()
		c.shutdown()
		c.cancel()
		c.checkWithoutAgent()
		c.checkEveryError()
	})
}

// initialize checks that init waits for the component and passes the documented fields to its callback.
func (l *libcsscNode) initialize() {
	l.T.Helper()
	p := l.p
	p.Exchange("done 0x1 0", "done ENOENT .*")
	p.Exchange("fail 0x1 why", "fail ENOENT .*")
	p.Exchange("notify", "notify OK")
	p.Exchange("notify", "notify EALREADY .*")
	p.Exchange("register naming init 3 hold", "register OK")
	tag := p.ReadLine(invocation("init 3", "flags=0 node="+l.Name+" cluster=.+ state=initializing role=master term=[1-9][0-9]* master="+l.Name+" vice="))[0]
	p.Exchange("master", "master EAGAIN .*")
	p.Exchange("fail "+tag+" disk-full", "fail OK")
	l.Await("Phase", "held")
	if reason, err := l.Property("Reason"); err != nil || !strings.Contains(reason, "disk-full") {
		l.T.Errorf("%s: property Reason: got %q (%v), want the program's own words", l.Suite, reason, err)
	}
	p.Exchange("poll off", "poll OK")
	l.Run(l.T, "cssc", "sequence", "retry")
	for tag = ""; tag == ""; {
		p.Exchange("readable 60000", "readable 1")
		tag = p.Exchange("dispatch", invocation("init 3", "flags=0")+"|dispatch OK")[0]
	}
	p.ReadLine("dispatch OK")
	p.Exchange("poll on", "poll OK")
	// The agent is killed before the program answers; the answer is delivered later.
	l.Run(l.T, "systemctl", "kill", "--signal=SIGKILL", "cssc-agent.service")
	p.Exchange("done "+tag+" 0", "done OK")
	l.Await("State", "up")
	p.Exchange("done "+tag+" 0", "done ESRCH .*")
	p.Exchange("fail "+tag+" why", "fail ESRCH .*")
	p.Exchange("master", "master OK "+l.Name+" [1-9][0-9]*")
	p.Exchange("info", "info OK node="+l.Name+" cluster=.+ state=up role=master term=[1-9][0-9]* master="+l.Name+" vice=")
}

// checkErrors causes the errors that the agent and the library return for invalid calls.
func (l *libcsscNode) checkErrors() {
	l.T.Helper()
	p := l.p
	p.Exchange("register naming init 3 hold", "register EALREADY .*this process.*")
	other := l.play(0)
	other.Exchange("register naming init 3 hold", "register EALREADY .*naming.*")
	p.Exchange("register naming init 999 hold", "register EINVAL .*999.*")
	p.Exchange("unregister naming init 4", "unregister ENOENT .*")
	p.Exchange("health other disk-full", "health ENOENT .*")
	p.Exchange("health naming \xff", "health OK")
	p.Exchange("health naming disk-full", "health OK")
	l.AwaitCheck(6, "component naming reported a failure: disk-full")
	p.Exchange("health naming", "health OK")
	l.AwaitCheck(0, "")
	p.Exchange("operation one 1 nowhere 0", "operation EINVAL .*nowhere.*")
	p.Exchange("operation one 1 - 0", "operation ENOTSUP .*refused.*")
	p.Exchange("conf 1 15", "conf E2BIG .*")
	p.Exchange("conf 1 16", "conf OK org.cssc.Agent1")
	p.Exchange("conf levels init", "conf OK [0-9]+")
	p.Exchange("conf 2 256", "conf OK type=.*")
	p.Exchange("fd", "fd OK open")
	p.Exchange("dispatch 0", "dispatch EBADF .*")
	p.Exchange("wait 60000", "wait OK")
	p.Send("nulls")
	for range 12 {
		p.ReadLine("[a-z]+ EINVAL .*")
	}
	p.ReadLine("nulls end")
	// The user nobody may read, and do nothing else.
	unprivileged := l.play(harness.Nobody)
	unprivileged.Exchange("register naming init 4 hold", "register EACCES .*")
	unprivileged.Exchange("notify", "notify EACCES .*")
	unprivileged.Exchange("operation one 3 - 1", "operation EACCES .*")
	unprivileged.Exchange("info", "info OK .*")
	nowhere := l.play(0, "env", "DBUS_SYSTEM_BUS_ADDRESS=unix:path=/nonexistent/bus")
	for _, command := range []string{"register naming init 4 hold", "notify", "info", "master", "conf 1 100", "operation one 3 - 1"} {
		nowhere.Exchange(command, "[a-z]+ ENOTSUP .*bus not reachable.*")
	}
}

// shutdown runs a shutdown without a reboot, which the program requests. The bus is restarted during a level.
func (l *libcsscNode) shutdown() {
	l.T.Helper()
	p := l.p
	p.Exchange("register naming demote 0 hold", "register OK")
	p.Exchange("register naming shut -1 hold", "register OK")
	p.Exchange("register naming qualify 0 hold", "register OK")
	p.Exchange("unregister naming qualify 0", "unregister OK")
	p.Exchange("operation stop 3 - 1", "operation OK")
	tag := p.ReadLine(invocation("demote 0", "flags=[01] .*role=master"))[0]
	p.Exchange("operation again 3 - 1", "operation EALREADY .*")
	p.Exchange("done "+tag+" 7", "done EINVAL .*")
	p.Exchange("poll off", "poll OK")
	for p.Exchange("info", "info OK .*"); p.Exchange("readable 0", "readable ([01])")[0] == "1"; p.Exchange("info", "info OK .*") {
		p.Exchange("dispatch", "dispatch OK")
	}
	p.Exchange("dispatch", "dispatch ENOMSG .*")
	p.Exchange("poll on", "poll OK")
	p.Send("fork " + tag)
	for range 13 {
		p.ReadLine("child [a-z]+ EACCES .*")
	}
	p.ReadLine("child end")
	l.Run(l.T, "systemctl", "restart", "dbus.service")
	next := p.ReadLine(invocation("demote 0", "flags=[01]"))[0]
	p.Exchange("done "+tag+" 0", "done ESRCH .*")
	p.Exchange("done "+next+" 0", "done OK")
	tag = p.ReadLine(invocation("shut -1", "flags=1"))[0]
	l.Run(l.T, "systemctl", "restart", "cssc-agent.service")
	p.Exchange("done "+tag+" 0", "done OK")
	p.ReadLine("result stop COMPLETED ")
	l.Await("State", "down")
}

// cancel starts init again and cancels it by a shutdown.
func (l *libcsscNode) cancel() {
	l.T.Helper()
	p := l.p
	p.Exchange("unregister naming demote 0", "unregister OK")
	l.Run(l.T, "cssc", "start", "--no-wait")
	tag := p.ReadLine(invocation("init 3", "flags=0"))[0]
	l.Run(l.T, "cssc", "shutdown", "--noboot", "--yes", "--no-wait")
	p.ReadLine("canceled init 3")
	next := p.ReadLine(invocation("shut -1", "flags=1"))[0]
	p.Exchange("done "+tag+" 0", "done ESRCH .*")
	p.Exchange("done "+next+" 0", "done OK")
	l.Await("State", "down")
}

// checkWithoutAgent stops the agent; each call fails.
func (l *libcsscNode) checkWithoutAgent() {
	l.T.Helper()
	p := l.p
	l.Run(l.T, "systemctl", "stop", "cssc-agent.service")
	p.Exchange("wait 0", "wait OK")
	p.Exchange("register other init 3 hold", "register EAGAIN .*")
	p.Exchange("unregister naming init 3", "unregister EAGAIN .*")
	p.Exchange("health naming disk-full", "health EAGAIN .*")
	for _, command := range []string{"info", "master", "conf 1 100", "operation one 3 - 1"} {
		p.Exchange(command, "[a-z]+ EAGAIN .*")
	}
	late := l.play(0)
	late.Exchange("wait 0", "wait OK")
	late.Exchange("notify", "notify EAGAIN .*")
	exhausted := l.play(0, "prlimit", "--nofile=32")
	exhausted.Send("exhaust")
	for range 13 {
		exhausted.ReadLine("[a-z]+ ENOTSUP .*event loop.*")
	}
	exhausted.ReadLine("end")
}

// functionWords returns the program's commands for the functions.
func functionWords() map[string]string {
	return map[string]string{
		"cssc_register": "register", "cssc_unregister": "unregister", "cssc_done": "done", "cssc_fail": "fail",
		"cssc_notify_registration": "notify", "cssc_fd": "fd", "cssc_dispatch": "dispatch", "cssc_op_request": "operation",
		"cssc_master_ready": "master", "cssc_node_info": "info", "cssc_conf_get": "conf", "cssc_set_wait": "wait",
		"cssc_report_health": "health",
	}
}

// checkEveryError checks that one of the programs has received each error that a function's page names, and
// those that libcssc(3) names for all functions.
func (l *libcsscNode) checkEveryError() {
	l.T.Helper()
	code := regexp.MustCompile(`(?m)^\*CSSC_([A-Z0-9]+)\*$`)
	for function, word := range functionWords() {
		page, err := os.ReadFile(harness.SourcePath(l.T, "contrib/man", function+".3.scd"))
		if err != nil {
			l.T.Fatal(err)
		}
		_, results, found := strings.Cut(string(page), "\n# RETURN VALUE\n")
		if !found {
			l.T.Errorf("%s(3) has no section RETURN VALUE", function)
		}
		for _, match := range code.FindAllStringSubmatch(results+"\n*CSSC_EACCES*\n*CSSC_ENOTSUP*\n", -1) {
			received := false
			for _, p := range l.programs {
				received = received || p.SawError(word, match[1])
			}
			if !received {
				l.T.Errorf("%s: %s(3) says CSSC_%s, which no program received", l.Suite, function, match[1])
			}
		}
	}
}
