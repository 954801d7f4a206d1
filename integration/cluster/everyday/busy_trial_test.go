//go:build integration && trials

package everyday_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestTrialBusyRedisKeepsItsKeys blocks Redis on the master with a script. The address must move, and no key may be lost.
func TestTrialBusyRedisKeepsItsKeys(t *testing.T) {
	const script = "local function now() local t = redis.call('TIME') return t[1] + t[2] / 1e6 end " +
		"local stop = now() + 5 while now() < stop do end"
	s := newSite(t, "redis-server")
	s.runOnBoth(`printf 'bind 0.0.0.0\nprotected-mode no\n' >>/etc/redis/redis.conf`, "systemctl restart redis-server")
	s.run(s.n1, "cssc service add redis-server --role all", addSiteAddress)
	s.n1.WriteFile(t, "/var/tmp/cssc.toml", s.n1.ReadFile(t, harness.ConfigPath)+
		"[[check]]\nname = \"redis\"\nunit = \"redis-server.service\"\ncommand = [\"redis-cli\", \"ping\"]\n")
	s.run(s.n1, "cssc apply --yes /var/tmp/cssc.toml")
	s.WaitCheck(0, "")
	s.runOnBoth(`redis-cli set node "$(uname -n)"`)
	askRedis := "timeout 0.5 redis-cli -h " + harness.ClientAddress + " get node"
	s.AwaitOutput(s.witness, askRedis, "n1")

	busy := s.n1.Background(t, "redis-cli", "eval", script, "0")
	s.AwaitOutput(s.witness, askRedis, "n2")
	busy.Wait(t)
	s.WaitCheck(0, "")
	s.Require(s.n1, "redis-cli get node", 0, "n1")
}
