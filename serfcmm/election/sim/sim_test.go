package sim_test

import (
	"flag"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election/sim"
)

var (
	count = flag.Uint64("histories", 8_000, "number of histories of TestHistories")
	first = flag.Uint64("first", 1, "the first seed of TestHistories")
)

// TestMain reduces garbage collection, which makes the runs a third faster.
func TestMain(m *testing.M) {
	debug.SetGCPercent(1600)
	os.Exit(m.Run())
}

// Goal: no history violates an invariant, and every rare state is reached. Method: the plans of consecutive
// seeds, on all processors.
func TestHistories(t *testing.T) {
	t.Parallel()
	known, err := sim.KnownFailures("testdata/known")
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	report := sim.Batch{First: *first, Count: *count, Workers: runtime.GOMAXPROCS(0), MaxFailures: 10, Known: known}.Run()
	took := time.Since(began)
	t.Logf("%d histories, %d steps, %d masterships in %v: %.0f histories/s",
		report.Histories, report.Steps, report.Masters, took.Round(time.Millisecond), float64(report.Histories)/took.Seconds())
	t.Logf("sometimes:\n%s", report.Rare.String())
	for _, failure := range report.Failures {
		t.Errorf("seed %d: %v\nfor a smaller plan and a transcript, run: go run ./integration/cmd/sim -seed %d", failure.Seed, failure.Violation, failure.Seed)
	}
	if len(report.Failures) == 0 {
		for _, missing := range report.Rare.Missing() {
			t.Errorf("never reached: %v", missing)
		}
	}
}

// Goal: plans that once violated an invariant no longer do. Method: the shrunk plans of testdata.
func TestOldFailures(t *testing.T) {
	t.Parallel()
	plans, err := sim.ReadPlans("testdata")
	if len(plans) == 0 {
		t.Fatalf("no plans in testdata (%v)", err)
	}
	for file, plan := range plans {
		if broken := new(sim.Runner).Run(plan).Violation; broken != nil {
			t.Errorf("%s: %v\nfor a transcript, run: go run ./integration/cmd/sim -plan serfcmm/election/sim/%s", file, broken, file)
		}
	}
}

// Goal: a failure stays visible until it is fixed. Method: the shrunk plans of testdata/known, if there are any.
func TestKnownFailuresStillFail(t *testing.T) {
	t.Parallel()
	if _, err := sim.KnownFailures("testdata/known"); err != nil {
		t.Error(err)
	}
}

// Goal: the same seed gives the same history. Method: transcripts of a new runner and of a used one.
func TestSameSeedSameHistory(t *testing.T) {
	t.Parallel()
	var used sim.Runner
	for seed := range uint64(60) {
		var fresh sim.Runner
		var one, other strings.Builder
		fresh.Trace(sim.Generate(seed), &one)
		used.Trace(sim.Generate(seed), &other)
		if one.String() != other.String() {
			t.Fatalf("seed %d: the second run differs from the first", seed)
		}
	}
}

// Goal: ParsePlan restores a plan from its text, and the run is the same.
func TestPlanReadsItsOwnText(t *testing.T) {
	t.Parallel()
	var r sim.Runner
	for seed := range uint64(300) {
		plan := sim.Generate(seed)
		again, err := sim.ParsePlan(plan.String())
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if got, want := again.String(), plan.String(); got != want {
			t.Fatalf("seed %d: got\n%s\nwant\n%s", seed, got, want)
		}
		if seed < 30 {
			if got, want := r.Run(again), r.Run(plan); got.Steps != want.Steps || got.End != want.End {
				t.Fatalf("seed %d: got %+v, want %+v", seed, got, want)
			}
		}
	}
}

// Goal: the simulator detects violations and shrinks their plans. Method: clock errors above the limit.
func TestClocksBeyondTheBoundAreFound(t *testing.T) {
	t.Parallel()
	var r sim.Runner
	for seed := range uint64(3000) {
		plan := sim.Generate(seed)
		for i := range plan.ClockErrors {
			plan.ClockErrors[i] *= 3
		}
		broken := r.Run(plan).Violation
		if broken == nil || broken.Name != "I1" && broken.Name != "I6" && broken.Name != "P1" {
			continue
		}
		small := sim.Shrink(plan, broken)
		if len(small.Faults) > len(plan.Faults) {
			t.Errorf("seed %d: %d faults, after shrinking %d", seed, len(plan.Faults), len(small.Faults))
		}
		if again := r.Run(small).Violation; again == nil || again.Name != broken.Name {
			t.Errorf("seed %d: got %v from the smaller plan, want %s", seed, again, broken.Name)
		}

		return
	}
	t.Error("3000 histories with clocks wrong by up to 3ρ, and nothing was found")
}

// Goal: every rare state has its own text.
func TestRareStatesHaveTexts(t *testing.T) {
	t.Parallel()
	var tally sim.Tally
	var texts []string
	for _, row := range tally.Missing() {
		texts = append(texts, row.String())
	}
	slices.Sort(texts)
	if got := slices.Compact(slices.Clone(texts)); len(got) != len(texts) || texts[0] == "" {
		t.Errorf("got %d rows, %d different texts, the first %q", len(texts), len(got), texts[0])
	}
}
