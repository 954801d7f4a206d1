package main

import (
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/mdlayher/ethernet"
	"github.com/mdlayher/packet"
)

// counterLifetime is how long a counter outlasts its last reading. It exceeds the interval of the probes with the longest lease.
const counterLifetime = 3 * time.Minute

// traffic counts the packets that reach the protocols of an address. The counter of the interface also has those that an ingress filter
// drops, and those with which a switch announces itself on a port that forwards nothing. It is safe for concurrent use.
type traffic struct {
	mu       sync.Mutex
	counters map[counterKey]*counter
	total    uint64
}

type counterKey struct {
	link     int
	protocol ethernet.EtherType
}

// counter is a socket that is never read. The kernel also counts the packets for which it has no room.
type counter struct {
	conn   *packet.Conn
	expiry *time.Timer
}

// count returns a number that grows with the packets. The first call for an interface begins to count them.
func (t *traffic) count(link *net.Interface, ip netip.Addr) (uint64, error) {
	protocols := []ethernet.EtherType{etherType(ip)}
	if ip.Is4() {
		protocols = append(protocols, ethernet.EtherTypeIPv4)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, protocol := range protocols {
		if err := t.read(link, protocol); err != nil {
			return 0, fmt.Errorf("count the packets on %s: %w", link.Name, err)
		}
	}

	return t.total, nil
}

func (t *traffic) read(link *net.Interface, protocol ethernet.EtherType) error {
	key := counterKey{link.Index, protocol}
	if t.counters[key] == nil {
		conn, err := packet.Listen(link, packet.Datagram, int(protocol), nil)
		if err != nil {
			return err
		}
		t.counters[key] = &counter{conn, time.AfterFunc(counterLifetime, func() { t.close(key, conn) })}
	}
	t.counters[key].expiry.Reset(counterLifetime)
	since, err := t.counters[key].conn.Stats()
	if err == nil {
		t.total += uint64(since.Packets)
	}

	return err
}

func (t *traffic) close(key counterKey, conn *packet.Conn) {
	t.mu.Lock()
	t.counters[key].expiry.Stop() // a reading may have come between its end and the lock
	delete(t.counters, key)
	t.mu.Unlock()
	_ = conn.Close()
}
