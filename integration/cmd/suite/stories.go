package main

import (
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// story is a test on real nodes that "make test" runs. "make test-all" runs the other tests of integration too.
type story struct{ subject, folder, test string }

// stories has one test for each thing that a user depends on. "make test" must end within 20 minutes, so replace a story
// rather than add one. The longest folders come first, so that none runs alone at the end.
func stories() []story {
	return []story{
		{"takeover after a power cut", "cluster/election", "TestPowerCutOfEachRole"},
		{"takeover from an isolated master", "cluster/election", "TestIsolatedMasterIsReplaced"},
		{"takeover from a dead agent", "cluster/election", "TestFailedAgentLosesRole"},
		{"pair with manual failover", "cluster/election", "TestTwoNodesHold"},
		{"one primary among services with callbacks", "cluster/callbacks", "TestTiersKeepOnePrimary"},
		{"PostgreSQL", "postgresql", "TestPostgreSQLKeepsWhatWasAcknowledged"},
		{"failed check", "cluster/services", "TestChecksMoveTheMaster"},
		{"failed stop", "cluster/services", "TestFailedStopStartsNoOtherNode"},
		{"available pair", "cluster/addresses", "TestTwoNodesTakeOverAVacantAddress"},
		{"pair with fence devices", "cluster/fencing", "TestTwoNodesFenceAndFailOver"},
		{"rolling reboot and shutdown of all nodes", "cluster/operations", "TestEveryNodeInOrder"},
		{"upgrade from the last release, and back", "cluster/upgrades", "TestUpgradeFromLastRelease"},
		{"move from keepalived, and back", "cluster/migration", "TestPairMovesFromKeepalivedAndBack"},
		{"packages and the README", "pages", "TestFiveCommandsSurviveAPowerCut"},
		{"callbacks at boot", "node", "TestBootReachesEveryLevelInOrder"},
		{"shutdown in reverse order", "node", "TestShutdownStopsInReverseOrder"},
		{"groups", "cluster/groups", "TestGroupsMoveByThemselves"},
		{"pair with a witness", "cluster/witness", "TestTakeoverWithAWitness"},
	}
}

// storyTests returns the packages and the names of the stories.
func storyTests() (packages, names []string) {
	for _, s := range stories() {
		packages, names = append(packages, "./integration/"+s.folder), append(names, s.test)
	}

	return slices.Compact(packages), names
}

// smallConcurrent are the daemons and the small libraries in which goroutines share state. The race detector sees all their tests.
func smallConcurrent() []string {
	return strings.Fields(`./cmd/cssc-agent ./cmd/cssc-check ./cmd/cssc-guard ./cmd/cssc-witness ./cmd/cssc-address ./cmd/cssc-drbd
		./cmd/cssc-postgresql ./internal/linux/fence ./internal/witness/... ./agent/endpoints ./agent/lease ./agent/resource ./agent/internal/...`)
}

// largeConcurrent are the large ones, of whose tests it sees a sample. So it does of those of the event loop, which need no real time.
func largeConcurrent() []string {
	return []string{"./dbusapi", "./serfcmm", "./units", "./agent/store"}
}

const eventLoop = "./agent"

// slowUnderRace are the tests that take more than ten seconds under the race detector. No sample has them.
func slowUnderRace() []string {
	return []string{
		"TestStartRespectsTheCallLimitOfTheBus", "TestLeaveJoinCrash", "TestReturningNodesKnowEachOther", "TestHistoryOfLargeRunsIsComplete",
		"TestLargestFileReachesEveryNode", "TestKillAtEveryWrite", "TestFailedStopBlocksOtherNodes", "TestFailedStopKeepsTheMaster",
		"TestFailedFenceDeviceIsReportedOnAllNodesUntilItAnswers", "TestConcurrentRotationsKeepOneKey",
	}
}

// samples has the names of tests by their package.
type samples map[string][]string

// takeSamples returns one test from each file. A file covers one feature, and the tests of a feature start the same goroutines, so a
// sample shows those to the race detector in a fifth of the time.
func takeSamples(top fs.FS) (samples, error) {
	taken := samples{}
	for _, pkg := range append(largeConcurrent(), eventLoop) {
		files, _ := fs.Glob(top, path.Join(pkg, "*_test.go")) // the pattern is valid
		for _, file := range files {
			text, err := fs.ReadFile(top, file)
			if err != nil {
				return nil, err
			}
			names := slices.DeleteFunc(testsIn(text), func(name string) bool { return slices.Contains(slowUnderRace(), name) })
			if len(names) > 0 && constraintOf(text) == "" {
				taken[pkg] = append(taken[pkg], names[0])
			}
		}
	}

	return taken, nil
}

func (s samples) of(packages ...string) (names []string) {
	for _, pkg := range packages {
		names = append(names, s[pkg]...)
	}

	return names
}

// everyThird thins out the sample of the event loop, whose features share most of their goroutines.
func everyThird(names []string) (kept []string) {
	for three := range slices.Chunk(names, 3) {
		kept = append(kept, three[0])
	}

	return kept
}

// constraintOf returns the line with the build constraint of a file, or "".
func constraintOf(text []byte) string { return string(regexp.MustCompile(`^//go:build .*`).Find(text)) }

func testsIn(text []byte) (names []string) {
	for _, match := range regexp.MustCompile(`(?m)^func (Test\w+)\(\w+ \*testing\.T\)`).FindAllSubmatch(text, -1) {
		names = append(names, string(match[1]))
	}

	return names
}
