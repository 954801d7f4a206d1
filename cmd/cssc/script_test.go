package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/godbus/dbus/v5"
	"github.com/rogpeppe/go-internal/testscript"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"cssc": main})
}

// TestScripts runs testdata/script. Each file specifies one command, which runs as a program against the real
// bus server with a scripted agent on a private bus.
func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir:           filepath.Join("testdata", "script"),
		UpdateScripts: *update,
		Setup: func(env *testscript.Env) error {
			stage := &scriptEnv{}
			env.Values[stageKey{}] = stage
			env.Defer(stage.close)
			env.Setenv("DBUS_SYSTEM_BUS_ADDRESS", "unix:path="+filepath.Join(env.WorkDir, "no-bus"))
			env.Setenv("TZ", "UTC")

			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"agent":      scriptAgent,
			"group":      scriptGroup,
			"missed":     scriptMissed,
			"bus":        scriptBus,
			"step":       scriptStep,
			"switched":   scriptSwitched,
			"refuse":     scriptRefuse,
			"there":      scriptThere,
			"forget":     scriptForget,
			"notify":     scriptNotify,
			"invoke":     scriptInvoke,
			"cancel":     scriptCancel,
			"registered": scriptRegistered,
			"answered":   scriptAnswered,
			"exits":      scriptExits,
			"appears":    scriptAppears,
			"subscribed": scriptSubscribed,
			"ended":      scriptEnded,
			"agreed":     scriptAgreed,
			"logged":     scriptLogged,
			"starts":     scriptStarts,
			"mute":       scriptMute,
			"reports":    scriptReports,
		},
	})
}

const scriptPatience = time.Minute

type stageKey struct{}

// scriptEnv has the bus and the agent of one script.
type scriptEnv struct {
	bus    atomic.Pointer[exec.Cmd] // the scripted agent also stops it
	agent  *fakeAgent
	cancel context.CancelFunc
	served chan struct{}
	notify *net.UnixConn
	// path is the socket of the bus.
	path string
	// groups has the agent of each group.
	groups map[string]*scriptEnv
}

func scriptEnvOf(ts *testscript.TestScript) *scriptEnv { return ts.Value(stageKey{}).(*scriptEnv) }

func (s *scriptEnv) close() {
	s.stopAgent()
	s.stopBus()
}

// startBus starts a dbus-daemon with an open policy in place of the running one, and returns its address.
func (s *scriptEnv) startBus(dir string) (string, error) {
	s.stopBus()
	s.path = filepath.Join(dir, "bus")
	address := "unix:path=" + s.path
	_ = os.Remove(s.path)
	file := filepath.Join(dir, "bus.conf")
	text := `<busconfig><type>session</type><listen>` + address + `</listen><auth>EXTERNAL</auth>
<policy context="default"><allow own="*"/><allow eavesdrop="true"/><allow send_destination="*"/></policy></busconfig>`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		return "", err
	}
	bus := exec.Command("dbus-daemon", "--config-file="+file, "--nofork", "--print-address")
	out, err := bus.StdoutPipe()
	if err != nil {
		return "", err
	}
	if err := bus.Start(); err != nil {
		return "", err
	}
	s.bus.Store(bus)
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		return "", fmt.Errorf("dbus-daemon: %w", err)
	}

	return address, nil
}

func (s *scriptEnv) stopBus() {
	if bus := s.bus.Swap(nil); bus != nil {
		_ = bus.Process.Kill()
		_ = bus.Wait()
	}
}

func (s *scriptEnv) startAgent(address string) error {
	server := dbusapi.New(dbusapi.Options{Backend: s.agent, Address: address, Group: s.agent.status.Group})
	s.agent.mu.Lock()
	s.agent.server = server
	s.agent.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	s.cancel, s.served = cancel, make(chan struct{})
	served := s.served
	go func() {
		defer close(served)
		_ = server.Run(ctx)
	}()
	s.agent.change(func(*levels.Status) {})
	select {
	case <-server.Ready():
		return nil
	case <-served:
		return errors.New("the bus server ended")
	case <-time.After(scriptPatience):
		return errors.New("the bus server is not ready")
	}
}

