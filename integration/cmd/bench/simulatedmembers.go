package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// simulatedMembers is the process of the simulated members.
type simulatedMembers struct {
	began time.Duration
	pid   int
	stop  func()
	// orders is the input of runCommands.
	orders io.Writer

	// mutex guards the output of the process, which the fields below hold.
	mutex      sync.Mutex
	agreements []masterAgreement
	gossip     time.Duration // 0 until gossip is complete
	counts     []trafficCount
	// news has the progress of the master's init as one member has received it; sights has what a member has
	// seen of another node or received from the master.
	news   []progressSeen
	states []stateSeen
	ended  bool
	last   string
}

// masterAgreement is a time at which all members named the same master.
type masterAgreement struct {
	at     time.Duration
	master string
}

// trafficCount is the traffic of all members up to a time.
type trafficCount struct {
	at                               time.Duration
	sent, received, lost, gossipLost uint64
}

// progressSeen is a level of the master's init that a member has received.
type progressSeen struct {
	at                time.Duration
	member            string
	term              uint64
	reached           int
	started, complete bool
}

// stateSeen is a state of a node that a member has seen, and when.
type stateSeen struct {
	at                 time.Duration
	member, node, word string
}

func (f *cluster) startMembers(ctx context.Context, count int, known string) (*simulatedMembers, error) {
	f.HostAddress(f.t)
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	folder, err := os.MkdirTemp("", "members")
	if err != nil {
		return nil, err
	}
	node, local := f.Nodes()[0], "[local]\nnode = \""+memberName(0)+"\"\n"
	err = errors.Join(os.Mkdir(filepath.Join(folder, "conf.d"), 0o700),
		os.WriteFile(filepath.Join(folder, "conf.d", "local.toml"), []byte(local), 0o600))
	if err != nil {
		return nil, err
	}
	for _, file := range []string{"cssc.toml", "keyring"} {
		if err = os.WriteFile(filepath.Join(folder, file), []byte(node.ReadFile(f.t, "/etc/cssc/"+file)), 0o600); err != nil {
			return nil, err
		}
	}
	process := f.Command(ctx, "nice", "-n", strconv.Itoa(membersNice), program, "members", folder, strconv.Itoa(count), known)
	process.Stderr = os.Stderr
	output, err := process.StdoutPipe()
	if err != nil {
		return nil, err
	}
	orders, err := process.StdinPipe()
	if err != nil {
		return nil, err
	}
	c := &simulatedMembers{began: now(), last: "nothing", orders: orders}
	if err = process.Start(); err != nil {
		return nil, err
	}
	c.pid = process.Process.Pid // nsenter and nice execute the program
	go c.listen(output)
	c.stop = func() {
		_ = process.Process.Kill()
		_ = process.Wait()
		_ = os.RemoveAll(folder)
	}

	return c, nil
}

// listen reads the output of the process until it ends.
func (s *simulatedMembers) listen(from io.Reader) {
	for lines := bufio.NewScanner(from); lines.Scan(); {
		s.parseLine(lines.Text())
	}
	s.mutex.Lock()
	s.ended = true
	s.mutex.Unlock()
}

func (s *simulatedMembers) parseLine(line string) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.last = line
	word, rest, _ := strings.Cut(line, " ")
	switch word {
	case "all":
		var said masterAgreement
		if _, err := fmt.Sscan(rest, &said.at, &said.master); err == nil {
			s.agreements = append(s.agreements, said)
		}
	case "gossip":
		_, _ = fmt.Sscan(rest, &s.gossip)
	case "count":
		var count trafficCount
		if _, err := fmt.Sscan(rest, &count.at, &count.sent, &count.received, &count.lost, &count.gossipLost); err == nil {
			s.counts = append(s.counts, count)
		}
	case "news":
		var one progressSeen
		if _, err := fmt.Sscan(rest, &one.at, &one.member, &one.term, &one.reached, &one.started, &one.complete); err == nil {
			s.news = append(s.news, one)
		}
	case "seen", "role": // a lost role has no node
		var one stateSeen
		if _, err := fmt.Sscan(rest, &one.at, &one.member, &one.node, &one.word); err == nil {
			s.states = append(s.states, one)
		}
	}
}

// await waits until the output of the members meets the condition.
func (s *simulatedMembers) await(ctx context.Context, what string, said func() bool) error {
	limit := now() + gatherLimit
	for {
		s.mutex.Lock()
		is, over, last := said(), s.ended, s.last
		s.mutex.Unlock()
		switch {
		case is:
			return nil
		case over:
			return errors.New("the members' process has ended")
		case now() > limit:
			return fmt.Errorf("%s: not within %v; the members said last: %s", what, gatherLimit, last)
		case ctx.Err() != nil:
			return ctx.Err()
		}
		pause(ctx, pollInterval)
	}
}

// waitAgreement waits until all members, after that time, name one master other than except.
func (s *simulatedMembers) waitAgreement(ctx context.Context, since time.Duration, except string) (one masterAgreement, err error) {
	err = s.await(ctx, "all members name one master", func() bool {
		i := slices.IndexFunc(s.agreements, func(o masterAgreement) bool { return o.at > since && o.master != except })
		if i >= 0 {
			one = s.agreements[i]
		}

		return i >= 0
	})

	return one, err
}

// waitGossip waits until all members have seen all nodes by gossip.
func (s *simulatedMembers) waitGossip(ctx context.Context) error {
	return s.await(ctx, "all members see all nodes", func() bool { return s.gossip != 0 })
}

// counted returns the newest count.
func (s *simulatedMembers) counted() trafficCount {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if len(s.counts) == 0 {
		return trafficCount{}
	}

	return s.counts[len(s.counts)-1]
}

// packetsOf returns the number of UDP packets sent from the network of a process.
func packetsOf(pid int) (uint64, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/snmp", pid))
	if err != nil {
		return 0, err
	}
	var names []string
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if fields[0] != "Udp:" {
			continue
		}
		if names == nil {
			names = fields

			continue
		}
		if i := slices.Index(names, "OutDatagrams"); i >= 0 && i < len(fields) {
			return strconv.ParseUint(fields[i], 10, 64)
		}
	}

	return 0, fmt.Errorf("/proc/%d/net/snmp does not count UDP", pid)
}

// processorOf returns the CPU time of one process of the host.
func processorOf(pid int) (time.Duration, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(text), ") ")
	fields := strings.Fields(rest)
	if len(fields) < 13 {
		return 0, fmt.Errorf("/proc/%d/stat has %d fields", pid, len(fields))
	}
	var ticks int64
	for _, field := range fields[11:13] {
		number, err := strconv.ParseInt(field, 10, 64)
		if err != nil {
			return 0, err
		}
		ticks += number
	}

	return time.Duration(ticks) * (time.Second / 100), nil // this unit of the kernel's interface is fixed
}
