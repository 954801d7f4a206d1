package main

import (
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/bpf"
)

// TestQuestionsAreShort
//
// Goal: clients wait 10 ms at most for the questions who uses the address, and a busy machine misses no answer.
// Method: nobody answers; then a neighbor answers 4 ms after a question that was sent 50 ms late; then the answer arrives while this
// process is paused for 50 ms.
func TestQuestionsAreShort(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		begin, asked := time.Now(), 0
		count := func(bool) error {
			asked++

			return nil
		}
		user, err := probe(count, func() string { return "" })
		if waited := time.Since(begin); waited != 10*time.Millisecond || asked != probes || user != "" || err != nil {
			t.Errorf("without an answer: got %q, %v after %v and %d questions", user, err, waited, asked)
		}
		var sentAt time.Time
		sendLate := func(bool) error {
			time.Sleep(50 * time.Millisecond)
			sentAt = time.Now()

			return nil
		}
		user, err = probe(sendLate, func() string {
			if time.Since(sentAt) < 4*time.Millisecond {
				return ""
			}

			return lastHolder
		})
		if user == "" || err != nil {
			t.Errorf("with a late question: got %q, %v", user, err)
		}
		asked = 0
		wasPaused := false
		user, err = probe(count, func() string {
			if wasPaused {
				return lastHolder
			}
			if wasPaused = asked == probes; wasPaused {
				time.Sleep(50 * time.Millisecond)
			}

			return ""
		})
		if user == "" || err != nil {
			t.Errorf("with a late read: got %q, %v", user, err)
		}
	})
}

// TestSharedSocketSortsClaims passes announcements through the filter of a socket that two addresses share. Each claim reaches only
// its address.
func TestSharedSocketSortsClaims(t *testing.T) {
	t.Parallel()
	other := &net.Interface{HardwareAddr: net.HardwareAddr{2, 0, 0, 0, 0, 7}}
	for network, protocolOf := range map[string]func(netip.Addr) protocol{
		"192.0.2.":   func(ip netip.Addr) protocol { return arpProtocol{other, ip} },
		"2001:db8::": func(ip netip.Addr) protocol { return ndpProtocol{other, ip} },
	} {
		low, high := netip.MustParseAddr(network+"4"), netip.MustParseAddr(network+"6")
		filter, err := bpf.NewVM(protocolOf(low).filter(lastWord(low), lastWord(high)))
		if err != nil {
			t.Fatal(err)
		}
		for host, passes := range map[string]bool{"3": false, "4": true, "5": true, "6": true, "7": false} {
			ip, s := netip.MustParseAddr(network+host), sharedSocket{users: []*neighbors{{ip: low}, {ip: high}}}
			message, _ := protocolOf(ip).announcement()
			if length, err := filter.Run(message.payload); (length > 0) != passes || err != nil {
				t.Errorf("the filter passes %d bytes for %s: %v", length, ip, err)
			}
			s.deliver(protocolOf(low).parse(message))
			for _, n := range s.users {
				if own := n.ip; (n.received.user == lastHolder) != (own == ip) {
					t.Errorf("after a claim to %s, %s has received %+v", ip, own, n.received)
				}
			}
		}
	}
}
