package election_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// cluster simulates several nodes with their agents. A message takes a millisecond unless a command changes
// that.
type cluster struct {
	t      *testing.T
	now    time.Duration // true time
	base   election.Config
	seldom bool // renewals come less often while they are answered
	nodes  map[election.NodeID]*member
	order  []election.NodeID
	delay  time.Duration
	air    []sentMessage
	kept   []sentMessage // held back by a command
	keep   []filter
	cuts   map[[2]election.NodeID]bool
	serial int
	sent   string // message of the current step, to sentTo
	sentTo []string
	out    strings.Builder
	loud   bool
	quiet  bool
	// holders are the elected masters by term.
	holders map[election.Term]election.NodeID
	leaps   election.Term
	voters  election.VoterID // the last assigned identity
	// saveTime is that of new nodes. With 0 each save ends before any other event.
	saveTime time.Duration
}

// member is a node: machine, disk, saved lease and services.
type member struct {
	id      election.NodeID
	config  election.Config
	machine *election.Machine // nil while the agent is down
	disk    *election.State
	record  election.Lease
	vice    election.NodeID
	serving bool
	acted   bool
	left    bool
	rate    int // error of the clock's rate in thousandths
	offset  time.Duration
	boots   int
	// knewMaster reports that the last agent knew a master when it ended.
	knewMaster bool
	// dateWrong reports that the time of day, from which serials begin, is older than in the last process.
	dateWrong bool
	wake      election.Instant
	paused    bool
	inbox     []election.Message
	failing   int // number of writes that will fail
	stand     election.Readiness
	manual    bool // services stop only by a command
	restAt    time.Duration
	said      map[string]bool // rejections and pre-votes that were printed
	// writing is the state of the save that ends at savedAt.
	writing           *election.State
	saveTime, savedAt time.Duration
	// fetchFrom is the node whose value arrives at fetchAt. isRelease2 strips the fields of the register.
	fetchFrom                  election.NodeID
	fetchAt                    time.Duration
	isRelease2, losesTransfers bool
}

// sentMessage is a message in flight.
type sentMessage struct {
	at      time.Duration
	serial  int
	message election.Message
}

// filter selects messages by kind, sender and receiver. An empty field matches all.
type filter struct {
	kind     string
	from, to election.NodeID
}

func (f filter) fits(m election.Message) bool {
	return (f.kind == "" || f.kind == m.Kind.String()) && (f.from == "" || f.from == m.From) && (f.to == "" || f.to == m.To)
}

// reading returns the node's lease clock, which starts at another value in each boot.
func (n *member) reading(now time.Duration) election.Instant {
	return election.Instant((now-n.offset)*time.Duration(1000+n.rate)/1000 + time.Duration(n.boots)*time.Second)
}

// when returns the true time at which the node's clock shows the given value.
func (n *member) when(at election.Instant) time.Duration {
	local := time.Duration(at) - time.Duration(n.boots)*time.Second
	scale := time.Duration(1000 + n.rate)

	return n.offset + (local/scale)*1000 + (local%scale*1000+scale-1)/scale
}

func (c *cluster) say(format string, args ...any) {
	if !c.quiet {
		fmt.Fprintf(&c.out, format+"\n", args...)
	}
}

// logNode prints a line for a node.
func (c *cluster) logNode(n *member, format string, args ...any) {
	c.say("  %7s %s: %s", fmt.Sprintf("%.3f", c.now.Seconds()), n.id, fmt.Sprintf(format, args...))
}

// start starts a node's agent with its saved state.
func (c *cluster) start(n *member, boot bool) {
	if boot {
		n.boots++
		n.offset, n.record, n.serving, n.acted = c.now, election.Lease{}, false, false
	}
	now := n.reading(c.now)
	options := election.Options{
		Config: n.config, Lease: n.record, DemoteStarted: n.acted, Vice: n.vice, Serving: n.serving, Readiness: n.stand, Left: n.left, Now: now,
		FirstRound: election.Round(now), FirstSerial: uint64(c.now) + 1, NewVoter: c.newVoter(), NewCluster: election.ClusterID(c.voters),
	}
	options.KnewMaster = !boot && n.knewMaster
	if n.disk != nil {
		state := *n.disk
		options.State = &state
	}
	n.writing, n.fetchFrom = nil, ""
	if n.dateWrong {
		options.FirstSerial = 1
	}
	n.machine, n.paused, n.inbox = election.New(options), false, nil
	c.step(n, election.Ticked{})
}

