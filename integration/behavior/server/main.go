// Command server is the service of "make behavior". It answers HTTP on port 8080, and fails in the way that an event asks for.
//
//	server [OPTION…]      serve; -h lists the ways in which it can start
//	server get [PATH]     ask the local server; exit status 1 without a good answer
//	server order ORDER    let the local server do something; see orders.go
//	server mark           note that an event ends the local server, and print its process ID
//
// A file /lab/faults/NODE.FAULT or /lab/faults/all.FAULT sets a fault that outlasts a restart: slow-start, failed-start, slow-stop,
// wrong-answer, crashes, overload, with which it answers wrongly while clients arrive from other machines, or binds-present, with which
// it listens only on the addresses that exist at its start.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/integration/behavior/life"
)

const (
	port       = 8080
	healthPort = 8081
	lives      = "/lab/" + life.Folder
)

type options struct {
	forks, hasCallbacks, hasHealthPort bool
	pidFile, busName, address          string
}

func main() {
	var o options
	flag.BoolVar(&o.forks, "fork", false, "serve in a child, and exit when that is ready")
	flag.BoolVar(&o.hasCallbacks, "callbacks", false, "serve only between the callbacks that make it primary and standby")
	flag.StringVar(&o.pidFile, "pid-file", "", "write the process ID to this file")
	flag.StringVar(&o.busName, "bus-name", "", "take this name on the system bus when ready")
	flag.BoolVar(&o.hasHealthPort, "health-port", false, "also answer on 127.0.0.1:8081")
	flag.StringVar(&o.address, "address", "", "listen only on this address, and on those that exist at the start")
	flag.Parse()
	if err := run(o, flag.Arg(0), flag.Arg(1)); err != nil {
		fmt.Fprintln(os.Stderr, "server:", err)
		os.Exit(1)
	}
}

func run(o options, command, argument string) error {
	node, err := os.Hostname()
	switch {
	case err != nil:
		return err
	case command == "get":
		return get("/" + argument)
	case command == "order":
		return get(orderPath + argument)
	case command == "mark":
		return mark(node)
	case command != "":
		return fmt.Errorf("there is no command %q", command)
	case o.forks && os.Getenv(childVariable) == "":
		return fork()
	}

	return serve(node, o)
}

func get(path string) error {
	socket, err := net.DialTimeout("tcp", fmt.Sprint("127.0.0.1:", port), time.Second) //nolint:noctx // the process ends with the request
	if err != nil {
		return err
	}
	err = socket.SetDeadline(time.Now().Add(time.Second))
	_, writeErr := fmt.Fprintf(socket, "GET %s HTTP/1.0\r\n\r\n", path)
	answer, readErr := io.ReadAll(socket)
	if err = errors.Join(err, writeErr, readErr, socket.Close()); err == nil && !strings.HasPrefix(string(answer), "HTTP/1.0 200") {
		err = fmt.Errorf("the answer is %q", answer)
	}

	return err
}

func mark(node string) error {
	all, err := life.Read(lives)
	for _, l := range all {
		if l.Node == node && l.IsAlive {
			fmt.Println(l.PID)

			return l.Note(life.Marked)
		}
	}

	return errors.Join(err, errors.New("no server runs"))
}
