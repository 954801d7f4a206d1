package serfcmm

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"os"
	"slices"
	"time"

	"github.com/hashicorp/serf/serf"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

const (
	minJoinInterval = 500 * time.Millisecond
	maxJoinInterval = 20 * time.Second
	// joinsPerRound limits the attempts of one round. Each may take streamTimeout if the node is down.
	joinsPerRound = 3
	// fewMissing is the number of missing nodes up to which a successful join does not end the round.
	fewMissing = 8
	// joinSpread, times the number of nodes, is the maximum random delay of a join. Without it, all nodes
	// that start at the same time would exchange their state at the same time.
	joinSpread = 2 * time.Millisecond
	// missingCheckDelay combines many membership changes into one search for missing nodes.
	missingCheckDelay = 100 * time.Millisecond
	// rejoinAttempts is how often a new session joins again. The first delay is firstRejoin plus
	// rejoinSpread for each node; each further one is rejoinFactor times as long.
	rejoinAttempts = 3
	firstRejoin    = time.Second
	rejoinSpread   = 20 * time.Millisecond
	rejoinFactor   = 3

	stateMode    = 0o600
	largestState = 1 << 20
)

// join contacts nodes that gossip does not report as alive, forever and with growing intervals. One
// successful join brings all members of that node's view. The nodes are chosen at random. Otherwise the
// first ones of the table, usually those with roles, would serve all others.
func (n *Node) join(ctx context.Context, s *session) {
	pause := minJoinInterval
	before := 0
	timer := time.NewTimer(n.joinJitter())
	defer timer.Stop()
	var settled <-chan time.Time
	repeat := n.newRepetition()
	defer repeat.timer.Stop()
	for {
		due := false
		select {
		case <-timer.C:
			due = true
		case <-s.membersChanged:
			if settled == nil {
				settled = time.After(missingCheckDelay)
			}

			continue
		case <-settled:
			settled = nil
		case <-repeat.timer.C:
			n.rejoin(s, repeat)

			continue
		case <-ctx.Done():
			return
		}
		missingNodes := n.missingNodes(s)
		n.saveAddresses()
		if len(missingNodes) != before {
			before = len(missingNodes)
			pause = minJoinInterval
			timer.Reset(pause + n.joinJitter())
		}
		if !due {
			continue
		}
		n.joinSome(ctx, s, n.selectJoins(missingNodes))
		timer.Reset(pause + rand.N(pause/2+1) + n.joinJitter())
		pause = min(2*pause, maxJoinInterval)
	}
}

// joinSome joins through the nodes until one join has succeeded. That node's view lacks others which have just started, so while
// only a few are missing, it continues with them.
func (n *Node) joinSome(ctx context.Context, s *session, nodes []levels.NodeID) {
	joined := false
	for _, one := range nodes {
		missing := n.missingNodes(s)
		if ctx.Err() != nil || joined && len(missing) > fewMissing {
			break
		}
		if slices.Contains(missing, one) {
			joined = n.joinVia(s, one) || joined
		}
	}
	if joined {
		s.notifyNews() // the others may not know this node yet
	}
}

// selectJoins selects random nodes for one round. Each one that is down delays the next, so some come first that have recently
// sent an election message: if only a few are missing, the latest ones; of many, the second, so that not all new nodes join
// through the same ones.
func (n *Node) selectJoins(missing []levels.NodeID) []levels.NodeID {
	shuffle(missing)
	seen := make(map[levels.NodeID]time.Time, len(missing))
	for _, id := range missing {
		seen[id] = n.nameOwners.lastSeen(id)
	}
	if len(missing) <= fewMissing {
		slices.SortStableFunc(missing, func(a, b levels.NodeID) int { return seen[b].Compare(seen[a]) })
		if rest := missing[min(joinsPerRound-1, len(missing)):]; len(rest) > 1 {
			i := rand.IntN(len(rest))
			rest[0], rest[i] = rest[i], rest[0]
		}
	} else if i := slices.IndexFunc(missing, func(id levels.NodeID) bool { return time.Since(seen[id]) < ownerTimeout }); i > 1 {
		missing[1], missing[i] = missing[i], missing[1]
	}

	return lists.Head(missing, joinsPerRound)
}

