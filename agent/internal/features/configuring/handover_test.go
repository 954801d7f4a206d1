package configuring

import (
	"strconv"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

func TestKeepsRoles(t *testing.T) {
	// roles has the role of the unit in each configuration, the oldest first. The hash of a configuration is its position.
	tests := map[string]struct {
		roles, hash string
		want        bool
	}{
		"the node is behind":               {"master,master,master", "0", true},
		"the node is in step":              {"master,master", "1", true},
		"the node is behind a move":        {"vice,master,master", "0", false},
		"the node has loaded a move":       {"vice,master,master", "1", true},
		"the last change is a move":        {"vice,master", "1", false},
		"the unit has moved and come back": {"master,vice,master,master", "0", false},
		"the unit is new":                  {"none,master,master", "0", false},
		"the hash is unknown":              {"master,master", "", false},
		"the agent has just started":       {"master", "0", false},
		"the node is too far behind":       {strings.Repeat("master,", maxLoaded) + "master", "0", false},
	}
	for name, test := range tests {
		var loaded loadedConfigs
		for i, role := range strings.Split(test.roles, ",") {
			c := config.Config{Hash: strconv.Itoa(i)}
			if role != "none" {
				c.Services = []config.Service{{Unit: "db.service", Target: levels.Target{Group: role}}}
			}
			loaded = loaded.with(&c).with(new(c)) // a reload without a change does not count
		}
		if got := loaded.keepsRoles("db.service", test.hash); got != test.want {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}
