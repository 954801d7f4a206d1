package agreed

import "github.com/cssc-ha/cssc/serfcmm/election"

// DecodeClauses is election.Options.Decode for an encoded state. A damaged state has no clauses.
func DecodeClauses(data string) election.Clauses {
	state, err := Decode(election.Value{Serial: 1, Data: data})
	if err != nil {
		return election.Clauses{}
	}

	return state.Clauses()
}

// Clauses returns what the election must honor of the state.
func (s *State) Clauses() election.Clauses {
	return election.Clauses{
		Pause:     s.Pause.clause(),
		InSync:    s.InSync.clause(),
		Successor: s.Successor.clause(),
		Probe:     s.Probe.clause(),
	}
}
