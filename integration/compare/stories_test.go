package compare

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestEachStoryOfTheManualIsARow holds the time and the message of each story in docs/failover.md to the scenario that plays it.
func TestEachStoryOfTheManualIsARow(t *testing.T) {
	const slack = 3 // seconds, for a busy machine
	rows, _ := repository(t)
	story := regexp.MustCompile("(?m)^## (.+)\n(?:[^#]|md#)*\\| for how long \\|\\D*(\\d+) s.*\n\\| the status shows \\|.*`([^`]+)`[^`\n]*$")
	stories := story.FindAllStringSubmatch(read(t, "../../docs/failover.md"), -1)
	if len(stories) != 6 {
		t.Fatalf("got %d stories, want 6", len(stories))
	}
	for _, match := range stories {
		name := strings.NewReplacer(" ", "-", "'", "").Replace(strings.ToLower(match[1]))
		if !strings.Contains(read(t, "scenarios/stories/"+name+".txt"), "grep '"+match[3]+"'") {
			t.Errorf("%s does not look for %q", name, match[3])
		}
		told, _ := strconv.ParseFloat(match[2], 64) // the pattern has only digits
		limit, isLimited := rows[slices.IndexFunc(rows, func(r Row) bool { return r.Name == name })].limit("outage")
		if !isLimited || limit < told || limit > told+slack {
			t.Errorf("%s allows an outage of %v s, but the page says %v s", name, limit, told)
		}
	}
}
