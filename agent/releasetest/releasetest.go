// Package releasetest compares JSON forms with those that a release has written. Other versions read them in
// state files and in messages between nodes.
package releasetest

import (
	"bytes"
	"encoding/json"
	"os"
	"reflect"
	"regexp"
	"testing"
)

// Compare reads each value of a file of the release into the type of the same name, and writes it again. The values have
// all fields set, so that a renamed field is found. A field that is newer than the release must be omitted if it is zero.
func Compare(t *testing.T, file string, types map[string]any) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	// No rule reads these timers and hints of a snapshot any more, so they are dropped.
	unread := regexp.MustCompile(`"FallLag":\d+,|,"(able_since|claim_since)":\d+|,"Followed":\["text"\]`)
	for line := range bytes.Lines(text) {
		var stored struct {
			Name  string          `json:"name"`
			Value json.RawMessage `json:"value"`
		}
		if err := json.Unmarshal(unread.ReplaceAll(line, nil), &stored); err != nil {
			t.Fatal(err)
		}
		if types[stored.Name] == nil {
			t.Errorf("%s: no type has this name", stored.Name)

			continue
		}
		value := reflect.New(reflect.TypeOf(types[stored.Name]))
		decoder := json.NewDecoder(bytes.NewReader(stored.Value))
		decoder.DisallowUnknownFields()
		if err := decoder.Decode(value.Interface()); err != nil {
			t.Errorf("%s: %v", stored.Name, err)

			continue
		}
		if written, err := json.Marshal(value.Interface()); err != nil || !reflect.DeepEqual(parse(written), parse(stored.Value)) {
			t.Errorf("%s: got\n%s, %v\nwant\n%s", stored.Name, written, err, stored.Value)
		}
	}
}

// parse drops only the order of the keys, which no reader sees. It returns nil for a text that is no JSON.
func parse(text []byte) (value any) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	_ = decoder.Decode(&value)

	return value
}
