// Command tier plays the programs around Redis in the trial of primaries:
//
//	tier primary NAME LEVEL PORT BELOW   a primary that needs the tier on the port BELOW
//	tier redis PORT                      answers while Redis accepts writes
//	tier client URL…                     a client that exits when it loses its server
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

const interval = 100 * time.Millisecond

func main() {
	switch arguments := os.Args[2:]; os.Args[1] {
	case "primary":
		runPrimary(arguments[0], arguments[1], arguments[2], "http://127.0.0.1:"+arguments[3]+"/all")
	case "redis":
		serve(listen(arguments[0]), func(string) string { return writeToRedis() })
	case "client":
		runClient(arguments)
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func connect() *dbusapi.Client {
	client, err := dbusapi.Connect(context.Background(), dbusapi.ClientOptions{})
	check(err)

	return client
}

func listen(port string) net.Listener {
	listener, err := new(net.ListenConfig).Listen(context.Background(), "tcp", ":"+port)
	check(err)

	return listener
}

// serve answers with the text of a page, or with 503 if that is empty.
func serve(listener net.Listener, page func(path string) string) {
	_, _ = daemon.SdNotify(false, daemon.SdNotifyReady)
	handle := func(response http.ResponseWriter, request *http.Request) {
		if text := page(request.URL.Path); text != "" {
			_, _ = fmt.Fprintln(response, text)
		} else {
			response.WriteHeader(http.StatusServiceUnavailable)
		}
	}
	check((&http.Server{Handler: http.HandlerFunc(handle), ReadHeaderTimeout: time.Second}).Serve(listener))
}

func answers(url string) bool {
	response, err := (&http.Client{Timeout: time.Second}).Get(url) //nolint:noctx // the client has a time limit
	if err != nil {
		return false
	}
	_ = response.Body.Close()

	return response.StatusCode == http.StatusOK
}

// writeToRedis returns the node and term of the last promote if Redis accepts a write.
func writeToRedis() string {
	promoted, _ := os.ReadFile("/run/redis-promoted")
	conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(context.Background(), "tcp", "127.0.0.1:6379")
	if err != nil {
		return ""
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(time.Second))
	_, _ = fmt.Fprint(conn, "SET key value\r\n")
	if reply, _ := bufio.NewReader(conn).ReadString('\n'); reply != "+OK\r\n" {
		return ""
	}

	return strings.TrimSpace(string(promoted))
}

// runPrimary answers / by itself, and /all through the tiers below. It notes in /lab/early each promote that precedes that of the tier below.
func runPrimary(name, levelText, port, below string) {
	level, err := levels.ParseLevel(levelText)
	check(err)
	listener := listen(port)
	var page atomic.Value
	page.Store("")
	promote := func(_ context.Context, call dbusapi.Invocation) error {
		if !answers(strings.TrimSuffix(below, "all")) {
			file, err := os.OpenFile("/lab/early", os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
			check(err)
			_, _ = fmt.Fprintln(file, name, "on", call.Info.Node, "in term", call.Info.Term)

			return errors.Join(errors.New("the tier below is not primary"), file.Close())
		}
		page.Store(fmt.Sprint(call.Info.Node, " ", call.Info.Term))

		return nil
	}
	demote := func(context.Context, dbusapi.Invocation) error {
		page.Store("")

		return nil
	}
	check(connect().RegisterPrimary(context.Background(), dbusapi.Primary{Component: name, Level: level, Promote: promote, Demote: demote}))
	serve(listener, func(path string) string {
		if text := page.Load().(string); text != "" && (path == "/" || answers(below)) {
			return text
		}

		return ""
	})
}

// runClient waits for a server in a callback of init.
func runClient(urls []string) {
	client := connect()
	found := make(chan string, 1)
	search := func(ctx context.Context, call dbusapi.Invocation) {
		for ticks := time.Tick(interval); ctx.Err() == nil; <-ticks {
			for _, url := range urls {
				if answers(url) {
					_ = client.Done(context.WithoutCancel(ctx), call.Tag, nil)
					found <- url

					return
				}
			}
		}
		_ = client.Done(context.WithoutCancel(ctx), call.Tag, ctx.Err())
	}
	check(client.Register(context.Background(), dbusapi.Registration{Component: "client", Sequence: levels.Init, Level: 7, CatchUp: true}, search))
	_, _ = daemon.SdNotify(false, daemon.SdNotifyReady)
	url := <-found
	for ticks := time.Tick(interval); answers(url); {
		<-ticks
	}
	log.Fatal("lost ", url)
}
