package units

import (
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
)

func TestServiceUsesTheSliceThatItNames(t *testing.T) {
	t.Parallel()
	root := writeTree(t, map[string]string{
		"shop.service": "[Service]\nExecStart=docker compose up\n",
		"blog.service": "[Service]\nExecStart=docker run --cgroup-parent=shop.slice blog\n",
		"web.service":  "[Service]\nExecStart=nginx\n",
	})
	got := openTree(root, loadPath()).sliceUses([]string{"blog.service", "shop.service", "shop.slice", "web.service"})
	want := []serviceunit.SliceUse{{Unit: "blog.service", Slice: "shop.slice"}, {Unit: "shop.service", Slice: "shop.slice"}}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if folder := sliceFolder("a-b.slice"); folder != "/sys/fs/cgroup/a.slice/a-b.slice" {
		t.Errorf("the folder of a nested slice is %s", folder)
	}
}

func TestSliceIsOverdueOnlyIfItStaysEmptyBesideItsService(t *testing.T) {
	t.Parallel()
	const second = monotonic(time.Second / time.Microsecond)
	var w sliceWatch
	for _, step := range []struct {
		at                 monotonic
		state              string
		isEmpty, isOverdue bool
	}{
		{1, "inactive", true, false},
		{99, "inactive", true, false},
		{101, "active", true, false},
		{116, "active", true, true},
		{117, "active", false, false},
		{200, "active", true, false},
		{216, "active", true, true},
	} {
		uses := []serviceunit.SliceUse{{Unit: "shop.service", Slice: "shop.slice"}}
		states := map[string]*state{"shop.service": {activeState: step.state, activeEnter: 100 * second}}
		w.judge(uses, states, step.at*second, func(string) bool { return step.isEmpty })
		if uses[0].IsOverdue != step.isOverdue || uses[0].IsEmpty != step.isEmpty {
			t.Errorf("%+v: got %+v", step, uses[0])
		}
	}
}
