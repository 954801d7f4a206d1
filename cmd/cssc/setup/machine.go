package setup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/base/textfile"
	"github.com/cssc-ha/cssc/internal/linux/nodecheck"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm"
	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
	"github.com/cssc-ha/cssc/units"
)

const agentJournalHint = "details: journalctl -b -u cssc-agent"

// AgentService is the unit of the agent, see [units.AgentService].
type AgentService interface {
	State(ctx context.Context) (units.AgentServiceState, error)
	Enable(ctx context.Context) error
	Disable(ctx context.Context) error
	Start(ctx context.Context) error
	Stop(ctx context.Context) error
}

// Machine is what init and join read and change without the help of an agent.
type Machine struct {
	ConfigDir, StateDir, RunDir string
	// LockFile keeps other runs of init and join out. Only root can open it.
	LockFile string
	IsRoot   bool
	Service  AgentService
	// Ask sends a request to the member at an address, see [serfcmm.AskAt].
	Ask func(ctx context.Context, address string, keys keyring.Ring, from levels.NodeID, request []byte) ([]byte, error)
}

// ThisMachine returns the real one.
func ThisMachine() Machine {
	return Machine{
		ConfigDir: names.ConfigDir, StateDir: names.StateDir, RunDir: names.RunDir, LockFile: names.SetupLock,
		IsRoot: os.Geteuid() == 0, Service: units.AgentService{}, Ask: serfcmm.AskAt,
	}
}

func (m Machine) configFile() string { return filepath.Join(m.ConfigDir, names.ConfigName) }

func (m Machine) store() *store.Store {
	return store.New(store.Options{RunDir: m.RunDir, StateDir: m.StateDir})
}

// bootFiles are the files from which an agent resumes within a boot, the snapshot first.
func (m Machine) bootFiles() (files []string) {
	ofGroups, _ := filepath.Glob(names.DirOf("*", m.RunDir)) // the only error is a malformed pattern
	for _, dir := range append([]string{m.RunDir}, ofGroups...) {
		files = append(files, filepath.Join(dir, "snapshot.json"), filepath.Join(dir, "events.log"))
	}

	return files
}

// forgetBoot makes the next agent start as after a boot. No agent may run.
func (m Machine) forgetBoot() error { return errors.Join(lists.Map(m.bootFiles(), os.RemoveAll)...) }

// machineState is a machine before init or join has changed it.
type machineState struct {
	name levels.NodeID
	// isShortened reports that text has got the short name of the host, which the file does not have yet.
	isShortened bool
	service     units.AgentServiceState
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

// shortenName adopts the first label of the host name if only that is listed. The name goes into [local], so that it does not depend on
// the node table.
func (s *machineState) shortenName(nodes []config.Node) {
	listed := lists.Convert[string](config.NamesOf(nodes))
	short, _, _ := strings.Cut(string(s.name), ".")
	shared, local := config.SplitLocal(s.text)
	if !slices.Contains(listed, string(s.name)) && slices.Contains(listed, short) && !strings.Contains(local, string(s.name)) {
		s.name = levels.NodeID(short)
		s.isShortened = true
		s.text = config.JoinLocal(shared, fmt.Sprintf("node = %q\n", short)+local)
	}
}

// inspectMachine reads the state of the machine, and keeps other runs of init and join out until unlock is called.
func (su *Setup) inspectMachine(ctx context.Context, what string) (s machineState, unlock func(), err error) {
	m := su.Machine
	if !m.IsRoot {
		return s, nil, notRoot(what, "set up the agent")
	}
	if s.service, err = m.Service.State(ctx); err != nil {
		return s, nil, cli.Prefixed(what, err)
	}
	switch s.service.LoadState {
	case "loaded":
	case "masked":
		return s, nil, cli.Refusef("%s: cssc-agent.service is masked", what).WithHints("systemctl unmask cssc-agent.service")
	default:
		return s, nil, cli.Refusef("%s: systemd cannot load cssc-agent.service: %s", what, s.service.LoadState).
			WithHints("install the package cssc-agent; after make install, run: systemctl daemon-reload")
	}
	if _, err := os.Stat(m.ConfigDir); err != nil {
		return s, nil, cli.Fail(cli.Refused, cli.Prefixed(what, err), "create it: mkdir "+shell.Quote(m.ConfigDir))
	}
	lock, err := os.OpenFile(m.LockFile, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return s, nil, cli.Prefixed(what, err)
	}
	unlock = func() {
		_ = syscall.Flock(int(lock.Fd()), syscall.LOCK_UN) // a child shares the lock until its exec
		_ = lock.Close()
	}
	if syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil {
		err = cli.Refusef("%s: another cssc init or cssc join runs on this machine", what).WithHints("try again when it has ended")
	} else if err = m.read(&s); err == nil && s.service.IsActive {
		s.status, err = su.agentStatus(ctx)
	}
	if err != nil {
		unlock()

		return s, nil, cli.Prefixed(what, err)
	}

	return s, unlock, nil
}

// read reads the files of the machine, and changes none.
func (m Machine) read(s *machineState) error {
	data, err := os.ReadFile(m.configFile())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	s.text = textfile.Decode(data)
	s.config, s.configErr = config.Load(m.ConfigDir)
	_, local := config.SplitLocal(s.text)
	own := s.config
	if s.configErr != nil { // the name may be known all the same
		if own, err = config.Check(m.ConfigDir, config.JoinLocal("", local)); err != nil {
			return cli.Fail(cli.Refused, s.configErr, "correct that, and check it with: cssc verify")
		}
	}
	s.name = own.Levels.Node
	s.hasRun = cli.Exists(m.bootFiles()[0])
	entries, _ := os.ReadDir(m.StateDir) // the vote is read next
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
		return cli.Fail(cli.Refused, err, "let the agent put the file aside: systemctl restart cssc-agent")
	}
	s.cluster = election.ClusterID(vote.Cluster)
	s.voters = len(vote.Voters) + len(vote.Record.Voters)
	if len(vote.Record.Voters) == 1 {
		s.soleVoter = vote.Record.Voters[0].Name
	}

	return nil
}

