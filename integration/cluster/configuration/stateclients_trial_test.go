//go:build integration && trials

package configuration_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/levels"
)

// stateClients run commands on the nodes, and record what each one has reported. They are safe for concurrent use.
type stateClients struct {
	*harness.Cluster

	begin   time.Time
	markers atomic.Int64
	// generation is one that a client has seen lately.
	generation atomic.Uint64

	mutex    sync.Mutex
	commands []stateCommand
	// refusals counts the commands without effect by their output.
	refusals map[string]int
}

// commandResult is the end of a command. code is -1 if the node has lost its power.
type commandResult struct {
	stateCommand

	output string
	code   int
}

// decode reads the JSON document of a successful command, which may follow warnings.
func (r commandResult) decode(document any) bool {
	at := regexp.MustCompile(`(?m)^[\[{]`).FindStringIndex(r.output)

	return r.code == 0 && at != nil && json.NewDecoder(strings.NewReader(r.output[at[0]:])).Decode(document) == nil
}

func (s *stateClients) exec(node *lab.Node, object string, argv ...string) commandResult {
	r := commandResult{node: node.Name, object: object, began: time.Since(s.begin)}
	r.output, r.code, _ = node.Exec(argv...)
	r.ended = time.Since(s.begin)

	return r
}

// record adds a command to the history, and reports whether it has succeeded. An empty verb means that it has had no effect.
func (s *stateClients) record(r commandResult, verb stateVerb) bool {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if r.verb = verb; verb != "" {
		s.commands = append(s.commands, r.stateCommand)
	}
	if verb == "" || verb == verbUnknown {
		line, _, _ := strings.Cut(r.output, "\n")
		s.refusals[fmt.Sprintf("%s, status %d, %s: %s", r.object, r.code, cmp.Or(verb, "no effect"), digits.ReplaceAllString(line, "#"))]++
	}

	return verb == verbRead || verb == verbWrite
}

var (
	digits     = regexp.MustCompile(`[0-9a-f]*[0-9][0-9a-f.]*`)
	markerLine = regexp.MustCompile(`history_runs = (\d+)`)
)

// markerOf returns what distinguishes the texts of this test.
func markerOf(text string) string {
	if match := markerLine.FindStringSubmatch(text); match != nil {
		return match[1]
	}

	return "none"
}

func (s *stateClients) newText() (marker, text string) {
	marker = strconv.FormatInt(100+s.markers.Add(1), 10)

	return marker, s.Text() + "[limits]\nhistory_runs = " + marker + "\n"
}

// applyWithBase applies a new text with the command, for a generation that may be stale.
func (s *stateClients) applyWithBase(node *lab.Node) bool {
	marker, text := s.newText()
	if err := os.WriteFile(filepath.Join(s.Shared(), marker+".toml"), []byte(text), 0o600); err != nil {
		s.T.Error(err)
	}
	base := s.generation.Load()
	r := s.exec(node, objectConfig, "cssc", "apply", "/lab/"+marker+".toml", "--json", "--no-wait", "--base", strconv.FormatUint(base, 10))
	var result levels.ApplyResult
	isDone := r.decode(&result)
	r.value, r.base, r.generation = marker, base, result.Generation
	switch {
	case isDone:
		s.generation.Store(result.Generation)

		return s.record(r, verbWrite)
	case r.code == exitRefused && strings.Contains(r.output, staleRefusal):
		return s.record(r, verbStale)
	case r.code == exitRefused, strings.HasPrefix(r.output, "cssc: ") && !strings.Contains(r.output, "the outcome is unknown"):
		return s.record(r, "")
	default:
		return s.record(r, verbUnknown)
	}
}

