package simulation

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/internal/witness"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// The machine history.WitnessMachine runs cssc-witness instead of an agent. It has the faults of any other machine.

// witnessFiles are the files of one cluster on that machine.
type witnessFiles struct {
	credential witness.Credential
	// saves are all versions of the vote, the newest last. isCopy reports that it was restored as a file.
	saves  []witnessSave
	isCopy bool
}

type witnessSave struct {
	*witness.Saved

	at time.Duration
}

// witnessProcess is one run of cssc-witness.
type witnessProcess struct {
	*system

	voters      map[string]*witnessVoter
	lastSession witness.Session
}

// witnessVoter is the part of the process for one cluster.
type witnessVoter struct {
	*witness.Voter

	host        *witnessProcess
	id          string
	files       *witnessFiles
	connections []*witnessConnection
	// wakeAt is when the timer fires, or election.Forever.
	wakeAt election.Instant
}

func (m *machine) isWitness() bool { return m.name == history.WitnessMachine }

func (w *world) witness() *machine { return w.machine(history.WitnessMachine) }

// runningWitness returns the process if it runs and is not frozen, and otherwise nil.
func (m *machine) runningWitness() *witnessProcess {
	if !m.isRunning() {
		return nil
	}

	return m.system.witness
}

func (s *system) startWitness() {
	if s.witness != nil {
		return
	}
	s.witness = &witnessProcess{system: s, voters: map[string]*witnessVoter{}}
	s.world.log("%s: cssc-witness starts", s.name)
	for id := range s.state.witnessFiles {
		s.witness.voter(id)
	}
}

// killWitness ends the process. The kernel closes its connections, if the machine has power.
func (s *system) killWitness() {
	p := s.witness
	s.witness = nil
	if p == nil || s.isOver() {
		return
	}
	for _, v := range p.voters {
		v.closeAll()
	}
	s.world.noteContacts()
	s.after(restartDelay, s.startAgent)
}

// voter returns the voter for an ID, or nil without a token.
func (p *witnessProcess) voter(id string) *witnessVoter {
	files := p.state.witnessFiles[id]
	if files == nil || p.voters[id] != nil {
		return p.voters[id]
	}
	p.world.votersMade++
	options := witness.Options{
		IsRestored: files.isCopy, Now: election.Instant(p.leaseNow()), Random: p.world.votersMade << 20,
		FirstSerial: uint64(time.Now().UnixNano()),
	}
	if len(files.saves) > 0 && !files.isCopy {
		options.Saved = files.saves[len(files.saves)-1].Saved
	}
	p.voters[id] = &witnessVoter{Voter: witness.NewVoter(options), host: p, id: id, files: files, wakeAt: election.Forever}

	return p.voters[id]
}

func (v *witnessVoter) now() election.Instant { return election.Instant(v.host.leaseNow()) }

// after runs a function later in this process.
func (v *witnessVoter) after(delay time.Duration, do func()) {
	v.host.after(delay, func() {
		if v.host.witness == v.host {
			do()
		}
	})
}

func (v *witnessVoter) perform(out *witness.Output) {
	for _, delivery := range out.Frames {
		if at := slices.IndexFunc(v.connections, func(c *witnessConnection) bool { return c.session == delivery.To }); at >= 0 {
			v.connections[at].toNode(delivery.Frame)
		}
	}
	for _, note := range out.Notes {
		v.host.world.log("    %s log: %s", v.host.name, note)
	}
	if saved := out.Save; saved != nil {
		v.write(func() {
			v.files.saves = append(v.files.saves, witnessSave{saved, v.host.world.now()})
			v.files.isCopy = false
		}, func(result witness.Disk) { v.perform(v.SaveEnded(v.now(), result)) })
	}
	if wake := out.Wake; wake < v.wakeAt {
		v.wakeAt = wake
		v.after(wake.Sub(v.now()), func() {
			if v.wakeAt == wake {
				v.wakeAt = election.Forever
				v.perform(v.Tick(v.now()))
			}
		})
	}
}

// write changes a file when the disk has synced it.
func (v *witnessVoter) write(change func(), then func(witness.Disk)) {
	v.after(cmp.Or(v.host.faults[fault{kind: faultDiskSlow}], 2*syncTime), func() {
		if v.host.has(faultDiskReadOnly) {
			then(witness.DiskReadOnly)

			return
		}
		change()
		then(witness.DiskWorks)
	})
}

func (v *witnessVoter) receive(c *witnessConnection, frame *witness.Frame) {
	if !slices.Contains(v.connections, c) {
		return
	}
	out, isAccepted := v.Receive(v.now(), c.session, frame)
	v.perform(out)
	switch {
	case !isAccepted:
		v.close(c)
	case frame.Kind == witness.KindRekey:
		v.write(func() { v.host.setCredential(v.id, *frame.Credential) }, func(witness.Disk) {})
	}
}

