package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/names"
	"github.com/cssc-ha/cssc/internal/nodecheck"
	"github.com/cssc-ha/cssc/internal/shell"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm"
	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
	"github.com/cssc-ha/cssc/units"
)

const (
	agentJournalHint = "details: journalctl -b -u cssc-agent"
	enableStep       = "enable cssc-agent.service"
	startStep        = "start cssc-agent.service"
	// resetCommand frees a machine that was removed from its cluster.
	resetCommand = "systemctl disable --now cssc-agent; rm -r /etc/cssc/cssc.toml /etc/cssc/keyring /var/lib/cssc/*; reboot"
)

// agentService is the unit of the agent, see [units.AgentService].
type agentService interface {
	State(ctx context.Context) (units.AgentServiceState, error)
	Enable(ctx context.Context) error
	Disable(ctx context.Context) error
	Start(ctx context.Context) error
	Stop(ctx context.Context) error
}

// machine is what init and join read and change without the help of an agent.
type machine struct {
	configDir, stateDir, runDir string
	// lockFile keeps other runs of init and join out. Only root can open it.
	lockFile string
	isRoot   bool
	service  agentService
	// ask sends a request to the member at an address, see [serfcmm.AskAt].
	ask func(ctx context.Context, address string, keys keyring.Ring, from levels.NodeID, request []byte) ([]byte, error)
}

func thisMachine() machine {
	return machine{
		configDir: names.ConfigDir, stateDir: names.StateDir, runDir: names.RunDir, lockFile: names.SetupLock,
		isRoot: os.Geteuid() == 0, service: units.AgentService{}, ask: serfcmm.AskAt,
	}
}

func (m machine) configFile() string { return filepath.Join(m.configDir, names.ConfigName) }

func (m machine) store() *store.Store {
	return store.New(store.Options{RunDir: m.runDir, StateDir: m.stateDir})
}

// bootFiles are the files from which an agent resumes within a boot, the snapshot first.
func (m machine) bootFiles() []string {
	return []string{filepath.Join(m.runDir, "snapshot.json"), filepath.Join(m.runDir, "events.log")}
}

// forgetBoot makes the next agent start as after a boot. No agent may run.
func (m machine) forgetBoot() error { return errors.Join(mapSlice(m.bootFiles(), os.RemoveAll)...) }

func notRoot(what, purpose string) error {
	return newFailure(exitRefused, fmt.Errorf("%s: only root can %s", what, purpose), "run it as root: sudo cssc "+what+" …")
}

// machineState is a machine before init or join has changed it.
type machineState struct {
	name    levels.NodeID
	service units.AgentServiceState
	// status is nil unless the agent runs.
	status *levels.Status
	// text is cssc.toml, and config the result of all files unless there is a configErr.
	text      string
	config    config.Config
	configErr error
	// cluster and voters are those of the saved vote.
	cluster election.ClusterID
	voters  int
	// soleVoter is the name of the voter in a record of one.
	soleVoter levels.NodeID
	// hasRun reports that an agent has run in this boot, so that its services may still run, and hasState that one has ever run.
	hasRun, hasState bool
}

// isMember reports whether the machine has a vote record of a cluster that lists other nodes.
func (s *machineState) isMember() bool {
	return s.voters > 1 || s.voters > 0 && (!s.config.ClusterOfOne() || s.status != nil && len(s.status.Nodes) > 1)
}

// inspectMachine reads the state of the machine, and keeps other runs of init and join out until unlock is called.
func (a *app) inspectMachine(ctx context.Context, what string) (s machineState, unlock func(), err error) {
	m := a.machine
	if s.service, err = m.service.State(ctx); err != nil {
		return s, nil, prefixed(what, err)
	}
	switch s.service.LoadState {
	case "loaded":
	case "masked":
		return s, nil, newFailure(exitRefused, fmt.Errorf("%s: cssc-agent.service is masked", what), "systemctl unmask cssc-agent.service")
	default:
		return s, nil, newFailure(exitRefused, fmt.Errorf("%s: systemd cannot load cssc-agent.service: %s", what, s.service.LoadState),
			"install the package cssc-agent; after make install, run: systemctl daemon-reload")
	}
	if _, err := os.Stat(m.configDir); err != nil {
		return s, nil, newFailure(exitRefused, prefixed(what, err), "create it: mkdir "+shell.Quote(m.configDir))
	}
	lock, err := os.OpenFile(m.lockFile, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return s, nil, prefixed(what, err)
	}
	unlock = func() { _ = lock.Close() }
	if syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil {
		err = newFailure(exitRefused, fmt.Errorf("%s: another cssc init or cssc join runs on this machine", what), "try again when it has ended")
	} else if err = m.read(&s); err == nil && s.service.IsActive {
		s.status, err = a.agentStatus(ctx)
	}
	if err != nil {
		unlock()

		return s, nil, prefixed(what, err)
	}

	return s, unlock, nil
}

