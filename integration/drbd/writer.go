package drbd

import (
	"bufio"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// WriterUnit runs integration/cmd/filewriter on the disk.
	WriterUnit = "filewriter.service"
	writerPort = "7000"
)

// Writer is a client on the host that has files written, and records which were acknowledged. It asks both servers all the time, at
// their own addresses and past every cut, and waits for each answer for as long as the server has power. So it hears of every write
// that a deposed primary completes.
type Writer struct {
	next atomic.Int64

	mutex        sync.Mutex
	acknowledged []Write
}

// Write is an acknowledged file.
type Write struct {
	Number int64
	At     time.Time
	By     *Server
}

func (w Write) name() string { return strconv.FormatInt(w.Number, 10) }

// text is the content, of up to 6 KiB.
func (w Write) text() string {
	return strings.Repeat(fmt.Sprintf("%08d", w.Number), 1+int(w.Number*131%750))
}

// StartWriter starts the client, which ends with the test. It asks the machines, and rests for the interval before each request.
func (m *Machines) StartWriter(interval time.Duration, machines ...*Server) {
	m.Writer = &Writer{}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, server := range machines {
		running.Go(func() {
			for rest(ctx, interval) {
				m.Writer.writeTo(ctx, server, interval)
			}
		})
	}
	m.t.Cleanup(func() {
		cancel()
		running.Wait()
	})
}

func rest(ctx context.Context, length time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(length):
		return true
	}
}

// writeTo returns when the connection fails.
func (w *Writer) writeTo(ctx context.Context, server *Server, interval time.Duration) {
	conn, err := server.Dial(writerPort)
	if err != nil {
		return
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	for answers, more := bufio.NewScanner(conn), true; more; more = rest(ctx, interval) {
		write := Write{Number: w.next.Add(1), By: server}
		if _, err = fmt.Fprintln(conn, write.name(), write.text()); err != nil || !answers.Scan() || answers.Text() != write.name() {
			return
		}
		w.mutex.Lock()
		write.At = time.Now()
		w.acknowledged = append(w.acknowledged, write)
		w.mutex.Unlock()
	}
}

// Since returns the writes that were acknowledged after a time, in their order.
func (w *Writer) Since(since time.Time) []Write {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	first, _ := slices.BinarySearchFunc(w.acknowledged, since, func(write Write, at time.Time) int { return write.At.Compare(at) })

	return slices.Clone(w.acknowledged[first:])
}

// LongestPause returns the longest time without an acknowledgement that ends after since, including one that lasts until now.
func (w *Writer) LongestPause(since time.Time) (longest time.Duration) {
	end := time.Now()
	for _, write := range slices.Backward(w.Since(time.Time{})) {
		if !end.After(since) {
			break
		}
		longest, end = max(longest, end.Sub(write.At)), write.At
	}

	return longest
}

// AwaitWrites waits for three more acknowledgements, by the given server unless that is nil, and returns the server of the last one.
func (m *Machines) AwaitWrites(when string, by *Server) (last *Server) {
	m.t.Helper()
	begin := time.Now()
	lab.Eventually(m.t, Limit, "writes "+when, func() error {
		writes := slices.DeleteFunc(m.Writer.Since(begin), func(write Write) bool { return by != nil && write.By != by })
		if len(writes) < 3 {
			return fmt.Errorf("%d files acknowledged", len(writes))
		}
		last = writes[len(writes)-1].By

		return nil
	})

	return last
}

// Forget drops the writes so far, after an operator has accepted their loss.
func (w *Writer) Forget() {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.acknowledged = nil
}
