package peer

import "testing"

func TestOriginIsTheNodeWhereARequestWasTyped(t *testing.T) {
	t.Parallel()
	if got := Origin(Origin("uid 0", "n1"), "n2"); got != "uid 0 on n1" {
		t.Errorf("a request from n1 that n2 has passed on is by %q", got)
	}
}
