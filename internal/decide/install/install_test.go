package install

import (
	"reflect"
	"testing"

	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
)

func TestTarget(t *testing.T) {
	t.Parallel()
	second, third := &agreed.Configuration{Generation: 2, Digest: "b"}, &agreed.Configuration{Generation: 3, Digest: "c"}
	for name, c := range map[string]struct {
		node                     Node
		committed, fetched, want *agreed.Configuration
	}{
		"no files":            {Node{Generation: 1}, second, nil, nil},
		"behind":              {Node{HasFiles: true, Generation: 1}, second, nil, second},
		"installed":           {Node{HasFiles: true, Generation: 2, Installed: "b", HasMastersState: true}, second, second, nil},
		"fetched is newer":    {Node{HasFiles: true, Generation: 1}, second, third, third},
		"fetched is older":    {Node{HasFiles: true, Generation: 1}, third, second, third},
		"outdated copy":       {Node{HasFiles: true, Generation: 3}, second, nil, nil},
		"founded again":       {Node{HasFiles: true, Generation: 3, HasMastersState: true}, second, nil, second},
		"master of pair lags": {Node{HasFiles: true, Generation: 3, HasMastersState: true, TakesOverByProbe: true}, second, nil, nil},
		"added by hand":       {Node{HasFiles: true}, second, nil, nil},
		"removed":             {Node{HasFiles: true, IsRemoved: true}, second, nil, second},
	} {
		if got := c.node.Target(c.committed, c.fetched); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestMustLoad(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		node Node
		want bool
	}{
		"missed a change":  {Node{HasFiles: true, Generation: 1, Loaded: "a"}, true},
		"has the text":     {Node{HasFiles: true, Generation: 1, Loaded: "b", Installing: "b"}, false},
		"installs another": {Node{HasFiles: true, Generation: 1, Loaded: "b", Installing: "a"}, true},
		"edited since":     {Node{HasFiles: true, Generation: 2, Installed: "b", Loaded: "c"}, false},
	} {
		if got := c.node.MustLoad(&agreed.Configuration{Generation: 2, Digest: "b"}); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestOnlyTheRiskOfASecondInstanceStopsAMaster(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		hold mastership.Hold
		want bool
	}{
		"loading":        {Loading.Hold(), false},
		"failed":         {Failed.Hold(), false},
		"disputed":       {Disputed.Hold(), false},
		"moved":          {Moved.Hold(), true},
		"outdated units": {Prerequisites{HasGuard: true, AreUnitsOverdue: true}.Hold(), false},
		"guard restarts": {Prerequisites{HasUnits: true}.Hold(), false},
		"guard is gone":  {Prerequisites{HasUnits: true, IsGuardOverdue: true}.Hold(), true},
	} {
		if got := c.hold.Blocks&mastership.Serve != 0; !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
