package endpoints

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestPrometheusRulesUseExistingNames checks the metrics, labels and kinds of problems in the rules. A rule with a wrong name is
// valid for promtool, and never fires.
func TestPrometheusRulesUseExistingNames(t *testing.T) {
	t.Parallel()
	read := func(path string) string {
		text, err := os.ReadFile("../../" + path)
		if err != nil {
			t.Fatal(err)
		}

		return string(text)
	}
	labels := map[string][]string{}
	for _, metric := range described(newMetricSet(sources{Source: newMaster()})) {
		name, list, _ := strings.Cut(strings.TrimSuffix(metric, "}"), "{")
		labels[name] = append(strings.Split(list, ","), "group")
	}
	kinds := read("levels/problemkind.go")
	selectors := regexp.MustCompile(`(cssc_\w+)(\{.*?})?`).FindAllStringSubmatch(read("contrib/prometheus/cssc.rules.yml"), -1)
	if len(selectors) == 0 {
		t.Fatal("the rules use no metric")
	}
	for _, selector := range selectors {
		if labels[selector[1]] == nil {
			t.Errorf("%s: no such metric", selector[0])
		}
		for _, matcher := range regexp.MustCompile(`(\w+)[!=~]+"(.*?)"`).FindAllStringSubmatch(selector[2], -1) {
			if !slices.Contains(labels[selector[1]], matcher[1]) {
				t.Errorf("%s: no label %s", selector[0], matcher[1])
			}
			for kind := range strings.SplitSeq(matcher[2], "|") {
				if selector[1] == "cssc_diagnosis" && matcher[1] == "kind" && !strings.Contains(kinds, `"`+kind+`"`) {
					t.Errorf("%s: no kind of problem %s", selector[0], kind)
				}
			}
		}
	}
}
