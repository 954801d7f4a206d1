package dbusapi

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// pythonSource is the directory of the Python client. CSSC_PYTHON_CLIENT names another one, which
// must also contain the required modules.
const pythonSource = "../contrib/python"

// TestPythonClient runs the tests of the Python client against this server. They control the agent
// by commands, one on each line.
func TestPythonClient(t *testing.T) {
	t.Parallel()
	const python = "/usr/bin/python3" // the distribution's Python, which has the D-Bus modules
	source := os.Getenv("CSSC_PYTHON_CLIENT")
	if source == "" {
		source = pythonSource
		if output, err := exec.CommandContext(t.Context(), python, "-c", "import dbus, gi").CombinedOutput(); err != nil {
			t.Skipf("needs python3-dbus and python3-gi: %v %s", err, output)
		}
	}
	names, err := filepath.Glob(filepath.Join(source, "tests", "test_*.py"))
	if err != nil || len(names) == 0 {
		t.Fatalf("no tests in %s (%v)", source, err)
	}
	for _, name := range names {
		t.Run(filepath.Base(name), func(t *testing.T) {
			t.Parallel()
			stage := newPythonEnv(t)
			command := exec.CommandContext(testContext(t), python, "-B", "-X", "faulthandler", "-W", "error", "-W", "ignore::ImportWarning", "-m", "unittest", "-v", "-f",
				strings.TrimSuffix(filepath.Base(name), ".py"))
			command.Dir = filepath.Join(source, "tests")
			command.Env = append(os.Environ(), "PYTHONPATH=..", "DBUS_SYSTEM_BUS_ADDRESS="+stage.bus.Address())
			output, err := stage.run(command)
			if err != nil {
				t.Fatalf("%s: %v\n%s", name, err, output)
			}
			t.Logf("%s", output)
		})
	}
}

// pythonEnv is a bus with an agent, and performs the commands of the Python tests.
type pythonEnv struct {
	t      *testing.T
	bus    *testBus
	server *runningServer
	// answers has every Done since the command watch-answers.
	answers <-chan machine.CallbackDone
}

func newPythonEnv(t *testing.T) *pythonEnv {
	t.Helper()
	bus, server := start(t)

	return &pythonEnv{t: t, bus: bus, server: server}
}

// run runs the tests. Their descriptor 3 sends commands and descriptor 4 receives the replies.
func (s *pythonEnv) run(command *exec.Cmd) (output string, err error) {
	commands, theirCommands, err := os.Pipe()
	if err != nil {
		return "", err
	}
	theirAnswers, answers, err := os.Pipe()
	if err != nil {
		return "", err
	}
	command.ExtraFiles = []*os.File{theirCommands, theirAnswers}
	var said strings.Builder
	command.Stdout, command.Stderr = &said, &said
	err = command.Start()
	_, _ = theirCommands.Close(), theirAnswers.Close()
	if err != nil {
		return "", err
	}
	lines := bufio.NewScanner(commands)
	for lines.Scan() {
		if _, err = io.WriteString(answers, s.runCommand(strings.Fields(lines.Text()))+"\n"); err != nil {
			break
		}
	}
	err = errors.Join(command.Wait(), commands.Close(), answers.Close())

	return said.String(), err
}

func (s *pythonEnv) runCommand(words []string) string {
	agent := s.server.agent
	switch words[0] {
	case "invoke":
		return strconv.FormatUint(uint64(agent.invoke(words[1])), 10)
	case "notify": // calls the newest registration about a lost node
		all := agent.now().Registrations
		r := all[len(all)-1]
		if err := s.server.Invoke(machine.Invoke{Tag: 99, Registration: r, Position: r.Position, Peer: lostPeer(), Initial: true}); err != nil {
			s.t.Error(err)
		}
	case "catch-up": // calls each registration, as a catch-up if it has asked for that
		for _, r := range agent.now().Registrations {
			if err := s.server.Invoke(machine.Invoke{Tag: levels.Tag(r.ID), Registration: r, Position: r.Position, CatchUp: r.CatchUp}); err != nil {
				s.t.Error(err)
			}
		}
	case "primary": // primary SEQUENCE LEVEL TAG [owed]
		sequence, _ := levels.ParseSequence(words[1])
		level, _ := levels.ParseLevel(words[2])
		tag, _ := strconv.Atoi(words[3])
		invokePart(s.t, s.server, levels.Tag(tag), levels.Position{Sequence: sequence, Level: level}, len(words) > 4)
	case "watch-answers":
		s.answers = watchAnswers(s.server)
	case "next-answer":
		done := receive(s.t, "an answer", s.answers)

		return fmt.Sprintf("%d %v %s", done.Tag, done.OK, done.Message)
	case "catch-up-options":
		r := agent.now().Registrations

		return fmt.Sprint(r[len(r)-1].CatchUp, r[len(r)-1].NoCatchUp)
	case "answer":
		done := receive(s.t, "an answer", agent.done)

		return fmt.Sprintf("%d %v %s", done.Tag, done.OK, done.Message)
	case "health":
		return receive(s.t, "a report", agent.health)
	case "stop":
		s.server.stop()
	case "serve":
		s.server = s.bus.serve(s.t, agent)
	case "serve-group":
		s.server = s.bus.serveGroup(s.t, agent, words[1])
	case "stop-bus":
		s.stopBus()
	case "start-bus":
		s.bus.Start(s.t)
	case "registrations":
		return s.registrations()
	case "cancel":
		s.cancel(words[1])
	default:
		return s.simulateFault(words)
	}

	return "ok"
}

