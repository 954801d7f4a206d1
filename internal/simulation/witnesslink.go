package simulation

import (
	"bytes"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/witness"
)

const (
	// redialDelay is that of package link. resendDelay is how long TCP waits after a lost segment.
	redialDelay = 500 * time.Millisecond
	resendDelay = 200 * time.Millisecond
)

// witnessLink stands for link.Link.
type witnessLink struct {
	p      *process
	events chan witness.Event
	target witness.Target
	// keys were derived from ring. memory is saved whenever the disk works.
	ring     []string
	keys     *witness.Keys
	memory   witness.Memory
	mayRekey bool
	// attempt numbers the attempts to connect, so that a later one cancels an earlier one.
	attempt    int
	connection *witnessConnection
}

// witnessConnection is a TCP connection after its handshake.
type witnessConnection struct {
	link    *witnessLink
	voter   *witnessVoter
	session witness.Session
	secret  witness.Secret
	heardAt time.Duration
}

func (p *process) newWitnessLink() *witnessLink {
	return &witnessLink{p: p, events: make(chan witness.Event, queueLength), memory: p.state.witness}
}

func (l *witnessLink) Events() <-chan witness.Event { return l.events }

func (l *witnessLink) Configure(target witness.Target) {
	_ = l.p.do(func() error { // a killed agent connects to nothing
		before := l.target
		l.target = target
		if target.ID != before.ID {
			l.ring = nil
			l.keys = nil
			l.redial(0)
		} else if target != before && l.connection != nil {
			l.connection.toWitness(l.hello())
		}

		return nil
	})
}

func (l *witnessLink) AllowRekey(isAllowed bool) {
	l.p.world.locked(func() { l.mayRekey = isAllowed })
}

func (l *witnessLink) Keys() *witness.Keys {
	keys, _ := read(l.p, l.followKeys)

	return keys
}

func (l *witnessLink) Send(frame witness.Frame) {
	_ = l.p.do(func() error { // a killed agent sends nothing
		if l.connection != nil {
			l.connection.toWitness(frame)
		}

		return nil
	})
}

func (l *witnessLink) followKeys() *witness.Keys {
	if n := l.p.peers; n != nil && l.target.ID != "" && len(n.keys) > 0 && !slices.Equal(n.keys, l.ring) {
		l.ring = n.keys
		l.keys = witness.DeriveKeys(n.keys, l.target.Hello.Witness, l.target.ID)
		if l.p.world.plant == plantForgottenKeys {
			l.memory.Secrets = nil
		}
		l.save(l.memory.Follow(l.target.ID, l.keys))
	}

	return l.keys
}

func (l *witnessLink) save(hasChanged bool) {
	if hasChanged && !l.p.has(faultDiskReadOnly) {
		l.p.state.witness = l.memory
	}
}

func (l *witnessLink) hello() witness.Frame {
	hello := l.target.Hello
	if l.p.world.plant != plantNoMark {
		hello.Seen = l.memory.Seen
	}

	return witness.Frame{Kind: witness.KindHello, Hello: &hello}
}

func (l *witnessLink) report(event witness.Event) {
	event.ID = l.target.ID
	select {
	case l.events <- event:
	default:
	}
}

// after runs a function later, unless another attempt has begun or the agent has ended.
func (l *witnessLink) after(delay time.Duration, do func()) {
	attempt := l.attempt
	l.p.after(delay, func() {
		if !l.p.isKilled() && l.attempt == attempt {
			do()
		}
	})
}

// redial ends the connection, and begins the next attempt.
func (l *witnessLink) redial(delay time.Duration) {
	l.attempt++
	l.connection = nil
	if l.target.ID != "" {
		l.after(delay+5*l.p.latency(l.p.world.witness()), l.dial)
	}
}

func (l *witnessLink) fail(contact witness.Contact) {
	l.report(witness.Event{Contact: contact, Cause: "simulated"})
	l.redial(redialDelay)
}

func (l *witnessLink) dial() { l.dialUntil(l.p.world.now() + l.target.Hello.SilenceTimeout()) }

