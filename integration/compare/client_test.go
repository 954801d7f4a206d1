package compare

import (
	"testing"
	"time"
)

func TestClientEndsUnservedOnlyAfterASecondOfFailures(t *testing.T) {
	answered := time.Unix(1000, 0)
	for later, want := range map[time.Duration]bool{-time.Minute: false, interval: false, time.Second: true} {
		c := client{lastAnswer: answered, failed: []time.Time{answered.Add(later)}}
		if got := c.endsUnserved(); got != want {
			t.Errorf("a request has failed %v after the last answer: got %v, want %v", later, got, want)
		}
	}
}
