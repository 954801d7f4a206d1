package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/internal/witness"
	"github.com/cssc-ha/cssc/internal/witness/link"
	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

const (
	loadClusters = 100
	// loadStateSize is that of a cluster state with some history.
	loadStateSize = 16 << 10
)

// loadNode has the real election, gate and link of a node, and no agent around them.
type loadNode struct {
	machine *election.Machine
	gate    witness.Gate
	link    *link.Link
	other   *loadNode
	wake    election.Instant
	// inbox has the messages of the other node.
	inbox []election.Message
}

func (n *loadNode) step(event election.Event) {
	result := stepAndSave(n.machine, event)
	n.wake = result.Wake
	for _, action := range result.Actions {
		switch action := action.(type) {
		case election.Send:
			if action.Message.To == n.gate.Name {
				n.link.Send(n.gate.Outgoing(action.Message))
			} else {
				n.other.inbox = append(n.other.inbox, action.Message)
			}
		case election.FetchValue:
			defer n.step(election.ValueFetched{Cluster: n.other.machine.State().Cluster, Value: n.other.machine.Value()})
		default:
		}
	}
}

func (n *loadNode) receive(frame *witness.Frame) {
	if frame.Kind != witness.KindMessage {
		return
	}
	if message, isAdmitted := n.gate.Incoming(frame, new(n.machine.State())); isAdmitted {
		n.step(election.Received{Message: message})
	}
	if own := n.machine.State(); n.gate.MustOffer(election.Instant(now()), &frame.Message, &own) {
		n.link.Send(n.gate.Seal(&own, election.Pause{}, 0))
	}
}

// isComplete reports whether the node is master of three voters, and the witness has lately answered with its value.
func (n *loadNode) isComplete() bool {
	view := n.machine.View()

	return view.Role == election.RoleMaster && len(view.Record.Voters) == 3 && view.Stamp.Serial > 0 && view.Peers[1].Stamp == view.Stamp &&
		election.Instant(now()).Sub(view.Peers[1].LastMessageAt) < pairLease/2
}

// runLoadPair steps both nodes of a cluster until ctx ends. It keeps its share of the count of complete clusters.
func runLoadPair(ctx context.Context, first, second *loadNode, complete *atomic.Int64) {
	timer, counted := time.NewTimer(rand.N(pairLease)), int64(0)
	<-timer.C // the renewals of different clusters have different phases
	for ctx.Err() == nil {
		timer.Reset(min(first.wake.Sub(election.Instant(now())), second.wake.Sub(election.Instant(now())), pairLease))
		select {
		case event := <-first.link.Events():
			first.receive(&event.Frame)
		case event := <-second.link.Events():
			second.receive(&event.Frame)
		case <-timer.C:
			first.step(election.Ticked{})
			second.step(election.Ticked{})
		case <-ctx.Done():
		}
		for n := first; len(first.inbox)+len(second.inbox) > 0; n = n.other {
			for ; len(n.inbox) > 0; n.inbox = n.inbox[1:] {
				n.step(election.Received{Message: n.inbox[0]})
			}
		}
		if first.machine.Lease().Term != 0 && first.machine.Value().Serial == 0 {
			first.step(election.Proposed{Data: strings.Repeat("x", loadStateSize)})
		}
		share := int64(0)
		if first.isComplete() {
			share = 1
		}
		complete.Add(share - counted)
		counted = share
	}
}

// newLoadPair returns the nodes of a cluster, of which only the first can be master, and the token for their witness.
func newLoadPair(dir, address string) (nodes [2]*loadNode, token string) {
	id, ring := witness.NewID(), keyring.Ring{keyring.NewKey()}
	table := []election.Node{{ID: "n1", Vote: true, Eligible: true}, {ID: "n2", Vote: true, Eligible: true}, {ID: "w", Vote: true}}
	for i := range nodes {
		config := election.Config{Self: table[i].ID, Nodes: table, Lease: pairLease, DriftPermille: 10}.DefaultTimes()
		n := &loadNode{link: link.New(filepath.Join(dir, id+string(config.Self)), slog.Default())}
		n.link.SetKeyring(ring)
		n.link.Configure(witness.Target{ID: id, Address: address, Hello: witness.Hello{Node: config.Self, Witness: "w", Lease: pairLease}})
		n.gate = witness.Gate{Name: "w", Config: config, Keys: n.link.Keys()}
		n.machine = election.New(election.Options{
			Config: config, Now: election.Instant(now()), Readiness: election.Readiness{Qualified: i == 0, Up: true},
			NewVoter: election.VoterID(rand.Uint64() | 1), NewCluster: election.ClusterID(rand.Uint64() | 1),
		})
		nodes[i] = n
	}
	nodes[0].other, nodes[1].other = nodes[1], nodes[0]

	return nodes, witness.Token{Credential: nodes[0].gate.Keys.Secrets[0].Credential(), ID: id}.Text()
}

// measureWitnessLoad lets the installed program vote for many pairs over the loopback interface.
func measureWitnessLoad(ctx context.Context, window time.Duration) (memory, percent float64, _ error) {
	tree, treeErr := lab.InstallTree()
	dir, dirErr := os.MkdirTemp("", "bench-witness")
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err := errors.Join(treeErr, dirErr, err); err != nil {
		return 0, 0, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	program, state, address := filepath.Join(tree, "usr/bin/cssc-witness"), filepath.Join(dir, "state"), listener.Addr().String()
	server := exec.CommandContext(ctx, program, "serve", "--state", state, "--listen", address)
	if err := errors.Join(listener.Close(), server.Start()); err != nil {
		return 0, 0, err
	}
	running.Go(func() { _ = server.Wait() })
	var complete atomic.Int64
	for range loadClusters {
		nodes, token := newLoadPair(dir, address)
		if output, err := exec.CommandContext(ctx, program, "add", "--state", state, "--token", token).CombinedOutput(); err != nil {
			return 0, 0, fmt.Errorf("add a cluster: %w: %s", err, output)
		}
		for _, n := range nodes {
			running.Go(func() { _ = n.link.Run(ctx) })
		}
		running.Go(func() { runLoadPair(ctx, nodes[0], nodes[1], &complete) })
	}
	check := func() error {
		if count := complete.Load(); count != loadClusters {
			return fmt.Errorf("the witness votes in %d of %d clusters", count, loadClusters)
		}

		return nil
	}
	if err := lab.Await(ctx, readyTimeout, check); err != nil {
		return 0, 0, err
	}
	memory, percent, err = watchProcess(ctx, server.Process.Pid, max(window, time.Minute)) // each cluster saves once a minute

	return memory, percent, errors.Join(err, check())
}

// watchProcess returns the resident memory of a process in MB after the window, and its share of a core during it.
func watchProcess(ctx context.Context, pid int, window time.Duration) (memory, percent float64, _ error) {
	before, firstErr := processTime(pid)
	pause(ctx, window)
	after, secondErr := processTime(pid)
	memory, err := residentMB(uint32(pid))

	return memory, 100 * (after - before).Seconds() / window.Seconds(), errors.Join(firstErr, secondErr, err)
}

// processTime returns the CPU time of all threads.
func processTime(pid int) (sum time.Duration, _ error) {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	for _, path := range threads {
		var used time.Duration
		text, readErr := os.ReadFile(path)
		_, scanErr := fmt.Sscan(string(text), &used)
		sum, err = sum+used, errors.Join(err, readErr, scanErr)
	}
	if len(threads) == 0 {
		err = fmt.Errorf("process %d has no schedstat", pid)
	}

	return sum, err
}
