package status

import (
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// TestManualListsThePlainStatus compares the documented kinds of lines and their keys, in order, with the
// output for nodes in every state of the scenarios.
func TestManualListsThePlainStatus(t *testing.T) {
	t.Parallel()
	manual, err := os.ReadFile("../../../../contrib/man/cssc.1.scd")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(manual), "\n# PLAIN OUTPUT\n")
	section, _, _ = strings.Cut(section, "\n# ")
	key := regexp.MustCompile(`([a-z_]+)=`)
	documented := map[string]string{} // the keys by the kind of line
	for _, match := range regexp.MustCompile(`(?m)^\t\*([a-z]+)\*(.*)$`).FindAllStringSubmatch(section, -1) {
		documented[match[1]] = strings.Join(key.FindAllString(match[2], -1), " ")
	}
	printed := map[string]string{"source": ""} // printed by another function for remote nodes
	held := clitest.ScenarioHeld()
	held.Operations = []levels.OperationView{{ID: 7, Kind: levels.OperationShutdown, Node: "n1", Result: levels.ResultRunning, Step: "shut level 3"}}
	held.Groups = []levels.GroupView{{Name: "db"}}
	held.Pause = &levels.PauseView{Master: "n1"}
	held.Guarantee = diagnose.GuaranteeOf(held)
	held.Replication = []levels.ReplicationView{{Component: "db", Replicas: []levels.ReplicaView{{}}}}
	for _, status := range []*levels.Status{held, clitest.ScenarioTrouble(), clitest.ScenarioCluster(), clitest.ScenarioDrift(), clitest.ScenarioCutOff(), clitest.ScenarioFailing()} {
		overview := diagnose.NewOverview(status, nil)
		overview.Decisions = []diagnose.NodeDecision{{Node: "n1"}}
		for line := range strings.Lines(statusLines(cli.New(), status, overview)) {
			line = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`).ReplaceAllString(line, "-")
			kind, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
			keys := strings.Join(key.FindAllString(rest, -1), " ")
			if len(keys) > len(printed[kind]) {
				printed[kind] = keys
			} else if _, known := printed[kind]; !known {
				printed[kind] = ""
			}
		}
	}
	if !maps.Equal(documented, printed) {
		t.Errorf("cssc(1), PLAIN OUTPUT: got\n%q\nwant what is printed\n%q", documented, printed)
	}
}
