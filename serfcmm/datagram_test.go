package serfcmm

import (
	"bytes"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/wire"
)

// newStoppedNode returns a node that does not run. Tests pass messages to it directly.
func newStoppedNode(tb testing.TB) *Node {
	tb.Helper()
	n, err := New(Options{
		Self: "n1", Peers: []Peer{{"n1", "192.0.2.1"}, {"n2", "192.0.2.2"}}, Insecure: true,
		Origin: OriginOf("one"), Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		tb.Fatal(err)
	}

	return n
}

func datagramOf(tb testing.TB, origin string, message election.Message) []byte {
	tb.Helper()
	datagram, err := wire.Append(nil, &wire.Envelope{Origin: OriginOf(origin), Message: message})
	if err != nil {
		tb.Fatal(err)
	}

	return datagram
}

// Goal: invalid messages are dropped, counted and reported, and valid ones are delivered.
// Method: messages of every kind that are cut short, too long, of another version, for another node, from
// an unlisted node or from a second machine.
func TestBadMessagesAreCountedAndDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newStoppedNode(t)
		for kind := election.KindPreVote; kind <= election.KindReport; kind++ {
			good := election.Message{Kind: kind, From: "n2", To: "n1", Term: 7, Round: 8}
			with := func(change func(*election.Message)) election.Message {
				bad := good
				change(&bad)

				return bad
			}
			before := n.Stats()
			datagram := datagramOf(t, "two", good)
			n.receiveDatagram(datagram, netip.AddrPort{})
			for cut := range len(datagram) - 1 {
				n.receiveDatagram(datagram[:cut+1], netip.AddrPort{})
			}
			n.receiveDatagram(append(slices.Clone(datagram), make([]byte, wire.MaxSize)...), netip.AddrPort{})
			other := slices.Clone(datagram)
			other[1] = wire.Version + 1
			n.receiveDatagram(other, netip.AddrPort{})
			n.receiveDatagram(datagramOf(t, "two", with(func(m *election.Message) { m.To = "n3" })), netip.AddrPort{})
			n.receiveDatagram(datagramOf(t, "two", with(func(m *election.Message) { m.From = "n3" })), netip.AddrPort{})
			n.receiveDatagram(datagramOf(t, "another", good), netip.AddrPort{})
			n.receiveDatagram(datagramOf(t, "another", with(func(m *election.Message) { m.From = "n1" })), netip.AddrPort{})
			n.receiveDatagram(datagramOf(t, "one", with(func(m *election.Message) { m.From = "n1" })), netip.AddrPort{})
			after := n.Stats()
			want := before
			want.Received++
			want.Malformed += uint64(len(datagram)-1) + 2
			want.Misdirected += 2
			want.Unlisted++
			want.Impostor += 2
			if after != want {
				t.Errorf("%s: counted %+v, want %+v", kind, after, want)
			}
			if got := <-n.Received(); got.Kind != kind || got.From != "n2" || len(n.Received()) > 0 {
				t.Errorf("%s: handed on %+v and %d more, want the good one alone", kind, got, len(n.Received()))
			}
		}
		for _, part := range []string{"could not be decoded", "a node named n3", "two machines use the node name n2", "two machines use the node name n1"} {
			if !strings.Contains(strings.Join(n.Problems(), "\n"), part) {
				t.Errorf("problems %q do not say %q", n.Problems(), part)
			}
		}
		time.Sleep(2 * transientProblemTime)
		n.problems.prune()
		if got := n.Problems(); len(got) > 0 {
			t.Errorf("problems that are over: %q", got)
		}
	})
}

// Goal: the list of problems stays limited. Method: messages under a thousand unlisted names.
func TestProblemsAreBounded(t *testing.T) {
	t.Parallel()
	n := newStoppedNode(t)
	for i := range 1000 {
		n.checkSender(levels.NodeID(strings.Repeat("x", 1+i%100)+string(rune('a'+i/100))), OriginOf("two"))
	}
	n.problems.setStanding("network", "the cable is out")
	if got := n.Problems(); len(got) > maxProblems+1 || !slices.Contains(got, "the cable is out") {
		t.Errorf("%d problems, want at most %d, and the one that matters", len(got), maxProblems+1)
	}
}

// Goal: Send never blocks. Method: more messages than the queue holds, without a network.
func TestSendNeverBlocks(t *testing.T) {
	t.Parallel()
	n := newStoppedNode(t)
	room := messageQueue + len(n.options.Peers)
	for range 2 * room {
		n.Send(election.Message{Kind: election.KindProbe, From: "n1", To: "n2"})
	}
	if got := n.Stats().Unsent; got != uint64(room) {
		t.Errorf("%d did not leave, want %d", got, room)
	}
}

// FuzzParseEvent: parseEvent never panics, and wrapping its result restores the payload.
func FuzzParseEvent(f *testing.F) {
	n := newStoppedNode(f)
	f.Add(n.wrapEvent([]byte("data")))
	f.Add([]byte{})
	f.Add(bytes.Repeat([]byte{255}, 300))
	f.Fuzz(func(t *testing.T, payload []byte) {
		sealed, ok := parseEvent(payload)
		if !ok {
			return
		}
		sender := Node{options: Options{Self: sealed.from, Origin: sealed.origin}}
		if again := sender.wrapEvent(sealed.data); !bytes.Equal(again, payload) {
			t.Errorf("parseEvent(%x) = %+v, sealed again %x", payload, sealed, again)
		}
		_, _, _ = n.unwrapEvent(payload)
	})
}