// leap returns a new number for each statement of an operator.
func (c *cluster) leap() election.Term {
	c.leaps += 100

	return c.leaps
}

func (c *cluster) newVoter() election.VoterID {
	c.voters++

	return c.voters
}

// step applies an event, performs the actions and checks the invariants.
func (c *cluster) step(n *member, event election.Event) {
	c.t.Helper()
	result := n.machine.Step(n.reading(c.now), event)
	n.wake = result.Wake
	if err := n.machine.Check(); err != nil {
		c.t.Fatalf("%s: %v\n%s%s", n.id, err, c.out.String(), n.machine.Describe())
	}
	if result.Err != nil {
		c.logNode(n, "error: %v", result.Err)
	}
	c.record(n)
	if result.Persist != nil {
		n.writing, n.savedAt = result.Persist, c.now+n.saveTime
	}
	for _, action := range result.Actions {
		c.perform(n, action)
	}
	c.flush(n)
	c.check()
	if result.Persist != nil && n.saveTime == 0 {
		c.endSave(n)
	}
}

// flush prints the sent messages. The same message to several nodes is one line.
func (c *cluster) flush(n *member) {
	if len(c.sentTo) > 0 {
		c.logNode(n, "→ %s: %s", strings.Join(c.sentTo, " "), c.sent)
	}
	c.sentTo, c.sent = nil, ""
}

// record saves the lease for the guard and the next agent of this boot.
func (c *cluster) record(n *member) {
	lease := n.machine.Lease()
	if lease.Term != 0 && lease.Term != n.record.Term {
		if holder, held := c.holders[lease.Term]; held && holder != n.id {
			c.t.Fatalf("I2: term %d of %s is held by %s too\n%s", lease.Term, holder, n.id, c.out.String())
		}
		if newest := slices.Max(append(slices.Collect(maps.Keys(c.holders)), 0)); lease.Term < newest {
			c.t.Fatalf("I2: %s is elected in term %d after term %d\n%s", n.id, lease.Term, newest, c.out.String())
		}
		c.holders[lease.Term] = n.id
		n.serving, n.acted = true, false
	}
	n.record, n.vice = lease, n.machine.View().Vice
}

func (c *cluster) perform(n *member, action election.Action) {
	if send, message := action.(election.Send); message {
		c.send(n, send.Message)

		return
	}
	c.flush(n)
	switch action := action.(type) {
	case election.Send:
	case election.RoleDecided:
		c.logNode(n, "%s", roleText(action))
		if action.Lost && !n.manual && n.serving && n.restAt == 0 {
			n.restAt = c.now + 100*time.Millisecond
		}
	case election.KillMembers:
		c.logNode(n, "kill members of term %d: %s", action.Term, action.Reason)
	case election.MasterProgressed:
		if p := action.Progress; p != (election.Progress{}) {
			c.logNode(n, "progress of %s@%d: started=%t reached=%d complete=%t ready=%t", action.Master, action.Term, p.Started, p.Reached, p.Complete, p.Ready)
		}
	case election.RestartGranted:
		if action.Until == 0 {
			c.logNode(n, "restart not granted")
		} else {
			c.logNode(n, "restart granted for %v", untilText(action.Until, n.reading(c.now)))
		}
	case election.Log:
		c.logNode(n, "note %v: %s", action.Topic, action.Text)
	case election.FetchValue:
		n.fetchFrom, n.fetchAt = action.From, c.now+2*c.delay
	case election.ValueCommitted:
		c.logNode(n, "committed %v %q", action.Value.Stamp, action.Value.Data)
	}
}

func (c *cluster) send(n *member, m election.Message) {
	c.saved(n, m)
	if n.isRelease2 || c.nodes[m.To] != nil && c.nodes[m.To].isRelease2 {
		m.Features, m.Stamp, m.Committed, m.Caretaker = 0, election.Stamp{}, false, false
	}
	if c.loud || worthTelling(m) && !n.repeats(m) {
		if text := messageText(m); text != c.sent {
			c.flush(n)
			c.sent = text
		}
		c.sentTo = append(c.sentTo, string(m.To))
	}
	c.serial++
	p := sentMessage{at: c.now + c.delay, serial: c.serial, message: m}
	switch {
	case c.cuts[[2]election.NodeID{m.From, m.To}]:
	case slices.ContainsFunc(c.keep, func(f filter) bool { return f.fits(m) }):
		c.kept = append(c.kept, p)
	default:
		c.air = append(c.air, p)
	}
}

