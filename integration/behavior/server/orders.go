package main

import (
	"fmt"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/integration/behavior/life"
)

const orderPath = "/order/"

// obey is called after the answer, while work is held.
func (s *server) obey(order string) {
	switch order {
	case "exit-0":
		s.exit(life.Marked, 0)
	case "exit-1":
		s.exit(life.Marked, 1)
	case "announce-exit-0":
		s.announceExit(0)
	case "announce-exit-1":
		s.announceExit(1)
	case "abort":
		debug.SetTraceback("crash") // the runtime then ends by SIGABRT
		panic(s.life.Note(life.Marked))
	case "hang":
		select {}
	case "spin":
		spin(math.MaxInt64)
	case "compute":
		spin(slowTime)
	case "answer-wrongly":
		s.isWrong = true
	default:
		fmt.Fprintf(os.Stderr, "server: there is no order %q\n", order)
	}
}

// announceExit lets systemd read the announcement before it sees the exit.
func (s *server) announceExit(status int) {
	notify(daemon.SdNotifyStopping)
	<-time.After(time.Second / 2)
	s.exit(life.Marked, status)
}

// spin leaves the processor to the other processes of its node.
func spin(length time.Duration) {
	runtime.LockOSThread()
	_ = unix.Setpriority(unix.PRIO_PROCESS, unix.Gettid(), 19) // anybody may lower it
	for begin := time.Now(); time.Since(begin) < length; {
		continue
	}
}
