package sim

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
)

// Batch runs the plans of consecutive seeds.
type Batch struct {
	// First is the first seed, Count the number of seeds.
	First, Count uint64
	// Workers is the number of parallel runs.
	Workers int
	// MaxFailures ends the batch after this number of failures; 0 means no limit.
	MaxFailures int
	// Known are failures that are not fixed yet. Each excuses one invariant in one seed.
	Known []Failure
}

// Failure is a seed whose history violated an invariant.
type Failure struct {
	Seed      uint64
	Violation *ViolationError
}

// Report is the result of a batch.
type Report struct {
	// Histories counts the executed plans, Steps and Masters the steps and masterships of all of them.
	Histories, Steps, Masters uint64
	Rare                      Tally
	// Failures are sorted by seed. So are Known, the ones that Batch.Known excuses.
	Failures, Known []Failure
}

// Run executes the batch.
func (b Batch) Run() Report {
	var (
		report Report
		lock   sync.Mutex
		wait   sync.WaitGroup
		next   atomic.Uint64
		broken atomic.Int64
	)
	for range max(1, b.Workers) {
		wait.Go(func() {
			var r Runner
			var own Report
			for b.MaxFailures == 0 || broken.Load() < int64(b.MaxFailures) {
				i := next.Add(1) - 1
				if i >= b.Count {
					break
				}
				seed := b.First + i
				if own.add(seed, r.Run(Generate(seed)), b.Known) {
					broken.Add(1)
				}
			}
			own.Rare = r.Rare
			lock.Lock()
			defer lock.Unlock()
			report.merge(&own)
		})
	}
	wait.Wait()
	bySeed := func(a, b Failure) int { return cmp.Compare(a.Seed, b.Seed) }
	slices.SortFunc(report.Failures, bySeed)
	slices.SortFunc(report.Known, bySeed)

	return report
}

// add counts an outcome and reports whether it was a new failure.
func (r *Report) add(seed uint64, outcome Outcome, known []Failure) bool {
	r.Histories++
	r.Steps += uint64(outcome.Steps)
	r.Masters += uint64(outcome.Masters)
	switch failure := (Failure{seed, outcome.Violation}); {
	case failure.Violation == nil:
	case slices.ContainsFunc(known, failure.isSame):
		r.Known = append(r.Known, failure)
	default:
		r.Failures = append(r.Failures, failure)

		return true
	}

	return false
}

func (r *Report) merge(other *Report) {
	r.Histories += other.Histories
	r.Steps += other.Steps
	r.Masters += other.Masters
	r.Rare.Add(&other.Rare)
	r.Failures = append(r.Failures, other.Failures...)
	r.Known = append(r.Known, other.Known...)
}