// setCredential applies to the voters of all groups, and closes the connections that have another key.
func (h *hardware) setCredential(id string, credential witness.Credential) {
	for _, m := range h.views {
		if m.state.witnessFiles == nil {
			m.state.witnessFiles = map[string]*witnessFiles{}
		}
		files := cmp.Or(m.state.witnessFiles[id], &witnessFiles{})
		if bytes.Equal(files.credential.Nodes, credential.Nodes) {
			continue
		}
		m.state.witnessFiles[id] = files
		files.credential = credential
		if p := m.runningWitness(); p != nil && p.voters[id] != nil {
			p.voters[id].closeAll()
		}
	}
}

func (v *witnessVoter) close(c *witnessConnection) {
	v.connections = slices.DeleteFunc(v.connections, func(other *witnessConnection) bool { return other == c })
	v.Close(c.session)
	c.carry(v.host.machine, c.link.p.machine, c.end)
}

func (v *witnessVoter) closeAll() {
	for _, c := range slices.Clone(v.connections) {
		v.close(c)
	}
}

// giveToken is "cssc witness token" on a node, and the command that it prints. The operator first switches a new witness on.
func (w *world) giveToken(from *machine, settings history.Settings) {
	m := w.witness()
	id := settings.WitnessID()
	if id == "" || len(from.etc.keys) == 0 {
		return
	}
	if m.boots == 0 {
		m.powerOn()
	}
	if !m.isRunning() || m.has(faultDiskReadOnly) {
		return
	}
	w.log("%s gets the token for %s from %s", m.name, id, from.name)
	m.setCredential(id, witness.DeriveKeys(from.etc.keys, history.WitnessMachine, id).Secrets[0].Credential())
	w.judge.noteStep()
}

// renewToken follows the advice of a status that the witness needs a token.
func (s *site) renewToken() {
	w := s.cluster()
	reference := w.judge.reference()
	member := w.find(func(m *machine) bool {
		return reference.Lists(m.name) && m.settings().WitnessID() == reference.WitnessID()
	})
	lacksToken := func(m *machine) bool {
		connects := reference["no_vote"] != m.name || reference.IsEligible(m.name)

		return connects && m.settings().Lists(m.name) && reference.Lists(m.name) && !m.couldAuthenticate()
	}
	if member != nil && w.find(lacksToken) != nil {
		w.giveToken(member, reference)
	}
}

// restoreVotes gives the witness the votes of some time ago.
func (m *machine) restoreVotes(step history.Step) {
	w := m.world
	for id, files := range m.state.witnessFiles {
		kept := slices.IndexFunc(files.saves, func(save witnessSave) bool { return save.at > w.now()-step.Duration("age") })
		if kept < 0 {
			kept = len(files.saves)
		}
		kept = min(max(kept, 1), len(files.saves))
		isOlder := kept < len(files.saves)
		files.saves = files.saves[:kept]
		files.isCopy = files.isCopy || !step.Has("snapshot")
		if w.plant == plantTrustedCopy {
			files.isCopy = false
		} else if isOlder && !files.isCopy && w.judge.except("witness-snapshot", m.hidesRollback(id)) {
			w.judge.forgetClusterState()
			w.judge.ledger.isSetLost = true
		}
	}
}

// hidesRollback reports whether some node has seen no later save of this witness than the newest one on its disk.
func (m *machine) hidesRollback(id string) bool {
	saves := m.state.witnessFiles[id].saves
	last := saves[len(saves)-1]

	return m.world.find(func(node *machine) bool {
		seen := node.state.witness.Seen

		return node.settings().WitnessID() == id && (seen.Voter != last.State.Voter || seen.Saves <= last.Saves)
	}) != nil
}

// couldAuthenticate reports whether the witness has a token for the file of this node. Keeping up with a rotation is cssc's own business,
// unless the node has lost or replaced its keys, or could not save them.
func (m *machine) couldAuthenticate() bool {
	j := &m.world.judge
	id := m.settings().WitnessID()
	files := m.world.witness().state.witnessFiles[id]
	if files == nil || len(m.etc.keys) == 0 {
		return false
	}
	if !j.ever["wipe"] && !j.ever["reinstall"] && !j.ever[faultDiskReadOnly] && !j.ever["joined"] && !j.ever["witness-changed"] {
		return true
	}

	return slices.ContainsFunc(m.state.witness.Secrets, func(secret witness.Secret) bool {
		return bytes.Equal(m.world.credentialOf(secret).Nodes, files.credential.Nodes)
	})
}

// credentialOf caches what takes a multiplication on a curve.
func (w *world) credentialOf(secret witness.Secret) witness.Credential {
	credential, isKnown := w.credentials[string(secret)]
	if !isKnown {
		credential = secret.Credential()
		w.credentials[string(secret)] = credential
	}

	return credential
}

// talksToWitness is talksTo for a node and the witness.
func (m *machine) talksToWitness() bool {
	other := m.world.witness()

	return m.agent() != nil && m.listener() != nil && other.runningWitness() != nil && m.hasClearLink(other) && !other.has(faultPortClosed) &&
		m.couldAuthenticate()
}
