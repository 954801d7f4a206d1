package simulation

import (
	"bufio"
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
)

var (
	histories = flag.Uint64("histories", 20, "number of random histories")
	first     = flag.Uint64("first", 1, "seed of the first random history")
	workers   = flag.Int("workers", runtime.GOMAXPROCS(0), "number of processes for the random histories")
	having    = flag.String("having", "", "play only those of the random histories that contain this text, such as close-port")
	record    = flag.String("record", "", "file that receives the result of each random history as JSON")
	replay    = flag.String("replay", "", "file with a history, or a seed, for TestReplay")
	shrink    = flag.Bool("shrink", false, "let TestReplay shrink the history instead of tracing it")
	// stride is set in the processes that TestRandomHistories starts.
	stride = flag.Uint64("stride", 0, "internal: distance between the seeds of a worker")
)

// TestMain gives the agents one processor, as cssc-agent.service does. That is also faster, and varies the schedule least.
func TestMain(m *testing.M) {
	flag.Parse()
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(1000)
	os.Exit(m.Run())
}

func simulate(t *testing.T, h history.History, trace io.Writer, planted plant) (result Result) {
	t.Helper()
	synctest.Test(t, func(*testing.T) { result = run(h, trace, planted) })

	return result
}

// outcome is the result of a seed.
type outcome struct {
	Result

	Seed uint64
}

// TestRandomHistories fails for each violation that no known failure explains.
func TestRandomHistories(t *testing.T) {
	if *stride > 0 {
		for seed := *first; seed < *first+*histories; seed += *stride {
			if !isSelected(seed) {
				continue
			}
			if err := json.NewEncoder(os.Stdout).Encode(outcome{simulate(t, history.Generate(seed), nil, plantNone), seed}); err != nil {
				t.Fatal(err)
			}
		}

		return
	}
	known, begin := loadKnown(t), time.Now()
	outcomes := runWorkers(t)
	took := time.Since(begin)
	counts, lies, span, shown := map[string]int{}, 0, time.Duration(0), 0
	for _, o := range outcomes {
		if span += o.Span; o.HasLied {
			lies++
		}
		for _, v := range o.Violations {
			if i := slices.IndexFunc(known, func(k Known) bool { return k.Explains(v) }); i >= 0 {
				counts[known[i].Name]++
			} else if shown++; shown <= 3 && *record == "" {
				t.Errorf("seed %d: %v\n%s", o.Seed, v, shrunk(t, history.Generate(o.Seed), v, known))
			} else {
				t.Errorf("seed %d: %s: %s", o.Seed, v.Invariant, v.Text)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%6d  %s", counts[name], name)
	}
	t.Logf("%d histories in %v on %d workers: %.1f per second; %.0f virtual hours; a false statement in %d; %d unknown violations",
		len(outcomes), took.Round(time.Second), *workers, float64(len(outcomes))/took.Seconds(), span.Hours(), lies, shown)
}

func isSelected(seed uint64) bool { return strings.Contains(history.Generate(seed).String(), *having) }

// runWorkers runs the seeds in processes with one processor each, and returns their outcomes in order.
func runWorkers(t *testing.T) []outcome {
	t.Helper()
	outputs := make([]bytes.Buffer, *workers)
	errs := make([]error, *workers)
	var all sync.WaitGroup
	for i := range min(uint64(*workers), *histories) {
		worker := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestRandomHistories$", "-test.timeout=0",
			fmt.Sprint("-first=", *first+i), fmt.Sprint("-histories=", *histories-i), fmt.Sprint("-stride=", *workers), "-having="+*having)
		worker.Stdout, worker.Stderr = &outputs[i], &outputs[i]
		all.Go(func() { errs[i] = worker.Run() })
	}
	all.Wait()
	var outcomes []outcome
	var saved bytes.Buffer
	for i := range outputs {
		next, rest := *first+uint64(i), ""
		lines := bufio.NewScanner(&outputs[i])
		for lines.Buffer(nil, 1<<20); lines.Scan(); {
			if o := (outcome{}); strings.HasPrefix(lines.Text(), "{") && json.Unmarshal(lines.Bytes(), &o) == nil {
				outcomes, next = append(outcomes, o), o.Seed+uint64(*workers)
				saved.WriteString(lines.Text() + "\n")
			} else {
				rest += lines.Text() + "\n"
			}
		}
		if errs[i] != nil {
			for next < *first+*histories && !isSelected(next) {
				next += uint64(*workers)
			}
			t.Errorf("seed %d has ended its process: %v\n%s\n%v%s", next, errs[i], rest, history.Generate(next), replayHint(next))
		}
	}
	if *record != "" {
		if err := os.WriteFile(*record, saved.Bytes(), 0o600); err != nil {
			t.Error(err)
		}
	}
	slices.SortFunc(outcomes, func(a, b outcome) int { return int(a.Seed) - int(b.Seed) })

	return outcomes
}

func replayHint(what any) string {
	return fmt.Sprintf("to repeat it: go test ./internal/simulation -run TestReplay -v -replay %v", what)
}

// shrunk returns a short history with a violation of the same invariant and the same known cause, if any.
func shrunk(t *testing.T, h history.History, v Violation, known []Known) string {
	t.Helper()
	cause := func(v Violation) int { return slices.IndexFunc(known, func(k Known) bool { return k.Explains(v) }) }
	isSame := func(other Violation) bool { return other.Invariant == v.Invariant && cause(other) == cause(v) }
	last := v
	h = history.Shrink(h, func(h history.History) bool {
		for range 2 { // keep only what does not depend on luck
			violations := simulate(t, h, nil, plantNone).Violations
			i := slices.IndexFunc(violations, isSame)
			if i < 0 {
				return false
			}
			last = violations[i]
		}

		return true
	})

	return fmt.Sprintf("shrunk to this history:\n%vwith %v\nsave the history in a file; %s", h, last, replayHint("$PWD/FILE"))
}

// TestReplay runs the history of -replay and prints what happens. Without the flag it runs the example of the manual.
func TestReplay(t *testing.T) {
	h, trace := readHistory(t, *replay), t.Output()
	if *shrink || *replay == "" {
		trace = nil
	}
	known := loadKnown(t)
	for _, v := range simulate(t, h, trace, plantNone).Violations {
		if t.Errorf("%v", v); *shrink {
			t.Log(shrunk(t, h, v, known))
		}
	}
}

func readHistory(t *testing.T, name string) history.History {
	t.Helper()
	var seed uint64
	if _, err := fmt.Sscan(name, &seed); err == nil && fmt.Sprint(seed) == name {
		t.Logf("seed %d:\n%v", seed, history.Generate(seed))

		return history.Generate(seed)
	}
	if name == "" {
		name = "testdata/example.history"
	}
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	if k, err := ParseKnown(name, string(text)); err == nil {
		return k.History
	}

	return parse(t, string(text))
}

func parse(t *testing.T, text string) history.History {
	t.Helper()
	h, err := history.Parse(text)
	if err != nil {
		t.Fatal(err)
	}

	return h
}
