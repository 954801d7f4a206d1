package dbusapi

import "maps"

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
	// noCaller is the audience of a method that permissions does not list.
	noCaller audience = iota
	everyUser
	// authorizedUsers are root, and the users whom polkit allows the action with the details of the call.
	authorizedUsers
	// registrants are the authorized users, and every connection that has registered a component. The agent accepts such a
	// call only for the connection's own registrations and invocations.
	registrants
)

// permission is one row of permissions.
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

// permissions says who may call each method of each object. No other code decides that.
func permissions() map[string]permission {
	const m = ManagerInterface + "."
	read, operation := permission{audience: everyUser}, permission{audience: authorizedUsers}
	own := permission{audience: registrants, action: actionRegister}
	all := map[string]permission{
		peerInterface + ".Ping":             read,
		peerInterface + ".GetMachineId":     read,
		introspectInterface + ".Introspect": read,
		propertiesInterface + ".Get":        read,
		propertiesInterface + ".GetAll":     read,
		propertiesInterface + ".Set":        read, // it always fails: no property is writable

		m + "MasterReady":         read,
		m + "GetConfig":           read,
		m + "GetStatus":           read,
		m + "GetInSync":           read,
		m + "GetPendingCallbacks": read,
		m + "ListNodes":           read,
		m + "ListRegistrations":   read,
		m + "ListOperations":      read,
		m + "ListMembers":         read,
		m + "History":             read,
		m + "NodeStatus":          read,
		m + "NodeHistory":         read,
		m + "NodeLog":             read,
		m + "FenceHistory":        read,
		m + "Rollout":             read,

		m + "RegisterCallback":      needs(actionRegister),
		m + "AddInSync":             needs(actionRegister),
		m + "RemoveInSync":          needs(actionRegister),
		m + "ReportReplicas":        needs(actionRegister),
		m + "ReportStandby":         needs(actionRegister),
		m + "SetCheckpoint":         needs(actionRegister),
		m + "GetCheckpoint":         needs(actionRegister), // the data may be secret
		m + "UnregisterCallback":    own,
		m + "Done":                  own,
		m + "ReportHealth":          own,
		m + "SubscribeCancellation": own,

		m + "RequestOperation": operation,
		m + "PlanOperation":    operation,
		m + "ListObstacles":    operation,
		m + "Shutdown":         operation,
		m + "Switchover":       operation,
		m + "Lock":             operation,
		m + "Unlock":           operation,
	}
	maps.Copy(all, operatorPermissions())

	return all
}

// operatorPermissions is the part of permissions with the methods that administer the cluster.
func operatorPermissions() map[string]permission {
	const m = ManagerInterface + "."

	return map[string]permission{
		m + "Retry":              logged(actionSequence),
		m + "Skip":               logged(actionSequence),
		m + "Abort":              logged(actionSequence),
		m + "Sync":               logged(actionSequence),
		m + "Reload":             logged(actionReload),
		m + "Keys":               needs(actionKeys),
		m + "ResetVoter":         needs(actionVoter),
		m + "ForgetCluster":      needs(actionVoter),
		m + "MergeNode":          needs(actionVoter),
		m + "Failover":           needs(actionFailover),
		m + "DeleteInSync":       needs(actionFailover), // any node can be promoted afterwards
		m + "Pause":              needs(actionPause),
		m + "Resume":             needs(actionPause),
		m + "Fence":              needs(actionFence),
		m + "Apply":              needs(actionApply),
		m + "ApplyConfiguration": needs(actionApply),
		m + "EndCompat":          needs(actionApply),
		m + "PlanConfiguration":  needs(actionApply),
		m + "ConfigHistory":      needs(actionApply), // the texts may contain passwords
		m + "StartService":       needs(actionApply), // an apply can stop and start a service too
		m + "Migrate":            needs(actionApply),
		m + "Join":               logged(actionApply),
	}
}
