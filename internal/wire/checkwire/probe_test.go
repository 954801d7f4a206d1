package checkwire

import (
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
)

func TestProbedPort(t *testing.T) {
	for _, c := range []struct{ kind, target, want string }{
		{config.CheckHTTP, "http://localhost/", "127.0.0.1:80"},
		{config.CheckHTTP, "HTTPS://user:secret@[::1]/health", "[::1]:443"},
		{config.CheckTCP, "192.0.2.100:53", "192.0.2.100:53"},
		{config.CheckHTTP, "http://www.example.com/", ""},
		{config.CheckPing, "127.0.0.1", ""},
		{config.CheckCommand, "", ""},
	} {
		check := config.HealthCheck{Kind: c.kind, Target: c.target, Unit: "web.service"}
		if got, ok := ProbedPort(check); ok != (c.want != "") || ok && got.String() != c.want {
			t.Errorf("%s: got %v, %v", c.target, got, ok)
		}
		check.SkipsProbes = true
		if _, ok := ProbedPort(check); ok {
			t.Errorf("%s is probed with probe = false", c.target)
		}
	}
}
