package main

import (
	"context"
	"fmt"
	"net"
	"runtime"
	"strconv"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/mdlayher/arp"
)

// printAnnouncements prints a line for each ARP probe and announcement: monotonic µs, hardware address, sender and target.
func printAnnouncements(ctx context.Context, name string) error {
	link, err := net.InterfaceByName(name)
	if err != nil {
		return err
	}
	client, err := arp.Dial(link)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = client.Close() })
	for {
		packet, _, err := client.Read()
		if err != nil {
			return err
		}
		if packet.SenderIP.IsUnspecified() || packet.SenderIP == packet.TargetIP {
			fmt.Println(monotonic(), packet.SenderHardwareAddr, packet.SenderIP, packet.TargetIP)
		}
	}
}

// keepSockets keeps idle connections to itself until ctx ends.
func keepSockets(ctx context.Context, number string) error {
	count, err := strconv.Atoi(number)
	if err != nil {
		return err
	}
	listener, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return err
	}
	var all []net.Conn
	for range count {
		client, err := new(net.Dialer).DialContext(ctx, "tcp4", listener.Addr().String())
		if err != nil {
			return err
		}
		server, err := listener.AcceptTCP()
		if err != nil {
			return err
		}
		_ = server.SetLinger(0) // so that none remains in TIME_WAIT
		all = append(all, server, client)
	}
	if _, err := daemon.SdNotify(false, daemon.SdNotifyReady); err != nil {
		return err
	}
	<-ctx.Done()
	runtime.KeepAlive(all)

	return nil
}
