// Command probe is the recorder in the nodes of the integration tests. It speaks the bus interface without package
// dbusapi, so that the tests check the protocol with a second implementation.
//
//	probe record FILE WORDS…                   append one line: monotonic µs, then the words
//	probe serve FILE COMPONENT POSITION[=MODE]…  register at each position and record every
//	                                           invocation; notifies systemd when ready; reports that it
//	                                           is not well at SIGUSR1, and well at SIGUSR2
//	probe hold FOLDER DUTY                     write records for package history until stopped;
//	                                           notifies systemd when ready
//	probe lease FILE once|fence|renew LENGTH   write the lease record in place of the agent
//	probe lease FILE clear|show -
//	probe stubborn FILE                        ignore signals and write heartbeats to FILE.beat
//	probe spin                                 keep a processor busy
//	probe answer ADDRESS                       send the node's name to each connection
//	probe web ADDRESS FILE                     the same by HTTP; crash after the start if FILE exists
//	probe tls ADDRESS FILE                     the same by HTTPS; write the certificate to FILE
//	probe ask FILE ADDRESS…                    send requests and record the responses
//	probe connect FILE ADDRESS…                the same every 5 ms, with 100 ms for each response
//	probe neighbors INTERFACE ADDRESS          print who answers for an address, at each change
//	probe announcements INTERFACE              print the ARP probes and announcements that arrive
//	probe sockets COUNT                        keep COUNT idle TCP connections; notifies systemd when ready
//	probe get URL                              print the status and the text
//	probe attack KIND ARGUMENT                 try something forbidden; see attack.go
//
// A POSITION is SEQUENCE:LEVEL. A MODE is ok (the default), fail:N (the first N answers are errors), slow:DURATION
// (answer late), until:FILE (answer when the file exists), hang (never answer), or die (exit at the first invocation,
// once for each FILE.COMPONENT.died).
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "probe:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	switch {
	case len(args) > 2 && args[0] == "record":
		return record(args[1], strings.Join(args[2:], " "))
	case len(args) > 3 && args[0] == "serve":
		return serve(ctx, args[1], args[2], args[3:])
	case len(args) == 3 && args[0] == "hold":
		return recordRole(ctx, args[1], args[2])
	case len(args) == 2 && args[0] == "answer":
		return answer(ctx, args[1])
	case len(args) == 3 && args[0] == "web":
		return serveWeb(ctx, args[1], args[2])
	case len(args) == 3 && args[0] == "tls":
		return serveTLS(ctx, args[1], args[2])
	case len(args) == 3 && args[0] == "neighbors":
		return neighbors(ctx, args[1], args[2])
	case len(args) == 2 && args[0] == "announcements":
		return printAnnouncements(ctx, args[1])
	case len(args) == 2 && args[0] == "sockets":
		return keepSockets(ctx, args[1])
	case len(args) == 2 && args[0] == "get":
		return get(ctx, args[1])
	case len(args) > 2 && args[0] == "ask":
		return requester{requestInterval, requestTimeout}.ask(ctx, args[1], args[2:])
	case len(args) > 2 && args[0] == "connect":
		return requester{connectInterval, connectTimeout}.ask(ctx, args[1], args[2:])
	case len(args) == 4 && args[0] == "lease":
		return writeLeases(ctx, args[1], args[2], args[3])
	case len(args) == 2 && args[0] == "stubborn":
		return surviveKill(args[1])
	case len(args) == 1 && args[0] == "spin":
		return busyLoop()
	case len(args) == 3 && args[0] == "attack":
		return attack(ctx, args[1], args[2])
	default:
		return errors.New("usage: probe record FILE WORDS… | probe hold FOLDER DUTY | probe attack KIND ARGUMENT | probe serve FILE COMPONENT POSITION[=MODE]…")
	}
}

// record appends one line in one write. Lines of several processes then never mix, and their order in the
// file is that of the writes.
func record(path, words string) error {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_MONOTONIC, &now); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(file, "%d %s\n", now.Nano()/1000, words)

	return errors.Join(err, file.Close())
}
