package history

import (
	"slices"
	"time"
)

// mounts checks that two nodes never have the resource's file system at once. No signal ends a mount, so a node that has lost its
// lease while it was unreachable may take StopGrace to unmount it.
func (r *Report) mounts(records []Record, rules Rules) {
	mounted, unreachable, paused := spans(records, Mounted, Unmounted), spans(records, Unreachable, Reachable), pauses(records)
	for _, next := range records {
		if next.Word != Mounted {
			continue
		}
		r.Mounts++
		own, _ := covering(mounted[next.Node], next.At, 0)
		for node, all := range mounted {
			old, overlaps := covering(all, next.At, 0)
			if node == next.Node || !overlaps {
				continue
			}
			both := interval{next.At, min(old.to, own.to, records[len(records)-1].At)}
			took := both.to - both.from
			for _, pause := range intersect([]interval{both}, paused[node]) {
				took -= pause.to - pause.from
			}
			_, wasUnreachable := covering(slices.Concat(unreachable[node], paused[node]), next.At, rules.ReconnectGrace)
			if wasUnreachable && took <= rules.StopGrace {
				r.LateStops++

				continue
			}
			r.violated("%s mounted the resource at %s, and %s (unreachable: %v) still had it for %v",
				next.Node, clock(next.At), node, wasUnreachable, took)
		}
	}
}

// covering returns the interval that contains the time, or has ended at most grace before it.
func covering(all []interval, at, grace time.Duration) (interval, bool) {
	for _, one := range all {
		if one.from <= at && at < one.to+grace {
			return one, true
		}
	}

	return interval{}, false
}
