package endpoints

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// family is a vice of the default group and the master of db. Its group mail does not run.
type family struct {
	*fake

	db *fake
}

func newFamily() family {
	f := family{newMaster(), newMaster()}
	s := f.Status()
	s.Role, s.Master, s.Term, s.Groups = levels.RoleVice, "n2", 3, []levels.GroupView{{Name: "db"}, {Name: "mail"}}
	f.db.Status().Group = "db"

	return f
}

func (f family) Group(name string) Source { return map[string]Source{"db": f.db}[name] }

func TestChecksSelectAGroup(t *testing.T) {
	t.Parallel()
	f := newFamily()
	_, address := serving(t, f)
	want := func(path string, code int, text string) {
		t.Helper()
		if got := ask(t, "GET", "http://"+address+path, "Accept", "application/json"); got.StatusCode != code || !strings.Contains(got.body, text) {
			t.Errorf("%s: got %d %s, want %d with %s", path, got.StatusCode, got.body, code, text)
		}
	}
	want("/master", 503, "the master is n2")
	want("/vice?group=default", 200, "the master is n2")
	want("/master?group=db", 200, `"group":"db","node":"n1","role":"master","master":"n1","term":5`)
	want("/vice?group=db", 503, "n1 is master")
	for _, path := range []string{pathMaster, pathVice, pathReplica, pathReady, pathNode, pathLive} {
		want(path+"?group=mail", 503, `group mail does not run on this node"}`)
	}
	for _, query := range []string{"web", "DB", "db;", "%zz", "default&group=db"} {
		want("/vice?group="+query, 404, `default, db, mail"}`)
	}
	f.db.after.Store(0)
	want("/master?group=db", 503, "its lease has expired")
}

func TestMetricsShowAllGroups(t *testing.T) {
	t.Parallel()
	f := newFamily()
	s, address := serving(t, f)
	s.ObserveGroup("db", &f.db.Status().View, []machine.Action{machine.ReportTargetLost{}})
	page := ask(t, "GET", "http://"+address+"/metrics").body
	for text, isWanted := range map[string]bool{
		"cssc_term 3": true, `cssc_term{group="db"} 5`: true, `cssc_lease_remaining_seconds{group="db"} 1.5`: true,
		"cssc_targets_lost_total 0": true, `cssc_targets_lost_total{group="db"} 1`: true,
		`cssc_group_running{group="db"} 1`: true, `cssc_group_running{group="mail"} 0`: true,
		`cssc_master_ready{group="mail"} 0`: true, `cssc_lease_remaining_seconds{group="mail"} 0`: true,
		`cssc_fit{group="mail"}`: false, `cssc_service_down{group="mail"}`: false, `cssc_node_info{cluster="lab",group`: false,
	} {
		if strings.Contains(page, text) != isWanted {
			t.Errorf("the page has %s: %t", text, !isWanted)
		}
	}
	f.snapshot.Store(newMaster().Status())
	if page = ask(t, "GET", "http://"+address+"/metrics").body; strings.Contains(page, "group=") {
		t.Errorf("removed groups have series:\n%s", page)
	}
}
