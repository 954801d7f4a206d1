package diagnose

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

func readFiles(t *testing.T, pattern string) string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join("../../..", pattern))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	var all strings.Builder
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		all.Write(text)
	}

	return all.String()
}

func TestEachRuleHasWordsAScenarioAndALineInTheManual(t *testing.T) {
	t.Parallel()
	var declared, worded []string
	for _, match := range regexp.MustCompile(`Rule = "([a-z -]+)"`).FindAllStringSubmatch(readFiles(t, "levels/*.go")+readFiles(t, "levels/*/*.go"), -1) {
		declared = append(declared, match[1])
	}
	scenarios := readFiles(t, "levels/machine/testdata/scenarios/*")
	situations, rules, _ := strings.Cut(readFiles(t, "contrib/man/cssc-recovery.7.scd"), "# RULES")
	rules = strings.Join(strings.Fields(rules), " ")
	for _, row := range ruleTexts() {
		name := string(row.rule)
		if worded = append(worded, name); !strings.Contains(scenarios, `rule "`+name+`"`) {
			t.Errorf("%q decides in no scenario of package levels", name)
		}
		if line := "- *" + name + "*: " + row.why + "."; !strings.Contains(rules, line) && !strings.Contains(situations, "\n*"+name+"*: ") {
			t.Errorf("cssc-recovery(7) lacks the line:\n%s", line)
		}
	}
	if slices.Sort(declared); !slices.Equal(declared, slices.Sorted(slices.Values(worded))) {
		t.Errorf("package levels has the rules\n%q\nand the table words\n%q", declared, slices.Sorted(slices.Values(worded)))
	}
}

func TestDecisionsSayWhyUntilWhenAndWhatEndsTheWait(t *testing.T) {
	t.Parallel()
	const now = levels.Instant(time.Hour)
	fault := levels.Fault{Kind: levels.FaultCheck, Name: "db"}
	move := levels.RecoveryItem{Action: levels.RecoveryMove, Unit: "db.service"}
	later := levels.RecoveryItem{Action: levels.RecoveryMove, Unit: "db.service", To: "n2", At: now.Add(time.Minute)}
	restart := levels.RecoveryItem{Action: levels.RecoveryRestart, Unit: "db.service", Attempt: 1}
	for want, d := range map[string]levels.Decision{
		`^recovery n1 does not fail over to n2 although check db fails; rule "forced": an operator .*\|.*: cssc switchover --group db --to n2$`: {
			RecoveryItem: levels.RecoveryItem{Action: levels.RecoveryMove, To: "n2"}, Fault: fault, IsWithheld: true, Rule: "forced",
		},
		`^recovery n1 stays master although check db fails; rule "shared": .*\|$`: {
			RecoveryItem: move, Fault: fault, IsWithheld: true, Rule: "shared",
		},
		`^recovery n1 does not restart db.service; rule "shared": .*\|.*: cssc service restart db --node n1$`: {
			RecoveryItem: restart, Fault: fault, IsWithheld: true, Rule: "shared",
		},
		`^recovery n1 hands .* n2 in 1m0s, because check db fails; rule "working": .*\|.*: systemctl kill --signal=KILL db.service$`: {
			RecoveryItem: later, Fault: fault, Rule: "working",
		},
		`^recovery n1 does not restart db.service; rule "stopped": .*\|.*: cssc service start db$`: {
			RecoveryItem: restart, Fault: levels.Fault{Kind: levels.FaultStopped}, IsWithheld: true, Rule: "stopped",
		},
		`^history 5s ago: n1 restarts db.service \(attempt 1\), because check db fails; rule "own fault": .*\|$`: {
			RecoveryItem: restart, Fault: fault, Rule: "own fault", TakenAt: now.Add(-5 * time.Second),
		},
	} {
		status := &levels.Status{Node: "n1", Nodes: []levels.NodeView{{Node: "n2", Alive: true}}}
		status.Decisions = WordDecisions("n1", "db", []levels.Decision{d})
		e := Explainer{Now: now, Duration: time.Duration.String}
		got := append(e.Recovery(status), e.LastRecovery(status)...)
		if len(got) != 1 || !regexp.MustCompile(want).MatchString(got[0].About+" "+got[0].Text+"|"+strings.Join(got[0].Do, ";")) {
			t.Errorf("got %+v, want %s", got, want)
		}
	}
}
