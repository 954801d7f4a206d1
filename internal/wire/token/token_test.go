package token_test

import (
	"bytes"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/wire/token"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

func example() token.Token {
	return token.Token{Keys: keyring.Ring{[]byte("0123456789abcdef0123456789abcdef")}, Port: 7946}
}

// TestFormatIsStable compares with a text that Python's base64 and zlib have computed from the documented layout.
func TestFormatIsStable(t *testing.T) {
	t.Parallel()
	const want = "cssc1_aaur6cragaytemzugu3doobzmfrggzdfmyydcmrtgq2tmnzyhfqwey3emvto5v44za"
	if got := example().Text(); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestEveryKeyringSurvives(t *testing.T) {
	t.Parallel()
	for _, size := range []int{16, 24, 32} {
		want := token.Token{Port: 65535}
		for i := range keyring.MaxKeys {
			want.Keys = append(want.Keys, bytes.Repeat([]byte{byte(i)}, size))
			if got, err := token.Parse(want.Text()); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%d keys of %d bytes: got %v, %v; want %v", i+1, size, got, err, want)
			}
		}
	}
}

func TestPastedTokensAreFound(t *testing.T) {
	t.Parallel()
	text := example().Text()
	for _, pasted := range []string{
		"  " + text + " \r\n", "'" + text + "'", strings.ToUpper(text), text[:9] + "\n" + text[9:40] + " \\\r\n  " + text[40:],
		"n2# cssc join 192.0.2.1 --token " + text + " --yes\n", `{"token": "` + text + "\",\n\"changed\": true}",
	} {
		if got, err := token.Parse(pasted); err != nil || !reflect.DeepEqual(got, example()) || !token.IsIn(text) {
			t.Errorf("%q: got %v, %v", pasted, got, err)
		}
	}
}

// TestDamageIsNamed cuts the token at every place, and replaces every character by every other one.
func TestDamageIsNamed(t *testing.T) {
	t.Parallel()
	text := example().Text()
	for end := len("cssc1_"); end < len(text); end++ {
		if _, err := token.Parse(text[:end]); !errors.Is(err, token.ErrIncomplete) {
			t.Errorf("cut after %d characters: got %v", end, err)
		}
		for _, other := range strings.ReplaceAll("abcdefghijklmnopqrstuvwxyz0123456789-", text[end:end+1], "") {
			_, err := token.Parse(text[:end] + string(other) + text[end+1:])
			isInSize := end < len("cssc1_")+4
			if !errors.Is(err, token.ErrMistyped) && (!isInSize || !errors.Is(err, token.ErrIncomplete)) {
				t.Errorf("%c at %d: got %v", other, end, err)
			}
		}
	}
	for given, want := range map[string]error{
		"": token.ErrMissing, text[3:]: token.ErrMissing, example().Keys.Text(): token.ErrMissing,
		"cssc2" + text[5:]: token.ErrVersion, text + "a": token.ErrMistyped,
	} {
		if _, err := token.Parse(given); !errors.Is(err, want) {
			t.Errorf("%q: got %v, want %v", given, err, want)
		}
	}
}
