package config

import (
	"slices"
	"strings"
	"testing"
)

func TestUpgradeKeepsWhatAListOfRemoteOperationsAllowed(t *testing.T) {
	t.Parallel()
	for list, want := range map[string]string{
		``: "", `"qualify"`: "pause keys fence failover qualify", `"apply"`: "pause keys fence failover apply", `"qualify", "pause"`: "pause qualify",
	} {
		for _, release := range []string{"0.2", "0.3"} {
			security := loadUpgraded(t, release, "[security]\nremote_operations = ["+list+"]\n").Security
			allowed := slices.DeleteFunc(append(remoteRequests(), "qualify", "apply"), func(name string) bool { return !security.Allows(name) })
			if got := strings.Join(allowed, " "); got != want {
				t.Errorf("after %s, [%s] allows %q, want %q", release, list, got, want)
			}
		}
	}
}