func (s *scriptEnv) stopAgent() {
	if s.cancel != nil {
		s.cancel()
		<-s.served
		s.cancel = nil
	}
}

// scriptAgent is "agent start SCENARIO [stepped] [failures]", "agent stop", "agent again", or "agent newer NODE", which
// gives the node a recent run.
func scriptAgent(ts *testscript.TestScript, _ bool, args []string) {
	s := scriptEnvOf(ts)
	switch args[0] {
	case "start":
		scenarios := map[string]func() *levels.Status{
			"up": clitest.ScenarioUp, "held": clitest.ScenarioHeld, "trouble": clitest.ScenarioTrouble, "empty": clitest.ScenarioEmpty, "joining": clitest.ScenarioJoining,
			"holder": scenarioHolder, "awaits-stop": scenarioAwaitsStop, "pair": clitest.ScenarioPair, "pair-alone": clitest.ScenarioPairAlone,
			"available": clitest.ScenarioAvailable,
			"cluster":   clitest.ScenarioCluster, "cut-off": clitest.ScenarioCutOff, "drift": clitest.ScenarioDrift, "barred": clitest.ScenarioInBackoff, "unproven": clitest.ScenarioUnproven, "two": clitest.ScenarioTwo, "odd": clitest.ScenarioOdd, "last": clitest.ScenarioLast, "left": clitest.ScenarioLeft,
			"delayed": clitest.ScenarioDelayed, "tight": clitest.ScenarioTight, "serving": clitest.ScenarioServing, "failing": clitest.ScenarioFailing,
			"forced": clitest.ScenarioForced,
			"fence":  scenarioFence, "unseen": clitest.ScenarioUnseen, "split": scenarioSplit, "split-loser": scenarioSplitLoser,
		}
		address, err := s.startBus(ts.MkAbs("."))
		ts.Check(err)
		ts.Setenv("DBUS_SYSTEM_BUS_ADDRESS", address)
		s.agent = newFakeAgent(scenarios[args[1]]())
		s.agent.history = fakeHistory()
		s.agent.keys = clitest.FakeKeys()
		s.agent.stepped = slices.Contains(args, "stepped")
		if slices.Contains(args, "failures") {
			s.agent.shutFailures = "callback naming failed at shut"
		}
		s.agent.vanish = s.stopBus
		ts.Check(s.startAgent(address))
	case "stop":
		s.stopAgent()
	case "newer":
		s.agent.mu.Lock()
		s.agent.histories[levels.NodeID(args[1])] = newerHistory()
		s.agent.mu.Unlock()
	case "again":
		ts.Check(s.startAgent(ts.Getenv("DBUS_SYSTEM_BUS_ADDRESS")))
	default:
		ts.Fatalf("agent %s?", args[0])
	}
}

// scriptBus is "bus start", "bus stop" or "bus again". A running agent reconnects by itself.
func scriptBus(ts *testscript.TestScript, _ bool, args []string) {
	s := scriptEnvOf(ts)
	if args[0] == "stop" || args[0] == "again" {
		s.stopBus()
	}
	if args[0] == "start" || args[0] == "again" {
		address, err := s.startBus(ts.MkAbs("."))
		ts.Check(err)
		ts.Setenv("DBUS_SYSTEM_BUS_ADDRESS", address)
	}
}

// scriptSwitched is "switched". It gives scenario cluster the history of a switchover from n2 to n1.
func scriptSwitched(ts *testscript.TestScript, _ bool, _ []string) {
	agent := scriptEnvOf(ts).agent
	agent.mu.Lock()
	defer agent.mu.Unlock()
	agent.history, agent.histories = switchoverHistories()
}

