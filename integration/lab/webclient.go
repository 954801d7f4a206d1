package lab

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/integration/history"
)

// webTimeout bounds one HTTP request.
const webTimeout = time.Second

// Now returns CLOCK_MONOTONIC, which all nodes share.
func Now() time.Duration {
	var at unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &at); err != nil {
		panic(err) // every Linux has this clock
	}

	return time.Duration(at.Nano())
}

// Get sends an HTTP request from the lab's network on a new connection. It returns the body, and whether the status was 200.
func (l *Lab) Get(ctx context.Context, url string) (body string, ok bool) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", false
	}
	client := http.Client{Timeout: webTimeout, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(_ context.Context, _, address string) (net.Conn, error) { return l.DialTCP(address, webTimeout) },
	}}
	response, err := client.Do(request)
	if err != nil {
		return "", false
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)

	return strings.TrimSpace(string(text)), err == nil && response.StatusCode == http.StatusOK
}

// WebClient requests a page that has the name of the serving node, and records the answers.
type WebClient struct {
	// Stop ends the requests. The end of the test calls it too.
	Stop func()

	mutex   sync.Mutex
	answers []history.Answer
}

// StartWebClient sends a request in each interval, without waiting for the earlier ones.
func (l *Lab) StartWebClient(ctx context.Context, t TB, url string, interval time.Duration) *WebClient {
	ctx, cancel := context.WithCancel(ctx)
	var requests sync.WaitGroup
	c := &WebClient{Stop: func() {
		cancel()
		requests.Wait()
	}}
	t.Cleanup(c.Stop)
	requests.Go(func() {
		for ticks := time.Tick(interval); ctx.Err() == nil; <-ticks {
			requests.Go(func() {
				sent := Now()
				if node, ok := l.Get(ctx, url); ok {
					c.mutex.Lock()
					defer c.mutex.Unlock()
					c.answers = append(c.answers, history.Answer{Sent: sent, Received: Now(), Node: node})
				}
			})
		}
	})

	return c
}

// Answers returns the answers so far, in the order of their arrival.
func (c *WebClient) Answers() []history.Answer {
	c.mutex.Lock()
	defer c.mutex.Unlock()

	return slices.Clip(c.answers)
}

// Last returns the newest answer, or the zero value.
func (c *WebClient) Last() history.Answer {
	if all := c.Answers(); len(all) > 0 {
		return all[len(all)-1]
	}

	return history.Answer{}
}

// AwaitAnswer waits for the answer to a request that is sent from now on.
func (c *WebClient) AwaitAnswer(t TB, limit time.Duration) {
	t.Helper()
	since := Now()
	Eventually(t, limit, "the client's next page", func() error {
		if c.Last().Sent < since {
			return errors.New("no answer")
		}

		return nil
	})
}

// ServedSince returns the time from which answers have arrived at most maxGap apart until now. Without a recent answer it
// returns the current time.
func (c *WebClient) ServedSince(maxGap time.Duration) time.Duration {
	since := Now()
	for _, answer := range slices.Backward(c.Answers()) {
		if since-answer.Received > maxGap {
			break
		}
		since = answer.Received
	}

	return since
}
