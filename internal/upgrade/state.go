package upgrade

import (
	"encoding/json"
)

// NodeState returns the JSON of state.json in today's form. 0.7 has saved the plan of a rolling reboot under a key of its own.
func NodeState(stored []byte) ([]byte, error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(stored, &fields); err != nil {
		return nil, err
	}
	if plan, isRolling := fields["rolling_plan"]; isRolling {
		fields["plan"] = plan
	}

	return json.Marshal(fields)
}