// applyWithoutBase calls the bus, because the command always sends a base.
func (s *stateClients) applyWithoutBase(node *lab.Node) bool {
	marker, text := s.newText()
	argv := []string{
		"busctl", "--timeout=70", "--auto-start=no", "call", "org.cssc.Agent1", "/org/cssc/Agent1", "org.cssc.Agent1.Manager",
		"ApplyConfiguration", "ayta{sv}", strconv.Itoa(len(text)),
	}
	for _, b := range []byte(text) {
		argv = append(argv, strconv.Itoa(int(b)))
	}
	r := s.exec(node, objectConfig, append(argv, "0", "0")...)
	r.value = marker
	switch {
	case r.code == 0:
		r.generation, _ = strconv.ParseUint(strings.TrimSpace(r.output[strings.LastIndexByte(r.output, ' ')+1:]), 10, 64)

		return s.record(r, verbWrite)
	case strings.Contains(r.output, levels.ErrRefused.Error()+":"), strings.Contains(r.output, levels.ErrOperationInProgress.Error()):
		return s.record(r, "")
	default:
		return s.record(r, verbUnknown)
	}
}

func (s *stateClients) showConfig(node *lab.Node) bool {
	var shown struct {
		levels.ConfigEntry

		Confirmed bool `json:"confirmed"`
	}
	r := s.exec(node, objectConfig, "cssc", "config", "show", "--json")
	if !r.decode(&shown) || !shown.Confirmed {
		return s.record(r, "")
	}
	r.value, r.generation = markerOf(shown.Text), shown.Generation
	s.generation.Store(shown.Generation)

	return s.record(r, verbRead)
}

func lockOf(node *lab.Node) string { return "lock of " + node.Name }

// changeLock runs "lock" or "unlock" for the target on the node.
func (s *stateClients) changeLock(node, target *lab.Node, verb string) bool {
	r := s.exec(node, lockOf(target), "cssc", verb, target.Name, "--json", "--timeout", "20s")
	r.value = verb + "ed"
	if r.code == exitRefused && strings.Contains(r.output, map[string]string{"lock": "is already locked", "unlock": "is not locked"}[verb]) {
		return s.record(r, verbRead)
	}

	return s.recordWrite(r, r.code == 0)
}

func (s *stateClients) recordWrite(r commandResult, isDone bool) bool {
	switch {
	case isDone:
		return s.record(r, verbWrite)
	case r.code == exitRefused:
		return s.record(r, "")
	default:
		return s.record(r, verbUnknown)
	}
}

// readLock asks the node itself, because the others learn of a lock by gossip.
func (s *stateClients) readLock(node *lab.Node) bool {
	var status levels.Status
	r := s.exec(node, lockOf(node), "cssc", "status", "--json")
	if !r.decode(&status) {
		return s.record(r, "")
	}
	r.value = map[bool]string{true: "unlocked", false: "locked"}[status.Qualified]

	return s.record(r, verbRead)
}

// useKeys runs "keys list" or "keys rotate". The output is a survey of the nodes, which names the cluster's key only if it has no other.
func (s *stateClients) useKeys(node *lab.Node, verb string) bool {
	var keys []levels.KeyView
	r := s.exec(node, objectKey, "cssc", "keys", verb, "--json")
	isDone := r.decode(&keys) && len(keys) == 1
	if isDone {
		r.value = keys[0].Key
	}
	switch {
	case verb == "rotate":
		return s.recordWrite(r, isDone)
	case isDone:
		return s.record(r, verbRead)
	default:
		return s.record(r, "")
	}
}

// runClient runs random commands on a node until ctx ends. The pause limits the load, and the number of failures during a fault.
func (s *stateClients) runClient(ctx context.Context, node *lab.Node, random *rand.Rand) {
	commands := []func(*lab.Node) bool{
		s.applyWithBase, s.applyWithoutBase, s.showConfig, s.showConfig, s.readLock, s.readLock,
		func(node *lab.Node) bool { return s.changeLock(node, s.Members()[1+random.IntN(2)], "lock") },
		func(node *lab.Node) bool { return s.changeLock(node, s.Members()[1+random.IntN(2)], "unlock") },
		func(node *lab.Node) bool { return s.useKeys(node, "rotate") },
		func(node *lab.Node) bool { return s.useKeys(node, "list") },
	}
	for ctx.Err() == nil {
		if _, err := node.View(ctx); err == nil {
			commands[random.IntN(len(commands))](node)
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Duration(random.IntN(500)) * time.Millisecond):
		}
	}
}
