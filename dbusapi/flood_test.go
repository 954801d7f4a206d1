package dbusapi

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestPipelinedCallsKeepTheirOrder sends 2000 calls without waiting for the replies. At most half
// of the queue limit is open at a time.
func TestPipelinedCallsKeepTheirOrder(t *testing.T) {
	bus, server := start(t)
	conn := bus.Connect(t)
	const calls = 2000
	var arrived list[levels.Tag]
	server.agent.setHook(func(_ string, subject any) { arrived.add(subject.(machine.CallbackDone).Tag) })
	window := make(chan struct{}, MaxQueuedPerClient/2)
	answers := make(chan *dbus.Call, calls)
	answered := make(chan struct{})
	go func() {
		defer close(answered)
		for range calls {
			<-answers
			<-window
		}
	}()
	for tag := range uint64(calls) {
		window <- struct{}{}
		conn.Object(BusName, RootPath).Go(ManagerInterface+".Done", 0, answers, tag, int32(0), "")
	}
	receiveClosed(t, "all answers", answered)
	if got := arrived.all(); len(got) != calls || !slices.IsSorted(got) {
		t.Fatalf("%d calls arrived, sorted: %v", len(got), slices.IsSorted(got))
	}
}

// receiveClosed waits until a channel is closed.
func receiveClosed(tb testing.TB, what string, closed <-chan struct{}) {
	tb.Helper()
	select {
	case <-closed:
	case <-testContext(tb).Done():
		tb.Fatalf("waiting for %s: it did not happen", what)
	}
}

// TestFloodingClientDoesNotDelayOthers checks that calls beyond the limit get the error Busy, while
// another client gets its reply.
func TestFloodingClientDoesNotDelayOthers(t *testing.T) {
	bus, server := start(t)
	flooding, other := bus.Connect(t), bus.Connect(t)
	release := make(chan struct{})
	var held atomic.Int32
	server.agent.setHook(func(call string, _ any) {
		if call == "Sync" {
			held.Add(1)
			<-release
		}
	})
	const calls = MaxQueuedPerClient + 50
	answers := make(chan *dbus.Call, calls)
	for range calls {
		flooding.Object(BusName, RootPath).Go(ManagerInterface+".Sync", 0, answers, uint64(0))
	}
	// The agent is blocked: one call runs, 1024 wait and 49 are refused at once.
	busy := 0
	for range calls - MaxQueuedPerClient - 1 {
		refused, _ := receive(t, "a refusal", answers).Err.(dbus.Error) //nolint:errorlint // godbus returns it bare
		if refused.Name == names.ErrorPrefix+"Busy" && strings.Contains(refused.Error(), "1024 calls of this connection are waiting") {
			busy++
		}
	}
	if busy != calls-MaxQueuedPerClient-1 {
		t.Errorf("%d calls were refused as busy", busy)
	}
	if _, name, text := ask(t, other, RootPath, ManagerInterface+".GetStatus", uint64(0)); name != "" {
		t.Errorf("another client was answered %s: %s", name, text)
	}
	if now := held.Load(); now != 1 {
		t.Errorf("%d calls of one client run at the same time", now)
	}
	close(release)
	for range MaxQueuedPerClient + 1 {
		if answer := receive(t, "an answer", answers); answer.Err != nil {
			t.Fatalf("a queued call failed: %v", answer.Err)
		}
	}
}

// TestSlowCallsLeaveWorkers
// Goal: requests to other nodes that do not answer must not keep the agent from serving its own node.
// Method: more users than there are workers ask for the status of a silent node. Then one asks for that of this node.
func TestSlowCallsLeaveWorkers(t *testing.T) {
	bus, server := start(t)
	server.privileged = func(uint32) bool { return false }
	release := make(chan struct{})
	var open, most atomic.Int32
	server.agent.setHook(func(call string, _ any) {
		if call == "NodeStatus" {
			if now := open.Add(1); now > most.Load() {
				most.Store(now)
			}
			<-release
			open.Add(-1)
		}
	})
	answers := make(chan *dbus.Call, 2*workers)
	for range 2 * workers {
		bus.Connect(t).Object(BusName, RootPath).Go(ManagerInterface+".NodeStatus", 0, answers, "n3", uint64(0))
	}
	if _, name, text := ask(t, bus.Connect(t), RootPath, ManagerInterface+".GetStatus", uint64(0)); name != "" {
		t.Errorf("another call was answered %s: %s", name, text)
	}
	close(release)
	for range 2 * workers {
		if answer := receive(t, "an answer", answers); answer.Err != nil {
			t.Errorf("a request failed: %v", answer.Err)
		}
	}
	if most.Load() > maxSlowCalls {
		t.Errorf("%d slow calls of users ran at the same time, want at most %d", most.Load(), maxSlowCalls)
	}
}