// saved checks I8: what a message depends on is on disk.
func (c *cluster) saved(n *member, m election.Message) {
	d := n.disk
	bad := false
	switch {
	case m.Kind == election.KindVote:
		bad = d == nil || d.Term != m.Term || d.Vote.Node != n.id
	case m.Kind == election.KindVoteReply && m.Refusal == election.RefusalNone:
		bad = d == nil || d.Term != m.Term || d.Vote.Node != m.To || d.Promised.Node != m.To || d.PromisedTerm < m.Term
	case m.Kind == election.KindPromise && m.Refusal == election.RefusalNone && n.votes():
		bad = d == nil || d.Promised.Node != m.To || d.PromisedTerm < m.Term ||
			d.PromiseLength < c.nodes[m.To].config.Lease
	}
	if bad {
		c.t.Fatalf("I8: %s tells %s %s, on disk is %s\n%s", n.id, m.To, messageText(m), stateText(d, nil), c.out.String())
	}
}

// repeats reports whether the node has already sent the same rejection.
func (n *member) repeats(m election.Message) bool {
	if m.Kind != election.KindPromise && m.Kind != election.KindPreVoteReply && m.Kind != election.KindPreVote {
		return false
	}
	if n.said == nil {
		n.said = map[string]bool{}
	}
	word := fmt.Sprint(m.Kind, m.To, m.Term, m.Refusal)
	before := n.said[word]
	n.said[word] = true

	return before && (m.Kind == election.KindPreVote || m.Refusal != election.RefusalNone)
}

func (n *member) votes() bool {
	return slices.ContainsFunc(n.config.Nodes, func(node election.Node) bool { return node.ID == n.id && node.Vote })
}

// acts reports whether the node is master, by its agent or by the saved lease.
func (c *cluster) acts(n *member) bool {
	now := n.reading(c.now)
	if n.machine != nil {
		return n.machine.MayAct(now)
	}

	return n.record.Term != 0 && now < n.record.Until
}

// check checks I1.
func (c *cluster) check() {
	var acting []election.NodeID
	for _, id := range c.order {
		if c.acts(c.nodes[id]) {
			acting = append(acting, id)
		}
	}
	if len(acting) > 1 {
		c.t.Fatalf("I1: %v are masters at once\n%s", acting, c.out.String())
	}
}

// run advances the time to the end, or until done returns true.
func (c *cluster) run(end time.Duration, done func() bool) {
	c.t.Helper()
	for range 200_000 {
		if done != nil && done() {
			return
		}
		at, next := c.next()
		if next == nil || at > end {
			c.now = end

			return
		}
		c.now = max(c.now, at)
		next()
	}
	c.t.Fatalf("no end of events\n%s", c.out.String())
}

// next returns the next event and its time, or nil.
func (c *cluster) next() (time.Duration, func()) {
	best, what := time.Duration(0), (func())(nil)
	consider := func(at time.Duration, do func()) {
		at = max(at, c.now)
		if what == nil || at < best {
			best, what = at, do
		}
	}
	if len(c.air) > 0 {
		p := slices.MinFunc(c.air, func(a, b sentMessage) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.serial, b.serial)) })
		consider(p.at, func() {
			c.air = slices.DeleteFunc(c.air, func(q sentMessage) bool { return q.serial == p.serial })
			c.deliver(p.message)
		})
	}
	for _, id := range c.order {
		n := c.nodes[id]
		if n.machine == nil || n.paused {
			continue
		}
		if n.wake != 0 && n.wake != election.Forever {
			consider(max(n.when(n.wake), c.now+1), func() { c.step(n, election.Ticked{}) })
		}
		if n.writing != nil {
			consider(n.savedAt, func() { c.endSave(n) })
		}
		if n.fetchFrom != "" {
			consider(n.fetchAt, func() { c.endFetch(n) })
		}
		if n.restAt != 0 {
			consider(n.restAt, func() { c.finishDemote(n) })
		}
	}

	return best, what
}

// deliver delivers a message if the agent of the node runs.
func (c *cluster) deliver(m election.Message) {
	n := c.nodes[m.To]
	switch {
	case n == nil || n.machine == nil:
	case n.paused:
		n.inbox = append(n.inbox, m)
	default:
		c.step(n, election.Received{Message: m})
	}
}

// finishDemote ends the demote of a lost mastership.
func (c *cluster) finishDemote(n *member) {
	n.restAt = 0
	if n.machine.View().Phase == election.PhaseLeading {
		return // the master continues
	}
	n.acted = true
	c.step(n, election.DemoteStarted{})
	n.serving = false
	c.step(n, election.ServingChanged{})
	n.acted = false
}
