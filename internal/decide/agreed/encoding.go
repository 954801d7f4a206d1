package agreed

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"strings"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// The encoding is one JSON object, compressed by gzip if it is long.
const (
	// compressAbove spares the usual states the megabyte of memory that a compressor takes.
	compressAbove = 64 << 10
	maxDecoded    = 8 << 20
	gzipMagic     = "\x1f\x8b"
)

// ErrTooLarge means that a state does not fit the register, even without its history.
var ErrTooLarge = errors.New("the cluster state is too large")

// Decode returns the state of a value of the register.
func Decode(value election.Value) (State, error) {
	state := State{Version: value.Serial}
	if value.Serial == 0 {
		return state, nil
	}
	text, err := decompress(value.Data)
	if err == nil {
		err = errors.Join(json.Unmarshal(text, &state), json.Unmarshal(text, &state.unknown))
	}
	if err != nil {
		return State{}, fmt.Errorf("read version %d of the cluster state: %w", value.Serial, err)
	}
	for field := range reflect.TypeFor[State]().Fields() {
		section, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		delete(state.unknown, section)
	}

	return state, nil
}

func decompress(data string) ([]byte, error) {
	if !strings.HasPrefix(data, gzipMagic) {
		return []byte(data), nil
	}
	reader, err := gzip.NewReader(strings.NewReader(data))
	if err != nil {
		return nil, err
	}

	return io.ReadAll(io.LimitReader(reader, maxDecoded))
}

// Encode returns the data for the register. It drops the oldest entries of the history if they do not fit.
func (s *State) Encode() (string, error) {
	for {
		text, err := s.marshal()
		if err != nil {
			return "", fmt.Errorf("encode the cluster state: %w", err)
		}
		data := compress(text)
		switch {
		case len(data) <= election.MaxValue && len(text) <= maxDecoded:
			return string(data), nil
		case len(s.History) == 0:
			return "", fmt.Errorf("%w: %d bytes after compression, limit %d", ErrTooLarge, len(data), election.MaxValue)
		}
		s.History = s.History[:len(s.History)-1]
	}
}

func (s *State) marshal() ([]byte, error) {
	text, err := json.Marshal(s)
	if err != nil || len(s.unknown) == 0 {
		return text, err
	}
	sections := maps.Clone(s.unknown)
	if err := json.Unmarshal(text, &sections); err != nil {
		return nil, err
	}

	return json.Marshal(sections)
}

func compress(text []byte) []byte {
	if len(text) <= compressAbove {
		return text
	}
	var data bytes.Buffer
	writer, _ := gzip.NewWriterLevel(&data, gzip.BestCompression) // the default level does not shrink base64, which checkpoints are in
	_, _ = writer.Write(text)                                     // a buffer does not fail
	_ = writer.Close()

	return data.Bytes()
}
