package agreed_test

import (
	"encoding/base64"
	"errors"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// noise returns a text that takes about the given number of bytes after compression.
func noise(seed byte, size int) string {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(data)

	return base64.StdEncoding.EncodeToString(data)
}

func roundTrip(t *testing.T, state agreed.State) agreed.State {
	t.Helper()
	data, err := state.Encode()
	if err != nil || len(data) > election.MaxValue {
		t.Fatalf("got %d bytes, %v", len(data), err)
	}
	decoded, err := agreed.Decode(after(election.Value{}, data))
	if err != nil {
		t.Fatal(err)
	}

	return decoded
}

// Goal: every section survives the encoding, with and without compression.
func TestEncodingKeepsEverySection(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"name = \"ä <b>\"\n", strings.Repeat("# a long file\n", 50_000)} {
		want := agreed.State{
			Version:       1,
			Configuration: agreed.Configuration{Generation: 2, Text: text, By: "root", At: time.Unix(1_800_000_000, 0).UTC()},
			History:       []agreed.Configuration{{Generation: 1, Text: "old"}},
			Removed:       []levels.NodeID{"n4"}, Left: []levels.NodeID{"n3"},
			Locks:     map[levels.NodeID]agreed.Lock{"n2": {IsLocked: true, Version: 1}},
			Operation: agreed.Operation{Kind: levels.OperationDisqualify, Owner: "n2", Version: 1},
			Keys:      agreed.Keys{Active: "b", Accepted: []string{"a", "b"}},
			Writes:    []string{"w"},
		}
		got := roundTrip(t, want)
		for field, value := range reflect.ValueOf(want).Fields() {
			if field.IsExported() && !reflect.DeepEqual(reflect.ValueOf(got).FieldByIndex(field.Index).Interface(), value.Interface()) {
				t.Errorf("with a text of %d bytes, %s has changed", len(text), field.Name)
			}
		}
	}
}

// Goal: a state past the limit loses its oldest history, and is refused if that is not enough.
func TestEncodingKeepsTheLimit(t *testing.T) {
	t.Parallel()
	const part = election.MaxValue * 3 / 10
	state := agreed.State{Configuration: agreed.Configuration{Generation: 5, Text: noise(5, part)}}
	for generation := byte(4); generation > 0; generation-- {
		state.History = append(state.History, agreed.Configuration{Generation: uint64(generation), Text: noise(generation, part)})
	}
	if got := roundTrip(t, state).History; len(got) != 2 || got[0].Generation != 4 || got[1].Generation != 3 {
		t.Errorf("got %d entries of the history, want generations 4 and 3", len(got))
	}
	for name, text := range map[string]string{"random": noise(0, election.MaxValue+1), "repetitive": strings.Repeat("x", 8<<20)} {
		state := agreed.State{Configuration: agreed.Configuration{Text: text}}
		if data, err := state.Encode(); data != "" || !errors.Is(err, agreed.ErrTooLarge) {
			t.Errorf("%s text: got %d bytes, %v, want ErrTooLarge", name, len(data), err)
		}
	}
}

// Goal: a write keeps the sections of a later release, and can still empty a section that it knows.
func TestWriteKeepsUnknownSections(t *testing.T) {
	t.Parallel()
	w := &agreed.Write{ID: "w", Edit: func(s *agreed.State) error {
		s.Left = nil

		return nil
	}}
	got := propose(t, w, after(election.Value{}, `{"left":["n2"],"later":{"until":18446744073709551615}}`)).Data
	if want := `{"later":{"until":18446744073709551615},"writes":["w"]}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// Goal: nodes of 0.7 find their agreement on the compat files unchanged after a write.
func TestWriteKeepsTheSectionCompat(t *testing.T) {
	t.Parallel()
	const section = `"compat":{"id":"0.7-X","files":{"compat.toml":"# a \u003c b\n[compat]\n"}}`
	w := &agreed.Write{ID: "w", Edit: func(*agreed.State) error { return nil }}
	if got, want := propose(t, w, after(election.Value{}, "{"+section+"}")).Data, "{"+section+`,"writes":["w"]}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