// scriptStep is "step [N]". It runs the next N steps of the operation.
func scriptStep(ts *testscript.TestScript, _ bool, args []string) {
	count := 1
	if len(args) > 0 {
		count, _ = strconv.Atoi(args[0])
	}
	s := scriptEnvOf(ts)
	waitFor(ts, "the steps of an operation", func() bool { return len(s.agent.pending) > 0 })
	for range count {
		if !s.agent.step() {
			ts.Fatalf("the story is over")
		}
	}
}

// scriptRefuse is "refuse SENTINEL TEXT [KIND NODE]". It sets the error of every later request.
func scriptRefuse(ts *testscript.TestScript, _ bool, args []string) {
	sentinels := map[string]error{
		"refused": levels.ErrRefused, "busy": levels.ErrBusy, "invalid": levels.ErrInvalid,
		"denied": dbusapi.ErrAccessDenied, "unreachable": levels.ErrUnreachable, "timeout": dbusapi.ErrTimeout, "nothing": nil,
	}
	agent := scriptEnvOf(ts).agent
	agent.mu.Lock()
	defer agent.mu.Unlock()
	if agent.refuse = sentinels[args[0]]; agent.refuse != nil {
		agent.refuse = fmt.Errorf("%w: %s", agent.refuse, args[1])
	}
	if len(args) > 2 { // the kind of the obstacle, and its node
		agent.refuse = levels.Refuse(levels.NewProblem(levels.ProblemKind(args[2]), args[1]).WithNode(levels.NodeID(args[3])))
	}
}

// scriptThere is "there NODE". It gives the node a held run.
func scriptThere(ts *testscript.TestScript, _ bool, args []string) {
	agent := scriptEnvOf(ts).agent
	agent.mu.Lock()
	defer agent.mu.Unlock()
	run := clitest.ScenarioHeld().Run
	agent.there = map[levels.NodeID]*levels.RunView{levels.NodeID(args[0]): run}
}

// scriptNotify is "notify listen" or "notify sees REGEXP". It receives the messages of sd_notify.
func scriptNotify(ts *testscript.TestScript, _ bool, args []string) {
	s := scriptEnvOf(ts)
	if args[0] == "listen" {
		path := ts.MkAbs("notify")
		conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
		ts.Check(err)
		s.notify = conn
		ts.Defer(func() { _ = conn.Close() })
		ts.Setenv("NOTIFY_SOCKET", path)

		return
	}
	ts.Check(s.notify.SetReadDeadline(time.Now().Add(scriptPatience)))
	buffer := make([]byte, 4096)
	n, err := s.notify.Read(buffer)
	ts.Check(err)
	if !regexp.MustCompile(args[1]).Match(buffer[:n]) {
		ts.Fatalf("the service manager was told %q", buffer[:n])
	}
}

// scriptForget is "forget". It removes all registrations, as a loss of the bus does.
func scriptForget(ts *testscript.TestScript, _ bool, _ []string) {
	scriptEnvOf(ts).agent.change(func(status *levels.Status) { status.Registrations = []levels.Registration{} })
}

func waitFor(ts *testscript.TestScript, what string, condition func() bool) {
	ctx, cancel := context.WithTimeout(context.Background(), scriptPatience)
	defer cancel()
	if err := scriptEnvOf(ts).agent.wait(ctx, condition); err != nil {
		ts.Fatalf("waited in vain for %s", what)
	}
}

// scriptInvoke is "invoke COMPONENT SEQUENCE LEVEL".
func scriptInvoke(ts *testscript.TestScript, _ bool, args []string) {
	sequence, err := levels.ParseRegistrationSequence(args[1])
	ts.Check(err)
	level, err := levels.ParseLevel(args[2])
	ts.Check(err)
	ts.Check(scriptEnvOf(ts).agent.invoke(args[0], levels.Position{Sequence: sequence, Level: level}))
}

// scriptCancel is "cancel SEQUENCE".
func scriptCancel(ts *testscript.TestScript, _ bool, args []string) {
	sequence, err := levels.ParseRegistrationSequence(args[0])
	ts.Check(err)
	scriptEnvOf(ts).agent.cancel(sequence)
}