// agentStatus returns the status of an agent that may just be starting.
func (su *Setup) agentStatus(ctx context.Context) (*levels.Status, error) {
	return su.awaitStatus(ctx, JoinTimeout, "the agent to answer", "the agent does not answer", func(*levels.Status) bool { return true })
}

// errNotReached means that awaitStatus has given up.
var errNotReached = errors.New("time limit reached")

// awaitStatus returns the first status that isDone accepts. After the limit it returns the last one, or nil, and an error with the text.
// what is as for cli.BeginWait.
func (su *Setup) awaitStatus(ctx context.Context, limit time.Duration, what, text string, isDone func(*levels.Status) bool,
) (*levels.Status, error) {
	waiting, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var last *levels.Status
	err := cli.PollStatus(waiting, what, su.Agent.Status, func(status *levels.Status) bool {
		last = status

		return isDone(status)
	})
	if errors.Is(err, context.DeadlineExceeded) {
		err = cli.Fail(cli.Timeout, fmt.Errorf("%w: %s", errNotReached, text), "what the node waits for: cssc explain", agentJournalHint)
	}

	return last, err
}

// startAgent enables and starts the agent, as far as the state says that it is not, and returns its first status.
func (su *Setup) startAgent(ctx context.Context, state units.AgentServiceState) (*levels.Status, error) {
	var err error
	if !state.IsEnabled {
		err = cli.Await(ctx, "systemd to enable the agent", su.Machine.Service.Enable)
	}
	if err == nil && !state.IsActive {
		err = cli.Await(ctx, "systemd to start the agent", su.Machine.Service.Start)
	}
	if err != nil {
		return nil, cli.Fail(cli.Failed, err, agentJournalHint)
	}

	return su.agentStatus(ctx)
}

func (su *Setup) stopService(ctx context.Context) error {
	return cli.Await(ctx, "systemd to stop the agent", su.Machine.Service.Stop)
}

// serviceSteps describes what startAgent does.
func serviceSteps(state units.AgentServiceState) (steps []string) {
	if !state.IsEnabled {
		steps = append(steps, "enable cssc-agent.service")
	}
	if !state.IsActive {
		steps = append(steps, "start cssc-agent.service")
	}

	return steps
}

// resetVote makes this machine a new voter that answers only the given cluster, or any if that is 0. No agent may run.
func (m Machine) resetVote(cluster election.ClusterID) error {
	if err := errors.Join(os.MkdirAll(m.StateDir, 0o711), os.RemoveAll(filepath.Join(m.StateDir, names.GroupsName))); err != nil {
		return err
	}
	files := m.store()
	err := files.SaveVote(&election.State{Voter: election.VoterID(rand.Uint64() | 1), Cluster: cluster})

	return errors.Join(err, files.SaveApplied(store.AppliedState{}), files.Close())
}

// check returns the configuration that a text of cssc.toml gives, if the agent could start with it once it has the keys.
func (m Machine) check(ctx context.Context, text string) (config.Config, error) {
	c, err := nodecheck.Check(ctx, m.ConfigDir, text)
	if problems := append(config.Verify(c, 0, 0), config.VerifyComponents(c)...); err == nil && len(problems) > 0 {
		err = &config.InvalidError{Problems: problems}
	}
	if info, statErr := os.Lstat(m.configFile()); err == nil && statErr == nil && !info.Mode().IsRegular() {
		err = fmt.Errorf("%s is not a regular file; cssc does not replace a link", m.configFile())
	}

	return c, err
}
