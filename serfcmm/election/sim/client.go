package sim

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Write is one change of the register. It gets the newest committed value, and returns the data to propose for it, or "" when it is done.
type Write func(current election.Value) (proposal string)

// Call is the time during which a client has run its Write.
type Call struct {
	// End is 0 if the client gave up or its agent ended. Its write may then take effect at any time.
	Begin, End time.Duration
}

// client runs one Write on a node, as a command of the agent does.
type client struct {
	Call

	node     *node
	write    Write
	deadline int64
	// isCommand lets its node become the caretaker. isOver reports that it has finished or given up.
	isCommand, isOver bool
	// attempt numbers its exchanges. The current one goes to server, and has the answer value unless it has failed.
	attempt   uint32
	server    *node
	proposal  election.Proposed
	value     election.Value
	hasFailed bool
}

// exchange is a request that a writer has received: a read, after a proposal if that has data.
type exchange struct {
	client   int
	attempt  uint32
	proposal election.Proposed
}

// appendMark returns the default Write, which adds its number to the value once.
func appendMark(index int) Write {
	mark := " " + strconv.Itoa(index) + ";"

	return func(current election.Value) string {
		if strings.Contains(current.Data, mark) {
			return ""
		}

		return current.Data + mark
	}
}

// addClient starts a client, and returns its index or -1.
func (w *simulation) addClient(n *node, timeout time.Duration, isCommand bool) int {
	if n.machine == nil || n.isRelease2 {
		return -1
	}
	index := len(w.clients)
	newWrite := w.newWrite
	if newWrite == nil {
		newWrite = appendMark
	}
	w.clients = append(w.clients, client{
		Begin: time.Duration(w.t), node: n, write: newWrite(index), deadline: w.t + int64(timeout), isCommand: isCommand,
	})
	w.printf("client %d begins on %s", index, n.id)
	w.scheduleClient(index, eventClient, 1)
	if isCommand {
		w.addCommands(n, 1)
	}

	return index
}

func (w *simulation) addCommands(n *node, count int) {
	n.commands += count
	w.applyEvents(n, election.CaretakerNeeded{Needed: n.commands > 0})
}

func (w *simulation) scheduleClient(index int, what eventKind, delay time.Duration) {
	w.push(timedEvent{at: w.t + int64(delay), what: what, arg: int32(index), gen: w.clients[index].attempt})
}

func (w *simulation) handleClient(m timedEvent) {
	index := int(m.arg)
	switch c := &w.clients[index]; {
	case m.gen != c.attempt:
	case m.what == eventExchange: // also after the client has ended
		if n := c.server; n.machine != nil && !n.paused && !n.isRelease2 {
			n.waiting = append(n.waiting, exchange{index, c.attempt, c.proposal})
			if c.proposal.Data == "" {
				w.applyEvents(n, election.Ticked{})
			} else {
				w.applyEvents(n, c.proposal)
			}
		}
	case c.isOver:
	case m.what == eventClient:
		w.beginExchange(index, election.Proposed{})
	case c.hasFailed:
		c.attempt++
		w.scheduleClient(index, eventClient, w.plan.Lease/4)
	default:
		w.continueWrite(index)
	}
}

func (w *simulation) continueWrite(index int) {
	c := &w.clients[index]
	if data := c.write(c.value); data != "" {
		w.beginExchange(index, election.Proposed{Base: c.value.Stamp, Data: data})

		return
	}
	c.End = time.Duration(w.t)
	w.printf("client %d is done with the value %v", index, c.value.Stamp)
	w.endClient(c)
}

// beginExchange sends a request to the master, or to the client's own node if that knows none.
func (w *simulation) beginExchange(index int, proposal election.Proposed) {
	c := &w.clients[index]
	if w.t >= c.deadline {
		w.endClient(c)

		return
	}
	c.attempt++
	c.server = c.node
	c.proposal = proposal
	if master := w.index(c.node.master); master >= 0 {
		c.server = &w.nodes[master]
	}
	if took, arrives := w.transfer(c.node, c.server); arrives {
		w.scheduleClient(index, eventExchange, took)
	}
	w.scheduleClient(index, eventClient, w.plan.Lease)
}

// serve answers the exchanges that the register allows after the last step, and repeats a proposal that has had to wait.
func (w *simulation) serve(n *node) {
	if n.machine == nil || n.paused {
		return
	}
	value, err := n.machine.Read()
	if errors.Is(err, election.ErrPending) {
		return
	}
	if err == nil {
		w.checkRead(n, value)
	} else if _, isOld := errors.AsType[*election.OldNodesError](err); isOld {
		w.rare.met(RareOldNodes)
	}
	n.waiting = slices.DeleteFunc(n.waiting, func(e exchange) bool {
		c := &w.clients[e.client]
		switch {
		case e.attempt != c.attempt || c.isOver:
		case err == nil && e.proposal.Data != "" && value.IsSameWrite(e.proposal.Base):
			if n.writing == nil && n.proposedAt != w.t {
				n.todo = append(n.todo, e.proposal)
				n.proposedAt = w.t
			}

			return false
		default:
			if took, arrives := w.transfer(n, c.node); arrives {
				c.value = value
				c.hasFailed = err != nil
				w.scheduleClient(e.client, eventAnswer, took)
			}
		}

		return true
	})
}

func (w *simulation) endClient(c *client) {
	c.isOver = true
	if c.isCommand {
		w.addCommands(c.node, -1)
	}
}

// dropClients ends the clients and exchanges of an agent that ends.
func (w *simulation) dropClients(n *node) {
	n.waiting = n.waiting[:0]
	n.commands = 0
	for i := range w.clients {
		if c := &w.clients[i]; c.node == n {
			c.isOver = true
		}
	}
}

// endClients lets all clients give up, so that no caretaker delays the master.
func (w *simulation) endClients() {
	for i := range w.clients {
		if c := &w.clients[i]; !c.isOver {
			w.endClient(c)
		}
	}
}

func (w *simulation) calls() []Call {
	calls := make([]Call, len(w.clients))
	for i := range w.clients {
		calls[i] = w.clients[i].Call
	}

	return calls
}
