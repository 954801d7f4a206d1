package units

import (
	"slices"
	"testing"
)

func TestOnlyRootHoldsTheInhibitorOfTheAgent(t *testing.T) {
	t.Parallel()
	const nobody = 65534
	f := newFakeLogin(t)
	f.set(func() {
		f.answer = func(method string, args []any) ([]any, bool, error) {
			if method != "ListInhibitors" {
				return f.login(method, args)
			}

			return []any{[]inhibitor{
				{What: "shutdown", Who: inhibitorOwner, Why: "the agent", Mode: "delay", PID: 1},
				{What: "shutdown", Who: inhibitorOwner, Why: "a user", Mode: "delay", UID: nobody, PID: 2},
				{What: "shutdown", Who: "guests", Why: "root", Mode: "delay", PID: 3},
			}}, true, nil
		}
	})
	got, err := newSystem(t, f).Delayers(limited(t))
	if want := []string{"cssc (process 2): a user", "guests (process 3): root"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}
