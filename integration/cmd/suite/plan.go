package main

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
)

// plan has phases that run one after the other.
type plan []phase

// phase has lanes that run at the same time. The stages of a lane run one after the other.
type phase struct {
	// first is for tests that depend on real time. second has a low priority, and uses the processor time that those leave.
	first, second []stage
	// isNeeded ends the run after a failure in this phase.
	isNeeded bool
}

func (p plan) stages() (all []stage) {
	for _, one := range p {
		all = slices.Concat(all, one.first, one.second)
	}

	return all
}

// choice is what the user has asked for.
type choice struct {
	all, linters     bool
	stage, pkg, test string
}

// choose returns the stages of the choice.
func choose(top fs.FS, c choice) (plan, error) {
	sample, err := takeSamples(top)
	if err != nil {
		return nil, fmt.Errorf("choose the tests for the race detector: %w", err)
	}
	if c.stage != "" {
		return chooseStage(sample, c)
	}
	if c.pkg != "" || c.test != "" {
		return nil, errors.New("PACKAGE and TEST select from one stage; add its name, as in: sudo make test STAGE=unit PACKAGE=./dbusapi")
	}

	return wholePlan(sample, c), nil
}

// wholePlan compiles before it tests, because two go commands at the same time would each compile the packages that they share.
func wholePlan(sample samples, c choice) plan {
	prepare, run := phase{first: installation(c), second: compilation(), isNeeded: true}, shortRun(sample)
	if c.all {
		more := longRun()
		run.first, run.second = append(run.first, more.first...), append(run.second, more.second...)
	}
	if c.all || c.linters {
		run.second = append(run.second, linters()...)
	}

	return plan{prepare, run}
}

// chooseStage returns one stage, after the tools that it may need.
func chooseStage(sample samples, c choice) (plan, error) {
	isChosen := func(s stage) bool { return s.name == c.stage }
	var names []string
	for _, within := range []choice{{}, {linters: true}, {all: true}} {
		all := wholePlan(sample, within).stages()
		i := slices.IndexFunc(all, isChosen)
		if i < 0 {
			names = names[:0]
			for _, s := range all {
				names = append(names, s.name)
			}

			continue
		}
		chosen, err := all[i].narrowed(c.pkg, c.test)
		tools := slices.DeleteFunc(installation(within), func(s stage) bool { return !strings.HasPrefix(s.name, "tools") || isChosen(s) })

		return plan{{first: tools, isNeeded: true}, {first: []stage{chosen}}}, err
	}

	return nil, fmt.Errorf("there is no stage %q; STAGE is one of: %s", c.stage, strings.Join(names, " "))
}

func installation(c choice) []stage {
	all := []stage{{name: "tools", about: "install the missing Debian packages", command: "make -s tools"}}
	if c.all || c.linters {
		all = append(all, stage{name: "tools-lint", about: "install those of the linters", command: "make -s lint-tools"})
	}
	all = append(all, stage{name: "images", about: "install Debian for the nodes", command: "go run ./integration/cmd/lab images"})
	if c.all {
		all = append(all,
			stage{name: "tools-all", about: "install a browser, a model checker and more", command: "make -s deps"},
			stage{name: "images-all", about: "install the services of the other tests", command: "go run ./integration/cmd/lab prepare"})
	}

	return all
}

func compilation() []stage {
	const compile = `env GOGC=off GOMEMLIMIT=1GiB go list -f {{""}} -test -export ` // the compiler is faster without collections
	concurrent := slices.Concat([]string{eventLoop}, largeConcurrent(), smallConcurrent())

	return []stage{
		{name: "compile", about: "download the modules, and compile the programs and the unit tests", command: compile + "./..."},
		{name: "compile-race", about: "compile the daemons for the race detector", isRace: true, command: compile + "-race " + strings.Join(concurrent, " ")},
	}
}

// virtualTime returns the packages whose tests do not depend on real time, the longest first.
func virtualTime() []string {
	return []string{"./internal/simulation/...", eventLoop, "./serfcmm/election/...", "./levels/...", "./internal/decide/agreed"}
}

