package dbusapi

import (
	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// These types are the elements of the lists that the methods return.
type (
	nodeRow struct {
		Node, State, Role          string
		Term                       uint64
		Eligible, Qualified, Alive bool
		Why, Address               string
		Path                       dbus.ObjectPath
	}
	registrationRow struct {
		ID                  uint64
		Component, Sequence string
		Level               int32
		Client, Unit        string
		TimeoutUSec         uint64
		OnFailure           string
		Path                dbus.ObjectPath
	}
	operationRow struct {
		ID                                uint64
		Operation, Node, By, Step, Result string
		StartedUSec                       uint64
		Path                              dbus.ObjectPath
	}
	memberRow     struct{ Unit, Target, Outcome, Reason string }
	invocationRow struct {
		Tag          uint64
		Component    string
		Registration dbus.ObjectPath
		Sequence     string
		Level        int32
		Flags        uint64
		Info         map[string]dbus.Variant
	}
)

// reading returns the preparation of a method that only reads the published status.
func (s *Server) reading(read func(now *snapshot, c *call) any) preparer {
	return func(c *call) (preparedCall, error) {
		now, err := s.status()
		if err != nil {
			return preparedCall{}, err
		}

		return immediateCall([]any{read(now, c)}), nil
	}
}

func nodeRows(now *snapshot, _ *call) any {
	return lists.Map(now.Nodes, func(n levels.NodeView) nodeRow {
		return nodeRow{
			string(n.Node), n.State.String(), n.Role.String(), uint64(n.Term), n.Eligible, n.Qualified, n.Alive,
			n.Why, n.Address, NodePath(n.Node),
		}
	})
}

func registrationRows(now *snapshot, _ *call) any {
	return lists.Map(now.RequestedRegistrations(), func(r levels.Registration) registrationRow {
		return registrationRow{
			uint64(r.ID), r.Component, r.SequenceWord(), int32(r.Position.Level), string(r.Client), r.Unit,
			uint64(r.Timeout.Microseconds()), r.OnFailure.String(), RegistrationPath(r.ID),
		}
	})
}

func operationRows(now *snapshot, _ *call) any {
	return lists.Map(now.Operations, func(o levels.OperationView) operationRow {
		return operationRow{
			uint64(o.ID), o.Kind.String(), string(o.Node), o.By, o.Step, o.Result.String(), micros(o.Started), OperationPath(o.ID),
		}
	})
}

func memberRows(now *snapshot, _ *call) any {
	return lists.Map(now.Members, func(m levels.MemberView) memberRow {
		return memberRow{m.Unit, m.Target.String(), m.Outcome.String(), m.Reason}
	})
}

// pendingRows returns the open invocations of the caller.
func pendingRows(now *snapshot, c *call) any {
	var rows []invocationRow
	for index := range now.Pending {
		if open := &now.Pending[index]; open.Registration.Client == c.client() {
			info := infoOf(open.Info, open.Registration.Cookie, true)
			addPeer(info, open.Peer)
			if open.Registration.IsPrimary {
				info["primary"] = dbus.MakeVariant(true)
			}
			if open.IsOwed {
				info["owed"] = dbus.MakeVariant(true)
			}
			rows = append(rows, invocationRow{
				uint64(open.Tag), open.Registration.Component, RegistrationPath(open.Registration.RequestedID()),
				calledSequence(&open.Registration, open.Position),
				int32(open.Position.Level), flagsOf(open.Noboot, open.Failover, open.Initial, open.CatchUp), info,
			})
		}
	}

	return rows
}

func flagsOf(noboot, failover, initial, catchUp bool) uint64 {
	return flagIf(noboot, FlagNoboot) | flagIf(failover, FlagFailover) | flagIf(initial, FlagInitial) | flagIf(catchUp, FlagCatchUp)
}

func flagIf(isSet bool, flag uint64) uint64 {
	if isSet {
		return flag
	}
	return 0
}

// infoOf returns the last argument of the signal Callback.
func infoOf(info levels.Info, cookie uint64, resume bool) map[string]dbus.Variant {
	values := map[string]dbus.Variant{
		"cookie":  dbus.MakeVariant(cookie),
		"node":    dbus.MakeVariant(string(info.Node)),
		"cluster": dbus.MakeVariant(info.Cluster),
		"state":   dbus.MakeVariant(info.State.String()),
		"role":    dbus.MakeVariant(info.Role.String()),
		"term":    dbus.MakeVariant(uint64(info.Term)),
		"master":  dbus.MakeVariant(string(info.Master)),
		"vice":    dbus.MakeVariant(string(info.Vice)),
	}
	if resume {
		values["resume"] = dbus.MakeVariant(true)
	}

	return values
}

// addPeer adds the subject of a call for node-change to its info.
func addPeer(info map[string]dbus.Variant, peer levels.PeerChange) {
	if peer.Node != "" {
		info["peer"] = dbus.MakeVariant(string(peer.Node))
		info["peer-address"] = dbus.MakeVariant(peer.Address)
		info["peer-event"] = dbus.MakeVariant(string(peer.Event))
	}
}
