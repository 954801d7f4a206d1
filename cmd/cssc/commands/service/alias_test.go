package service

import (
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

func TestServiceIsFoundByAnyOfItsNames(t *testing.T) {
	a := &cli.App{}
	a.Units = &clitest.Units{
		Aliases: map[string]string{"sshd.service": "ssh.service", "www.service": "web.service", "mysql.service": "mariadb.service"},
	}
	a.Levels = func(string) (c machine.Config) {
		c.Recovery.Listed, c.Recovery.Stopped = map[levels.Target][]string{{}: {"sshd.service", "web.service"}}, []string{"mysql.service"}

		return c
	}
	if got := ownName(t.Context(), a, "sshd.service"); got != "ssh.service" {
		t.Errorf("the own name of sshd is %s", got)
	}
	for typed, want := range map[string]string{"sshd": "sshd", "ssh": "sshd.service", "www": "web.service", "mariadb": "mysql.service", "nope": "nope"} {
		if got := listedName(t.Context(), a, typed); got != want {
			t.Errorf("%s is listed as %s, want %s", typed, got, want)
		}
	}
}
