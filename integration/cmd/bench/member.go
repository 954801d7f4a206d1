package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm"
	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/serfcmmtest"
)

// The nodes that simulated members know by gossip. What a member costs grows with their number, and the messages of all
// members with its square: 300 members that know all keep two processors busy for minutes.
const (
	knowAll    = "all"
	knowVoters = "voters"
)

// runMembers is "bench members FOLDER COUNT KNOWN". It runs this number of members of the cluster whose configuration is
// in the directory, each with its own gossip, election, sockets, keys and node table. KNOWN is knowAll or knowVoters. It
// prints lines with the monotonic clock: "all" and a name when all members agree on a master; "gossip" when each of them
// sees all nodes that it may know; "count" with the number of sent and received election messages, every second; and
// "news", "role" and "seen" when a member receives the progress of the master's init, another role, or another node's
// state. runCommands reads its input.
func runMembers(ctx context.Context, args []string) error {
	count, err := strconv.Atoi(args[1])
	if err != nil {
		return err
	}
	loaded, err := config.Load(args[0])
	if err != nil {
		return err
	}
	var peers, voters []serfcmm.Peer
	for _, node := range loaded.Nodes {
		peer := serfcmm.Peer{Name: node.Name, Address: node.Address}
		peers = append(peers, peer)
		if node.Vote {
			voters = append(voters, peer)
		}
	}
	newNode := serfcmm.New
	if args[2] == knowVoters {
		newNode = func(options serfcmm.Options) (*serfcmm.Node, error) { return serfcmmtest.NewPartial(options, voters) }
	}
	debug.SetGCPercent(membersGCPercent)
	opinions := make(chan memberOpinion, count)
	var nodes []*serfcmm.Node
	var kills []context.CancelFunc
	var all sync.WaitGroup
	watched := make(chan struct{})
	for i := range count {
		running, kill := context.WithCancel(ctx)
		defer kill()
		kills = append(kills, kill)
		name := memberName(i)
		node, err := newNode(serfcmm.Options{
			Self: levels.NodeID(name), Peers: peers, Origin: serfcmm.OriginOf(name),
			KeyringFile: filepath.Join(args[0], "keyring"), Log: slog.New(slog.DiscardHandler),
		})
		if err != nil {
			return err
		}
		rules := loaded.Election()
		rules.Self = election.NodeID(name)
		machine := election.New(election.Options{
			Config: rules, State: &election.State{}, Readiness: election.Readiness{Up: true}, Now: instant(),
			FirstRound: election.Round(now()), FirstSerial: uint64(time.Now().UnixNano()),
		})
		node.PublishState(levels.GossipState{State: levels.StateUp, Role: levels.RoleSpare, ConfigHash: loaded.Hash})
		nodes = append(nodes, node)
		all.Go(func() { _ = node.Run(running) })
		all.Go(func() { follow(running, i, node, machine, opinions) })
		all.Go(func() { watch(running, name, node, watched) })
	}
	go runCommands(ctx, nodes, kills, watched)
	all.Go(func() { countMembers(ctx, nodes) })
	tally(ctx, count, opinions)
	all.Wait()

	return nil
}

// countMembers prints the traffic of all members, and the time at which gossip is complete.
func countMembers(ctx context.Context, nodes []*serfcmm.Node) {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	complete := 0 // the first members, up to this number, see all nodes
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		var total serfcmm.Stats
		for _, node := range nodes {
			one := node.Stats()
			total.Sent, total.Received = total.Sent+one.Sent, total.Received+one.Received
			total.Dropped, total.Unsent = total.Dropped+one.Dropped, total.Unsent+one.Unsent
			total.GossipLost += one.GossipLost
		}
		fmt.Println("count", now().Nanoseconds(), total.Sent, total.Received, total.Dropped+total.Unsent, total.GossipLost)
		before := complete
		for complete < len(nodes) && seesAll(nodes[complete]) {
			complete++
		}
		if complete == len(nodes) && before < complete {
			fmt.Println("gossip", now().Nanoseconds())
		}
	}
}

func seesAll(node *serfcmm.Node) bool {
	return !slices.ContainsFunc(node.GossipStates(), func(state levels.GossipState) bool { return !state.Alive })
}

func instant() election.Instant { return election.Instant(now()) }

// stepAndSave applies the event, and lets each save that follows succeed at once. The result has the actions of all these steps.
func stepAndSave(machine *election.Machine, event election.Event) election.Result {
	all := machine.Step(instant(), event)
	for next := all; next.Persist != nil; {
		all.Persist = next.Persist
		next = machine.Step(instant(), election.Persisted{})
		all.Actions = append(all.Actions, next.Actions...)
		all.Wake = next.Wake
	}

	return all
}

// memberOpinion is the master that a member knows, or empty.
type memberOpinion struct {
	member int
	master election.NodeID
}

// follow runs one member's election machine with the network and the clock.
func follow(ctx context.Context, number int, node *serfcmm.Node, machine *election.Machine, opinions chan<- memberOpinion) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	master := election.NodeID("")
	for {
		var event election.Event
		select {
		case <-ctx.Done():
			return
		case message := <-node.Received():
			event = election.Received{Message: message}
		case <-timer.C:
			event = election.Ticked{}
		}
		result := stepAndSave(machine, event)
		for _, action := range result.Actions {
			switch action := action.(type) {
			case election.Send:
				node.Send(action.Message)
			case election.MasterProgressed:
				progress := action.Progress
				fmt.Println("news", now().Nanoseconds(), memberName(number), action.Term, progress.Reached, progress.Started, progress.Complete)
			case election.RoleDecided:
				if action.Master != master {
					fmt.Println("role", now().Nanoseconds(), memberName(number), action.Master, masterKnown)
					master = action.Master
					opinions <- memberOpinion{number, master}
				}
			}
		}
		if result.Wake != 0 {
			timer.Reset(max(0, result.Wake.Sub(instant())))
		}
	}
}

// tally prints the times at which all members name the same master.
func tally(ctx context.Context, count int, opinions <-chan memberOpinion) {
	of, votes := make([]election.NodeID, count), map[election.NodeID]int{"": count}
	progress := time.NewTicker(10 * time.Second)
	defer progress.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-progress.C:
			fmt.Fprintln(os.Stderr, "members by whom they hold for the master:", votes)
		case one := <-opinions:
			votes[of[one.member]]--
			of[one.member] = one.master
			votes[one.master]++
			if one.master != "" && votes[one.master] == count {
				fmt.Println("all", now().Nanoseconds(), one.master)
			}
		}
	}
}
