package portwatch

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

const (
	interval = 600 * time.Millisecond
	tick     = 10 * time.Millisecond
)

// station is a machine on a simulated network. Only a node has a check.
type station struct {
	ip       netip.Addr
	hardware string
	// isCut means that it is off, or that its port passes nothing.
	isCut bool
	// inputLoss is the share of the packets that do not reach it.
	inputLoss float64
	// mayAnswer, unless nil, limits its answers.
	mayAnswer func() bool

	*Machine

	wakeAt    time.Duration
	isWaiting bool
	inbox     []func()
	// doubtedAt and failedAt are the first times of those results since the last call of run.
	doubtedAt, failedAt time.Duration
	sent, broadcasts    int
}

type network struct {
	*testing.T

	random   *rand.Rand
	now      time.Duration
	loss     float64
	stations []*station
	// isIsolating means that no packet passes between nodes.
	isIsolating bool
}

// eachPhase runs a test with the checks at many offsets against each other.
func eachPhase(t *testing.T, test func(*network)) {
	t.Helper()
	t.Parallel()
	for seed := range uint64(40) {
		if test(&network{T: t, random: rand.New(rand.NewPCG(seed, 0))}); t.Failed() {
			t.Fatalf("with seed %d", seed)
		}
	}
}

func (w *network) machine() *station {
	s := &station{ip: netip.AddrFrom4([4]byte{192, 0, 2, byte(len(w.stations) + 1)})}
	s.hardware, w.stations = "of "+s.ip.String(), append(w.stations, s)

	return s
}

// node starts a check. gateway may be nil.
func (w *network) node(gateway *station) *station {
	s := w.machine()
	s.Machine, s.wakeAt = New(interval, false), w.now+time.Duration(w.random.Int64N(int64(2*interval)))
	if s.SetCarrier(true); gateway != nil {
		s.SetGateway(gateway.ip)
	}

	return s
}

// pair returns two nodes that have run for a while, of which only the first has spoken with the clients.
func (w *network) pair(gateway *station, clients ...*station) (master, vice *station) {
	master, vice = w.node(gateway), w.node(gateway)
	for _, client := range clients {
		master.Learn(client.ip, client.hardware)
	}
	w.run(5*time.Second + time.Duration(w.random.Int64N(int64(time.Minute))))

	return master, vice
}

func (w *network) passes(from, to *station) bool {
	if w.isIsolating && from.Machine != nil && to.Machine != nil {
		return false
	}

	return from != to && !from.isCut && !to.isCut && w.random.Float64() >= max(w.loss, to.inputLoss)
}

func (w *network) send(from *station, q Question) {
	if from.sent++; q.To == "" {
		from.broadcasts++
	}
	for _, to := range w.stations {
		if q.To != "" && q.To != to.hardware || !w.passes(from, to) {
			continue
		}
		if to.ip == q.Target && w.passes(to, from) && (to.mayAnswer == nil || to.mayAnswer()) {
			from.inbox = append(from.inbox, func() { from.Answer(to.ip, to.hardware) })
		}
		if to.Machine != nil {
			to.inbox = append(to.inbox, func() {
				to.HearNode(from.hardware, !q.Target.IsValid())
				if to.Learn(from.ip, from.hardware); q.Target.IsValid() && q.Target != to.ip {
					to.Learn(q.Target, "")
				}
			})
		}
	}
}

func (w *network) step(s *station) {
	for _, hear := range s.inbox {
		hear()
	}
	s.inbox = nil
	if q, exists := s.Next(); exists && !s.isWaiting {
		s.Asked(q)
		w.send(s, q)
		s.isWaiting, s.wakeAt = true, w.now+s.AnswerTime()
	} else {
		s.isWaiting, s.wakeAt = false, w.now+s.Settle()
	}
}

func (w *network) run(length time.Duration) {
	for _, s := range w.stations {
		s.doubtedAt, s.failedAt, s.sent, s.broadcasts = 0, 0, 0, 0
	}
	for passed := tick; passed <= length; passed += tick {
		w.now += tick
		for _, s := range w.stations {
			for s.Machine != nil && s.wakeAt <= w.now {
				w.step(s)
				if result := s.Result(); s.doubtedAt == 0 && (result.State != levels.CheckPassing || result.Failures > 0) {
					s.doubtedAt = passed
				}
				if s.failedAt == 0 && s.Result().State == levels.CheckFailing {
					s.failedAt = passed
				}
			}
		}
	}
}

