package migration

import "testing"

func TestMainProcessMustBeInTheOnlyService(t *testing.T) {
	t.Parallel()
	main := Process{PID: 7, Group: "/system.slice/vip.service", IsMain: true}
	child := Process{PID: 8, Group: main.Group}
	for name, c := range map[string]struct {
		all    []Process
		exists bool
	}{
		"alone":              {[]Process{child, main}, true},
		"under a supervisor": {[]Process{child}, false},
		"beside a service":   {[]Process{main, {PID: 9, Group: "/system.slice/other.service", IsMain: true}}, false},
		"beside a container": {[]Process{main, {PID: 9, Group: "/docker/0123"}}, false},
	} {
		if got, exists := FindMain(c.all); exists != c.exists || exists && got.PID != main.PID {
			t.Errorf("%s: got %+v, %t; want %t", name, got, exists, c.exists)
		}
	}
}
