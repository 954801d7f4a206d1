package main

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/serfcmm/election/sim"
)

// upgradeTrial is part of every release check.
const upgradeTrial = "TestTrialThreeNodesUpgradeAndReturn"

// trial is the unit of the record, of the rotation and of a resumption.
type trial struct {
	name string
	// template is a command for a shell at the top of the repository, in which $SEED stands for seed plus offset.
	template     string
	seed, offset uint64
	// canShare marks a trial that mostly waits. Searches, virtual machines and tests of timing need the processors for themselves.
	canShare bool
}

func (t trial) command() string {
	return strings.ReplaceAll(t.template, "$SEED", strconv.FormatUint(t.seed+t.offset, 10))
}

func (t trial) log() string { return logFolder + "/" + t.name + ".log" }

// failureLog is that of the failure in the record, which later runs leave alone.
func (t trial) failureLog() string { return logFolder + "/" + t.name + ".failed.log" }

// hint tells where to look after a failure.
func (t trial) hint(log string) string {
	return "    log: " + log + "\n    repeat: " + t.command() + "\n"
}

// excuses returns the place of the known failures with which the trial's command passes, or "".
func (t trial) excuses() string {
	for command, place := range map[string]string{"make simulate ": knownHistories, "make sim ": knownPlans, "/cmd/compare ": knownRows} {
		if strings.Contains(t.template, command) {
			return place
		}
	}

	return ""
}

// listTrials returns the tests of the source tree, and then the searches. They end at a failure, so that no cut-off hides it.
func listTrials(top fs.FS) ([]trial, error) {
	var tests []trial
	declaration := regexp.MustCompile(`(?m)^func (TestTrial\w+)\(`)
	alone := regexp.MustCompile(`/(soak/|drbd/|timing/|vm_|watchdog_|shareddisk_|ipvs_|dist_)`)
	err := fs.WalkDir(top, "integration", func(file string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(file, "_trial_test.go") {
			return err
		}
		text, err := fs.ReadFile(top, file)
		for _, match := range declaration.FindAllStringSubmatch(string(text), -1) {
			tests = append(tests, trial{name: match[1], canShare: !alone.MatchString(file), template: fmt.Sprintf(
				"CSSC_SEED=$SEED go test -tags integration,trials -vet=off -v -failfast -count=1 -parallel 4 -timeout 3h -run '^%s$' ./%s",
				match[1], path.Dir(file))})
		}

		return err
	})
	// In this order, a run that has time for a few tests gets several subjects.
	slices.SortFunc(tests, func(a, b trial) int {
		return cmp.Compare(crc32.ChecksumIEEE([]byte(a.name)), crc32.ChecksumIEEE([]byte(b.name)))
	})

	return append(tests, searches()...), err
}

// searches returns the trials that are no single test. The long ones come in pieces that fit into a release check.
func searches() []trial {
	var all []trial
	for _, search := range []struct {
		target, variable string
		pieces, size     uint64
	}{
		{"random", "SEQUENCES", 5, 40},
		{"random-two", "SEQUENCES", 2, 50},
		{"random-three", "SEQUENCES", 2, 50},
		{"random-postgresql", "SEQUENCES", 5, 40},
		{"random-drbd", "SEQUENCES", 10, 5},
		{"sim", "SEEDS", 2, 125_000},
		{"simulate", "STOP=true HISTORIES", 40, 500},
	} {
		for piece := range search.pieces {
			all = append(all, trial{
				name:     fmt.Sprintf("%s.%d", search.target, piece+1),
				template: fmt.Sprintf("make %s %s=%d FIRST=$SEED", search.target, search.variable, search.size),
				offset:   releaseSeeds + piece*search.size,
			})
		}
	}

	return append(all, []trial{
		{name: "properties", template: "make properties SEED=$SEED", offset: releaseSeeds},
		{name: "fuzz-peers", template: "make fuzz-peers EXECUTIONS=1000000"},
		{name: "fuzz-bus", template: "make fuzz-bus"},
		{name: "model", template: "make model"},
		{name: "test-arm", template: "make test-arm"},
		{name: "replica", template: "go test -timeout 1h ./cmd/cssc-postgresql/replica -histories 50000 -first $SEED"},
		{name: "mirror", template: "go test -timeout 1h ./cmd/cssc-drbd/mirror -histories 200000"},
	}...)
}

// releaseSeeds is the number of seeds that the parts of a release check may use. The searches continue after them.
const releaseSeeds = 10_000

// releaseParts returns what every release check runs besides upgradeTrial.
func releaseParts() []trial {
	const elections = "nice make sim SEEDS=5000 FIRST=$SEED"

	return []trial{
		{name: "comparison", template: "go run ./integration/cmd/compare -important"},
		{name: "fresh-simulation", template: "nice make simulate HISTORIES=1200 FIRST=$SEED"},
		{name: "fresh-properties", template: "nice make properties CHECKS=200 SEED=$SEED"},
		{name: "fresh-elections", template: elections},
		{name: "fresh-pauses", template: elections, offset: sim.FirstPauseSeed},
		{name: "fresh-fencing", template: elections, offset: sim.FirstFencingSeed},
	}
}
