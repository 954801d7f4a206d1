package migrating

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/internal/decide/vacancy"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// connectTimeout allows one repeated SYN, and is shorter than peekTimeout.
	connectTimeout = 1500 * time.Millisecond
	// maxProbeTries exceeds the failures after which vacancy.Test has a verdict. The first try may have to start cssc-address.
	maxProbeTries   = 8
	probeRetryDelay = 500 * time.Millisecond
)

// assistProof answers the requests with which a command tests the cluster.
func (f *Feature) assistProof(ctx context.Context, request migration.Request, report *migration.Report) error {
	switch action := request.Action; {
	case action == migration.Connect && f.ports.Connect != nil && len(request.Targets) <= migration.MaxTargets:
		report.Reached = f.connect(ctx, request.Targets)
	case action == migration.TestProbe && f.ports.Prober != nil && request.Plan != nil:
		report.ProbeFlaw = f.testProbe(ctx, request.Plan.Addresses)
	case action == migration.Connect, action == migration.TestProbe:
		return fmt.Errorf("%w: %s cannot perform this step %s", levels.ErrRefused, f.Self(), action)
	}

	return nil
}

func (f *Feature) connect(ctx context.Context, targets []netip.AddrPort) []netip.AddrPort {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()

	return slices.Concat(async.MapParallel(targets, migration.MaxTargets, func(target netip.AddrPort) []netip.AddrPort {
		if f.ports.Connect(ctx, target) != nil {
			return nil
		}

		return []netip.AddrPort{target}
	})...)
}

// testProbe runs the test that a vice runs on its master, and returns why it has failed, or "".
func (f *Feature) testProbe(ctx context.Context, addresses []migration.Address) string {
	request := addressunit.ProbeRequest{Rate: f.Config().ARPRate()}
	request.Addresses = lists.Map(addresses, func(a migration.Address) addressunit.ProbedAddress {
		return addressunit.ProbedAddress{IP: a.IP, Interface: a.Interface}
	})
	var test vacancy.Test
	for range maxProbeTries {
		if state, _ := test.Note(agreed.Probe{}, false, f.ports.Prober.Probe(ctx, request)); state.IsProven {
			return ""
		}
		if test.Explain(agreed.Probe{}) != "" || !async.Sleep(ctx, probeRetryDelay) {
			break
		}
	}

	return cmp.Or(test.Explain(agreed.Probe{}), "the interface of the address has no carrier")
}

// noteProbeWorks lets the apply of an open move record the test. Any change of the record ends that.
// No apply writes the state of a named group, so that gets it now.
func (f *Feature) noteProbeWorks(ctx context.Context, tested *migration.Plan) {
	if len(tested.Addresses) == 0 || tested.Addresses[0].Group == "" {
		f.Facts.HasProbeWorked.Store(f.Facts.IsMoving.Load())
	} else if m, _ := f.Family.Find(tested.Addresses[0].Group); m.Status() != nil && f.Facts.IsMoving.Load() {
		_, _ = m.Host.Register.Update(ctx, func(state *agreed.State) error { // the group tests the probe again when it serves
			state.Probe.IsProven = true

			return nil
		})
	}
}
