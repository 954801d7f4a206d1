package process

import (
	"fmt"
	"os"
	"testing"
)

func TestOneThreadDecidesTheState(t *testing.T) {
	t.Parallel()
	const stat = "9 (a) R (b) %s 7 9 9 0 -1 4194304 80 0 0 0 2 3 0 0 20 0 1 0 500 3000 200 1000 1 2 3 0 0 %d 0 0 0\n"
	for _, c := range []struct {
		state, wait string
		signals     int
		want        State
	}{
		{"S", "ep_poll", 0, State{}},
		{"R", "0", 0, State{Computes: true}},
		{"T", "do_signal_stop", 0, State{IsStopped: true}},
		{"S", "request_wait_answer", 0, State{WaitsForDisk: true}},
		{"D", "io_schedule", 256, State{WaitsForDisk: true, IsKilled: true}},
	} {
		var got State
		got.addThread(fmt.Sprintf(stat, c.state, c.signals), c.wait)
		got.addThread(fmt.Sprintf(stat, "S", 0), "futex_wait")
		got.addThread("", "")
		if c.want.Parent, c.want.Ticks = 7, 10; got != c.want {
			t.Errorf("%s in %s: got %+v, want %+v", c.state, c.wait, got, c.want)
		}
	}
}

func TestInspectReadsTheKernel(t *testing.T) {
	t.Parallel()
	if own, none := Inspect(os.Getpid()), Inspect(0); own.Parent != os.Getppid() || none != (State{}) {
		t.Errorf("got %+v for this process, and %+v for none", own, none)
	}
}
