package doctor

// operations checks the outcome of a dry run. Reading the status proves less: it needs no credentials and no planner.
func operations(f Facts, denied Fact[bool]) []Result {
	switch {
	case !f.Agent.ok():
		return []Result{skip("operations", "the agent does not answer")}
	case !denied.ok():
		return []Result{fail("the agent reports its status, but cannot serve operations: "+denied.Why,
			"details: journalctl -b -u cssc-agent -u dbus -u dbus-broker", "after an upgrade: systemctl restart cssc-agent")}
	case denied.Value:
		return []Result{skip("operations", "this user may not request them; run it as root")}
	default:
		return []Result{pass("the agent identifies callers and serves operations")}
	}
}