// dialUntil repeats an attempt that gets no answer.
func (l *witnessLink) dialUntil(end time.Duration) {
	to := l.p.world.witness()
	switch {
	case l.followKeys() == nil:
		l.redial(redialDelay)
	case !to.isRunning() || !l.p.isLinked(to) || to.has(faultPortClosed):
		if l.p.world.now() >= end {
			l.report(witness.Event{Contact: witness.ContactUnreachable, Cause: "simulated"})
			end += l.target.Hello.SilenceTimeout()
		}
		l.after(l.target.Hello.DialInterval(), func() { l.dialUntil(end) })
	case to.runningWitness() == nil:
		l.fail(witness.ContactUnreachable)
	case to.runningWitness().voter(l.target.ID) == nil:
		l.fail(witness.ContactUnknown)
	default:
		l.authenticate(to.runningWitness().voter(l.target.ID))
	}
}

func (l *witnessLink) authenticate(v *witnessVoter) {
	at := slices.IndexFunc(l.memory.Secrets, func(secret witness.Secret) bool {
		return bytes.Equal(l.p.world.credentialOf(secret).Nodes, v.files.credential.Nodes)
	})
	if at < 0 {
		l.fail(witness.ContactWrongKey)

		return
	}
	v.host.lastSession++
	c := &witnessConnection{link: l, voter: v, session: v.host.lastSession, secret: l.memory.Secrets[at], heardAt: l.p.world.now()}
	l.connection = c
	v.connections = append(v.connections, c)
	v.receive(c, new(l.hello()))
	c.watch()
	c.expire()
}

// watch pings a silent witness, gives it up, and replaces a key that has left the keyring.
func (c *witnessConnection) watch() {
	l := c.link
	timeout := l.target.Hello.SilenceTimeout()
	silence := l.p.world.now() - c.heardAt
	if silence >= timeout {
		l.fail(witness.ContactUnreachable)

		return
	}
	if keys := l.followKeys(); !keys.Has(c.secret) && l.mayRekey {
		c.toWitness(keys.Rekey())
	}
	if silence >= timeout/2 {
		c.toWitness(witness.Frame{Kind: witness.KindPing})
	}
	l.after(timeout/2-silence%(timeout/2), c.watch)
}

// expire lets the witness close a connection that its node has given up.
func (c *witnessConnection) expire() {
	c.voter.after(2*c.link.target.Hello.SilenceTimeout(), func() {
		if c.isOpen() {
			c.expire()
		} else {
			c.voter.close(c)
		}
	})
}

func (c *witnessConnection) isOpen() bool { return c.link.connection == c && !c.link.p.isKilled() }

// end tells the node that the witness has closed the connection.
func (c *witnessConnection) end() {
	if c.isOpen() {
		c.link.redial(0)
	}
}

// carry lets a segment arrive, however late, unless the node gives the connection up.
func (c *witnessConnection) carry(from, to *machine, arrive func()) {
	w := from.world
	switch {
	case !c.isOpen():
	case from.drops(to) || w.witness().has(faultPortClosed):
		w.after(resendDelay, func() { c.carry(from, to, arrive) })
	default:
		w.after(from.latency(to), arrive)
	}
}

// transfer encodes and decodes a frame.
func transfer(frame *witness.Frame) *witness.Frame {
	data, err := frame.Append(nil)
	if err != nil {
		panic(err)
	}
	decoded, err := witness.Decode(data)
	if err != nil {
		panic(err)
	}

	return &decoded
}

func (c *witnessConnection) toWitness(frame witness.Frame) {
	sent := transfer(&frame)
	c.carry(c.link.p.machine, c.voter.host.machine, func() { c.voter.after(0, func() { c.voter.receive(c, sent) }) })
}

func (c *witnessConnection) toNode(frame witness.Frame) {
	l := c.link
	sent := transfer(&frame)
	c.carry(c.voter.host.machine, l.p.machine, func() {
		if !c.isOpen() {
			return
		}
		c.heardAt = l.p.world.now()
		if sent.Kind == witness.KindStatus {
			l.save(l.memory.Confirm(l.followKeys(), c.secret, sent.Status))
		}
		l.report(witness.Event{Frame: *sent, Contact: witness.ContactOpen})
	})
}
