package database

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	writerCount   = 3
	writeInterval = 25 * time.Millisecond
	// A writer gives up a connection after these times, because a node without power sends no reset.
	dialTimeout    = 200 * time.Millisecond
	writeTimeout   = time.Second
	connectTimeout = 2 * time.Second
	readTimeout    = 20 * time.Second
)

// ErrLost means that acknowledged rows are missing.
var ErrLost = errors.New("acknowledged rows are missing")

// Writers are clients that insert numbers concurrently, and record those that were acknowledged.
type Writers struct {
	lab   *lab.Lab
	hosts []string
	port  int
	next  atomic.Int64
	// pause is a time.Duration that is added to writeInterval.
	pause atomic.Int64

	lock    sync.Mutex
	numbers []int64
	times   []time.Time
	// prepared are the numbers whose transactions were prepared.
	prepared []int64
	// asynchronous are those whose commits have waited for nothing.
	asynchronous []int64
}

// StartWriters starts the clients of the database shop. They try the hosts in turn, and end with the test.
func StartWriters(t lab.TB, l *lab.Lab, port int, hosts ...string) *Writers {
	t.Helper()
	l.HostAddress(t)

	return (&Writers{lab: l, hosts: hosts, port: port}).start(t)
}

// StartOn starts further clients on another port, and on other hosts if any are given. Their numbers are far from those of w.
func (w *Writers) StartOn(t lab.TB, port int, hosts ...string) *Writers {
	t.Helper()
	const distance = 1 << 32
	other := &Writers{lab: w.lab, hosts: w.hosts, port: port}
	if len(hosts) > 0 {
		other.hosts = hosts
	}
	other.next.Store(w.next.Load() + distance)

	return other.start(t)
}

// Pace lets each client wait that much longer between two writes.
func (w *Writers) Pace(pause time.Duration) { w.pause.Store(int64(pause)) }

func (w *Writers) start(t lab.TB) *Writers {
	t.Helper()
	lab.Eventually(t, limit, "the table of the writers", func() error {
		_, err := w.Query("create table if not exists numbers (number bigint primary key)")

		return err
	})
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for index := range writerCount {
		running.Go(func() { w.write(ctx, index, "") })
	}
	t.Cleanup(func() {
		cancel()
		running.Wait()
	})

	return w
}

// Connect returns a connection to a server that takes writes. attempt selects the host.
func (w *Writers) Connect(ctx context.Context, attempt int) (*pgconn.PgConn, error) {
	return w.connect(ctx, w.hosts[attempt%len(w.hosts)], "read-write")
}

func (w *Writers) connect(ctx context.Context, host, kind string) (*pgconn.PgConn, error) {
	config, err := pgconn.ParseConfig(fmt.Sprintf("host=%s port=%d user=shop password='change me' dbname=shop sslmode=disable "+
		"target_session_attrs=%s", host, w.port, kind))
	if err != nil {
		return nil, err
	}
	config.DialFunc = func(_ context.Context, _, address string) (net.Conn, error) {
		return w.lab.DialTCP(address, dialTimeout)
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()

	return pgconn.ConnectConfig(ctx, config)
}

// StartAsynchronous adds a writer whose commits wait for no disk and no standby. Only planned work keeps its rows, so stop it before a fault.
func (w *Writers) StartAsynchronous() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { w.write(ctx, 0, "set synchronous_commit = off; ") })

	return func() {
		cancel()
		running.Wait()
	}
}

func (w *Writers) write(ctx context.Context, attempt int, prelude string) {
	var connection *pgconn.PgConn
	for ctx.Err() == nil {
		<-time.After(writeInterval + time.Duration(w.pause.Load()))
		if connection == nil {
			attempt++
			if connection, _ = w.Connect(ctx, attempt); connection == nil {
				continue
			}
		}
		number := w.next.Add(1)
		bounded, cancel := context.WithTimeout(ctx, writeTimeout)
		if _, err := connection.Exec(bounded, fmt.Sprintf("%sinsert into numbers values (%d)", prelude, number)).ReadAll(); err == nil {
			w.lock.Lock()
			w.numbers, w.times = append(w.numbers, number), append(w.times, time.Now())
			if prelude != "" {
				w.asynchronous = append(w.asynchronous, number)
			}
			w.lock.Unlock()
		} else {
			_ = connection.Close(bounded)
			connection = nil
		}
		cancel()
	}
	if connection != nil {
		_ = connection.Close(ctx)
	}
}

// Query runs statements as a client, and returns the first column of the last result.
func (w *Writers) Query(statements string) (column []string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), readTimeout)
	defer cancel()
	var connection *pgconn.PgConn
	for attempt := range w.hosts {
		if connection, err = w.Connect(ctx, attempt); err == nil {
			break
		}
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = connection.Close(ctx) }()
	results, err := connection.Exec(ctx, statements).ReadAll()
	if err != nil {
		return nil, err
	}
	for _, row := range results[len(results)-1].Rows {
		column = append(column, string(row[0]))
	}

	return column, nil
}

// Count returns how many numbers were acknowledged.
func (w *Writers) Count() int {
	w.lock.Lock()
	defer w.lock.Unlock()

	return len(w.numbers)
}

// LongestPause returns the longest time without an acknowledgement that ends after since, including one that lasts until now.
func (w *Writers) LongestPause(since time.Time) time.Duration {
	w.lock.Lock()
	defer w.lock.Unlock()
	var longest time.Duration
	end := time.Now()
	for i := len(w.times) - 1; i >= 0 && end.After(since); i-- {
		longest, end = max(longest, end.Sub(w.times[i])), w.times[i]
	}

	return longest
}

// Verify returns ErrLost if the primary lacks an acknowledged number.
func (w *Writers) Verify() error {
	w.lock.Lock()
	missing := slices.Concat(w.numbers, w.prepared)
	w.lock.Unlock()
	// A commit between the two statements moves a number from the first result to the second.
	rows, err := w.Query("select set_config('test.prepared', coalesce(string_agg(gid, ' '), ''), false) from pg_prepared_xacts; " +
		"select number::text from numbers union all select string_to_table(current_setting('test.prepared'), ' ')")
	if err != nil {
		return err
	}
	isThere := map[string]bool{}
	for _, number := range rows {
		isThere[number] = true
	}
	count := len(missing)
	if missing = slices.DeleteFunc(missing, func(number int64) bool { return isThere[strconv.FormatInt(number, 10)] }); len(missing) > 0 {
		return fmt.Errorf("%w: %d of %d, from number %d", ErrLost, len(missing), count, missing[0])
	}

	return nil
}

// Forget drops the record of the acknowledged numbers, after a loss that the test has asked for.
func (w *Writers) Forget() {
	w.lock.Lock()
	defer w.lock.Unlock()
	w.numbers, w.times, w.prepared = nil, nil, nil
}

// Await waits until writes are acknowledged, and ends the test if an earlier one is missing.
func (w *Writers) Await(t lab.TB, when string) {
	t.Helper()
	const more = 10
	before := w.Count()
	lab.Eventually(t, limit, "writes "+when, func() error {
		if count := w.Count() - before; count < more {
			return fmt.Errorf("%d numbers acknowledged", count)
		}
		err := w.Verify()
		if errors.Is(err, ErrLost) {
			t.Fatalf("%s: %v", when, err)
		}

		return err
	})
}
