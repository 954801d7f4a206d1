package agent

// mayTakeRole reports whether this node may be given a role, as far as its activation goes.
func (l *loop) mayTakeRole() bool { return l.role.allowed || l.startup.restored }