// requirePassing fails unless the nodes have passed without a failed attempt throughout the last run.
func (w *network) requirePassing(isUntested bool, nodes ...*station) {
	w.Helper()
	for _, s := range nodes {
		got := s.Result()
		want := checkwire.Result{State: levels.CheckPassing, Untested: isUntested}
		want.PeerLost, want.HasLostAnswers = got.PeerLost, got.HasLostAnswers
		if s.doubtedAt != 0 || got != want {
			w.Errorf("%s has %+v, and a doubt after %v; want it to pass, untested: %t", s.ip, got, s.doubtedAt, isUntested)
		}
	}
}

func (w *network) requireFailure(s *station) {
	w.Helper()
	if s.doubtedAt == 0 || s.doubtedAt > time.Second || s.failedAt == 0 || s.failedAt > 2800*time.Millisecond {
		w.Errorf("%s has a doubt after %v and fails after %v, want 1 s and 2.8 s at most", s.ip, s.doubtedAt, s.failedAt)
	}
}

func TestDeadPortFailsOnlyItsNode(t *testing.T) {
	eachPhase(t, func(w *network) {
		third := w.machine()
		var nodes [2]*station
		if w.random.IntN(2) == 0 {
			nodes[0], nodes[1] = w.pair(third)
		} else {
			nodes[0], nodes[1] = w.pair(nil, third)
		}
		for i, dead := range nodes {
			dead.isCut = true
			w.run(time.Minute)
			w.requireFailure(dead)
			w.requirePassing(false, nodes[1-i])
			dead.isCut = false
			w.run(5 * time.Second)
			w.run(time.Minute)
			w.requirePassing(false, nodes[:]...)
		}
	})
}

func TestLossOfOneOrdinaryMachineIsNoFailure(t *testing.T) {
	eachPhase(t, func(w *network) {
		client := w.machine()
		master, vice := w.pair(nil, client)
		client.isCut = true
		w.run(3 * time.Second)
		w.requirePassing(true, master, vice)
		master.isCut = true
		w.run(time.Minute)
		w.requirePassing(true, vice)
	})
}

func TestLossOfAllOtherNodesIsNoFailure(t *testing.T) {
	eachPhase(t, func(w *network) {
		survivor := w.node(nil)
		master, vice := w.pair(nil)
		master.isCut, vice.isCut = true, true
		w.run(time.Minute)
		w.requirePassing(true, survivor)
	})
}

func TestTwoAddressesOfOneMachineAreOneMachine(t *testing.T) {
	eachPhase(t, func(w *network) {
		one, other, node := w.machine(), w.machine(), w.node(nil)
		other.hardware = one.hardware
		node.Learn(one.ip, "")
		node.Learn(other.ip, "")
		w.run(10 * time.Second)
		one.isCut, other.isCut = true, true
		w.run(time.Minute)
		w.requirePassing(true, node)
	})
}

func TestGatewayThatFailsForBothIsNoFailure(t *testing.T) {
	eachPhase(t, func(w *network) {
		gateway := w.machine()
		master, vice := w.pair(gateway)
		gateway.isCut = true
		w.run(time.Minute)
		w.requirePassing(true, master, vice)
		booted := w.node(gateway)
		if w.run(time.Minute); booted.failedAt != 0 || booted.Result().State != levels.CheckPassing {
			w.Errorf("a node that boots has %+v, and fails after %v", booted.Result(), booted.failedAt)
		}
		gateway.isCut, gateway.hardware = false, "replaced"
		w.run(5 * time.Second)
		w.requirePassing(false, master, vice)
	})
}

func TestNewCarrierNeedsAnAnswer(t *testing.T) {
	eachPhase(t, func(w *network) {
		_, vice := w.pair(nil, w.machine())
		if vice.SetCarrier(false); vice.Result().State != levels.CheckIdle {
			w.Errorf("without a carrier: %+v", vice.Result())
		}
		vice.isCut, vice.inbox = true, nil
		if vice.SetCarrier(true); vice.Result().State != levels.CheckUnknown {
			w.Errorf("with the new carrier: %+v", vice.Result())
		}
		w.run(30 * time.Second)
		w.requireFailure(vice)
		vice.isCut = false
		w.run(3 * time.Second)
		w.run(time.Second)
		w.requirePassing(false, vice)
	})
}

