package main

const (
	watchdogDir = "../../internal/linux/watchdog/"
	guardDir    = "../../cmd/cssc-guard/"
)

func watchdogDecisions() []mutant {
	const decide, quiet = watchdogDir + "decide.go", guardDir + "quiet.go"

	return []mutant{
		{"watchdog-feeds-stuck-role", decide, " && seen.IsQuiet", "", "a master whose units do not stop is never reset"},
		{
			"watchdog-starves-quiet-node", decide, ", seen.Lease == LeaseEnded && seen.IsQuiet", "",
			"the restart of a switch resets a healthy node",
		},
		{
			"watchdog-unknown-is-released", decide, "seen.Lease == LeaseReleased", "seen.Lease <= LeaseReleased",
			"a damaged lease record disarms the device",
		},
		{
			"watchdog-changes-in-term", decide, "return r.Term != 0 && r.Term != s.Term, nil", "return r.Term != 0, nil",
			"the device gets a longer timeout than the next master waits for",
		},
		{"watchdog-arms-without-lease", decide, "seen.Lease != LeaseValid || ", "", "a late request of the agent counts as a feed"},
		{"watchdog-unmounting-is-quiet", quiet, " && !m.IsDeactivating", "", "each failing attempt to unmount feeds the device"},
		{
			"watchdog-old-list-is-quiet", quiet, "list.since <= g.termination.startedAt || ", "",
			"a list from before the start of the units proves their end",
		},
		{"watchdog-dying-is-quiet", quiet, " || m.dyingSince != 0", "", "a process that waits for its disk finishes its write at any time"},
		{"watchdog-quiet-for-ever", quiet, " && now-quietAt < int64(maxQuietAge)", "", "a guard that hangs misses a restarted unit"},
	}
}

func watchdogEffects() []mutant {
	const keeper, budget = watchdogDir + "keeper.go", watchdogDir + "budget.go"

	return []mutant{
		{
			"watchdog-reopens-at-start", keeper, "if action == Rest || action == Starve {",
			"if action == Rest || action == Starve && k.device != nil {", "a guard that keeps being stopped and started keeps a stuck master alive",
		},
		{
			"watchdog-term-saved-first", keeper, "next := State{Device: r.Device, ", "next := State{Term: r.Term, Device: r.Device, ",
			"a restarted guard reports a stopped device as armed",
		},
		{
			"watchdog-reports-requested", keeper, "\tnext.Term = r.Term\n", "\tnext.Term, next.Timeout = r.Term, r.Timeout\n",
			"the next master waits by a timeout that the driver has rounded up",
		},
		{
			"watchdog-nowayout-not-fed", keeper, "next.CannotStop = k.device.Stop() != nil", "_ = k.device.Stop()",
			"a device that cannot be stopped resets the node after each switchover",
		},
		{"watchdog-stop-disarms", keeper, " || k.state.Term != 0 && !isFinal", "", "a master without a guard is never reset"},
		{"watchdog-budget-never-clears", budget, "\t\treturn Budget{}\n", "\t\treturn b\n", "resets that are years apart add up"},
		{"watchdog-budget-counts-agents", budget, "case b.Boot == boot:", "case false:", "a restart of the agent forgets the resets"},
	}
}
