package simulate

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const (
	// programUnit is the unit of every client.
	programUnit = "program.service"
	// readyDelay is the time after its last registration at which a program that does not report its readiness counts as started.
	readyDelay = 2 * time.Second
)

// service is the program under test.
type service struct {
	target           levels.Target
	command, environ []string
	// socket is $NOTIFY_SOCKET.
	socket *net.UnixConn
	// pid is 0 unless it runs.
	pid int
	// startTask waits for its readiness, and stopResults for its exit.
	startTask   levels.TaskID
	stopResults []machine.TaskFinished
}

func (s *service) prepare(command []string, bus, group string) (err error) {
	notify := "@" + socketName()
	s.command = command
	s.environ = append(os.Environ(), "DBUS_SYSTEM_BUS_ADDRESS="+bus, "NOTIFY_SOCKET="+notify, names.GroupVariable+"="+group)
	s.socket, err = net.ListenUnixgram("unixgram", &net.UnixAddr{Name: notify})
	if err != nil {
		return fmt.Errorf("simulate: open the socket for sd_notify: %w", err)
	}

	return nil
}

// readNotifications returns when the socket is closed.
func (n *node) readNotifications() {
	message := make([]byte, 4096)
	for {
		size, err := n.service.socket.Read(message)
		if err != nil {
			return
		}
		if slices.Contains(strings.Split(string(message[:size]), "\n"), daemon.SdNotifyReady) {
			n.locked(n.finishStart)
		}
	}
}

// unitsOf returns the units of a task.
func (s *service) unitsOf(target levels.Target, named []string) []string {
	if len(named) == 0 && target == s.target {
		return []string{programUnit}
	}

	return named
}

func succeeded(task levels.TaskID, units ...string) machine.TaskFinished {
	members := lists.Map(units, func(unit string) levels.Member { return levels.Member{Unit: unit, Outcome: levels.OutcomeDone} })

	return machine.TaskFinished{Task: task, Members: members}
}

// startUnits starts the program. A task for any other unit, such as one that a script has named, succeeds at once.
func (n *node) startUnits(order machine.StartUnits) {
	s := &n.service
	units := s.unitsOf(order.Target, order.Units)
	if !slices.Contains(units, programUnit) || s.pid != 0 {
		n.push(succeeded(order.Task, units...))

		return
	}
	n.app.Say("  start the program")
	child := newChild(s.command[0], s.command[1:]...)
	child.Env = s.environ
	child.Stdout = os.Stdout
	child.Stderr = os.Stderr
	if err := child.Start(); err != nil {
		n.push(machine.TaskFinished{Task: order.Task, Err: err.Error()})

		return
	}
	s.pid = child.Process.Pid
	s.startTask = order.Task
	n.startedAt = n.app.Boot()
}

func (n *node) finishStart() {
	if s := &n.service; s.startTask != 0 {
		n.push(succeeded(s.startTask, programUnit))
		s.startTask = 0
	}
}

func (n *node) stopUnits(order machine.StopUnits) {
	s := &n.service
	units := s.unitsOf(order.Target, order.Units)
	if !slices.Contains(units, programUnit) || s.pid == 0 || order.Overdue != 0 {
		n.push(succeeded(order.Task, units...))

		return
	}
	n.finishStart()
	s.stopResults = append(s.stopResults, succeeded(order.Task, units...))
	if order.Kill {
		n.app.Say("  kill the program")
		_ = syscall.Kill(-s.pid, syscall.SIGKILL)
	} else {
		n.app.Say("  stop the program")
		_ = syscall.Kill(-s.pid, syscall.SIGTERM)
	}
}

// observeUnits tells the machine whether a client without a connection still runs.
func (n *node) observeUnits() {
	observed := machine.ClientUnitsObserved{Units: n.machine.ClientUnits()}
	if n.service.pid == 0 {
		observed.Ended = succeeded(0, observed.Units...).Members
	} else {
		observed.Starts = map[string]levels.UnitStart{programUnit: {At: n.startedAt}}
	}
	if len(observed.Units) > 0 {
		n.push(observed)
	}
}

// reap collects all children, as init does. A demote that waits for the end of a daemon would otherwise see its zombie for ever.
func (n *node) reap() {
	for {
		var status syscall.WaitStatus
		pid, _ := syscall.Wait4(-1, &status, syscall.WNOHANG, nil)
		if pid <= 0 {
			return
		}
		if pid == n.service.pid {
			n.noteExit(status)
		}
	}
}

func (n *node) noteExit(status syscall.WaitStatus) {
	s := &n.service
	s.pid = 0
	for _, client := range n.machine.Clients() { // the bus may report that only after the next level has begun
		n.push(machine.ClientVanished{Client: client})
	}
	for _, result := range s.stopResults {
		n.push(result)
	}
	isExpected := len(s.stopResults) > 0 || n.view.State == levels.StateShuttingDown && status.ExitStatus() == 0
	s.stopResults = nil
	if isExpected {
		return
	}
	n.isOver = true // nothing is left to demote
	if status.Signaled() {
		n.fail("the program has ended early, by the signal %q", status.Signal())
	} else {
		n.fail("the program has exited early, with status %d; it must run in the foreground until it is stopped", status.ExitStatus())
	}
}
