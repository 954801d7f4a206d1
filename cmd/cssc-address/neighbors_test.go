package main

import (
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// TestQuestionsAreShort
//
// Goal: clients wait 10 ms at most for the questions who uses the address, less if a known neighbor answers, and a busy machine
// misses no answer.
// Method: nobody answers; then only a known neighbor, which ends the time for the first question; then a neighbor answers 4 ms after a question that was sent 50 ms late; then
// this process reads the answer 50 ms late.
func TestQuestionsAreShort(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var deadline time.Time
		setDeadline := func(at time.Time) error {
			deadline = at

			return nil
		}
		interval := func() time.Duration { return probeInterval }
		begin := time.Now()
		user, err := probe(func() error { return nil }, interval, setDeadline, func() (string, error) {
			time.Sleep(time.Until(deadline))

			return "", os.ErrDeadlineExceeded
		})
		if waited := time.Since(begin); waited > 10*time.Millisecond || user != "" || err != nil {
			t.Errorf("without an answer: got %q, %v after %v", user, err, waited)
		}
		begin = time.Now()
		near, asked := neighbors{}, 0
		user, err = probe(func() error { asked++; return nil }, near.interval, setDeadline, func() (string, error) {
			if near.answered {
				time.Sleep(time.Until(deadline))
			}
			near.answered = true

			return "", os.ErrDeadlineExceeded
		})
		if waited := time.Since(begin); waited != shortInterval || asked != probes || user != "" || err != nil {
			t.Errorf("with a known neighbor: got %q, %v after %v and %d questions", user, err, waited, asked)
		}
		send := func() error {
			time.Sleep(50 * time.Millisecond)

			return nil
		}
		user, err = probe(send, interval, setDeadline, func() (string, error) {
			if time.Until(deadline) < 4*time.Millisecond {
				return "", os.ErrDeadlineExceeded
			}

			return "02:00:00:00:00:07", nil
		})
		if user == "" || err != nil {
			t.Errorf("with a late question: got %q, %v", user, err)
		}
		reads := 0
		user, err = probe(func() error { return nil }, interval, setDeadline, func() (string, error) {
			if reads++; reads == 1 {
				time.Sleep(50 * time.Millisecond)

				return "", os.ErrDeadlineExceeded
			}

			return "02:00:00:00:00:07", nil
		})
		if user == "" || err != nil {
			t.Errorf("with a late read: got %q, %v", user, err)
		}
	})
}