func TestWaitForTheOnlyOtherMachineEnds(t *testing.T) {
	eachPhase(t, func(w *network) {
		_, vice := w.pair(nil)
		vice.SetCarrier(false)
		vice.SetCarrier(true)
		vice.isCut, vice.inbox = true, nil
		if w.run(31 * time.Second); vice.Result().State != levels.CheckUnknown || vice.failedAt != 0 {
			w.Errorf("while a spanning tree may block: %+v, failing after %v", vice.Result(), vice.failedAt)
		}
		w.run(10 * time.Second)
		w.run(time.Minute)
		w.requirePassing(true, vice)
	})
}

func TestStartFailsOnlyWithAGateway(t *testing.T) {
	eachPhase(t, func(w *network) {
		gateway := w.machine()
		with, without := w.node(gateway), w.node(nil)
		with.isCut, without.isCut, with.wakeAt = true, true, 0
		w.run(time.Minute)
		w.requireFailure(with)
		w.requirePassing(true, without)
	})
}

func TestFailureOutlastsARestart(t *testing.T) {
	eachPhase(t, func(w *network) {
		client, node := w.machine(), w.node(nil)
		node.Machine, node.isCut = New(interval, true), true
		node.SetCarrier(true)
		node.Learn(client.ip, "")
		if w.run(time.Minute); node.Result().State != levels.CheckFailing {
			w.Errorf("without an answer: %+v", node.Result())
		}
		node.isCut = false
		w.run(2 * time.Second)
		w.run(time.Second)
		w.requirePassing(false, node)
	})
}

func TestLostPacketsAreNoFailure(t *testing.T) {
	eachPhase(t, func(w *network) {
		master, vice := w.pair(w.machine())
		w.loss = 0.2
		if w.run(10 * time.Minute); master.failedAt != 0 || vice.failedAt != 0 {
			w.Errorf("the nodes fail after %v and %v", master.failedAt, vice.failedAt)
		}
	})
}

func TestNearlyDeafPortDoesNotPassByLuck(t *testing.T) {
	eachPhase(t, func(w *network) {
		master, _ := w.pair(w.machine(), w.machine())
		master.inputLoss = 0.9
		w.run(150 * master.AnswerTime())
		for range 300 {
			if w.run(100 * time.Millisecond); master.Result().State != levels.CheckFailing {
				w.Fatalf("got %+v at %v, want it to keep failing", master.Result(), w.now)
			}
		}
		master.inputLoss = 0
		w.run(25 * time.Second)
		w.run(time.Second)
		w.requirePassing(false, master)
	})
}

func TestLossyPortStaysInDoubt(t *testing.T) {
	eachPhase(t, func(w *network) {
		_, vice := w.pair(w.machine(), w.machine())
		vice.inputLoss = 0.7
		w.run(30 * time.Second)
		for range 600 {
			if w.run(100 * time.Millisecond); vice.Result().State == levels.CheckPassing && vice.Result().Failures == 0 {
				w.Fatalf("got %+v at %v, want a doubt", vice.Result(), w.now)
			}
		}
	})
}

func TestHealthyNodesSendLittle(t *testing.T) {
	eachPhase(t, func(w *network) {
		var clients []*station
		for range 2 * maxKnown {
			clients = append(clients, w.machine())
		}
		master, vice := w.pair(nil, clients...)
		w.run(time.Minute)
		for _, s := range []*station{master, vice} {
			if s.sent > 105 || s.broadcasts > 4 || len(s.known) > maxKnown {
				w.Errorf("%d questions in a minute, %d of them to all, with %d known machines", s.sent, s.broadcasts, len(s.known))
			}
		}
		if !slices.Contains(master.Watched(), vice.ip) {
			w.Errorf("the master watches %v, want the other node too", master.Watched())
		}
	})
}

// Goal: after a boot behind a port that does not forward yet, a node does not take the silence for an empty network.
func TestRecalledMachinesAreAwaited(t *testing.T) {
	t.Parallel()
	node, client := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.254")
	for _, recalled := range [][]netip.Addr{{node}, {node, client}} {
		m, waited := New(interval, false), time.Duration(0)
		m.Recall(recalled)
		for m.SetCarrier(true); m.Result().State == levels.CheckUnknown && waited < time.Hour; waited += m.AnswerTime() + m.Settle() {
			question, _ := m.Next()
			m.Asked(question)
		}
		if isAwaited := waited > 30*time.Second; isAwaited != (len(recalled) > 1) || m.Result().State != levels.CheckPassing {
			t.Errorf("%v: %+v after %v", recalled, m.Result(), waited)
		}
	}
}

