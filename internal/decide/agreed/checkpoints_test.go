package agreed_test

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
)

func randomBytes(random *rand.ChaCha8, size int) []byte {
	data := make([]byte, size)
	_, _ = random.Read(data)

	return data
}

// TestCheckpointsLeaveRoomForTheConfiguration fills them with data that do not compress. An apply takes 15 KiB after compression.
func TestCheckpointsLeaveRoomForTheConfiguration(t *testing.T) {
	t.Parallel()
	random := rand.NewChaCha8([32]byte{})
	for _, size := range []int{1, 1 << 10, levels.MaxCheckpoint} {
		var state agreed.State
		var err error
		for i := 0; err == nil; i++ {
			err = state.SetCheckpoint(fmt.Sprint(strings.Repeat("c", levels.MaxComponentName-2), i), 1, randomBytes(random, size))
		}
		if want := min(32, 32<<10/size); !errors.Is(err, levels.ErrInvalid) || len(state.Checkpoints) != want {
			t.Errorf("size %d: got %d checkpoints and %v, want %d and a refusal", size, len(state.Checkpoints), err, want)
		}
		largest := func() agreed.Configuration {
			return agreed.Configuration{Text: base64.StdEncoding.EncodeToString(randomBytes(random, 15<<10))}
		}
		state.Configuration, state.History = largest(), []agreed.Configuration{largest(), largest(), largest(), largest(), largest()}
		if _, err := state.Encode(); err != nil || len(state.History) != 5 {
			t.Errorf("size %d: got %v and %d earlier configurations, want 5", size, err, len(state.History))
		}
	}
}

func TestFullCheckpointsCanBeReplacedAndDeleted(t *testing.T) {
	t.Parallel()
	random := rand.NewChaCha8([32]byte{})
	var state agreed.State
	for _, component := range []string{"a", "b", "c", "d", "a"} {
		if err := state.SetCheckpoint(component, 1, randomBytes(random, levels.MaxCheckpoint)); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(state.SetCheckpoint("b", 1, nil), state.SetCheckpoint("e", 1, []byte("x"))); err != nil || len(state.Checkpoints) != 4 {
		t.Errorf("got %v and %d checkpoints, want 4", err, len(state.Checkpoints))
	}
}

func TestCheckpointsRefuseTwoNodeAvailable(t *testing.T) {
	t.Parallel()
	var state agreed.State
	if err := errors.Join(state.SetCheckpoint("a", 1, []byte("x")), state.SetAvailable(false)); err != nil {
		t.Fatal(err)
	}
	if err := state.SetAvailable(true); !errors.Is(err, levels.ErrRefused) {
		t.Errorf("with a checkpoint: got %v, want a refusal", err)
	}
	if err := errors.Join(state.SetCheckpoint("a", 1, nil), state.SetAvailable(true)); err != nil {
		t.Errorf("after its deletion: %v", err)
	}
}