// TestSlowCallsOfRootHaveTheirOwnLimit
// Goal: ordinary users cannot keep root from asking other nodes.
// Method: queue slow calls of four users, then one of root, and take what may run.
func TestSlowCallsOfRootHaveTheirOwnLimit(t *testing.T) {
	q := newCallQueue()
	defer q.close()
	slow := func(sender string, speed callSpeed) {
		c := &call{sender: sender, member: "NodeStatus"}
		if err := q.put(c); err != nil {
			t.Fatal(err)
		}
		p, next, _ := q.next()
		q.postpone(p, c, &preparedCall{}, speed)
		q.done(p, next)
	}
	var running []string
	take := func() (*callerQueue, job) {
		p, next, _ := q.next()
		running = append(running, p.name)

		return p, next
	}
	slow(":1.0", slowOfOthers)
	first, firstJob := take()
	slow(":1.1", slowOfOthers)
	take()
	slow(":1.2", slowOfOthers)
	slow(":1.3", slowOfOthers)
	slow(":0.0", slowOfRoot)
	take()
	q.queueDisconnect(":1.2") // is handled at once, and its call no more
	if p, next := take(); !next.vanished {
		t.Errorf("the next job is a call of %s, want the end of :1.2", p.name)
	}
	q.done(first, firstJob)
	take()
	if got := strings.Join(running, " "); got != ":1.0 :1.1 :0.0 :1.2 :1.3" || q.queued != 0 {
		t.Errorf("calls ran in the order %s, and %d wait", got, q.queued)
	}
}

// TestCallQueueLimitsAndFairness checks that a new client may queue calls when the total limit is
// reached, and that clients take turns.
func TestCallQueueLimitsAndFairness(t *testing.T) {
	b := newCallQueue()
	for client := range MaxQueued / MaxQueuedPerClient {
		for range MaxQueuedPerClient {
			if err := b.put(&call{sender: fmt.Sprint(":1.", client), member: "M"}); err != nil {
				t.Fatal(err)
			}
		}
	}
	for index := range MinQueuedPerClient + 1 {
		err := b.put(&call{sender: ":2.0", member: "M"})
		if (err == nil) != (index < MinQueuedPerClient) {
			t.Errorf("call %d of a new client: %v", index, err)
		}
	}
	var order []string
	for range 10 {
		p, next, _ := b.next()
		order = append(order, p.name)
		b.done(p, next)
	}
	if got := strings.Join(order, " "); got != ":1.0 :1.1 :1.2 :1.3 :2.0 :1.0 :1.1 :1.2 :1.3 :2.0" {
		t.Errorf("turns are %s", got)
	}
	b.queueDisconnect(":9.9")
	b.queueDisconnect(":9.9")
	gone := b.callers[":9.9"]
	_ = b.beginAuthorizing(gone, false)
	if b.endAuthorizing(gone, &job{call: &call{sender: ":9.9"}, granted: &preparedCall{}}, false); len(gone.jobs) != 1 {
		t.Error("a call of a disconnected client was granted")
	}
	b.close()
	if _, _, open := b.next(); open {
		t.Error("a closed queue returns jobs")
	}
	if err := b.put(&call{sender: ":1.0"}); err == nil {
		t.Error("a closed queue accepts calls")
	}
}

// TestRepliesWaitForQueueSpace checks that a reply waits while the queue is full, and that the
// number of queued replies is limited.
func TestRepliesWaitForQueueSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newSendQueue()
		signal := &dbus.Message{Type: dbus.TypeSignal}
		for range maxOutgoing {
			if !o.put(signal) {
				t.Fatal("no room")
			}
		}
		if o.put(signal) {
			t.Fatal("there is room beyond the limit")
		}
		for range maxReplies + 1 {
			go o.reply(&dbus.Message{Type: dbus.TypeMethodReply})
		}
		for range maxOutgoing {
			<-o.messages
		}
		synctest.Wait()
		if got := len(o.messages); got != maxReplies {
			t.Errorf("%d replies wait, want %d", got, maxReplies)
		}
		close(o.ended)
		synctest.Wait()
	})
}