func TestPeerIsLostOnlyWhileItIsSilentOnAWorkingPort(t *testing.T) {
	eachPhase(t, func(w *network) {
		master, vice := w.pair(w.machine())
		for i, c := range []struct{ isMasterCut, isViceCut, want bool }{{}, {true, false, false}, {}, {false, true, true}} {
			master.isCut, vice.isCut = c.isMasterCut, c.isViceCut
			if w.run(4 * time.Second); master.Result().PeerLost != c.want {
				w.Errorf("step %d: got %+v, want a lost peer: %t", i, master.Result(), c.want)
			}
			w.run(time.Minute)
		}
		vice.Machine, vice.isCut = New(interval, false), false
		vice.SetCarrier(true)
		if w.run(2 * time.Second); master.Result().PeerLost {
			w.Error("the peer is still lost after its boot")
		}
	})
}

func TestDeadPortSendsLittle(t *testing.T) {
	eachPhase(t, func(w *network) {
		master, _ := w.pair(w.machine(), w.machine())
		master.isCut = true
		if w.run(5 * time.Second); master.sent > 16 {
			w.Errorf("%d questions in 5 s", master.sent)
		}
	})
}

func TestLossOfGatewayAndMasterIsNoFailure(t *testing.T) {
	eachPhase(t, func(w *network) {
		gateway := w.machine()
		master, vice := w.pair(gateway)
		var client *station
		for range 2 { // the second one replaces a client that has left
			if client != nil {
				client.isCut = true
				w.run(40 * time.Second)
				w.requirePassing(false, master, vice)
			}
			if client = w.machine(); master.NeedsMore() {
				master.Learn(client.ip, client.hardware)
			}
			w.run(10 * time.Second)
		}
		gateway.isCut, master.isCut = true, true
		w.run(3 * time.Second)
		w.run(time.Minute)
		w.requirePassing(false, vice)
	})
}

func TestGatewayThatLimitsItsAnswersIsNoFailure(t *testing.T) {
	eachPhase(t, func(w *network) {
		gateway, burst := w.machine(), 1+w.random.IntN(2)
		var answers []time.Duration
		w.isIsolating, gateway.mayAnswer = true, func() bool { // two a second
			if len(answers) >= burst && w.now-answers[len(answers)-burst] < time.Duration(burst)*time.Second/2 {
				return false
			}
			answers = append(answers, w.now)

			return true
		}
		master, vice := w.pair(gateway)
		w.run(10 * time.Minute)
		if master.failedAt != 0 || vice.failedAt != 0 {
			w.Errorf("the nodes fail after %v and %v", master.failedAt, vice.failedAt)
		}
		master.isCut = true
		if w.run(5 * time.Second); master.failedAt == 0 {
			w.Error("a dead port passes")
		}
	})
}

func TestAnswersAreLostOnlyIfThereWereSomeAndNoneIsLeft(t *testing.T) {
	eachPhase(t, func(w *network) {
		gateway := w.machine()
		master, vice := w.pair(gateway)
		alone := w.node(nil)
		alone.isCut = true
		for i, c := range []struct{ isGatewayCut, isMasterCut, ofMaster, ofVice bool }{
			{true, false, false, false}, {true, true, true, true}, {false, true, true, false}, {},
		} {
			gateway.isCut, master.isCut = c.isGatewayCut, c.isMasterCut
			w.run(20 * time.Second)
			if master.Result().HasLostAnswers != c.ofMaster || vice.Result().HasLostAnswers != c.ofVice || alone.Result().HasLostAnswers {
				w.Errorf("step %d: got %+v, %+v and %+v", i, master.Result(), vice.Result(), alone.Result())
			}
		}
	})
}

// Goal: the agent may blame a port that stays without answers for 5 s after another node has got one.
func TestAnswersReturnToAllNodesTogether(t *testing.T) {
	eachPhase(t, func(w *network) {
		client := w.machine()
		master, vice := w.pair(nil, client)
		client.isCut = true
		w.run(20 * time.Second)
		w.loss = 1
		w.run(time.Minute)
		w.loss, client.isCut = 0, false
		for vice.Learn(client.ip, ""); vice.Result().Untested; {
			w.run(tick)
		}
		if w.run(3 * time.Second); master.Result().HasLostAnswers {
			w.Errorf("got %+v", master.Result())
		}
	})
}
