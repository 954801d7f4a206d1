package database

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// ReaderAddress is that of the vice.
	ReaderAddress = "192.0.2.101"
	// maxReadAge is max_read_lag, and the lease of the vice that a killed agent leaves behind.
	maxReadAge = 5*time.Second + 3*time.Second

	clientInterval = 200 * time.Millisecond
)

// repeat runs a client until the end of the test. It connects again after an error.
func (w *Writers) repeat(t lab.TB, connect func(context.Context) (*pgconn.PgConn, error), step func(context.Context, *pgconn.PgConn) error) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ; ctx.Err() == nil; <-time.After(clientInterval) {
			if connection, err := connect(ctx); err == nil {
				for err == nil {
					bounded, cancel := context.WithTimeout(ctx, writeTimeout)
					err = step(bounded, connection)
					cancel()
					<-time.After(clientInterval)
				}
				_ = connection.Close(ctx)
			}
		}
	}()
	t.Cleanup(func() {
		cancel()
		<-done
	})
}

// StartPreparing adds a client that prepares transactions, and commits each 3 s later. Verify then requires them in one of the two states.
func (w *Writers) StartPreparing(t lab.TB) {
	connect := func(ctx context.Context) (*pgconn.PgConn, error) { return w.Connect(ctx, 0) }
	w.repeat(t, connect, func(ctx context.Context, connection *pgconn.PgConn) error {
		results, err := connection.Exec(ctx, "select gid from pg_prepared_xacts where prepared < now() - interval '3 s'").ReadAll()
		if err != nil {
			return err
		}
		for _, row := range results[0].Rows {
			if _, err = connection.Exec(ctx, fmt.Sprintf("commit prepared '%s'", row[0])).ReadAll(); err != nil {
				return err
			}
		}
		number := w.next.Add(1)
		_, err = connection.Exec(ctx, fmt.Sprintf("begin; insert into numbers values (%d); prepare transaction '%[1]d'", number)).ReadAll()
		if err == nil {
			w.lock.Lock()
			defer w.lock.Unlock()
			w.prepared = append(w.prepared, number)
		}

		return err
	})
}

// Reader is a client of the vice's address. It fails the test if it misses a row that is older than the manual allows.
type Reader struct{ fromStandby, fromPrimary atomic.Int64 }

// Answers returns how often a standby and a primary have answered.
func (r *Reader) Answers() (fromStandby, fromPrimary int64) {
	return r.fromStandby.Load(), r.fromPrimary.Load()
}

// StartReader starts a Reader.
func (w *Writers) StartReader(t *testing.T) *Reader {
	t.Helper()
	r := &Reader{}
	connect := func(ctx context.Context) (*pgconn.PgConn, error) { return w.connect(ctx, ReaderAddress, "any") }
	w.repeat(t, connect, func(ctx context.Context, connection *pgconn.PgConn) error {
		number, at := w.lastBefore(time.Now().Add(-maxReadAge))
		results, err := connection.Exec(ctx, fmt.Sprint("select pg_is_in_recovery(), count(*) from numbers where number = ", number)).ReadAll()
		if err != nil {
			return err
		}
		row := results[0].Rows[0]
		if number != 0 && string(row[1]) != "1" {
			t.Errorf("%s: a reader misses the row %d of %s", time.Now().Format(time.TimeOnly), number, at.Format(time.TimeOnly))
		}
		if string(row[0]) == "t" {
			r.fromStandby.Add(1)
		} else {
			r.fromPrimary.Add(1)
		}

		return nil
	})

	return r
}

// lastBefore returns the last number that was acknowledged before a time, or 0. It skips asynchronous commits: while the primary's disk
// stalls, they exist only in its memory, and no standby can learn of them.
func (w *Writers) lastBefore(limit time.Time) (int64, time.Time) {
	w.lock.Lock()
	defer w.lock.Unlock()
	i, _ := slices.BinarySearchFunc(w.times, limit, time.Time.Compare)
	for i > 0 && slices.Contains(w.asynchronous, w.numbers[i-1]) {
		i--
	}
	if i == 0 {
		return 0, limit
	}

	return w.numbers[i-1], w.times[i-1]
}
