package units

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// holderTimeout is how long the holder of the addresses may take to come back.
	holderTimeout      = 5 * time.Second
	holderPollInterval = 100 * time.Millisecond
)

// lostAddresses returns the active units whose address nothing holds. They have no process, so systemd cannot notice that.
func (d *Driver) lostAddresses(ctx context.Context, s *session, units []string) ([]levels.Member, error) {
	units = lists.Filter(units, addressunit.Is)
	if len(units) == 0 {
		return nil, nil
	}
	isHolding := true
	if slices.ContainsFunc(units, hasRequest) {
		var err error
		if isHolding, err = d.awaitHolder(ctx, s); err != nil {
			return nil, err
		}
	}
	if isHolding {
		units = slices.DeleteFunc(units, hasRequest)
	}
	states, err := s.readSummaries(ctx, units)
	var lost []levels.Member
	for _, unit := range sortedUnits(states) {
		member := levels.Member{Unit: unit, Outcome: levels.OutcomeFailed}
		switch st := states[unit]; {
		case st.subState != "exited" || st.job != 0: // it starts or stops, or has a process of its own
			continue
		case !isHolding:
			member.Reason = addressunit.Holder + " is not running, so the address has expired; see: systemctl status " + addressunit.Holder
		case hasRequest(unit): // it has restarted meanwhile
			continue
		default:
			member.Reason = "its request was removed from " + addressunit.RunDir + ", so the address is gone; run: systemctl restart " +
				shell.Quote(unit)
		}
		lost = append(lost, member)
	}

	return lost, err
}

func hasRequest(unit string) bool {
	_, err := os.Stat(addressunit.RequestPath(addressunit.RunDir, addressunit.Instance(unit)))

	return !errors.Is(err, fs.ErrNotExist)
}

// hasOwnProcess reports whether the unit of an address is active, as its RuntimeDirectory= shows, and needs no holder.
func hasOwnProcess(unit string) bool {
	return exists(filepath.Join(addressunit.RunDir, addressunit.Instance(unit))) && !hasRequest(unit)
}

// awaitHolder reports whether the holder runs. If it ran at the last reading, it gets holderTimeout for a restart.
func (d *Driver) awaitHolder(ctx context.Context, s *session) (bool, error) {
	var firstPing monotonic
	for waited := time.Duration(0); ; waited += holderPollInterval {
		holder, err := s.unitProperties(ctx, addressunit.Holder, "Unit.ActiveState", "Unit.FreezerState", "Service.WatchdogTimestampMonotonic")
		if err != nil {
			return false, fmt.Errorf("read unit %s: %w", addressunit.Holder, err)
		}
		ping := stamp(holder, "WatchdogTimestampMonotonic")
		if waited == 0 {
			firstPing = ping
		}
		// systemd 252 still shows a unit as frozen after its watchdog has replaced the process.
		runs := value[string](holder, "ActiveState") == "active" && (value[string](holder, "FreezerState") == "running" || ping != firstPing)
		if runs || waited >= holderTimeout || d.isHolderOverdue.Load() {
			d.isHolderOverdue.Store(!runs)

			return runs, nil
		}
		if !async.Sleep(ctx, holderPollInterval) {
			return false, fmt.Errorf("wait for %s: %w", addressunit.Holder, ctx.Err())
		}
	}
}
