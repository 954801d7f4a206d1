package config

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// TestResourcesAreRead
//
// Goal: each key of [[resource]] takes effect, and the units of a removed resource are named.
// Method: one entry with every key, one with the required ones, and a later configuration with less.
func TestResourcesAreRead(t *testing.T) {
	t.Parallel()
	const short = "[[resource]]\nname = \"a\"\nagent = \"ocf:heartbeat:Dummy\"\n"
	c, err := load(write(t, "cssc.toml", threeNodes+"[[resource]]\nname = \"data\"\nagent = \"ocf:heartbeat:Filesystem\"\nrole = \"vice\"\nlevel = \"last\"\n"+
		"start_timeout = \"2m\"\nstop_timeout = \"3m\"\nmonitor_timeout = \"4m\"\nmonitor_interval = \"5m\"\nmonitor_depth = 20\n"+
		"[resource.parameters]\ndevice = \"/dev/vg/data\"\nfast_stop = false\ncount = 7\n", "conf.d/a.toml", short), "n1")
	if err != nil {
		t.Fatal(err)
	}
	want := []Resource{
		{
			Name: "data", Agent: "ocf:heartbeat:Filesystem", Target: levels.RoleTarget(levels.RoleVice, levels.Last),
			Parameters:   map[string]string{"device": "/dev/vg/data", "fast_stop": "false", "count": "7"},
			StartTimeout: 2 * time.Minute, StopTimeout: 3 * time.Minute, MonitorTimeout: 4 * time.Minute, MonitorInterval: 5 * time.Minute, MonitorDepth: 20,
		},
		{Name: "a", Agent: "ocf:heartbeat:Dummy", Target: levels.RoleTarget(levels.RoleMaster, 0)},
	}
	if !reflect.DeepEqual(c.Resources, want) {
		t.Errorf("got %+v, want %+v", c.Resources, want)
	}
	next, err := load(write(t, "cssc.toml", threeNodes+short), "n1")
	if err != nil || next.Hash == c.Hash {
		t.Errorf("hash %s, %v", next.Hash, err)
	}
	if got := strings.Join(RemovedResources(c, next), " "); got != "cssc-monitor@data.service cssc-resource@data.service" {
		t.Errorf("removed %s", got)
	}
	if got := Differences(next.Fingerprint, c.Fingerprint); len(got) != 1 || got[0] != "resource" {
		t.Errorf("differences %q", got)
	}
}

func TestResourceOfAllNodes(t *testing.T) {
	t.Parallel()
	c, err := load(write(t, "cssc.toml", threeNodes+"[[resource]]\nname = 'a'\nagent = 'ocf:heartbeat:Dummy'\nrole = 'all'\n"), "n2")
	if err != nil {
		t.Fatal(err)
	}
	c.Nodes[2].Eligible = false
	if r := c.InstanceOf(c.Resources[0]); r.Target != (levels.Target{Group: "init"}) || r.Instance != 1 || r.Instances != 2 {
		t.Errorf("got %+v, want the second of two instances at level 0 of init", r)
	}
	voter := c
	voter.Levels.Eligible = false
	if got := RemovedResources(c, voter); len(got) != 2 || len(RemovedResources(voter, voter))+len(RemovedResources(c, c)) > 0 {
		t.Errorf("got %q, want that only a node that is no longer eligible stops the resource", got)
	}
}

// TestInvalidResources
//
// Goal: a resource that no agent could run is refused, with the reason.
// Method: one entry, or two, for each mistake.
func TestInvalidResources(t *testing.T) {
	t.Parallel()
	const valid = "name = \"a\"\nagent = \"ocf:heartbeat:Dummy\"\n"
	for _, c := range []struct{ text, want string }{
		{"agent = \"ocf:heartbeat:Dummy\"", "resource[1].name: missing; every [[resource]] needs one"},
		{"name = \"a\"", `resource[1].agent: missing; every [[resource]] needs one, like agent = "ocf:heartbeat:Filesystem"`},
		{"name = \"a b\"\nagent = \"ocf:heartbeat:Dummy\"", `"a b" is not a name`},
		{"name = \"" + strings.Repeat("a", 65) + "\"\nagent = \"ocf:heartbeat:Dummy\"", "it has 65 characters, limit 64"},
		{"name = \"a\"\nagent = \"ocf:../..:sh\"", `"ocf:../..:sh" is not the name of a resource agent; want ocf:provider:type`},
		{valid + "role = \"spare\"", `unknown value "spare"`},
		{valid + "level = 11", "level 11 does not exist, the sequences init and promote have levels = 10"},
		{valid + "monitor_interval = \"1ms\"", "want a time from 1s to 24h"},
		{valid + "[[resource]]\n" + valid, `resource "a" is listed twice, first at DIR/cssc.toml:13; rename one`},
		{valid + "parameters = { x = [1] }", "want a string, a number, true or false, got a list"},
		{valid + "parameters = { \"x=y\" = 1 }", "a parameter name may contain only letters, digits, '_' and '-'"},
		{valid + "parameters = { x = \"a\\u0000b\" }", "the value contains a NUL character"},
		{valid + "parameters = { x = \"" + strings.Repeat("a", 16385) + "\" }", "the value has 16385 bytes, limit 16384"},
	} {
		dir := write(t, "cssc.toml", threeNodes+"[[resource]]\n"+c.text+"\n")
		_, err := load(dir, "n1")
		invalid, ok := errors.AsType[*InvalidError](err)
		if !ok || len(invalid.Problems) != 1 || !strings.Contains(strings.ReplaceAll(invalid.Error(), dir, "DIR"), c.want) {
			t.Errorf("%.80s: got %v, want one problem: %s", c.text, err, c.want)
		}
	}
}