// TestOversizedCallIsRejected checks that an oversized call gets an error and that the connection
// stays open.
func TestOversizedCallIsRejected(t *testing.T) {
	bus, _ := start(t)
	conn := bus.Connect(t)
	for _, size := range []int{MaxCall, 100_000, 20 << 20} {
		for _, method := range []string{".GetConfig", ".Nothing"} {
			_, name, text := ask(t, conn, RootPath, ManagerInterface+method, strings.Repeat("x", size))
			if name != standardErrors+"LimitsExceeded" || !strings.Contains(text, "at most 16384 bytes") {
				t.Fatalf("a call of %d bytes gave %s: %s", size, name, text)
			}
		}
	}
	// A call with an oversized header gets no reply.
	long := dbus.ObjectPath("/" + strings.Repeat("a", 2*MaxCall))
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := conn.Object(BusName, long).CallWithContext(ctx, peerInterface+".Ping", 0).Err; err == nil {
		t.Fatal("a call with an oversized header got a reply")
	}
	if _, name, text := ask(t, conn, RootPath, ManagerInterface+".GetStatus", uint64(0)); name != "" {
		t.Fatalf("afterwards: %s %s", name, text)
	}
}

// TestLongReasonsAreShortened
// Goal: no text of a failure is too long for the agent, or its callback would stay open.
// Method: report failures with reasons beyond the limit on calls, of characters of one and of three bytes.
func TestLongReasonsAreShortened(t *testing.T) {
	bus, server := start(t)
	conn := bus.Connect(t)
	var reasons list[string]
	server.agent.setHook(func(_ string, subject any) {
		switch subject := subject.(type) {
		case machine.CallbackDone:
			reasons.add(subject.Message)
		case machine.ComponentHealth:
			reasons.add(subject.Component + " " + subject.Reason)
		}
	})
	for _, character := range []string{"x", "€"} {
		for _, size := range []int{MaxCall, 1 << 20} {
			text := strings.Repeat(character, size)
			_, name, detail := ask(t, conn, RootPath, ManagerInterface+".Done", uint64(7), StatusError, text)
			if name == standardErrors+"LimitsExceeded" {
				t.Errorf("Done with %d characters: %s", size, detail)
			}
			if _, name, detail = ask(t, conn, RootPath, ManagerInterface+".ReportHealth", "web", false, text); name == standardErrors+"LimitsExceeded" {
				t.Errorf("ReportHealth with %d characters: %s", size, detail)
			}
		}
	}
	got := reasons.all()
	for _, reason := range got {
		text := strings.TrimPrefix(reason, "web ")
		if len(text) < MaxMessage-8 || len(text) > MaxMessage || strings.Trim(text, "x€…") != "" {
			t.Errorf("a reason of %d bytes arrived: %.40q", len(text), reason)
		}
	}
	if len(got) != 8 {
		t.Errorf("%d reasons arrived, want 8", len(got))
	}
}

// TestDeeplyNestedArguments sends variants as deeply nested as the bus allows. The connection must
// stay open.
func TestDeeplyNestedArguments(t *testing.T) {
	bus, _ := start(t)
	conn := bus.Connect(t)
	value := dbus.MakeVariant(uint64(1))
	for depth := range 62 {
		value = dbus.MakeVariant(value)
		call := conn.Object(BusName, RootPath).CallWithContext(testContext(t), ManagerInterface+".GetConfig", 0, value)
		if refused, _ := call.Err.(dbus.Error); refused.Name != standardErrors+"InvalidArgs" { //nolint:errorlint // godbus returns it bare
			t.Fatalf("%d variants deep: %v", depth+1, call.Err)
		}
	}
}

// TestPanicFailsOneCall checks that the next call succeeds after a panic in the agent.
func TestPanicFailsOneCall(t *testing.T) {
	bus, server := start(t)
	conn := bus.Connect(t)
	server.agent.setHook(func(string, any) { panic("bug") })
	if _, name, text := ask(t, conn, RootPath, ManagerInterface+".Reload", uint64(0)); name != standardErrors+"Failed" || text != "internal error: bug" {
		t.Fatalf("a panic gave %s: %s", name, text)
	}
	server.agent.setHook(nil)
	if _, name, _ := ask(t, conn, RootPath, ManagerInterface+".Reload", uint64(0)); name != "" {
		t.Fatalf("the next call gave %s", name)
	}
}

// TestIntrospectWhileRegistrationsChange calls Introspect continuously while registrations are
// added and removed.
func TestIntrospectWhileRegistrationsChange(t *testing.T) {
	bus, _ := start(t)
	conn, client := bus.Connect(t), bus.client(t)
	ctx, cancel := context.WithCancel(testContext(t))
	var group sync.WaitGroup
	count := 0
	group.Go(func() {
		for ctx.Err() == nil {
			for _, path := range []dbus.ObjectPath{RootPath, RootPath + "/registration"} {
				if err := conn.Object(BusName, path).Call(introspectInterface+".Introspect", 0).Err; err != nil {
					t.Errorf("introspect: %v", err)
				}
				count++
			}
		}
	})
	for range 200 {
		register(t, client, nil)
		if err := client.Unregister(ctx, "naming", levels.Position{Sequence: levels.Init, Level: 3}); err != nil {
			t.Fatal(err)
		}
	}
	cancel()
	group.Wait()
	t.Logf("%d introspections", count)
}

