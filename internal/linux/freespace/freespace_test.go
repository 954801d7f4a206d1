package freespace

import "testing"

func TestIsFull(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		space Space
		want  bool
	}{
		"large with room":   {Space{FreeBytes: 5 << 20, Size: 1 << 40}, false},
		"large, nearly out": {Space{FreeBytes: 3 << 20, Size: 64 << 20}, true},
		"small with room":   {Space{FreeBytes: 900 << 10, Size: 1 << 20}, false},
		"small, nearly out": {Space{FreeBytes: 100 << 10, Size: 1 << 20}, true},
		"without inodes":    {Space{FreeBytes: 1 << 30, Size: 1 << 40, Inodes: true, FreeInodes: 3}, true},
	} {
		if got := test.space.IsFull(); got != test.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
