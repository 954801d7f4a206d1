package clientnet

import (
	"reflect"
	"testing"
)

func TestRead(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		check Check
		want  Reading
	}{
		"other kind":    {Check{Kind: "http", State: "failing"}, Reading{}},
		"minor":         {Check{Kind: "link", State: "failing", Weight: "minor"}, Reading{}},
		"of a unit":     {Check{Kind: "ping", State: "failing", Unit: "vpn.service"}, Reading{}},
		"no carrier":    {Check{Kind: "link", State: "failing"}, Reading{Sensor: Carrier, Answer: No, HasMissedReply: true}},
		"answered":      {Check{Kind: "port", State: "passing"}, Reading{Sensor: Neighbors, Answer: Yes}},
		"empty network": {Check{Kind: "port", State: "passing", Untested: true}, Reading{Sensor: Neighbors, HasNobodyToAsk: true}},
		"after a boot":  {Check{Kind: "port", State: "unknown"}, Reading{Sensor: Neighbors, IsPending: true, MayLosePackets: true}},
		"idle":          {Check{Kind: "ping", State: "idle"}, Reading{Sensor: Ping, IsPending: true}},
		"wrong target":  {Check{Kind: "ping", State: "failing", NeverPassed: true}, Reading{Sensor: Ping, Answer: No, HasMissedReply: true}},
		"dead port": {
			Check{Kind: "port", State: "failing"}, Reading{Sensor: Neighbors, Answer: No, HasMissedReply: true, MayLosePackets: true},
		},
		"one lost packet": {
			Check{Kind: "ping", State: "passing", Failures: 1}, Reading{Sensor: Ping, Answer: Yes, HasMissedReply: true, MayLosePackets: true},
		},
	} {
		if got := Read(c.check); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
