package agreed_test

import (
	"errors"
	"math"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/anishathalye/porcupine"

	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/election/sim"
)

// command is what an operator asks for. Its argument is the generation that a plan was made for, a node, or a key.
type command struct {
	kind     commandKind
	argument int
}

type commandKind uint8

const (
	commandRead commandKind = iota
	commandApply
	commandLock
	commandUnlock
	commandRotate
	commandKinds
)

// summary is the sequential model of the cluster state. Rotations counts, so that a repeated one shows.
type summary struct {
	generation, rotations int
	isLocked              [2]bool
	activeKey             string
}

// answer is the outcome of a command.
type answer struct {
	isDone, isRefused bool
	// seen is the state that a read has returned.
	seen summary
}

var errStalePlan = errors.New("the plan is stale")

func nodeName(i int) levels.NodeID { return levels.NodeID("n" + strconv.Itoa(i+1)) }

func summarize(s *agreed.State) summary {
	return summary{
		generation: int(s.Configuration.Generation), rotations: len(s.Keys.Accepted), activeKey: s.Keys.Active,
		isLocked: [2]bool{s.Locks[nodeName(0)].IsLocked, s.Locks[nodeName(1)].IsLocked},
	}
}

func (c command) edit(s *agreed.State) error {
	switch c.kind {
	case commandApply:
		if int(s.Configuration.Generation) != c.argument%2 {
			return errStalePlan
		}
		s.Configuration.Generation++
	case commandLock, commandUnlock:
		if !s.SetLock(nodeName(c.argument%2), c.kind == commandLock) {
			return agreed.ErrUnchanged
		}
	case commandRotate:
		s.Keys.Active = strconv.Itoa(c.argument)
		s.Keys.Accepted = append(s.Keys.Accepted, s.Keys.Active)
	default:
		return agreed.ErrUnchanged
	}

	return nil
}

// step is the sequential specification. A command without an answer may take effect at any time after its start.
func (c command) step(s summary, got answer) (bool, summary) {
	switch c.kind {
	case commandApply:
		if s.generation != c.argument%2 {
			return got.isRefused || !got.isDone, s
		}
		s.generation++
	case commandLock, commandUnlock:
		s.isLocked[c.argument%2] = c.kind == commandLock
	case commandRotate:
		s.rotations, s.activeKey = s.rotations+1, strconv.Itoa(c.argument)
	default:
		return !got.isDone || got.seen == s, s
	}

	return !got.isRefused, s
}

// playHistory runs a simulated history whose clients are commands. It returns nil if a cluster was founded again, which may lose writes.
func playHistory(t *testing.T, seed uint64) []porcupine.Operation {
	t.Helper()
	plan, draw := sim.Generate(seed), rand.New(rand.NewPCG(seed, 0))
	for _, f := range plan.Faults[:min(len(plan.Faults), 4)] {
		plan.Faults = append(plan.Faults, sim.Fault{Kind: sim.KindWrite, At: max(0, f.At-plan.Lease/20), For: 3 * plan.Lease, Node: draw.IntN(plan.Nodes), Count: 3})
	}
	commands, answers := map[int]command{}, map[int]answer{}
	runner := sim.Runner{NewWrite: func(index int) sim.Write {
		commands[index] = command{commandKind(draw.IntN(int(commandKinds))), draw.IntN(1000)}
		write := agreed.Write{ID: strconv.Itoa(index), Edit: commands[index].edit}

		return func(current election.Value) string {
			data, final, err := write.Next(current)
			if err != nil && !errors.Is(err, errStalePlan) {
				t.Errorf("seed %d: client %d: %v", seed, index, err)
			}
			answers[index] = answer{isDone: data == "", isRefused: err != nil, seen: summarize(&final)}

			return data
		}
	}}
	outcome := runner.Run(plan)
	if outcome.Violation != nil {
		t.Fatalf("seed %d: %v\n%s", seed, outcome.Violation, plan.String())
	}
	if outcome.Foundings > 1 || outcome.Foundings == 1 && !plan.Fresh {
		return nil
	}
	var history []porcupine.Operation
	for i, call := range outcome.Calls {
		end := int64(call.End)
		if _, hasRun := answers[i]; !hasRun {
			continue // it has proposed nothing
		} else if end == 0 {
			end = math.MaxInt64
		}
		history = append(history, porcupine.Operation{ClientId: i, Input: commands[i], Call: int64(call.Begin), Output: answers[i], Return: end})
	}

	return history
}

func stateModel() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return summary{} },
		Step: func(state, input, output any) (bool, any) {
			s, _ := state.(summary)
			c, _ := input.(command)
			got, _ := output.(answer)

			return c.step(s, got)
		},
	}
}

// Goal: concurrent applies, locks, rotations and reads are linearizable under all faults of the simulator. Method: its clients run
// Write, and porcupine checks their answers. The same histories with one wrong read must fail.
func TestCommandsAreLinearizable(t *testing.T) {
	t.Parallel()
	done, open, forged := 0, 0, 0
	for seed := range uint64(600) {
		history := playHistory(t, seed)
		if !porcupine.CheckOperations(stateModel(), history) {
			t.Errorf("seed %d is not linearizable: %+v", seed, history)
		}
		for i, operation := range history {
			c, _ := operation.Input.(command)
			got, _ := operation.Output.(answer)
			if !got.isDone {
				open++

				continue
			}
			if done++; c.kind == commandRead && got.seen.rotations > 0 {
				got.seen.rotations = 0
				history[i].Output = got
				if forged++; porcupine.CheckOperations(stateModel(), history) {
					t.Errorf("seed %d: a read with an active key and no rotation counts as linearizable", seed)
				}
			}
		}
	}
	t.Logf("%d commands with an answer, %d without", done, open)
	if done < 2000 || open < 50 || forged < 50 {
		t.Errorf("%d commands with an answer, %d without, %d forged reads: too few to show anything", done, open, forged)
	}
}
