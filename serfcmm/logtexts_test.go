package serfcmm

import (
	"bytes"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
)

// The tests of this file let memberlist itself write to serfLog. They fail if a new version rewords a line that serfLog
// recognizes.

// loggingMember is an instance of memberlist with what serfLog has recognized in its log.
type loggingMember struct {
	*memberlist.Memberlist

	transport  *mutableTransport
	suspicions atomic.Int64

	mutex         sync.Mutex // protects undecryptable
	undecryptable []string
}

// mutableTransport drops outgoing packets while isMute is set.
type mutableTransport struct {
	*memberlist.MockTransport

	isMute atomic.Bool
}

func (m *mutableTransport) WriteToAddress(packet []byte, to memberlist.Address) (time.Time, error) {
	if m.isMute.Load() {
		return time.Now(), nil
	}

	return m.MockTransport.WriteToAddress(packet, to)
}

// startLoggingMember starts memberlist until the test ends. With a probe interval of 0 it sends no pings.
func startLoggingMember(t *testing.T, transport *memberlist.MockTransport, name string, key []byte, probe time.Duration) *loggingMember {
	t.Helper()
	m := &loggingMember{transport: &mutableTransport{MockTransport: transport}}
	log := &serfLog{to: slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelDebug}))}
	log.suspicion = func() { m.suspicions.Add(1) }
	log.undecryptable = func(from string) {
		m.mutex.Lock()
		defer m.mutex.Unlock()
		m.undecryptable = append(m.undecryptable, from)
	}
	config := memberlist.DefaultLANConfig()
	config.Name, config.Transport, config.SecretKey, config.Logger = name, m.transport, key, log.logger()
	config.ProbeInterval, config.PushPullInterval, config.DisableTcpPings = probe, 0, true
	var err error
	if m.Memberlist, err = memberlist.Create(config); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = m.Shutdown()
		time.Sleep(time.Minute) // until its goroutines have ended; a packet for a stopped member would block forever
	})

	return m
}

// Goal: serfLog recognizes that this node suspects another one, and that it refutes a suspicion of itself.
// Method: only one of two members sends pings, and the answers of the other are lost.
func TestMemberlistLogsSuspicions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var network memberlist.MockNetwork
		suspect := startLoggingMember(t, network.NewTransport("suspect"), "suspect", nil, 0)
		prober := startLoggingMember(t, network.NewTransport("prober"), "prober", nil, time.Second)
		suspect.transport.isMute.Store(true)
		if _, err := prober.Join([]string{suspect.LocalNode().Address()}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if prober.suspicions.Load() == 0 {
			t.Error("the line about a suspicion is not recognized")
		}
		if suspect.suspicions.Load() == 0 {
			t.Error("the line about a refutation is not recognized")
		}
	})
}

// Goal: serfLog recognizes each line about a packet or stream with the wrong encryption, and finds its sender.
// Method: two members with different keys, or of which only one has a key.
func TestMemberlistLogsWrongKeys(t *testing.T) {
	t.Parallel()
	key, otherKey := bytes.Repeat([]byte{1}, 32), bytes.Repeat([]byte{2}, 32)
	for _, c := range []struct {
		name                   string
		receiverKey, senderKey []byte
		isStream               bool
	}{
		{"packet with another key", key, otherKey, false},
		{"packet without encryption", key, nil, false},
		{"stream with another key", key, otherKey, true},
		{"stream without encryption", key, nil, true},
		{"stream with unexpected encryption", nil, key, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var network memberlist.MockNetwork
				receiver := startLoggingMember(t, network.NewTransport("receiver"), "receiver", c.receiverKey, 0)
				sender := startLoggingMember(t, network.NewTransport("sender"), "sender", c.senderKey, 0)
				want := sender.LocalNode().Address()
				if c.isStream {
					want = "pipe" // the address of a net.Pipe
					if _, err := sender.Join([]string{receiver.LocalNode().Address()}); err == nil {
						t.Error("the sender has joined")
					}
				} else if err := sender.SendBestEffort(receiver.LocalNode(), []byte("text")); err != nil {
					t.Error(err)
				}
				synctest.Wait()
				receiver.mutex.Lock()
				defer receiver.mutex.Unlock()
				if !slices.Equal(receiver.undecryptable, []string{want}) {
					t.Errorf("senders with a wrong key: got %q, want %q", receiver.undecryptable, want)
				}
			})
		})
	}
}
