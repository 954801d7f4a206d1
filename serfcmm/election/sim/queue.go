package sim

// timedEvent is an event at a true time.
type timedEvent struct {
	at   int64
	seq  uint64 // order of events at the same time
	what eventKind
	node int8
	arg  int32  // index of a fault or message
	gen  uint32 // generation of the timer; older ones are ignored
}

// eventKind is the kind of a timed event.
type eventKind uint8

const (
	eventDeliver     eventKind = iota // a message arrives
	eventTick                         // Result.Wake of a node
	eventBegin                        // a fault begins
	eventEnd                          // a fault ends
	eventDemote                       // the demote of a lost lease begins
	eventRested                       // all members of the mastership have stopped
	eventRelease                      // the role is released
	eventStart                        // a process starts
	eventResume                       // a paused process continues
	eventHeal                         // all faults end
	eventProbe                        // check whether all nodes agree
	eventTiming                       // a node loads other timing settings
	eventTable                        // a node receives another node table
	eventLeave                        // a leaving node checks whether it may leave
	eventGossip                       // a node learns which others have left
	eventViceStopped                  // the services of a former vice have stopped
	eventSaved                        // a save in the background ends
	eventFetch                        // a node is asked for its value
	eventFetched                      // that value arrives
	eventClient                       // a client begins its next exchange
	eventExchange                     // its request arrives
	eventAnswer                       // the answer arrives
	eventCalm                         // check whether the majority works without the minority
	eventPower                        // a step of a fence agent
	eventInquire                      // a node asks those that do not hear it
	eventFinale                       // check what follows from the last fault
)

func (a *timedEvent) before(b *timedEvent) bool { return a.at < b.at || a.at == b.at && a.seq < b.seq }

// queue is a heap of events, the earliest first.
type queue struct {
	heap []timedEvent
	seq  uint64
}

func (q *queue) reset() {
	q.heap = q.heap[:0]
	q.seq = 0
}

func (q *queue) push(m timedEvent) {
	q.seq++
	m.seq = q.seq
	q.heap = append(q.heap, m)
	i := len(q.heap) - 1
	for i > 0 {
		parent := (i - 1) / 4
		if !m.before(&q.heap[parent]) {
			break
		}
		q.heap[i] = q.heap[parent]
		i = parent
	}
	q.heap[i] = m
}

func (q *queue) pop() (timedEvent, bool) {
	if len(q.heap) == 0 {
		return timedEvent{}, false
	}
	top := q.heap[0]
	last := q.heap[len(q.heap)-1]
	q.heap = q.heap[:len(q.heap)-1]
	if len(q.heap) > 0 {
		q.sink(last)
	}

	return top, true
}

// sink replaces the first event by m.
func (q *queue) sink(m timedEvent) {
	i := 0
	for {
		first := 4*i + 1
		if first >= len(q.heap) {
			break
		}
		least := first
		for child := first + 1; child < min(first+4, len(q.heap)); child++ {
			if q.heap[child].before(&q.heap[least]) {
				least = child
			}
		}
		if !q.heap[least].before(&m) {
			break
		}
		q.heap[i] = q.heap[least]
		i = least
	}
	q.heap[i] = m
}
