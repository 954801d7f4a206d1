package peer

import (
	"errors"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

// TestErrorsCrossTheNetwork checks that each error keeps its meaning in a response.
func TestErrorsCrossTheNetwork(t *testing.T) {
	t.Parallel()
	for _, row := range errorKinds() {
		_, err := DecodeResponse[struct{}]("n2", EncodeResponse(nil, row.sentinel))
		meant := row.sentinel
		if row.kind == "try-again" {
			meant = levels.ErrTryAgain
		}
		if !errors.Is(err, meant) || !strings.HasPrefix(err.Error(), "n2: ") {
			t.Errorf("%v arrives as %v", row.sentinel, err)
		}
	}
	_, err := DecodeResponse[struct{}]("n2", EncodeResponse(nil, errors.New("the disk is full")))
	if err == nil || err.Error() != "n2: the disk is full" || errors.Unwrap(err) != nil {
		t.Errorf("an error without a meaning arrives as %v", err)
	}
	if _, err := DecodeResponse[struct{}]("n2", EncodeResponse(strings.Repeat("x", ResponseLimit), nil)); !errors.Is(err, levels.ErrRefused) {
		t.Errorf("an answer that is too long arrives as %v", err)
	}
}
