//go:build integration && trials

package soak_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/lab"
)

// measures prints figures and their names. The history and the logs take hours or days to reach their limits, so only an excess counts.
const measures = `
for pid in $(pgrep '^cssc-|^store$'); do
	read -r name <"/proc/$pid/comm" || continue
	awk -v name="$name" '/^RssAnon/ {print $2, name, "memory KiB"}' "/proc/$pid/status"
	echo "$(ls "/proc/$pid/fd" | wc -l) $name descriptors"
done 2>/dev/null
for folder in /etc/cssc* /run/cssc* /var/lib/cssc*; do
	find "$folder" -type f -printf '%s %f\n' 2>/dev/null | awk -v name="$folder" '
		{limit = $2 ~ /^(history|events.log)$/ ? 8 * 2^20 : $2 ~ /^log(\.1)?$/ ? 2^18 : 0; if ($1 > limit) bytes += $1 - limit}
		END {print NR, name, "files"; print int(bytes / 1024), name, "KiB"}'
done
echo "$(ls /var/lib/postgresql/* | wc -l) data directories"
echo "$(systemctl list-units --all --no-legend 'cssc*' | wc -l) units"
`

// measure keeps the largest figure of a program with several processes, because their number depends on the role.
func measure(t *testing.T, nodes []*lab.Node) sample {
	t.Helper()
	all := sample{}
	for _, node := range nodes {
		for line := range strings.Lines(node.Run(t, "sh", "-c", measures)) {
			text, name, _ := strings.Cut(strings.TrimSpace(line), " ")
			figure, err := strconv.Atoi(text)
			if err != nil {
				t.Fatalf("measure %s: %q", node.Name, line)
			}
			name = node.Name + " " + name
			all[name] = max(all[name], figure)
		}
	}

	return all
}
