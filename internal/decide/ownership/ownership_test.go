package ownership

import (
	"reflect"
	"testing"

	"github.com/cssc-ha/cssc/internal/decide/agreed"
)

func TestMovedInto(t *testing.T) {
	t.Parallel()
	state := agreed.State{Released: Owners{"disk": ""}, Configuration: agreed.Configuration{Owners: Owners{"web": "a"}}}
	for name, c := range map[string]struct {
		edited Owners
		want   string
	}{
		"unchanged":       {Owners{"web": "a"}, ""},
		"new":             {Owners{"mail": "b"}, ""},
		"moved here":      {Owners{"web": "b"}, "web"},
		"moved elsewhere": {Owners{"web": "c"}, ""},
		"may still run":   {Owners{"disk": "b"}, "disk"},
	} {
		if got := MovedInto("b", Possible(&state), c.edited); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestReleased(t *testing.T) {
	t.Parallel()
	web := Owners{"web": "a"}
	for name, c := range map[string]struct {
		change Change
		want   Owners
	}{
		"kept":               {Change{Now: web, Next: web}, Owners{}},
		"removed":            {Change{Now: web, AllHaveLoaded: true}, web},
		"a node lags":        {Change{Earlier: web}, web},
		"stopped everywhere": {Change{Earlier: web, AllHaveLoaded: true}, Owners{}},
		"no groups":          {Change{Now: Owners{"web": ""}}, Owners{}},
		"default group":      {Change{Now: Owners{"web": ""}, HasGroups: true}, Owners{"web": ""}},
	} {
		if got := c.change.Released(); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
