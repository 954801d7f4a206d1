package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/mdlayher/arp"
)

// neighbors asks the network of an interface every 10 ms who has an IPv4 address. It prints a line with the
// time and the hardware addresses that answer whenever they change. The interface needs an address of its own.
func neighbors(ctx context.Context, name, address string) error {
	link, err := net.InterfaceByName(name)
	if err != nil {
		return err
	}
	ip, err := netip.ParseAddr(address)
	if err != nil {
		return err
	}
	client, err := arp.Dial(link)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()
	last := "?"
	for ctx.Err() == nil {
		users, err := usersOf(client, ip)
		if err != nil {
			return err
		}
		if now := strings.Join(users, " "); now != last {
			last = now
			fmt.Println(monotonic(), now)
		}
	}

	return nil
}

// usersOf asks once, and returns the hardware addresses that answer within 10 ms.
func usersOf(client *arp.Client, ip netip.Addr) ([]string, error) {
	if err := client.Request(ip); err != nil {
		return nil, err
	}
	if users, err := answersFor(client, ip, 10*time.Millisecond); err != nil || len(users) > 0 {
		return users, err
	}

	// If this process had no CPU until the deadline, the read has failed although an answer waits.
	return answersFor(client, ip, time.Millisecond)
}

func answersFor(client *arp.Client, ip netip.Addr, wait time.Duration) (users []string, err error) {
	err = client.SetReadDeadline(time.Now().Add(wait))
	for err == nil {
		var answer *arp.Packet
		answer, _, err = client.Read()
		if err != nil || answer.Operation != arp.OperationReply || answer.SenderIP != ip {
			continue
		}
		if user := answer.SenderHardwareAddr.String(); !slices.Contains(users, user) {
			users = append(users, user)
		}
	}
	slices.Sort(users)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		err = nil
	}

	return users, err
}
