package main

import (
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

func TestListenerIsFoundWithItsProcess(t *testing.T) {
	socket, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var all listeners
	find := func(target string) checkwire.Result {
		return all.find(checkwire.Order{Check: config.HealthCheck{Target: target}})
	}
	target := socket.Addr().String()
	if got := find(target); got.State != levels.CheckPassing || !strings.HasPrefix(got.Output, fmt.Sprintf("process %d (", os.Getpid())) {
		t.Errorf("while it listens: %+v", got)
	}
	if got := find(strings.Replace(target, ".1:", ".2:", 1)); got.State != levels.CheckFailing {
		t.Errorf("on another address: %+v", got)
	}
	_ = socket.Close()
	if got := find(target); got.State != levels.CheckFailing {
		t.Errorf("after its end: %+v", got)
	}
}

func TestUnitOfGroup(t *testing.T) {
	for groups, want := range map[string]string{
		"0::/system.slice/web.service/payload.scope\n": "web.service",
		"1:name=systemd:/\n0::/init.scope\n":           "init.scope",
		"0::/\n":                                       "",
	} {
		if got := unitOfGroup(groups); got != want {
			t.Errorf("%q: got %q, want %q", groups, got, want)
		}
	}
}
