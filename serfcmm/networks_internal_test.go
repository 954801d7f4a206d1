package serfcmm

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/wire"
)

// TestCopiesAreDroppedAndRepetitionsAreNot covers a cluster without encryption, where a repeated message has the same bytes.
func TestCopiesAreDroppedAndRepetitionsAreNot(t *testing.T) {
	t.Parallel()
	for arrivals, want := range map[string]string{"0a 1a 0a 1a": "+-+-", "1a 1a 0a": "++-", "0a 0b 1a 1b 2b 2a": "++----"} {
		peer, got := newPeerPaths("n2", [MaxNetworks]netip.AddrPort{}), ""
		for arrival := range strings.FieldsSeq(arrivals) {
			got += map[bool]string{true: "+", false: "-"}[peer.receive(int(arrival[0]-'0'), uint64(arrival[1]), time.Time{})]
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", arrivals, got, want)
		}
	}
}

// TestPacketsComeFromTheFirstAddress checks what memberlist and the election see of a packet from the second network.
func TestPacketsComeFromTheFirstAddress(t *testing.T) {
	t.Parallel()
	links := map[string]*receiveOnlyTransport{}
	n := &Node{options: Options{Self: "n1", Listen: func(_ context.Context, address netip.AddrPort) (Transport, error) {
		links[address.Addr().String()] = &receiveOnlyTransport{}

		return links[address.Addr().String()], nil
	}}}
	w, err := n.openNetworks(t.Context(), quickTable([]Peer{{"n1", "192.0.2.1,203.0.113.1"}, {"n2", "192.0.2.2,203.0.113.2"}}, nil))
	if err != nil {
		t.Fatal(err)
	}
	var got netip.AddrPort
	w.Start(func(_ []byte, from netip.AddrPort) { got = from })
	links["203.0.113.1"].receive([]byte{1}, netip.MustParseAddrPort("203.0.113.2:7946"))
	if err := w.Shutdown(); err != nil || got.String() != "192.0.2.2:7946" {
		t.Errorf("got a packet from %v, and %v; want one from 192.0.2.2:7946", got, err)
	}
}

// TestMissingAddressesAreBound binds real sockets, and sends nothing. The machine has only the loopback address.
func TestMissingAddressesAreBound(t *testing.T) {
	t.Parallel()
	n := &Node{options: Options{Self: "n1", Listen: listen}, listenMissing: listenMissing}
	open := func(addresses string) (*networks, error) {
		return n.openNetworks(t.Context(), quickTable([]Peer{{"n1", addresses}}, nil))
	}
	w, err := open("192.0.2.201,127.0.7.201")
	if err != nil {
		t.Fatal(err)
	}
	if r := w.routes.Load(); r.links[0] == nil || r.links[1] == nil {
		t.Errorf("got the failures %v, want both addresses bound", r.failures)
	}
	if err := w.Shutdown(); err != nil {
		t.Error(err)
	}
	if _, err := open("192.0.2.201,198.51.100.201"); err == nil {
		t.Error("a machine with none of the addresses is on the network")
	}
	if _, err := open("192.0.2.201"); !errors.Is(err, syscall.EADDRNOTAVAIL) {
		t.Errorf("one missing address: got %v, want the error of the kernel", err)
	}
}

// TestSilentPathsFitTheTags checks that many paths are cut between two of them, and that they never overflow the tags.
func TestSilentPathsFitTheTags(t *testing.T) {
	t.Parallel()
	var paths []levels.SilentPath
	for from := 1000; from < 1024; from++ {
		paths = append(paths, levels.SilentPath{Network: 1, From: from})
	}
	long := strings.Repeat("a", maxTagLength)
	state := levels.GossipState{
		SilentPaths: levels.PackSilentPaths(paths), Faults: levels.PackedFaults(strings.Repeat("x", 500)),
		ConfigHash: long, Fingerprint: long, Problem: long,
	}
	tags, err := tagsOf(state, wire.Origin{})
	size := tagOverhead
	for name, value := range tags {
		size += len(name) + len(value) + tagOverhead
	}
	got := stateOf(&serf.Member{Tags: tags}).SilentPaths.Paths()
	if err != nil || len(got) != 4 || got[3] != paths[3] || size > memberlist.MetaMaxSize {
		t.Errorf("got %v in %d bytes, %v; want the first four paths", got, size, err)
	}
}
