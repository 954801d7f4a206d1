package dbusapi

// These are the last parts of the polkit actions.
const (
	actionRegister = "register"
	actionSequence = "sequence"
	actionReload   = "reload"
	actionKeys     = "keys"
	actionVoter    = "voter"
	actionFailover = "failover"
	actionFence    = "fence"
	actionPause    = "pause"
	actionApply    = "apply"
)

// audience says who may call a method.
type audience int8

const (
	// noCaller is the zero value, so that a missing permission denies.
	noCaller audience = iota
	everyUser
	// authorizedUsers are root, and the users whom polkit allows the action with the details of the call.
	authorizedUsers
	// registrants are the authorized users, and every connection that has registered a component. The agent accepts such a
	// call only for the connection's own registrations and invocations.
	registrants
)

// permission says who may call a method. Each has one in its row of managerMethods or standardMethods; no other code decides that.
type permission struct {
	audience audience
	// action is the last part of the polkit action. If it is empty, it is the name of the requested operation.
	action string
	// isLogged is set if the call can run a command, and the agent does not log its requester by itself.
	isLogged bool
}

func needs(action string) permission { return permission{audience: authorizedUsers, action: action} }

func logged(action string) permission {
	return permission{audience: authorizedUsers, action: action, isLogged: true}
}