const (
	// Tests of clusters depend on leases, so only two run at a time. Two folders with one test each leave no gap at the end of a folder.
	clusterFlags = "-p 2 -parallel 1"
	// The race detector can crash when two processors run the timers of a synctest bubble at once (golang/go#78156).
	loopFlags = "-cpu 1"

	randomHistories = "TestRandomHistories"
	// The models contain no code of the product, so no change of that can fail them.
	models = "./serfcmm/election/model/..."

	// The nodes of a test that has crashed or was interrupted continue to run.
	sweep = "go run ./integration/cmd/lab sweep"
)

func shortRun(sample samples) phase {
	storyPackages, storyNames := storyTests()

	return phase{
		first: []stage{
			{name: "unit", about: "unit tests", packages: []string{"./..."}, except: append(virtualTime(), smallConcurrent()...)},
			{name: "web", about: "unit tests of the Cockpit page and the Prometheus rules", command: "make -s cockpit-test prometheus-check"},
			{name: "race", about: "the daemons under the race detector", isRace: true, packages: smallConcurrent()},
			{name: "race-sample", about: "D-Bus, gossip, units and files under it", isRace: true, packages: largeConcurrent(), run: sample.of(largeConcurrent()...)},
			{name: "programs", about: "build the packages and the last release", command: "go run ./integration/cmd/lab programs"},
			{name: "nodes", about: "stories on real nodes", needsRoot: true, cleanup: sweep, flags: clusterFlags, packages: storyPackages, run: storyNames},
		},
		second: []stage{
			{ // first, because it can use only one processor
				name: "race-loop", about: "the event loop under the race detector", isRace: true,
				flags: loopFlags, packages: []string{eventLoop}, run: everyThird(sample.of(eventLoop)),
			},
			{name: "simulations", about: "unit tests in virtual time, and the saved histories", packages: virtualTime(), except: []string{models}, skip: []string{randomHistories}},
			histories("histories", 100),
		},
	}
}

func histories(name string, count int) stage {
	return stage{
		name: name, about: fmt.Sprintf("%d random histories of whole clusters", count),
		packages: []string{"./internal/simulation"}, run: []string{randomHistories}, arguments: fmt.Sprint("-histories=", count),
	}
}

func longRun() phase {
	_, storyNames := storyTests()
	clusters := []string{"./integration/cluster/election", "./integration/cluster/services", "./integration/cluster/..."}
	alone := []string{"./integration/timing", "./integration/lab"}

	return phase{
		first: []stage{
			{
				name: "race-all", about: "all unit tests in real time under the race detector", isRace: true,
				needsRoot: true, packages: []string{"./..."}, except: append(virtualTime(), "./integration/..."),
			},
			{name: "clusters", about: "the other tests of clusters", needsRoot: true, cleanup: sweep, flags: clusterFlags, packages: clusters, skip: storyNames},
			{
				name: "timing", about: "tests that need the machine for themselves",
				needsRoot: true, cleanup: sweep, flags: "-p 1 -parallel 4", packages: alone, skip: storyNames,
			},
			{
				name: "nodes-all", about: "the other tests on real nodes", needsRoot: true, cleanup: sweep, flags: "-p 2 -parallel 2",
				packages: []string{"./integration/..."}, except: slices.Concat(clusters, alone), skip: storyNames,
			},
		},
		second: []stage{
			{name: "race-loop-all", about: "all tests of the event loop under the race detector", isRace: true, flags: loopFlags, packages: []string{eventLoop}},
			{name: "models", about: "every state of the voters, fencing and the witness", packages: []string{models}},
			{name: "model-lease", about: "every state of the lease rule", needsRoot: true, packages: []string{"./serfcmm/election"}, run: []string{"TestModelHolds"}},
			histories("histories-all", 2500),
		},
	}
}

func linters() []stage {
	return []stage{
		{name: "lint", about: "linters of the Go code", command: "make -s lint"},
		{name: "lint-other", about: "linters and type checkers of the man pages, Python and JavaScript", command: "make -s -k docs-check python-check cockpit-check"},
	}
}
