package witness

import (
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Saved is the state of a voter on its disk.
type Saved struct {
	// State has no Value.Data, which is not text.
	State  election.State `json:"state"`
	Data   []byte         `json:"data,omitempty"`
	Proofs Proofs         `json:"proofs"`
	Saves  uint64         `json:"saves"`
}

// Options are the arguments of [NewVoter].
type Options struct {
	// Saved is nil if there is no state, or none that can be trusted. IsRestored reports that it was a copy.
	Saved      *Saved
	IsRestored bool
	Now        election.Instant
	// Random yields the identities of new voters. FirstSerial is that of package election.
	Random, FirstSerial uint64
}

// Output is what the owner must do after a step. It is valid until the next one.
type Output struct {
	Frames []Delivery
	// Save must be written and synced in the background, and answered with [Voter.SaveEnded].
	Save *Saved
	// Notes are for the log.
	Notes []string
	// Wake is the time of the next [Voter.Tick], or election.Forever.
	Wake election.Instant
}

// Delivery is a frame for one connection.
type Delivery struct {
	To    Session
	Frame Frame
}

// Voter is the witness of one group of a cluster. It is not safe for concurrent use.
type Voter struct {
	options Options
	now     election.Instant
	out     Output
	// machine is nil until the first hello. wake is the time of its next step.
	machine *election.Machine
	config  election.Config
	wake    election.Instant
	proofs  Proofs

	sessions []*session
	saver
	// reported is the last status that all sessions have got.
	reported Status
}

// NewVoter returns a voter without sessions.
func NewVoter(options Options) *Voter {
	v := &Voter{options: options, now: options.Now, reported: Status{KnowsGroups: true}}
	if saved := options.Saved; saved != nil {
		v.proofs = saved.Proofs
		v.saves = saved.Saves
		v.newest = saved.State
		v.newest.Value.Data = string(saved.Data)
		v.savedVoter = saved.State.Voter
		v.newestProofs = saved.Proofs
	}
	v.options.Saved = nil

	return v
}

// Receive applies a frame of a node. It returns false if the connection must be closed.
func (v *Voter) Receive(now election.Instant, from Session, f *Frame) (_ *Output, isAccepted bool) {
	v.begin(now)
	s := v.session(from)
	switch {
	case f.Kind == KindHello:
		isAccepted = v.greet(from, f.Hello)

		return v.end(), isAccepted
	case s == nil:
		return v.end(), false
	case f.Kind == KindMessage:
		v.receiveMessage(s, f)
	case f.Kind == KindValue:
		v.receiveValue(f.Value)
	case f.Kind == KindPing:
		v.deliver(s, Frame{Kind: KindStatus, Status: new(v.Status())})
	case f.Kind == KindFetch:
		state := v.machine.State()
		v.deliver(s, Frame{Kind: KindValue, Value: &Value{
			Cluster: state.Cluster, Stamp: state.Value.Stamp, Proof: v.proofs.Stamp, PauseLeft: v.machine.PauseLeft(v.now),
			Data: []byte(state.Value.Data),
		}})
	}

	return v.end(), true
}

// Tick lets time pass.
func (v *Voter) Tick(now election.Instant) *Output {
	v.begin(now)
	if v.machine != nil {
		v.perform(v.machine.Step(v.now, election.Ticked{}))
	}

	return v.end()
}

// Status returns what the witness says about itself.
func (v *Voter) Status() Status {
	status := Status{Mark: Mark{Voter: v.savedVoter, Saves: v.saves}, Disk: v.disk, IsRestored: v.options.IsRestored, KnowsGroups: true}
	if v.machine != nil {
		status.Cluster = v.machine.State().Cluster
		status.HearsSeveral = v.hearsSeveral()
	}

	return status
}

func (v *Voter) begin(now election.Instant) {
	clear(v.out.Frames)
	v.now = max(v.now, now)
	v.out = Output{Frames: v.out.Frames[:0]}
}

func (v *Voter) end() *Output {
	v.maintainSaves()
	if v.options.IsRestored && v.machine != nil && v.machine.View().MayVote {
		v.options.IsRestored = false
	}
	if status := v.Status(); status != v.reported {
		v.reported = status
		for _, s := range v.sessions {
			v.deliver(s, Frame{Kind: KindStatus, Status: new(status)})
		}
	}
	v.out.Wake = v.saveDeadline()
	if v.wake != 0 && len(v.sessions) > 0 {
		v.out.Wake = min(v.out.Wake, v.wake)
	}

	return &v.out
}

func (v *Voter) deliver(to *session, f Frame) {
	v.out.Frames = append(v.out.Frames, Delivery{to.id, f})
}

// start creates the machine. A saved promise counts from the time at which the state was read.
func (v *Voter) start() {
	v.options.Random = v.options.Random*6364136223846793005 + 1442695040888963407
	options := election.Options{
		Config: v.config, Now: v.options.Now, FirstRound: election.Round(v.now),
		FirstSerial: v.options.FirstSerial + uint64(v.now.Sub(v.options.Now)),
		NewVoter:    election.VoterID(v.options.Random&^3 | 2), Decode: clausesOf, HasSealedValues: true,
	}
	if v.newest.Voter != 0 {
		options.State = &v.newest
	}
	v.machine = election.New(options)
}

// forget makes the witness a new voter, because its state lacks promises that it has given.
func (v *Voter) forget(by election.NodeID) {
	v.out.Notes = append(v.out.Notes, "the state is older than the one that "+string(by)+
		" has seen, as after a restore from a backup; it is discarded, and the witness has no vote until a master gives it one")
	v.machine = nil
	v.proofs = Proofs{}
	v.options.IsRestored = true
	v.saver = saver{isSaving: v.isSaving, savingSince: v.savingSince, disk: v.disk}
}

// isEarly reports whether a lease from before the start may still last. A restored state does not name its master.
func (v *Voter) isEarly() bool {
	lease := v.config.Lease

	return v.now.Sub(v.options.Now) < lease+lease*time.Duration(v.config.DriftPermille)/1000
}

func (v *Voter) receiveMessage(s *session, f *Frame) {
	m := &f.Message
	isBallot := m.Kind == election.KindPreVote || m.Kind == election.KindVote
	if m.From != s.hello.Node || isBallot && v.isEarly() || !v.route(s, m.Cluster) {
		return
	}
	v.watchCandidate(m)
	result := v.machine.Step(v.now, election.Received{Message: *m})
	if state := v.machine.State(); m.Cluster == state.Cluster {
		s.isMember = m.Cluster != 0 // the message may have made it one
		if m.Record == state.Record.RecordNumber {
			v.proofs.Number = f.Proofs.Number
			if len(m.Votes) > 0 {
				v.proofs.Votes = f.Proofs.Votes
			}
		}
		if m.Stamp == state.Value.Stamp {
			v.proofs.Stamp = f.Proofs.Stamp
		}
	}
	v.perform(result)
}

func (v *Voter) receiveValue(value *Value) {
	result := v.machine.Step(v.now, election.ValueFetched{
		Cluster: value.Cluster, Value: election.Value{Stamp: value.Stamp, Data: string(value.Data)}, PauseLeft: value.PauseLeft,
	})
	if state := v.machine.State(); value.Cluster == state.Cluster && value.Stamp == state.Value.Stamp {
		v.proofs.Stamp = value.Proof
	}
	v.perform(result)
}

// perform ignores election.FetchValue: a node sends its value when it sees an older stamp.
func (v *Voter) perform(result election.Result) {
	v.wake = result.Wake
	if result.Persist != nil {
		v.newest = *result.Persist
		v.newestProofs = v.proofs
		v.isAwaited = true
	}
	for _, action := range result.Actions {
		switch action := action.(type) {
		case election.Send:
			if to, ok := lists.Find(v.sessions, func(s *session) bool { return s.isRoute && s.hello.Node == action.Message.To }); ok {
				v.deliver(to, Frame{Kind: KindMessage, Message: action.Message, Proofs: v.proofs})
			}
		case election.Log:
			v.out.Notes = append(v.out.Notes, action.Text)
		default:
		}
	}
}
