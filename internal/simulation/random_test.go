package simulation

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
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
	stop      = flag.Bool("stop", false, "end at the first violation that no known failure explains, and do not shrink it")
	failures  = flag.String("failures", "", "folder that receives the failing histories; by default a temporary one")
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

// TestRandomHistories fails for each violation that no known failure explains, and in a long run for a situation that has not occurred.
func TestRandomHistories(t *testing.T) {
	if *stride > 0 {
		playSeeds(t)

		return
	}
	known, begin := loadKnown(t), time.Now()
	outcomes := runWorkers(t, known)
	took, explained, unexplained := time.Since(begin), map[string]int{}, 0
	for _, o := range outcomes {
		for _, v := range o.Violations {
			if i := causeOf(v, known); i >= 0 {
				explained[known[i].Name]++

				continue
			}
			t.Errorf("seed %d: %s: %s", o.Seed, v.Invariant, v.Text)
			h := history.Generate(o.Seed)
			if unexplained++; unexplained <= 3 && *record == "" && !*stop {
				h, v = shrunk(t, h, v, known)
			}
			saveFailure(t, o.Seed, h, v)
		}
	}
	printCounts(t, outcomes, explained)
	t.Logf("%d histories in %v on %d workers: %.1f per second; %d unknown violations",
		len(outcomes), took.Round(time.Second), *workers, float64(len(outcomes))/took.Seconds(), unexplained)
}

// playSeeds is the work of one process.
func playSeeds(t *testing.T) {
	t.Helper()
	for seed := *first; seed < *first+*histories; seed += *stride {
		if !isSelected(seed) {
			continue
		}
		if err := json.NewEncoder(os.Stdout).Encode(outcome{simulate(t, history.Generate(seed), nil, plantNone), seed}); err != nil {
			t.Fatal(err)
		}
	}
}

func isSelected(seed uint64) bool { return strings.Contains(history.Generate(seed).String(), *having) }

// causeOf returns the index of the known failure that explains a violation, or -1.
func causeOf(v Violation, known []Known) int {
	return slices.IndexFunc(known, func(k Known) bool { return k.Explains(v) })
}

// runWorkers runs the seeds in processes with one processor each, and returns their outcomes in order.
func runWorkers(t *testing.T, known []Known) []outcome {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	parts := make([][]outcome, min(uint64(*workers), *histories))
	var all sync.WaitGroup
	for i := range parts {
		all.Go(func() {
			runWorker(ctx, t, uint64(i), func(o outcome) {
				parts[i] = append(parts[i], o)
				if *stop && slices.ContainsFunc(o.Violations, func(v Violation) bool { return causeOf(v, known) < 0 }) {
					cancel()
				}
			})
		})
	}
	all.Wait()
	outcomes := slices.SortedFunc(slices.Values(slices.Concat(parts...)), func(a, b outcome) int { return cmp.Compare(a.Seed, b.Seed) })
	if *record != "" {
		var saved bytes.Buffer
		for _, o := range outcomes {
			_ = json.NewEncoder(&saved).Encode(o) // a buffer accepts everything
		}
		if err := os.WriteFile(*record, saved.Bytes(), 0o600); err != nil {
			t.Error(err)
		}
	}

	return outcomes
}

// runWorker runs the process with that number, and passes on each outcome at once.
func runWorker(ctx context.Context, t *testing.T, number uint64, take func(outcome)) {
	t.Helper()
	next, rest := *first+number, ""
	worker := exec.CommandContext(ctx, os.Args[0], "-test.run=^TestRandomHistories$", "-test.timeout=0",
		fmt.Sprint("-first=", next), fmt.Sprint("-histories=", *histories-number), fmt.Sprint("-stride=", *workers), "-having="+*having)
	output, err := worker.StdoutPipe()
	worker.Stderr = worker.Stdout
	if err = cmp.Or(err, worker.Start()); err != nil {
		if ctx.Err() == nil {
			t.Errorf("start a process for the histories: %v", err)
		}

		return
	}
	lines := bufio.NewScanner(output)
	for lines.Buffer(nil, 1<<20); lines.Scan(); {
		if o := (outcome{}); strings.HasPrefix(lines.Text(), "{") && json.Unmarshal(lines.Bytes(), &o) == nil {
			next = o.Seed + uint64(*workers)
			take(o)
		} else {
			rest += lines.Text() + "\n"
		}
	}
	if err := worker.Wait(); err != nil && ctx.Err() == nil {
		for next < *first+*histories && !isSelected(next) {
			next += uint64(*workers)
		}
		t.Errorf("seed %d has ended its process: %v\n%s", next, err, rest)
		saveFailure(t, next, history.Generate(next), Violation{Invariant: InvariantNoCrash, Text: "the process has ended: " + err.Error()})
	}
}

// saveFailure writes a failing history in the format of testdata/known, because a change of the generator gives its seed another meaning.
func saveFailure(t *testing.T, seed uint64, h history.History, v Violation) {
	t.Helper()
	folder := cmp.Or(*failures, filepath.Join(os.TempDir(), fmt.Sprint("cssc-simulation-", os.Getpid())))
	path := filepath.Join(folder, fmt.Sprintf("seed-%d-%s.history", seed, v.Invariant))
	text := FormatKnown(h, v)
	if err := cmp.Or(os.MkdirAll(folder, 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
		t.Errorf("save the failing history: %v", err)
	}
	t.Logf("%s:\n%sto keep it: reduce the line \"when\" to the cause, and move the file to internal/simulation/testdata/known\n%s",
		path, text, replayHint(path))
}

func replayHint(what any) string {
	return fmt.Sprintf("to repeat it: go test ./internal/simulation -run TestReplay -v -replay %v", what)
}

// shrunk returns a short history with a violation of the same invariant and the same known cause, if any, and that violation.
func shrunk(t *testing.T, h history.History, v Violation, known []Known) (history.History, Violation) {
	t.Helper()
	isSame := func(other Violation) bool {
		return other.Invariant == v.Invariant && causeOf(other, known) == causeOf(v, known)
	}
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

	return h, last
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
			t.Log("\n" + FormatKnown(shrunk(t, h, v, known)))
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
