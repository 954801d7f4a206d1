package main

import (
	"io/fs"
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
		{"check before a downgrade", "packages", "TestLastReleaseRefusesWhatTheCheckNames"},
	}
}

// storyTests returns the packages and the names of the stories.
func storyTests() (packages, names []string) {
	for _, s := range stories() {
		packages, names = append(packages, "./integration/"+s.folder), append(names, s.test)
	}

	return slices.Compact(packages), names
}

// concurrentPackages are the daemons, and those of their libraries in which goroutines share state. The event loop has a stage of its own.
func concurrentPackages() []string {
	return strings.Fields(`./serfcmm ./dbusapi/... ./units/... ./internal/fence ./internal/witness/... ./internal/async ./internal/replicated
		./agent/endpoints ./agent/lease ./agent/resource ./agent/store ./agent/internal/...
		./cmd/cssc-agent ./cmd/cssc-check ./cmd/cssc-guard ./cmd/cssc-witness ./cmd/cssc-address ./cmd/cssc-drbd ./cmd/cssc-postgresql`)
}

// slowUnderRace are the tests that take more than ten seconds under the race detector. "make test" runs them without it.
func slowUnderRace() []string {
	return []string{
		"TestStartRespectsTheCallLimitOfTheBus", "TestLeaveJoinCrash", "TestReturningNodesKnowEachOther", "TestHistoryOfLargeRunsIsComplete",
		"TestLargestFileReachesEveryNode", "TestKillAtEveryWrite", "TestFailedStopBlocksOtherNodes", "TestFailedStopKeepsTheMaster",
		"TestFailedFenceDeviceIsReportedOnAllNodesUntilItAnswers", "TestConcurrentRotationsKeepOneKey",
	}
}

// loopSample returns one test from each file of the event loop's tests. A file covers one feature, and the tests of a feature start the
// same tasks, so the sample shows the race detector those tasks in a fifth of the time.
func loopSample(top fs.FS) ([]string, error) {
	files, err := fs.Glob(top, "agent/*_test.go")
	if err != nil {
		return nil, err
	}
	var sample []string
	for _, file := range files {
		names, err := testsIn(top, file)
		if err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(names, func(name string) bool { return !slices.Contains(slowUnderRace(), name) }); i >= 0 {
			sample = append(sample, names[i])
		}
	}

	return sample, nil
}

func testsIn(top fs.FS, file string) (names []string, err error) {
	text, err := fs.ReadFile(top, file)
	for _, match := range regexp.MustCompile(`(?m)^func (Test\w+)\(\w+ \*testing\.T\)`).FindAllSubmatch(text, -1) {
		names = append(names, string(match[1]))
	}

	return names, err
}