// TestDescriptorsDoNotLeak identifies a thousand connections and sends calls with file descriptors.
// None may stay open.
func TestDescriptorsDoNotLeak(t *testing.T) {
	bus, server := start(t)
	count := func() int {
		entries, err := os.ReadDir("/proc/self/fd")
		if err != nil {
			t.Fatal(err)
		}

		return len(entries)
	}
	conn := bus.Connect(t)
	ask(t, conn, RootPath, ManagerInterface+".Sync", uint64(0))
	before := count()
	current := server.session.Load()
	for range 1000 {
		if _, _, err := current.credentials(testContext(t), conn.Names()[0]); err != nil {
			t.Fatal(err)
		}
	}
	null, err := os.Open("/dev/null")
	if err != nil {
		t.Fatal(err)
	}
	for range 100 {
		if _, name, _ := ask(t, conn, RootPath, ManagerInterface+".Sync", dbus.UnixFD(null.Fd())); name == "" {
			t.Fatal("a descriptor was accepted")
		}
	}
	_ = null.Close()
	if after := count(); after > before {
		t.Fatalf("%d descriptors before, %d after", before, after)
	}
	if conn.SupportsUnixFDs() && current.conn.SupportsUnixFDs() {
		t.Fatal("the server negotiated descriptors")
	}
}

// stalledReader is a stream that stops reading on request.
type stalledReader struct {
	net.Conn

	stopped atomic.Bool
	never   chan struct{}
}

// Read blocks after the stop.
func (s *stalledReader) Read(into []byte) (int, error) {
	if s.stopped.Load() {
		<-s.never
	}

	return s.Conn.Read(into)
}

// TestStuckClientDoesNotDelayOthers has a client that does not read its replies.
func TestStuckClientDoesNotDelayOthers(t *testing.T) {
	bus, server := start(t)
	stream, err := net.Dial("unix", strings.TrimPrefix(bus.address, "unix:path="))
	if err != nil {
		t.Fatal(err)
	}
	stuck := &stalledReader{Conn: stream, never: make(chan struct{})}
	conn, err := dbus.NewConn(stuck)
	if err == nil {
		err = conn.Auth(nil)
	}
	if err == nil {
		err = conn.Hello()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = conn.Close()
		close(stuck.never)
	}()
	if _, name, text := ask(t, conn, RootPath, ManagerInterface+".RegisterCallback", "deaf", "init", int32(1), options()); name != "" {
		t.Fatal(name, text)
	}
	stuck.stopped.Store(true)
	r := server.agent.now().Registrations[0]
	client := bus.client(t)
	for tag := range levels.Tag(200) {
		for range 50 { // 10 MB of unread signals, far more than the agent ever sends
			r.Component = strings.Repeat("x", 800)
			_ = server.Invoke(machine.Invoke{Tag: tag, Registration: r, Position: r.Position})
		}
		if _, err = client.Status(testContext(t)); err != nil {
			t.Fatal(err)
		}
	}
}

// TestStuckBusDoesNotBlockAgent checks that Publish and Invoke return while the bus does not read.
// Invoke must finally report an error.
func TestStuckBusDoesNotBlockAgent(t *testing.T) {
	bus, server := start(t)
	client := bus.client(t)
	pid := bus.PID()
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	resumed := sync.OnceFunc(func() { _ = syscall.Kill(pid, syscall.SIGCONT) })
	defer resumed()
	// The client does not exist, so that only the bus matters.
	invoke := machine.Invoke{Tag: 1, Registration: levels.Registration{Component: "naming", Client: ":1.99999"}, Position: position(levels.Shut, 3)}
	began := time.Now()
	var err error
	for range 4 * maxOutgoing {
		if err = server.Invoke(invoke); err != nil {
			break
		}
	}
	server.agent.update(func(s *Status) { s.Role = levels.RoleVice }, machine.ReportStateChanged{Role: levels.RoleVice, OldRole: levels.RoleMaster})
	if took := time.Since(began); took > writeTimeout/2 {
		t.Errorf("it took %v", took)
	}
	if err == nil || !strings.Contains(err.Error(), "busy") {
		t.Errorf("in the end Invoke gave %v", err)
	}
	resumed()
	if status, err := client.Status(testContext(t)); err != nil || status.Role != levels.RoleVice {
		t.Errorf("afterwards: %v", err)
	}
}
