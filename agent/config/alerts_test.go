package config

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/explain/alert"
	"github.com/cssc-ha/cssc/levels"
)

func TestAlertsAreLoadedAndKeepTheHash(t *testing.T) {
	c := loaded(t, three+`
[[alert]]
name = "mail"
command = ["/usr/local/bin/cssc-mail", "ops@example.org"]
[[alert]]
name = "log"
command = 'logger "$CSSC_TEXT"'
user = "root"
[[alert]]
name = "pager"
unit = "page@ops.service"
events = ["master-lost", "problem-began"]
severity = "error"
delay = "1m"
timeout = "10s"
`)
	all := alert.Filter{Severity: levels.SeverityWarning, Delay: 5 * time.Second}
	want := []Alert{
		{alert.Action{Name: "mail", Command: []string{"/usr/local/bin/cssc-mail", "ops@example.org"}, User: "nobody", Timeout: 30 * time.Second}, all},
		{alert.Action{Name: "log", Command: []string{"/bin/sh", "-c", `logger "$CSSC_TEXT"`}, User: "root", Timeout: 30 * time.Second}, all},
		{
			alert.Action{Name: "pager", Unit: "page@ops.service", Timeout: 10 * time.Second},
			alert.Filter{Events: []string{"master-lost", "problem-began"}, Severity: levels.SeverityError, Delay: time.Minute},
		},
	}
	if !reflect.DeepEqual(c.Alerts, want) {
		t.Errorf("got %+v, want %+v", c.Alerts, want)
	}
	if without := loaded(t, three); c.Hash != without.Hash {
		t.Errorf("the hash is %s, without alerts %s", c.Hash, without.Hash)
	}
}

func TestInvalidAlerts(t *testing.T) {
	const named, valid = "name = 'a'\n", "name = 'a'\ncommand = 'true'\n"
	many := valid
	for i := range maxAlerts {
		many += fmt.Sprintf("[[alert]]\nname = 'a%d'\ncommand = 'true'\n", i)
	}
	for _, c := range [][2]string{
		{"command = 'true'", "alert[1].name: missing"},
		{"command = 'true'\nname = '" + strings.Repeat("a", 65) + "'", "65 characters, limit 64"},
		{named, "needs command or unit"},
		{named + "command = []", "want a program with its arguments"},
		{named + "unit = 'a.timer'", "not the name of a service"},
		{named + "unit = 'a@.service'", "not the name of a service"},
		{named + "unit = 'a.service'\nuser = 'root'", "set User= in the unit"},
		{named + "unit = 'a.service'\n[[alert]]\nname = 'b'\nunit = 'a.service'", "another alert already starts a.service"},
		{valid + "unit = 'a.service'", "either command or unit"},
		{valid + "user = '%u'", "not the name of a user"},
		{valid + "events = ['node-lots']", `did you mean "node-lost"`},
		{valid + "events = []", "no event is named"},
		{valid + "severity = 'info'", `unknown value "info"`},
		{valid + "delay = '0s'", "want a time from 1s"},
		{valid + "[[alert]]\n" + valid, "listed twice"},
		{many, "more than 16 alerts"},
	} {
		if _, err := parse([]string{mainFile}, []string{"[[alert]]\n" + c[0]}, nil, "n1"); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("%s:\ngot %v, want %q", c[0], err, c[1])
		}
	}
}
