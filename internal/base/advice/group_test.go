package advice

import (
	"strings"
	"testing"
)

func TestInGroup(t *testing.T) {
	t.Parallel()
	for _, want := range []string{
		"", "cssc ", "status of cssc syncs", "cssc lock n1; cssc unlock n1; cssc service start web",
		"run: cssc switchover --group db --to n2; details: cssc explain --group db",
		`"cssc sequence retry --group db promote" or "cssc sync --group db"`,
		"cssc failover --fenced n1; cssc failover --group db --fenced n1 --accept-data-loss",
		"cssc status n1 --group web",
	} {
		plain := strings.ReplaceAll(want, " --group db", "")
		if got := InGroup("db", plain); got != want || InGroup("db", got) != want || InGroup("", plain) != plain {
			t.Errorf("got %q, then %q, want %q", got, InGroup("db", got), want)
		}
	}
}