// rejoinTimer schedules the repeated joins of a new session.
type rejoinTimer struct {
	timer *time.Timer
	pause time.Duration
	times int
}

func (n *Node) newRepetition() *rejoinTimer {
	pause := firstRejoin + time.Duration(len(n.table.Load().peers))*rejoinSpread

	return &rejoinTimer{timer: time.NewTimer(pause + n.joinJitter()), pause: pause, times: rejoinAttempts}
}

// rejoin joins through any alive node. Serf orders joins and leaves by a logical clock, which a new session
// must first learn. Otherwise a late leave of the previous session would win over the join of this one.
func (n *Node) rejoin(s *session, repeat *rejoinTimer) {
	members := s.serf.Members()
	shuffle(members)
	for i := range members {
		if name := levels.NodeID(members[i].Name); name != n.options.Self && members[i].Status == serf.StatusAlive {
			n.joinVia(s, name)

			break
		}
	}
	repeat.times--
	if repeat.times > 0 {
		repeat.pause *= rejoinFactor
		repeat.timer.Reset(repeat.pause + n.joinJitter())
	}
}

// joinJitter returns a random delay that grows with the number of nodes.
func (n *Node) joinJitter() time.Duration {
	return rand.N(time.Duration(len(n.table.Load().peers)) * joinSpread)
}

// missingNodes returns the nodes of the table that gossip does not report as alive.
func (n *Node) missingNodes(s *session) []levels.NodeID {
	table := n.table.Load()
	alive := make(map[string]bool, len(table.peers))
	members := s.serf.Members()
	for i := range members {
		alive[members[i].Name] = members[i].Status == serf.StatusAlive
	}

	return lists.FilterMap(table.peers, func(peer Peer) (levels.NodeID, bool) {
		return peer.Name, peer.Name != n.options.Self && !alive[string(peer.Name)] && table.addresses[peer.Name].IsValid()
	})
}

// joinVia exchanges the complete state with one node.
func (n *Node) joinVia(s *session, name levels.NodeID) bool {
	address, known := n.table.Load().addressTexts[name]
	if !known {
		return false
	}
	_, err := s.serf.Join([]string{string(name) + "/" + address}, true)
	if err != nil {
		if _, undecryptable := undecryptableSender(err.Error()); undecryptable {
			n.reportUndecryptable(address)
		}
	}

	return err == nil
}

// reportUndecryptable counts and reports a packet or stream that no key decrypts.
func (n *Node) reportUndecryptable(from string) {
	n.counters.undecryptable.Add(1)
	host := printable(hostOf(from))
	if host == "" { // another message about the same packet names the sender
		return
	}
	n.problems.setTransient(keyTopic(from), fmt.Sprintf(advice.KeysDiffer, n.table.Load().nameAt(host)))
	async.Wake(n.beacons.needed)
}

// saveAddresses stores the addresses of all nodes for a start without a name service.
func (n *Node) saveAddresses() {
	table := n.table.Load()
	if n.options.StateFile == "" || maps.Equal(table.addresses, n.last) {
		return
	}
	text, err := json.MarshalIndent(table.addressTexts, "", "  ")
	if err == nil {
		err = keyring.ReplaceFile(n.options.StateFile, text, stateMode)
	}
	if err != nil {
		n.log.to.Warn("cannot save the addresses of the other nodes", "cause", err)
	}
	n.last = maps.Clone(table.addresses)
}

// loadAddresses reads the file of saveAddresses. It ignores a damaged file.
func (n *Node) loadAddresses() map[levels.NodeID]netip.AddrPort {
	last := map[levels.NodeID]netip.AddrPort{}
	info, err := os.Stat(n.options.StateFile) // fails without a name
	if err != nil || info.Size() > largestState {
		return last
	}
	text, err := os.ReadFile(n.options.StateFile)
	texts := map[levels.NodeID]string{}
	if err != nil || json.Unmarshal(text, &texts) != nil {
		return last
	}
	for name, text := range texts {
		if address, err := netip.ParseAddrPort(text); err == nil {
			last[name] = address
		}
	}

	return last
}

func shuffle[T any](list []T) {
	rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
}
