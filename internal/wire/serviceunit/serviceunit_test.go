package serviceunit

import "testing"

func TestStartCommandCanBePasted(t *testing.T) {
	t.Parallel()
	for unit, want := range map[string]string{
		"nginx.service":                    "cssc service start nginx",
		"backup.timer":                     "cssc service start backup.timer",
		"backup.timer.service":             "cssc service start backup.timer.service",
		`srv-my\x2ddata.mount`:             `cssc service start 'srv-my\x2ddata.mount'`,
		"cssc-address@192.0.2.100.service": "cssc sync",
	} {
		if got := StartCommand(unit); got != want {
			t.Errorf("%s: got %q, want %q", unit, got, want)
		}
	}
}
