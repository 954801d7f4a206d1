package endpoints

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// fake is a simulated agent.
type fake struct {
	snapshot atomic.Pointer[levels.Status]
	// leaseChecks counts the calls of CheckLease. From the call with the number after on, the lease
	// is denied.
	leaseChecks, after atomic.Int64
	remains            time.Duration
	stuck              chan struct{} // Heartbeat waits until it is closed
}

func (f *fake) Status() *levels.Status { return f.snapshot.Load() }

func (f *fake) CheckLease(term levels.Term) (time.Duration, bool) {
	number := f.leaseChecks.Add(1)

	return f.remains, term == 5 && number <= f.after.Load()
}

func (f *fake) Heartbeat(ctx context.Context) error {
	select {
	case <-f.stuck:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (f *fake) Traffic() Traffic { return Traffic{Sent: 7} }

// newMaster returns the source of a master in term 5 with an endless lease.
func newMaster() *fake {
	f := &fake{remains: 1500 * time.Millisecond, stuck: make(chan struct{})}
	f.snapshot.Store(&levels.Status{
		Node: "n1", Cluster: "lab", State: levels.StateUp, Role: levels.RoleMaster, Term: 5, Master: "n1", Ready: true, MasterReady: true, Version: "test",
	})
	f.after.Store(1 << 60)
	close(f.stuck)

	return f
}

// serving starts a server on a free loopback port until the test ends. It returns the server and
// its address.
func serving(t *testing.T, source Source) (*Server, string) {
	t.Helper()
	groups, _ := source.(Groups)
	s := New(Options{Source: source, Groups: groups, Log: slog.New(slog.DiscardHandler)})
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			t.Errorf("Run = %v, want nil", err)
		}
	})
	s.Listen("127.0.0.1:0")

	return s, listening(t, s)
}

// listening waits until the server listens.
func listening(t *testing.T, s *Server) string {
	t.Helper()
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for limit := time.After(time.Minute); ; {
		if bound := s.bound.Load(); bound != nil {
			return *bound
		}
		select {
		case <-tick.C:
		case <-limit:
			t.Fatalf("it does not listen: %s", s.Problem())
		}
	}
}

// reply is an HTTP response with its body.
type reply struct {
	*http.Response

	body string
}

func ask(t *testing.T, method, url string, header ...string) reply {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i+1 < len(header); i += 2 {
		request.Header.Set(header[i], header[i+1])
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatalf("%s %s: %v", method, url, err)
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatalf("%s %s: %v", method, url, err)
	}

	return reply{response, string(body)}
}

// TestResponses checks status, headers and body of each endpoint of a master. HEAD must return the
// same without a body, and other methods are refused.
func TestResponses(t *testing.T) {
	t.Parallel()
	_, address := serving(t, newMaster())
	cases := []struct {
		method, path string
		code         int
		body         string
	}{
		{"GET", "/master", 200, "n1 is master of term 5\n"},
		{"HEAD", "/master", 200, ""},
		{"GET", "/master?x=1", 200, "n1 is master of term 5\n"},
		{"GET", "/vice", 503, "n1 is master: the master is n1, term 5\n"},
		{"GET", "/ready", 200, "n1 is up, master: the master is n1, term 5\n"},
		{"GET", "/live", 200, "the agent's event loop responds\n"},
		{"POST", "/master", 405, "only GET and HEAD are allowed\n"},
		{"GET", "/", 404, "the paths are /master, /vice, /replica, /ready, /node, /live and /metrics\n"},
		{"GET", "/master/", 404, "the paths are /master, /vice, /replica, /ready, /node, /live and /metrics\n"},
	}
	for _, c := range cases {
		got := ask(t, c.method, "http://"+address+c.path)
		if got.StatusCode != c.code || got.body != c.body || !got.Close || got.Header.Get("Cache-Control") != "no-store" {
			t.Errorf("%s %s: %d %q, close %v, %v; want %d %q and a closed connection", c.method, c.path, got.StatusCode, got.body, got.Close, got.Header, c.code, c.body)
		}
		term := got.Header.Get("Cssc-Term")
		if good := strings.HasPrefix(c.path, "/master") && c.code == 200; good != (term == "5") || good != (term != "") {
			t.Errorf("%s %s: term %q; want 5 with a 200 of /master alone", c.method, c.path, term)
		}
	}
	got := ask(t, "GET", "http://"+address+"/vice", "Accept", "application/json")
	var d document
	if err := json.Unmarshal([]byte(got.body), &d); err != nil || d != (document{Text: "n1 is master: the master is n1, term 5", Node: "n1", Role: "master", Master: "n1", Term: 5}) {
		t.Errorf("as JSON: %v, %s", err, got.body)
	}
}

