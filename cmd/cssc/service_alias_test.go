package main

import (
	"context"
	"testing"

	"github.com/cssc-ha/cssc/internal/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

func TestServiceIsFoundByAnyOfItsNames(t *testing.T) {
	a := &app{}
	a.inspect = func(_ context.Context, unit string) (serviceunit.State, error) {
		aliases := map[string]string{"sshd.service": "ssh.service", "www.service": "web.service", "mysql.service": "mariadb.service"}

		return serviceunit.State{Unit: aliases[unit]}, nil
	}
	a.levels = func() (c levels.Config) {
		c.Recovery.Listed, c.Recovery.Stopped = map[levels.Target][]string{{}: {"sshd.service", "web.service"}}, []string{"mysql.service"}

		return c
	}
	if got := a.ownName(t.Context(), "sshd.service"); got != "ssh.service" {
		t.Errorf("the own name of sshd is %s", got)
	}
	for typed, want := range map[string]string{"sshd": "sshd", "ssh": "sshd.service", "www": "web.service", "mariadb": "mysql.service", "nope": "nope"} {
		if got := a.listedName(t.Context(), typed); got != want {
			t.Errorf("%s is listed as %s, want %s", typed, got, want)
		}
	}
}
