package units

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
)

// sliceFillTimeout is how long an active service may leave its slice empty. Compose is active before it has created its containers.
const sliceFillTimeout = 15 * time.Second

// sliceWatch follows the slices of the last call of SliceUses. It is safe for concurrent use.
type sliceWatch struct {
	mu sync.Mutex
	// emptySince has 0 for a slice with a process.
	emptySince map[string]monotonic
	// isWaiting means that an active service has an empty slice, and is not overdue yet.
	isWaiting bool
}

// sliceFolder returns the control group of a slice. Each dash in its name nests it in another one.
func sliceFolder(slice string) string {
	parts := []string{"/sys/fs/cgroup"}
	for i, letter := range slice {
		if letter == '-' {
			parts = append(parts, slice[:i]+".slice")
		}
	}

	return strings.Join(append(parts, slice), "/")
}

func isSliceEmpty(slice string) bool {
	events, _ := os.ReadFile(sliceFolder(slice) + "/cgroup.events") // an inactive slice has no folder

	return !strings.Contains(string(events), "populated 1")
}

// look reports whether SliceUses may have another result.
func (w *sliceWatch) look() (hasChanged bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for slice, since := range w.emptySince {
		hasChanged = hasChanged || isSliceEmpty(slice) != (since != 0)
	}

	return hasChanged || w.isWaiting
}

// sliceUses pairs the services among the members with the slices among them.
func (t *tree) sliceUses(members []string) (uses []serviceunit.SliceUse) {
	for _, slice := range lists.Filter(members, isSlice) {
		for _, service := range members {
			if isService(service) && t.usesSlice(service, slice) {
				uses = append(uses, serviceunit.SliceUse{Unit: service, Slice: slice})
			}
		}
	}

	return uses
}

func isSlice(unit string) bool { return unitType(unit) == "slice" }

// SliceUses returns the members that have the name of a slice among the members, or name it. From the first call on, Changed also
// receives when such a slice gets its first process or loses its last.
func (d *Driver) SliceUses(ctx context.Context, members []string) (uses []serviceunit.SliceUse, _ error) {
	var states map[string]*state
	if slices.ContainsFunc(members, isSlice) {
		uses = openTree("", loadPath()).sliceUses(members)
		s, err := d.link.session(ctx)
		if err == nil {
			states, err = s.readAll(ctx, lists.Union(lists.Map(uses, func(use serviceunit.SliceUse) string { return use.Unit })))
		}
		if err != nil {
			return nil, fmt.Errorf("read the services of slices: %w", err)
		}
	}
	d.servers.slices.judge(uses, states, monotonicNow(), isSliceEmpty)

	return uses, nil
}

// judge completes the uses.
func (w *sliceWatch) judge(uses []serviceunit.SliceUse, states map[string]*state, now monotonic, isEmpty func(slice string) bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	before := w.emptySince
	w.emptySince = map[string]monotonic{}
	w.isWaiting = false
	for i := range uses {
		use := &uses[i]
		st := states[uses[i].Unit]
		use.IsEmpty = isEmpty(use.Slice)
		switch {
		case !use.IsEmpty:
			w.emptySince[use.Slice] = 0
		case before[use.Slice] == 0:
			w.emptySince[use.Slice] = now
		default:
			w.emptySince[use.Slice] = before[use.Slice]
		}
		if use.IsEmpty && st.activeState == "active" {
			use.IsOverdue = now.since(max(w.emptySince[use.Slice], st.activeEnter)) >= sliceFillTimeout
			w.isWaiting = w.isWaiting || !use.IsOverdue
		}
	}
}
