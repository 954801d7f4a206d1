package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// Each of connectionHolders processes has connectionsEach, because a process may have only 20,000 files on some machines.
	connectionHolders, connectionsEach = 4, 12_500
	firstHeldPort                      = 7001
	// knockInterval is the time that a client gives each attempt to reach an address.
	knockInterval = 10 * time.Millisecond
)

// silences are the medians for one version, in milliseconds: the silence of the address that returns first, and the time from then until
// the last has returned. unreset counts the connections whose clients have not learned of their end.
type silences struct {
	first, spread float64
	unreset       int
}

// benchSilence measures what clients see of a switchover with several addresses, and with many connections, beside the last release.
func benchSilence(ctx context.Context, choice options) error {
	var figures []figure
	var alone silences
	for _, c := range []struct {
		addresses   int
		isConnected bool
		spreadGoal  float64
	}{{1, false, 0}, {5, false, 200}, {10, false, 1300}, {1, true, 0}} {
		own, err := measureSilence(ctx, false, c.addresses, c.isConnected, choice.trials)
		released, releasedErr := measureSilence(ctx, true, c.addresses, c.isConnected, choice.trials)
		if err = errors.Join(err, releasedErr); err != nil {
			return err
		}
		one := figure{Value: own.first, Reference: released.first, Against: releasedName, Unit: "ms", Goal: releaseGoal, Trials: choice.trials}
		switch {
		case c.isConnected:
			one.Name = fmt.Sprintf("with 50,000 connections (not reset: %d, released %d)", own.unreset, released.unreset)
			figures = append(figures, one)
			one.Name, one.Reference, one.Against, one.Goal = "the same", alone.first, "no connections", 2
		case c.addresses == 1:
			alone, one.Name = own, "silence of one address"
		default:
			one.Name = fmt.Sprint("silence of the first of ", c.addresses)
			figures = append(figures, one)
			one.Name, one.Value, one.Reference, one.Goal, one.Absolute = "from that to the last", own.spread, released.spread, c.spreadGoal, true
		}
		figures = append(figures, one)
	}
	printTable(os.Stdout, "a switchover with the default settings", figures)

	return nil
}

func measureSilence(ctx context.Context, isReleased bool, count int, isConnected bool, trials int) (result silences, err error) {
	host := &hostTB{name: "bench"}
	defer host.finish(&err)
	var tables strings.Builder
	for i := range count {
		fmt.Fprintf(&tables, "[[address]]\nip = \"%s/24\"\n", groupAddress(i))
	}
	f := newCluster(ctx, host, csscSystem{profile: "default", isReleased: isReleased, tables: tables.String()}, 3)
	f.HostAddress(host)
	var firsts, spreads []time.Duration
	for range trials {
		master := f.waitReady(ctx)
		client := f.Nodes()[2] // it is neither master nor vice
		if isConnected {
			f.openConnections(master, client)
		}
		pause(ctx, 4*time.Second) // until the first announcements have ended
		gaps := f.knock(ctx, count, func() {
			master.Run(host, "cssc", "switchover", "--yes")
			pause(ctx, 2*time.Second)
		})
		slices.SortFunc(gaps, func(a, b gap) int { return a.end.Compare(b.end) })
		firsts = append(firsts, gaps[0].length)
		spreads = append(spreads, gaps[count-1].end.Sub(gaps[0].end))
		if isConnected {
			left := client.Run(host, "ss", "-Htn", "state", "established", "dst", groupAddress(0))
			result.unreset = max(result.unreset, strings.Count(left, "\n"))
			client.Run(host, "systemctl", "stop", "held-*")
			master.Run(host, "systemctl", "stop", "held-*")
		}
	}
	host.Logf("%s, %d addresses, connections: %t: silent for %v, then %v until the last", f.system.name(), count, isConnected, firsts, spreads)
	result.first = median(firsts)
	result.spread = median(spreads)

	return result, nil
}

// gap is the longest time without an answer at an address.
type gap struct {
	end    time.Time
	length time.Duration
}

// knock connects to a closed port of each address all through an event, and afterwards until that has answered.
func (f *cluster) knock(ctx context.Context, count int, event func()) []gap {
	gaps := make([]gap, count)
	during, end := context.WithCancel(ctx)
	var clients sync.WaitGroup
	for i := range gaps {
		clients.Go(func() {
			ticks := time.NewTicker(knockInterval)
			defer ticks.Stop()
			for last, isOver := time.Now(), false; !isOver && ctx.Err() == nil; <-ticks.C {
				if _, err := f.DialTCP(groupAddress(i)+":9", knockInterval); errors.Is(err, syscall.ECONNREFUSED) {
					if time.Since(last) > gaps[i].length {
						gaps[i] = gap{time.Now(), time.Since(last)}
					}
					last = time.Now()
					isOver = during.Err() != nil
				}
			}
		})
	}
	event()
	end()
	clients.Wait()

	return gaps
}

func (f *cluster) openConnections(server, client *lab.Node) {
	program := lab.BuildProgram(f.t, "./integration/cmd/bench")
	for node, ip := range []string{"", groupAddress(0)} {
		on := []*lab.Node{server, client}[node]
		on.Copy(f.t, program, "/usr/local/bin/bench")
		for i := range connectionHolders {
			on.Run(f.t, "systemd-run", "--quiet", "--collect", fmt.Sprint("--unit=held-", i), "--service-type=notify", "-p", "LimitNOFILE=20000",
				"bench", "connections", fmt.Sprint(ip, ":", firstHeldPort+i))
		}
	}
}

// holdConnections keeps idle connections until ctx ends: those that it opens to an address, or that it accepts at ":PORT".
func holdConnections(ctx context.Context, address string) error {
	open := func() (net.Conn, error) { return (&net.Dialer{KeepAlive: -1}).DialContext(ctx, "tcp", address) }
	if strings.HasPrefix(address, ":") {
		listener, err := (&net.ListenConfig{KeepAlive: -1}).Listen(ctx, "tcp", address)
		if err != nil {
			return err
		}
		open = listener.Accept
		_, _ = daemon.SdNotify(false, daemon.SdNotifyReady)
	}
	var held []net.Conn
	for range connectionsEach {
		conn, err := open()
		if err != nil {
			return err
		}
		held = append(held, conn)
	}
	_, _ = daemon.SdNotify(false, daemon.SdNotifyReady)
	<-ctx.Done()
	runtime.KeepAlive(held)

	return nil
}