// TestLeaseEndsDuringResponse denies the lease at the first or at the second check. The response
// must then be 503, or the connection must end without one.
func TestLeaseEndsDuringResponse(t *testing.T) {
	t.Parallel()
	f := newMaster()
	_, address := serving(t, f)
	f.after.Store(0)
	if got := ask(t, "GET", "http://"+address+"/master"); got.StatusCode != http.StatusServiceUnavailable || got.body != "n1 was master of term 5, and its lease has expired\n" {
		t.Errorf("without a lease: %d %q, want 503 and why", got.StatusCode, got.body)
	}
	f.leaseChecks.Store(0)
	f.after.Store(1)
	c, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	_, _ = fmt.Fprint(c, "GET /master HTTP/1.1\r\nHost: x\r\n\r\n")
	if answer, _ := io.ReadAll(c); len(answer) != 0 {
		t.Errorf("a response was sent after the end of the lease:\n%s", answer)
	}
}

// TestHangingLoop has an event loop that does not respond. /live must return 503 within its limit,
// further requests are refused at once, and /master still works.
func TestHangingLoop(t *testing.T) {
	t.Parallel()
	f := newMaster()
	f.stuck = make(chan struct{})
	_, address := serving(t, f)
	codes := make(chan int, 2*liveSlots)
	for range 2 * liveSlots {
		go func() { codes <- ask(t, "GET", "http://"+address+"/live").StatusCode }()
	}
	if got := ask(t, "GET", "http://"+address+"/master"); got.StatusCode != http.StatusOK {
		t.Errorf("/master while /live waits: %d, want 200", got.StatusCode)
	}
	for range 2 * liveSlots {
		if code := <-codes; code != 503 {
			t.Errorf("/live with a hanging event loop: %d, want 503", code)
		}
	}
	if text := ask(t, "GET", "http://"+address+"/metrics").body; !strings.Contains(text, fmt.Sprintf("cssc_endpoint_shed_total %d\n", liveSlots)) {
		t.Errorf("want %d requests counted as refused, of %d", liveSlots, 2*liveSlots)
	}
}

// TestLimits sends an oversized header, an incomplete request and too many connections. Other
// requests must still be answered.
func TestLimits(t *testing.T) {
	t.Parallel()
	_, address := serving(t, newMaster())
	dial := func() net.Conn {
		c, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		_ = c.SetDeadline(time.Now().Add(30 * time.Second))

		return c
	}
	large := dial()
	_, _ = fmt.Fprintf(large, "GET /master HTTP/1.1\r\nHost: x\r\nX: %s\r\n\r\n", strings.Repeat("x", 3*maxHeader))
	if line, _ := bufio.NewReader(large).ReadString('\n'); !strings.Contains(line, "431") {
		t.Errorf("a header of %d bytes: %q, want status 431", 3*maxHeader, line)
	}
	var idle []net.Conn
	for range maxConnections + 10 {
		c := dial()
		_, _ = fmt.Fprint(c, "GET /master HT")
		idle = append(idle, c)
	}
	if got := ask(t, "GET", "http://"+address+"/master"); got.StatusCode != http.StatusOK {
		t.Errorf("/master beside idle connections: %d, want 200", got.StatusCode)
	}
	for i, c := range idle {
		if answer, err := io.ReadAll(c); strings.Contains(string(answer), "200 OK") || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("connection %d without a request: %q, %v; want it closed", i, answer, err)
		}
	}
	if got := ask(t, "GET", "http://"+address+"/master"); got.StatusCode != http.StatusOK {
		t.Errorf("/master after the flood: %d, want 200", got.StatusCode)
	}
	if text := ask(t, "GET", "http://"+address+"/metrics").body; strings.Contains(text, "cssc_endpoint_shed_total 0\n") {
		t.Error("connections beyond the limit were not counted")
	}
}

// TestListenAddress changes the address of a running server. An occupied address must be reported
// as a problem and retried.
func TestListenAddress(t *testing.T) {
	t.Parallel()
	s, first := serving(t, newMaster())
	other, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s.Listen(other.Addr().String())
	until := func(what string, holds func() bool) {
		t.Helper()
		tick, limit := time.NewTicker(time.Millisecond), time.After(time.Minute)
		defer tick.Stop()
		for !holds() {
			select {
			case <-tick.C:
			case <-limit:
				t.Fatalf("timeout: %s", what)
			}
		}
	}
	until("a problem", func() bool {
		return strings.Contains(s.Problem(), "address already in use; free the address, or choose another one")
	})
	if _, err := new(net.Dialer).DialContext(t.Context(), "tcp", first); err == nil {
		t.Errorf("it still listens on %s", first)
	}
	_ = other.Close()
	until("no problem", func() bool { return s.Problem() == "" })
	if got := ask(t, "GET", "http://"+listening(t, s)+"/ready"); got.StatusCode != http.StatusOK {
		t.Errorf("at the address that became free: %d, want 200", got.StatusCode)
	}
	s.Listen("")
	until("silence", func() bool { return s.bound.Load() == nil })
}
