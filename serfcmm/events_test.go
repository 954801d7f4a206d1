package serfcmm

import (
	"testing"

	"github.com/hashicorp/serf/serf"
)

func TestAMemberEventWakesTheJoinAndTheReaders(t *testing.T) {
	t.Parallel()
	for _, kind := range []serf.EventType{serf.EventMemberJoin, serf.EventMemberLeave, serf.EventMemberFailed, serf.EventMemberReap} {
		n := &Node{options: Options{Self: "n1"}, changed: make(chan struct{}, 1)}
		s := &session{membersChanged: make(chan struct{}, 1)}
		n.handleEvent(s, serf.MemberEvent{Type: kind})
		if len(s.membersChanged) != 1 || len(n.changed) != 1 {
			t.Errorf("%v: the join has %d signals and the readers have %d, want one each", kind, len(s.membersChanged), len(n.changed))
		}
	}
}
