package config

// CanFailOver reports whether more than one node may be master.
func (c Config) CanFailOver() bool {
	return len(c.EligibleNodes()) > 1
}

// InfersRequireStopped reports whether require_stopped follows from the master's disks and resources, because no file sets it.
func (c Config) InfersRequireStopped() bool {
	return !c.Mastership.RequireStopped && !c.Mastership.TrustsLease && !c.IsAvailable() && c.Levels.Eligible && c.CanFailOver()
}