// scriptRegistered is "registered COMPONENT N". It waits for N registrations of the component.
func scriptRegistered(ts *testscript.TestScript, _ bool, args []string) {
	agent := scriptEnvOf(ts).agent
	waitFor(ts, strings.Join(args, " "), func() bool {
		count := 0
		for _, known := range agent.status.Registrations {
			if known.Component == args[0] {
				count++
			}
		}

		return strconv.Itoa(count) == args[1]
	})
}

// scriptAnswered is "answered REGEXP". It waits for a matching answer.
func scriptAnswered(ts *testscript.TestScript, _ bool, args []string) {
	agent := scriptEnvOf(ts).agent
	wanted := regexp.MustCompile(args[0])
	waitFor(ts, "an answer that matches "+args[0], func() bool { return slices.ContainsFunc(agent.answers, wanted.MatchString) })
}

// scriptExits is "exits STATUS PROGRAM ARGUMENT…". It is exec with the expected exit status.
func scriptExits(ts *testscript.TestScript, _ bool, args []string) {
	err := ts.Exec(args[1], args[2:]...)
	status := 0
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		status = exit.ExitCode()
	} else if err != nil {
		ts.Fatalf("%v", err)
	}
	if strconv.Itoa(status) != args[0] {
		ts.Fatalf("exit status %d, want %s", status, args[0])
	}
}

// scriptAppears is "appears FILE REGEXP". It waits until the file matches.
func scriptAppears(ts *testscript.TestScript, _ bool, args []string) {
	wanted := regexp.MustCompile(args[1])
	var text []byte
	if !poll(func() bool {
		text, _ = os.ReadFile(ts.MkAbs(args[0]))

		return wanted.Match(text)
	}) {
		ts.Fatalf("%s does not hold %s:\n%s", args[0], args[1], text)
	}
}

// poll checks the condition until it holds, or returns false.
func poll(condition func() bool) bool {
	ticker := time.NewTicker(5 * time.Millisecond)
	defer ticker.Stop()
	deadline := time.After(scriptPatience)
	for !condition() {
		select {
		case <-ticker.C:
		case <-deadline:
			return false
		}
	}

	return true
}

// scriptSubscribed is "subscribed N". It waits until the bus sends the agent's signals to N clients.
func scriptSubscribed(ts *testscript.TestScript, _ bool, args []string) {
	bus, err := dbus.Connect(ts.Getenv("DBUS_SYSTEM_BUS_ADDRESS"))
	ts.Check(err)
	defer func() { _ = bus.Close() }()
	rules := map[string][]string{}
	if !poll(func() bool {
		clear(rules)
		ts.Check(bus.BusObject().Call("org.freedesktop.DBus.Debug.Stats.GetAllMatchRules", 0).Store(&rules))
		count := 0
		for _, wanted := range rules {
			if slices.ContainsFunc(wanted, func(rule string) bool { return strings.Contains(rule, "path_namespace='"+dbusapi.RootPath) }) {
				count++
			}
		}

		return strconv.Itoa(count) == args[0]
	}) {
		ts.Fatalf("not %s clients have subscribed: %v", args[0], rules)
	}
}

// scriptEnded: ended FILE waits until the process whose ID is in the file has ended.
func scriptEnded(ts *testscript.TestScript, _ bool, args []string) {
	pid, err := strconv.Atoi(strings.TrimSpace(ts.ReadFile(args[0])))
	ts.Check(err)
	process, err := unix.PidfdOpen(pid, 0)
	if errors.Is(err, unix.ESRCH) {
		return
	}
	ts.Check(err)
	defer func() { _ = unix.Close(process) }()
	ready := []unix.PollFd{{Fd: int32(process), Events: unix.POLLIN}}
	for err = error(unix.EINTR); errors.Is(err, unix.EINTR); {
		_, err = unix.Poll(ready, int(scriptPatience.Milliseconds()))
	}
	ts.Check(err)
	if ready[0].Revents == 0 {
		ts.Fatalf("process %d still runs", pid)
	}
}
