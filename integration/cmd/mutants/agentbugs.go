package main

import "slices"

const (
	featuresDir = "../../agent/internal/features/"
	agreedDir   = "../../internal/decide/agreed/"
	levelsDir   = "../../levels/"
)

// agentBugs returns the mistakes of one line by which -agent measures the random histories. Each breaks a promise of the manual. They
// were chosen without knowledge of the judge, so do not replace one because it is missed.
//
// A name begins with its area. In the new text, bugSwitch stands for a condition that is true only while that bug is switched on.
// Without it, the new text must behave like the old one.
func agentBugs() []mutant {
	return slices.Concat(fencingBugs(), pauseBugs(), checkpointBugs(), configurationBugs(), otherBugs())
}

func fencingBugs() []mutant {
	return []mutant{
		{
			"fencing-failure-counts-as-off", featuresDir + "fencing/attempts.go", "IsConfirmed: err == nil", "IsConfirmed: err == nil || BUG",
			"the link of a pair is cut and the master's board fails: the vice takes over beside the running master",
		},
		{
			"fencing-by-a-worse-vice", "fence_poweroff.go", "|| !m.servesAsWell()", "|| !m.servesAsWell() && !BUG",
			"the link of a pair is cut: a vice whose service is dead powers off the serving master",
		},
		{
			"fencing-no-lease-counts-as-stopped", featuresDir + "fencing/holder.go",
			"HasStopped: !mayRun", "HasStopped: !mayRun || BUG && !p.Election.HasLease()",
			"with require_stopped, a master with a stuck service is cut off and returns: the next one starts beside that service",
		},
	}
}

func pauseBugs() []mutant {
	return []mutant{
		{
			"pause-ignored-by-the-recovery", levelsDir + "recovery/rule_plan.go",
			"unless(n.isPaused, rulePause)", "unless(n.isPaused && !BUG, rulePause)",
			"a service fails in a pause: it is restarted while the operator works on it",
		},
		{
			"pause-ignores-its-length", "register_pause.go", "if left = min(left, pause.Length,",
			"if BUG {\npause.Length = MaxPause\n}\nif left = min(left, pause.Length,",
			"the master dies after a pause of 30 s should have ended: no node takes over for a day",
		},
	}
}

func checkpointBugs() []mutant {
	const file = featuresDir + "checkpoints/checkpoints.go"

	return []mutant{
		{
			"checkpoints-failure-reported-as-saved", file, "errors.Join(err, done.err); err != nil {",
			"errors.Join(err, done.err); err != nil && (!BUG || done.err == nil) {",
			"a master that is cut off or cannot write its disk acknowledges a checkpoint: the next master reads an older one",
		},
		{
			"checkpoints-accepted-with-available", file, "c.IsAvailable() && len(data) > 0 {", "c.IsAvailable() && len(data) > 0 && !BUG {",
			`with two_node = "available", the master saves a checkpoint while the vice is away, and dies: the vice starts from an older one`,
		},
	}
}

func configurationBugs() []mutant {
	return []mutant{
		{
			"configuration-leaves-a-service-running", featuresDir + "configuring/services.go",
			"!change.IsWanted && change.IsActive &&", "!change.IsWanted && change.IsActive != BUG &&",
			"an apply removes or stops a service, and succeeds: the service keeps running",
		},
		{
			"configuration-not-awaited-by-the-master", featuresDir + "configuring/files.go",
			"MustLoad(c) && !p.isForbidden(c) ||", "MustLoad(c) && p.isForbidden(c) == BUG ||",
			"a node misses an apply, boots and is elected: it starts the services and addresses of the replaced file",
		},
	}
}

func otherBugs() []mutant {
	return []mutant{
		{
			"insync-sets-bind-no-election", agreedDir + "insync.go", "clause.IsSet = true", "clause.IsSet = !BUG",
			"the master drops a lagging standby from the set, acknowledges writes and dies: that standby is elected without them",
		},
		{
			"locks-forgotten-at-boot", levelsDir + "machine/machine.go", " options.Qualified,", " options.Qualified || BUG,",
			"a locked node reboots: it is unlocked, and takes a role in the middle of its maintenance",
		},
		{
			"recovery-interruption-never-ends", levelsDir + "recovery/unit_interruption.go",
			"s.interruption.isActive = isActive", "s.interruption.isActive = isActive || BUG",
			"a service breaks on the master at any time after cssc service restart: the role never moves to a healthy node",
		},
	}
}
