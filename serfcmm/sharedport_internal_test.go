package serfcmm

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"path/filepath"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

func TestSharedPortKeepsGroupsApart(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var port SharedPort
	packets, groups := make(chan string, 8), []string{"", "db", "db2"}
	var users []*portUser
	for _, group := range groups {
		user, err := port.listenAs(group, listen)(t.Context(), netip.MustParseAddrPort("127.0.0.1:0"))
		check(err)
		user.Start(func(packet []byte, _ netip.AddrPort) { packets <- group + ":" + string(packet) })
		users = append(users, user.(*portUser))
	}
	udp, tcp := users[0].udp.LocalAddr().String(), users[0].tcp.Addr().String()
	for _, stray := range []string{"\xcb", "\xcb\xffdb", "\xcb\x02db", "\xcb\x00x", "\xcb\x03webx"} {
		_, err := users[0].WriteTo([]byte(stray), udp)
		check(err)
	}
	for i, user := range users { // each works after those before it have ended
		_, err := user.WriteTo([]byte("vote"), udp)
		check(err)
		conn, err := user.DialTimeout(tcp, time.Minute)
		check(err)
		_, err = io.WriteString(conn, "request")
		check(errors.Join(err, conn.Close()))
		accepted := <-user.StreamCh()
		text, err := io.ReadAll(accepted)
		if packet := <-packets; packet != groups[i]+":vote" || string(text) != "request" {
			t.Errorf("group %q has received %q and %q", groups[i], packet, text)
		}
		check(errors.Join(err, accepted.Close(), user.Shutdown(), user.Shutdown()))
	}
	if _, err := users[0].WriteTo([]byte("vote"), udp); !errors.Is(err, net.ErrClosed) {
		t.Errorf("after the last Shutdown: got %v, want %v", err, net.ErrClosed)
	}
}

func TestGroupsHaveKeysOfTheirOwn(t *testing.T) {
	t.Parallel()
	path, file := filepath.Join(t.TempDir(), "keyring"), keyring.Ring{keyring.NewKey()}
	if err := file.Save(path); err != nil {
		t.Fatal(err)
	}
	var seen keyring.Ring
	for _, group := range []string{"", "db", "web"} {
		ring, err := (&Node{options: Options{KeyringFile: path, Group: group}}).readKeyring()
		if err != nil || seen.Has(ring[0]) || file.Has(ring[0]) != (group == "") {
			t.Fatalf("group %q has the keys %v (%v) after %v", group, ring.Fingerprints(), err, seen.Fingerprints())
		}
		seen = append(seen, ring...)
	}
}
