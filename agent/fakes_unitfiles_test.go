package agent

import "time"

func (*fakeRoleFiles) LastRuns([]string) map[string]time.Time { return nil }

func (*fakeRoleFiles) AdvanceRuns(map[string]time.Time) error { return nil }

func (*fakeRoleFiles) KeepConditions(string, bool, time.Time) (time.Time, error) {
	return time.Time{}, nil
}
