package serfcmm_test

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm"
)

// answering makes a node respond to every request with the result of answer, and counts the requests.
func (c *cluster) answering(name string, answer func(*serfcmm.Request) []byte) (count *atomic.Int64, stop func()) {
	count = new(atomic.Int64)
	node, done := c.members[name], make(chan struct{})
	var work sync.WaitGroup
	work.Go(func() {
		for {
			select {
			case request := <-node.Requests():
				count.Add(1)
				work.Go(func() { _ = request.Respond(answer(request)) }) // the sender checks the result
			case <-done:
				return
			}
		}
	})

	return count, func() { close(done); work.Wait() }
}

func echoRequest(q *serfcmm.Request) []byte { return append([]byte(q.From+": "), q.Data...) }

// Goal: requests of any permitted size arrive once, and their responses return without delay, also in
// parallel and with packet loss.
// Method: n3 returns each request in reverse.
func TestRequestsAreAnswered(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		c.network.SetConditions(0.2, time.Millisecond)
		count, stop := c.answering("n3", echoRequest)
		defer stop()
		begin := time.Now()
		for range 3 {
			answer, err := c.members["n1"].Call(t.Context(), "n3", []byte("lock?"))
			if err != nil || string(answer) != "n1: lock?" {
				t.Errorf("Ask = %q, %v", answer, err)
			}
		}
		if took := time.Since(begin); took > 100*time.Millisecond {
			t.Errorf("three questions took %v of virtual time, want no waiting", took)
		}
		var many sync.WaitGroup
		for i := range 60 {
			many.Go(func() {
				asked := bytes.Repeat([]byte{byte(i)}, 1+i*1000)
				answer, err := c.members["n2"].Call(t.Context(), "n3", asked)
				if err != nil || !bytes.Equal(answer, append([]byte("n2: "), asked...)) {
					t.Errorf("Ask with %d bytes = %d bytes, %v", len(asked), len(answer), err)
				}
			})
		}
		many.Wait()
		if got := count.Load(); got != 63 {
			t.Errorf("n3 was asked %d times, want 63", got)
		}
	})
}

// Goal: every request that fails has a specific error and ends within its time limit.
// Method: one case for each error of Call.
func TestRequestsTimeOut(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		n1 := c.members["n1"]
		fails := func(what string, want error, within time.Duration, node levels.NodeID, data []byte) {
			t.Helper()
			begin := time.Now()
			_, err := n1.Call(t.Context(), node, data)
			if took := time.Since(begin); !errors.Is(err, want) || took > within {
				t.Errorf("%s: %v after %v, want %v within %v", what, err, took, want, within)
			}
		}
		fails("too much", serfcmm.ErrTooLarge, 0, "n3", make([]byte, serfcmm.MaxRequest+1))
		fails("unlisted node", serfcmm.ErrUnknownNode, 0, "n4", nil)
		fails("itself", serfcmm.ErrUnknownNode, 0, "n1", nil)
		fails("no response", context.DeadlineExceeded, 10*time.Second, "n2", nil)
		late := <-c.members["n2"].Requests()
		time.Sleep(time.Second)
		if err := late.Respond(nil); !errors.Is(err, serfcmm.ErrAnswered) {
			t.Errorf("an answer too late = %v", err)
		}
		c.network.Partition([]string{host(0)}, []string{host(1)}, true)
		fails("cut off", serfcmm.ErrUnreached, 5*time.Second, "n2", nil)
		c.network.Partition([]string{host(0)}, []string{host(1)}, false)
		c.members["n2"].stop()
		fails("down", serfcmm.ErrUnreached, time.Second, "n2", nil)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := n1.Call(ctx, "n3", nil); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a context that ends = %v", err)
		}
		request := <-c.members["n3"].Requests()
		if err := request.Respond(make([]byte, serfcmm.MaxRequest+1)); !errors.Is(err, serfcmm.ErrTooLarge) {
			t.Errorf("an answer that is too long = %v", err)
		}
		c.must(n1.Leave(t.Context()))
		fails("away", serfcmm.ErrAway, 0, "n3", nil)
	})
}

// Goal: too many requests are rejected at once on both sides, and none stays open.
// Method: n1 and n2 send more requests to n3 than may be open, and n3 does not read them.
func TestTooManyRequests(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		var many sync.WaitGroup
		var here, there, late atomic.Int64
		for i := range 200 {
			from := c.members[nodeName(i%2)]
			many.Go(func() {
				_, err := from.Call(t.Context(), "n3", []byte("?"))
				switch {
				case errors.Is(err, context.DeadlineExceeded):
					late.Add(1)
				case err.Error() == "request to n3: too many requests are open on this node":
					here.Add(1)
				case errors.Is(err, serfcmm.ErrFull):
					there.Add(1)
				default:
					t.Errorf("Ask = %v", err)
				}
			})
		}
		many.Wait()
		if late.Load() < 64 || here.Load()+there.Load() == 0 {
			t.Errorf("%d refused here, %d there, %d waited in vain, want 64 who wait or a few more", here.Load(), there.Load(), late.Load())
		}
		_, stop := c.answering("n3", echoRequest)
		defer stop()
		for _, name := range []string{"n1", "n2"} {
			if _, err := c.members[name].Call(t.Context(), "n3", nil); err != nil {
				t.Errorf("after the flood: %v", err)
			}
		}
	})
}

// Goal: after a restart of either side, a request needs only one more round trip, even if the clock was set
// back.
// Method: the receiver restarts, then the sender does so several times.
func TestRequestsAcrossRestarts(t *testing.T) {
	t.Parallel()
	bubble(t, 2, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		for round := range 6 {
			name := nodeName(round % 2)
			c.members[name].stop()
			c.start(name)
			c.formed(20*time.Second, c.names()...)
			count, stop := c.answering("n2", echoRequest)
			for range 3 {
				if answer, err := c.members["n1"].Call(t.Context(), "n2", []byte("?")); err != nil || string(answer) != "n1: ?" {
					t.Errorf("round %d: Ask = %q, %v", round, answer, err)
				}
			}
			synctest.Wait()
			if got := count.Load(); got != 3 {
				t.Errorf("round %d: n2 was asked %d times, want 3", round, got)
			}
			stop()
		}
	})
}

// Goal: a node outside the node table gets no response, even with the key. It is reported until it is added.
// Method: n8 sends a request to n1, whose table lacks it.
func TestUnlistedNodesGetNoResponse(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		unlisted := c.startUnlisted()
		time.Sleep(10 * time.Second)
		count, stop := c.answering("n1", echoRequest)
		defer stop()
		if _, err := unlisted.Call(t.Context(), "n1", []byte("shutdown?")); err == nil || count.Load() > 0 {
			t.Errorf("Ask of an unlisted node = %v, and %d questions got through", err, count.Load())
		}
		if problems := c.members["n1"].Problems(); len(problems) == 0 || !strings.HasPrefix(problems[0], "a node named n8 ") {
			t.Errorf("n1 tells %q, want a problem with n8", problems)
		}
		c.must(c.members["n1"].Reconfigure(append([]serfcmm.Peer{{Name: "n8", Address: host(7)}}, c.peers...)))
		if problems := c.members["n1"].Problems(); len(problems) > 0 {
			t.Errorf("n1 still tells: %q", problems)
		}
	})
}
