package agreed_test

import (
	"errors"
	"strconv"
	"testing"

	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// after returns the value that replaces base.
func after(base election.Value, data string) election.Value {
	return election.Value{Serial: base.Serial + 1, Digest: election.DigestOf(data), Data: data}
}

// counting returns a write that raises the generation.
func counting(id string) *agreed.Write {
	return &agreed.Write{ID: id, Edit: func(s *agreed.State) error {
		s.Configuration.Generation++

		return nil
	}}
}

// propose returns the value that the write proposes for current.
func propose(t *testing.T, w *agreed.Write, current election.Value) election.Value {
	t.Helper()
	data, _, err := w.Next(current)
	if err != nil || data == "" {
		t.Fatalf("%s at version %d: got %q, %v, want a proposal", w.ID, current.Serial, data, err)
	}

	return after(current, data)
}

// overwrite returns the value after other writes.
func overwrite(t *testing.T, value election.Value, writes int) election.Value {
	t.Helper()
	for i := range writes {
		value = propose(t, counting("other"+strconv.Itoa(i)), value)
	}

	return value
}

// Goal: a write whose answer was lost finds itself among the last 32, and is never repeated after more.
func TestWriteTakesEffectOnce(t *testing.T) {
	t.Parallel()
	for others, wantErr := range map[int]error{0: nil, 31: nil, 32: agreed.ErrUnknownOutcome} {
		w := counting("mine")
		data, final, err := w.Next(overwrite(t, propose(t, w, election.Value{}), others))
		if data != "" || !errors.Is(err, wantErr) || err == nil && final.Configuration.Generation != uint64(others+1) {
			t.Errorf("after %d other writes: got %q, generation %d, %v, want no proposal and %v", others, data, final.Configuration.Generation, err, wantErr)
		}
	}
}

// Goal: a proposal is in doubt until another write has taken its version. The edit then runs on the new state.
func TestWriteStartsAgainAfterConflict(t *testing.T) {
	t.Parallel()
	errRefused := errors.New("refused")
	w := &agreed.Write{ID: "mine", Edit: func(s *agreed.State) error {
		if s.Configuration.Generation > 0 {
			return errRefused
		}

		return nil
	}}
	if w.IsInDoubt() {
		t.Error("in doubt before the first proposal")
	}
	if first, again := propose(t, w, election.Value{}), propose(t, w, election.Value{}); first != again || !w.IsInDoubt() {
		t.Errorf("got %v and then %v, in doubt %v, want the same proposal and doubt", first, again, w.IsInDoubt())
	}
	if _, _, err := w.Next(overwrite(t, election.Value{}, 1)); !errors.Is(err, errRefused) || w.IsInDoubt() {
		t.Errorf("after another write: got %v, in doubt %v, want the refusal and no doubt", err, w.IsInDoubt())
	}
}

// Goal: an edit that changes nothing returns the current state, even if it has touched its argument.
func TestUnchangedWriteProposesNothing(t *testing.T) {
	t.Parallel()
	w := agreed.Write{ID: "read", Edit: func(s *agreed.State) error {
		s.Writes[0], s.Configuration.Generation = "spoiled", 9

		return agreed.ErrUnchanged
	}}
	data, final, err := w.Next(overwrite(t, election.Value{}, 1))
	if data != "" || err != nil || final.Version != 1 || final.Configuration.Generation != 1 || final.Writes[0] != "other0" {
		t.Errorf("got %q, %+v, %v, want the state of version 1", data, final, err)
	}
}

// Goal: a value that cannot be decoded is never replaced.
func TestWriteRefusesDamagedState(t *testing.T) {
	t.Parallel()
	for _, data := range []string{"", "{", "[]", `{"locks": 7}`, "\x1f\x8bno gzip"} {
		if proposal, _, err := counting("mine").Next(after(election.Value{}, data)); proposal != "" || err == nil {
			t.Errorf("%q: got %q, %v, want an error", data, proposal, err)
		}
	}
}