// stopBus kills the bus and waits until the agent has noticed it. Registrations that exist later
// are then new.
func (s *pythonEnv) stopBus() {
	lost := s.server.agent.lost
	for len(lost) > 0 { // notifications of earlier connections
		<-lost
	}
	serving := s.server.session.Load() != nil
	s.bus.Stop()
	if serving {
		receive(s.t, "BusLost", lost)
	}
}

// simulateFault simulates an agent that fails, loses state or is impersonated.
func (s *pythonEnv) simulateFault(words []string) string {
	agent := s.server.agent
	switch words[0] {
	case "fail": // arguments: METHOD [D-BUS ERROR [TEXT]]
		agent.mu.Lock()
		defer agent.mu.Unlock()
		delete(agent.fail, words[1])
		for _, row := range errorNames() {
			if len(words) > 2 && row.name == words[2] {
				agent.fail[words[1]] = fmt.Errorf("%w%s", row.sentinel, strings.Join(words[3:], " "))
			}
		}
	case "forget":
		agent.update(func(status *Status) { status.Pending, status.Registrations = nil, nil })
	case "miss": // an invocation without a signal
		tag, _ := strconv.ParseUint(words[1], 10, 64)
		agent.update(func(status *Status) {
			r := status.Registrations[0]
			status.Pending = []levels.InvocationView{{Tag: levels.Tag(tag), Registration: r, Position: r.Position, Noboot: true, Failover: true}}
		})
	case "lose-reply":
		s.loseReply()
	case "ready":
		term, _ := strconv.ParseUint(words[1], 10, 64)
		agent.update(func(status *Status) { status.Term = levels.Term(term) }, machine.ReportMasterReady{Node: "n1", Term: levels.Term(term)})
	case "finish":
		id, _ := strconv.ParseUint(words[1], 10, 64)
		agent.finish(levels.OperationID(id), levels.ResultFailed, "db did not stop")
	case "forge":
		s.forge()
	case "errors":
		return s.errorNames()
	default:
		s.t.Errorf("the Python tests sent the unknown command %q", words)
	}

	return "ok"
}

func (s *pythonEnv) registrations() string {
	var all []string
	status := s.server.agent.now()
	for i := range status.Registrations {
		r := &status.Registrations[i]
		all = append(all, fmt.Sprintf("%s/%s/%d/%d/%s/%s", r.Component, r.Position.Sequence, r.Position.Level, r.Cookie, r.Timeout, r.OnFailure))
	}
	slices.Sort(all)

	return strings.Join(all, " ")
}

func (s *pythonEnv) cancel(word string) {
	sequence, err := levels.ParseSequence(word)
	if err != nil {
		s.t.Error(err)
	}
	agent := s.server.agent
	agent.mu.Lock()
	clients := slices.Collect(func(yield func(levels.ClientID) bool) {
		for client := range agent.subs {
			if !yield(client) {
				return
			}
		}
	})
	agent.mu.Unlock()
	agent.update(func(status *Status) { status.Pending = nil })
	s.server.NotifyCanceled(machine.NotifyCanceled{Clients: clients, Sequence: sequence, LastLevel: 3})
}

// loseReply breaks the agent's connection after it has received the next Done and before it
// replies.
func (s *pythonEnv) loseReply() {
	server := s.server
	server.agent.setHook(func(call string, _ any) {
		if call == "Done" {
			server.agent.setHook(nil)
			_ = server.session.Load().conn.Close()
		}
	})
}

// forge sends signals that look like the agent's to every client, and waits for their delivery.
func (s *pythonEnv) forge() {
	forger := s.bus.Connect(s.t)
	status := s.server.agent.now()
	for i := range status.Registrations {
		r, info := &status.Registrations[i], options()
		to := string(r.Client)
		for _, message := range []*dbus.Message{
			signalMessage(to, RootPath, ManagerInterface, "Callback", uint64(5), RegistrationPath(r.ID), r.Component,
				r.Position.Sequence.String(), int32(r.Position.Level), uint64(0), info),
			signalMessage(to, RootPath, ManagerInterface, "SequenceCanceled", r.Position.Sequence.String(), int32(3), info),
			signalMessage(to, RootPath, ManagerInterface, "MasterReady", "evil", uint64(666), info),
			signalMessage(to, driverPath, driverName, "NameOwnerChanged", BusName, "", forger.Names()[0]),
		} {
			forger.Send(message, nil)
		}
	}
	// A signal of the agent itself with wrong arguments must be ignored as well.
	s.server.session.Load().send(signalMessage(string(status.Registrations[0].Client), RootPath, ManagerInterface, "Callback", "nonsense"))
	if err := forger.Object(driverName, driverPath).Call(driverName+".GetId", 0).Err; err != nil {
		s.t.Error(err)
	}
}

func (*pythonEnv) errorNames() string {
	var names []string
	for _, row := range errorNames() {
		names = append(names, row.name)
	}

	return strings.Join(names, " ")
}
