package config_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/names"
)

func TestRoutingIsAServiceOfTheMaster(t *testing.T) {
	t.Parallel()
	none, one := parseChecks(t, "[routing]\nroutes = []"), parseChecks(t, "[routing]\nroutes = ['default dev a']")
	if len(none.Services) != 0 || none.Hash != parseChecks(t, "").Hash {
		t.Errorf("an empty table has the services %v, or changes the hash", none.Services)
	}
	if len(one.Services) != 1 || one.Services[0].Unit != names.RoutesUnit || one.Services[0].Role() != "master" {
		t.Errorf("got the services %v", one.Services)
	}
	if one.Hash == parseChecks(t, "[routing]\nroutes = ['default dev b']").Hash {
		t.Error("nodes with different routes agree")
	}
}

func TestInvalidRouting(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"routes = ['default dev a', 'to default  dev a']": "listed twice",
		"rules = ['from 192.0.2.1']":                      "names no table",
		"routes = 'default dev a'":                        "a list of strings",
	} {
		if _, err := config.Check(t.TempDir(), "[routing]\n"+text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}
