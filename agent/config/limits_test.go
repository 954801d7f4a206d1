package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

func repeated(count int, line func(i int) string) string {
	var text strings.Builder
	for i := range count {
		text.WriteString(line(i) + "\n")
	}

	return text.String()
}

// TestStatedLimits loads each limit of cssc.toml(5), and then more.
func TestStatedLimits(t *testing.T) {
	t.Parallel()
	numbered := func(count int, format string) string {
		return repeated(count, func(i int) string { return fmt.Sprintf(format, i) })
	}
	nodes := func(count int) string {
		return "[security]\ninsecure = true\n" + repeated(count, func(i int) string {
			return fmt.Sprintf("[[node]]\nname = 'n%d'\naddress = 'n%[1]d.example'\nvote = %v", i, i < election.MaxVoters)
		})
	}
	fences := func(count, perNode int) string {
		return nodes(20) + repeated(count, func(i int) string {
			return fmt.Sprintf("[[fence]]\nnode = 'n%d'\nagent = 'fence_apc'\noptions.plug = %d", i/perNode, i)
		})
	}
	const resource = "[[resource]]\nname = 'r'\nagent = 'ocf:a:b'\n[resource.parameters]\n"
	for name, test := range map[string]struct {
		limit int
		text  func(n int) string
	}{
		"nodes":           {election.MaxNodes, nodes},
		"services":        {maxServices, func(n int) string { return numbered(n, "[[service]]\nunit = 'job@%d'") }},
		"checks":          {maxChecks, func(n int) string { return numbered(n, "[[check]]\nname = 'c%d'\ncommand = 'true'") }},
		"alerts":          {maxAlerts, func(n int) string { return numbered(n, "[[alert]]\nname = 'a%d'\ncommand = 'true'") }},
		"hooks":           {maxHooks, func(n int) string { return numbered(n, "[[hook]]\nname = 'h%d'\nmaster = 'true'") }},
		"routes":          {maxRoutes, func(n int) string { return "[routing]\nroutes = [" + numbered(n, "'2001:db8:%x::/48 dev eth0',") + "]" }},
		"fences":          {maxFences, func(n int) string { return fences(n, maxFencesPerNode) }},
		"fences per node": {maxFencesPerNode, func(n int) string { return fences(n, n) }},
		"options":         {maxParameters, func(n int) string { return fences(1, 1) + numbered(n-1, "options.o%d = 1") }},
		"parameters":      {maxParameters, func(n int) string { return resource + numbered(n, "p%d = 1") }},
		"file":            {maxFileSize, func(n int) string { return strings.Repeat("#", n) }},
		"command":         {maxCheckText, func(n int) string { return "[[check]]\nname = 'c'\ncommand = '" + strings.Repeat("x", n) + "'" }},
	} {
		if _, err := load(write(t, "cssc.toml", test.text(test.limit)), "n1"); err != nil {
			t.Errorf("%s at the limit: %.300s", name, err)
		}
		for _, excess := range []int{1, 3} {
			_, err := load(write(t, "cssc.toml", test.text(test.limit+excess)), "n1")
			if text := fmt.Sprint(err); !strings.Contains(text, fmt.Sprint(" ", test.limit)) || strings.Contains(text, "\n") {
				t.Errorf("%s, %d above the limit: %.300v; want one error that names %d", name, excess, err, test.limit)
			}
		}
	}
	var files []string
	for i := range maxFiles + 1 {
		files = append(files, fmt.Sprintf("conf.d/%d.toml", i), "")
	}
	if _, err := Load(write(t, files[2:]...)); err != nil {
		t.Errorf("%d files: %v", maxFiles, err)
	}
	if _, err := Load(write(t, files...)); !strings.Contains(fmt.Sprint(err), "more than 256 files") {
		t.Errorf("one file more: %v", err)
	}
}