// read reads the files of the machine, and changes none.
func (m machine) read(s *machineState) error {
	data, err := os.ReadFile(m.configFile())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if s.text, err = config.Decode(data); err != nil {
		return fmt.Errorf("%s: %w", m.configFile(), err)
	}
	s.config, s.configErr = config.Load(m.configDir)
	_, local := config.SplitLocal(s.text)
	own := s.config
	if s.configErr != nil { // the name may be known all the same
		if own, err = config.Check(m.configDir, config.JoinLocal("", local)); err != nil {
			return newFailure(exitRefused, s.configErr, "correct that, and check it with: cssc verify")
		}
	}
	s.name, s.hasRun = own.Levels.Node, exists(m.bootFiles()[0])
	entries, _ := os.ReadDir(m.stateDir) // the vote is read next
	s.hasState = len(entries) > 0
	var vote struct {
		Cluster store.HexID
		Voters  []any
		Record  struct {
			Voters []struct{ Name levels.NodeID }
		}
	}
	if data, err = m.store().DescribeVote(); err == nil {
		err = json.Unmarshal(data, &vote)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return newFailure(exitRefused, err, "let the agent put the file aside: systemctl restart cssc-agent")
	}
	s.cluster, s.voters = election.ClusterID(vote.Cluster), len(vote.Voters)+len(vote.Record.Voters)
	if len(vote.Record.Voters) == 1 {
		s.soleVoter = vote.Record.Voters[0].Name
	}

	return nil
}

// agentStatus returns the status of an agent that may just be starting.
func (a *app) agentStatus(ctx context.Context) (*levels.Status, error) {
	return a.awaitStatus(ctx, joinTimeout, "the agent does not answer", func(*levels.Status) bool { return true })
}

// errNotReached means that awaitStatus has given up.
var errNotReached = errors.New("time limit reached")

// awaitStatus returns the first status that isDone accepts. After the limit it returns the last one, or nil, and an error with the text.
func (a *app) awaitStatus(ctx context.Context, limit time.Duration, text string, isDone func(*levels.Status) bool) (*levels.Status, error) {
	waiting, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var last *levels.Status
	err := pollStatus(waiting, a.status, func(status *levels.Status) bool {
		last = status

		return isDone(status)
	})
	if errors.Is(err, context.DeadlineExceeded) {
		err = newFailure(exitTimeout, fmt.Errorf("%w: %s", errNotReached, text), "what the node waits for: cssc explain", agentJournalHint)
	}

	return last, err
}

// startAgent enables and starts the agent, as far as the state says that it is not, and returns its first status.
func (a *app) startAgent(ctx context.Context, state units.AgentServiceState) (*levels.Status, error) {
	var err error
	if !state.IsEnabled {
		err = a.machine.service.Enable(ctx)
	}
	if err == nil && !state.IsActive {
		err = a.machine.service.Start(ctx)
	}
	if err != nil {
		return nil, newFailure(exitFailed, err, agentJournalHint)
	}

	return a.agentStatus(ctx)
}

// silent returns an app that prints no progress and no result, for a step of a larger command.
func (a *app) silent() *app {
	step := *a
	step.out, step.terminalOut = io.Discard, false

	return &step
}

// serviceSteps describes what startAgent does.
func serviceSteps(state units.AgentServiceState) (steps []string) {
	if !state.IsEnabled {
		steps = append(steps, enableStep)
	}
	if !state.IsActive {
		steps = append(steps, startStep)
	}

	return steps
}

// resetVote makes this machine a new voter that answers only the given cluster, or any if that is 0. No agent may run.
func (m machine) resetVote(cluster election.ClusterID) error {
	if err := os.MkdirAll(m.stateDir, 0o711); err != nil {
		return err
	}
	files := m.store()
	err := files.SaveVote(&election.State{Voter: election.VoterID(rand.Uint64() | 1), Cluster: cluster})

	return errors.Join(err, files.SaveApplied(store.AppliedState{}), files.Close())
}

// check returns the configuration that a text of cssc.toml gives, if the agent could start with it once it has the keys.
func (m machine) check(ctx context.Context, text string) (config.Config, error) {
	c, err := nodecheck.Check(ctx, m.configDir, text)
	if problems := append(config.Verify(c, 0, 0), config.VerifyComponents(c)...); err == nil && len(problems) > 0 {
		err = &config.InvalidError{Problems: problems}
	}
	if info, statErr := os.Lstat(m.configFile()); err == nil && statErr == nil && !info.Mode().IsRegular() {
		err = fmt.Errorf("%s is not a regular file; cssc does not replace a link", m.configFile())
	}

	return c, err
}

// Results of tryAddress.
var (
	errForeignAddress = errors.New("this machine does not have the address")
	errPortInUse      = errors.New("another program uses the port")
)

// tryAddress returns an error if an agent could not listen on host:port.
func tryAddress(ctx context.Context, address string) error {
	var listen net.ListenConfig
	stream, err := listen.Listen(ctx, "tcp", address)
	if err == nil {
		defer func() { _ = stream.Close() }()
		var packets net.PacketConn
		if packets, err = listen.ListenPacket(ctx, "udp", address); err == nil {
			return packets.Close()
		}
	}
	switch host, port := splitNodeAddress(address); {
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("%w %s; it has: %s", errForeignAddress, host, ownAddresses())
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%w %d on %s", errPortInUse, port, host)
	default:
		return err
	}
}

// ownAddresses lists the addresses at which other machines can reach this one.
func ownAddresses() string {
	all, _ := net.InterfaceAddrs() // only a hint depends on it
	var list []string
	for _, address := range all {
		if network, ok := address.(*net.IPNet); ok && network.IP.IsGlobalUnicast() {
			list = append(list, network.IP.String())
		}
	}

	return orDash(strings.Join(list, ", "))
}

func firewallHint(port uint16) string {
	return fmt.Sprintf("open port %d for TCP and UDP in the firewalls of all nodes", port)
}
