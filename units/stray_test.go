package units

import (
	"maps"
	"testing"
)

// condition is one element of the property Conditions.
type condition struct {
	Kind             string
	Trigger, Negated bool
	Parameter        string
	State            int32
}

// TestActiveUnits checks which units are active, and which of them have a condition on the file of a role. It includes what
// an inactive timer has started.
func TestActiveUnits(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	conditions := map[string][]condition{
		"db.service":     {{"ConditionPathExists", false, false, "/etc/db", 1}, {"ConditionPathExists", false, false, "/run/cssc/role/master", 1}},
		"both.service":   {{"ConditionPathExistsGlob", false, false, "/run/cssc/role/*", 1}},
		"masked.service": {{"ConditionPathExists", false, false, "/etc/db", 1}},
		"none.service":   {},
	}
	names := []string{"off.service", "deaf.service", "missing.service", "job.timer"}
	f.set(func() {
		f.add("job.timer", &fakeUnit{state: state{triggers: []string{"job.service"}}})
		f.add("job.service", &fakeUnit{state: state{activeState: "active"}, typed: map[string]any{"Conditions": conditions["db.service"]}})
		for name, list := range conditions {
			names = append(names, name)
			f.add(name, &fakeUnit{state: state{activeState: "active"}, typed: map[string]any{"Conditions": list}})
		}
		f.add("off.service", &fakeUnit{})
		f.add("deaf.service", &fakeUnit{state: state{activeState: "active"}})
	})
	d := newDriver(t, f)
	got, err := d.Active(limited(t), names)
	want := map[string]bool{"db.service": true, "both.service": true, "masked.service": false, "none.service": false, "deaf.service": false, "job.service": true}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	if got, err := d.Active(limited(t), nil); len(got) > 0 || err != nil {
		t.Errorf("without units: got %v, %v", got, err)
	}
}

// TestCachedMembers checks that the cache knows each member by its name.
func TestCachedMembers(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.set(func() {
		f.add("cssc-master-1.target", &fakeUnit{state: state{wants: []string{"db.service"}}})
		f.add("db.service", &fakeUnit{})
		f.loaded = 1
	})
	d := newDriver(t, f)
	if _, err := d.Members(limited(t)); err != nil {
		t.Fatal(err)
	}
	if !d.memberCache.contains("db.service") || d.memberCache.contains("other.service") {
		t.Error("the cache does not contain exactly the members")
	}
}
