package units

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
)

// systemd forgets a oneshot service that has succeeded, and the caller may restart while it runs. So a transient service, the receipt,
// requires it. The receipt has a job until the service has ended, and stays active only if that has succeeded.

func receiptOf(key string) string {
	return fmt.Sprintf("cssc-run-%08x.service", crc32.ChecksumIEEE([]byte(key)))
}

// OneshotObstacle says why RunOneshot would not run a service to its end, or returns "".
func (s *System) OneshotObstacle(ctx context.Context, service string) (string, error) {
	found, err := s.UnitProperties(ctx, service)
	refuses, _ := found["RefuseManualStart"].(bool)
	switch state := found.Text("LoadState"); {
	case err != nil:
		return "", err
	case state == "not-found":
		return "is not installed", nil
	case state != "loaded":
		return "has the load state " + state, nil
	case found.Text("Type") != "oneshot":
		return "is no service with Type=oneshot, so its end would not be known", nil
	case cmp.Or(found.Text("Restart"), "no") != "no": // the receipt ends with the first attempt, and systemd forgets a later success
		return "has Restart=" + found.Text("Restart") + ", so its result would not be known; repeat the command in ExecStart= instead", nil
	case refuses:
		return "has RefuseManualStart=yes", nil
	case found.Text("ActiveState") == "activating":
		return "is running", nil
	case found.Text("ActiveState") == "active":
		return "is still active through RemainAfterExit=, so it would not run again", nil
	default:
		return "", nil
	}
}

// RunOneshot starts a service, and does not wait for it. A repetition with the same key starts nothing, unless that run has failed.
func (s *System) RunOneshot(ctx context.Context, service, key string) error {
	session, err := s.link.session(ctx)
	if err != nil {
		return err
	}
	err = session.startTransientUnit(ctx, receiptOf(key), []unitProperty{
		{"Description", "Result of " + service + " for a rolling reboot"},
		{"Type", "oneshot"},
		{"RemainAfterExit", true},
		{"ExecStart", []execCommand{{Path: "/bin/true", Arguments: []string{"true"}}}},
		{"Requires", []string{service}},
		{"After", []string{service}},
	})
	if isRemote(err, systemdName+".UnitExists") {
		return nil
	}

	return err
}

// OneshotResult reports whether the run with that key is over. failure then says why it has not succeeded, or is "".
func (s *System) OneshotResult(ctx context.Context, service, key string) (isOver bool, failure string, _ error) {
	session, err := s.link.session(ctx)
	if err != nil {
		return false, "", err
	}
	receipt, err := session.read(ctx, receiptOf(key))
	if err != nil || !receipt.down() && !receipt.active() {
		return false, "", err
	}
	if receipt.active() {
		found, err := s.UnitProperties(ctx, service)
		began, _ := found["ExecMainStartTimestampMonotonic"].(uint64)
		if isMet, _ := found["ConditionResult"].(bool); !isMet || began == 0 { // ExecCondition= shows only in the latter
			failure = "systemd has skipped it, because a condition is not met"
		}

		return err == nil, failure, err
	}
	st, err := session.read(ctx, service)
	if err != nil {
		return false, "", err
	}
	if st.activeState == "failed" {
		return true, cmp.Or(session.failureReason(ctx, service, st), st.activeState), nil
	}

	return true, "it was stopped, a unit that it needs has failed, or the node has rebooted", nil
}
