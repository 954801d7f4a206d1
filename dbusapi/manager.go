package dbusapi

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/levels"
)

// These are the last parts of the polkit actions. For an operation it is the name of the operation,
// such as "switchover".
const (
	actionRegister = "register"
	actionSequence = "sequence"
	actionReload   = "reload"
	actionKeys     = "keys"
	actionVoter    = "voter"
	actionFailover = "failover"
	actionApply    = "apply"
)

// managerMethods returns the methods of the Manager interface. A test compares them with the XML
// file and the manual.
func (s *Server) managerMethods() []method {
	const m = ManagerInterface

	return []method{
		{m, "RegisterCallback", "ssia{sv}", "o", s.prepareRegister},
		{m, "UnregisterCallback", "o", "", s.prepareUnregister},
		{m, "Done", "tis", "", s.prepareDone},
		{m, "ReportHealth", "sbs", "", s.prepareHealth},
		{m, "GetPendingCallbacks", "", "a(tsosita{sv})", s.preparePending},
		{m, "SubscribeCancellation", "t", "", s.prepareSubscribe},
		{m, "RequestOperation", "ssta{sv}", "o", s.prepareRequest},
		{m, "PlanOperation", "ssta{sv}", "as", s.preparePlan},
		{m, "ListObstacles", "ssta{sv}", problemsSignature, s.prepareObstacles},
		{m, "MasterReady", "", "st", s.prepareMasterReady},
		{m, "GetConfig", "s", "v", s.prepareConfig},
		{m, "GetStatus", "t", "s", s.prepareStatus},
		{m, "ListNodes", "t", "a(ssstbbbsso)", s.prepareListNodes},
		{m, "ListRegistrations", "t", "a(tssisstso)", s.prepareListRegistrations},
		{m, "ListOperations", "t", "a(tsssssto)", s.prepareListOperations},
		{m, "ListMembers", "t", "a(ssss)", s.prepareListMembers},
		{m, "History", "ut", "as", s.prepareHistory},
		{m, "NodeStatus", "st", "s", s.prepareNodeStatus},
		{m, "NodeHistory", "sut", "as", s.prepareNodeHistory},
		{m, "Retry", "st", "", s.prepareHeld(s.backend.Retry)},
		{m, "Skip", "st", "", s.prepareHeld(s.backend.Skip)},
		{m, "Abort", "st", "", s.prepareHeld(s.backend.Abort)},
		{m, "Sync", "t", "", s.prepareSimple(actionSequence, s.backend.Sync)},
		{m, "Reload", "t", "", s.prepareSimple(actionReload, s.backend.Reload)},
		{m, "Keys", "sst", "a(sbasas)", s.prepareKeys},
		{m, "ResetVoter", "t", "", s.prepareResetVoter},
		{m, "Failover", "sta{sv}", "", s.prepareFailover},
		{m, "ForgetCluster", "t", "", s.prepareForget},
		{m, "Apply", "ayta{sv}", "as", s.prepareApply},
		{m, "Join", "sta{sv}", "as", s.prepareJoin},
	}
}

// immediateCall returns a call that needs no authorization and whose results are known.
func immediateCall(values []any) preparedCall {
	return preparedCall{run: func(context.Context) ([]any, error) { return values, nil }}
}

func (s *Server) prepareRegister(c *call) (preparedCall, error) {
	registration, err := parseRegistration(c.body)
	if err != nil {
		return preparedCall{}, fmt.Errorf("register callback: %w", err)
	}
	registration.Client = c.client()

	return preparedCall{
		action:  actionRegister,
		details: map[string]string{"component": registration.Component, "sequence": registration.Position.Sequence.String()},
		run: func(ctx context.Context) ([]any, error) {
			registration.Unit = callerUnit(ctx)
			id, err := s.backend.Register(ctx, registration)
			if err != nil {
				return nil, err
			}

			return []any{RegistrationPath(id)}, nil
		},
	}, nil
}

func (s *Server) prepareUnregister(c *call) (preparedCall, error) {
	path := c.body[0].(dbus.ObjectPath)
	id, valid := parseNumberedPath(path, registrationPrefix)
	if !valid {
		return preparedCall{}, fmt.Errorf("unregister callback: %w: %s is no registration", levels.ErrNoSuchRegistration, quote(string(path)))
	}

	return preparedCall{action: actionRegister, run: func(ctx context.Context) ([]any, error) {
		return nil, s.backend.Unregister(ctx, c.client(), levels.RegistrationID(id))
	}}, nil
}

func (s *Server) prepareDone(c *call) (preparedCall, error) {
	done, err := parseDone(c.body)
	if err != nil {
		return preparedCall{}, fmt.Errorf("done: %w", err)
	}
	done.Client = c.client()

	return preparedCall{action: actionRegister, run: func(ctx context.Context) ([]any, error) {
		return nil, s.backend.Done(ctx, done)
	}}, nil
}

func (s *Server) prepareHealth(c *call) (preparedCall, error) {
	health, err := parseHealth(c.body)
	if err != nil {
		return preparedCall{}, fmt.Errorf("report health: %w", err)
	}
	health.Client = c.client()

	return preparedCall{action: actionRegister, run: func(ctx context.Context) ([]any, error) {
		return nil, s.backend.ReportHealth(ctx, health)
	}}, nil
}

func (s *Server) prepareSubscribe(c *call) (preparedCall, error) {
	if err := checkFlags(c.body[0].(uint64), 0); err != nil {
		return preparedCall{}, fmt.Errorf("subscribe cancellation: %w", err)
	}

	return preparedCall{action: actionRegister, run: func(ctx context.Context) ([]any, error) {
		return nil, s.backend.SubscribeCancellation(ctx, c.client())
	}}, nil
}

// requested is a request for an operation on a node.
type requested struct {
	levels.OperationRequested

	node levels.NodeID // if empty, the agent selects the node
}

// requested reads the arguments of an operation and prepares its authorization.
func (s *Server) requested(c *call, dryRun bool) (requested, preparedCall, error) {
	now, err := s.status()
	if err != nil {
		return requested{}, preparedCall{}, err
	}
	request, err := parseOperation(c.body)
	if err != nil {
		return requested{}, preparedCall{}, err
	}
	request.DryRun = dryRun
	node, err := parseNode(c.body[1].(string))
	if err != nil {
		return requested{}, preparedCall{}, fmt.Errorf("operation %s: %w", request.Kind, err)
	}

	return requested{request, node}, preparedCall{
		action: request.Kind.String(),
		details: map[string]string{
			"operation": request.Kind.String(), "node": string(cmp.Or(node, now.Node)), "mode": request.Mode.String(), "to": string(request.To),
		},
	}, nil
}

func (s *Server) prepareRequest(c *call) (preparedCall, error) {
	request, prepared, err := s.requested(c, false)
	if err != nil {
		return preparedCall{}, fmt.Errorf("request operation: %w", err)
	}
	prepared.run = func(ctx context.Context) ([]any, error) {
		request.By = callerText(ctx)
		id, _, err := s.backend.OperationOn(ctx, request.node, request.OperationRequested)
		if err != nil {
			return nil, err
		}

		return []any{OperationPath(id)}, nil
	}

	return prepared, nil
}

func (s *Server) preparePlan(c *call) (preparedCall, error) {
	request, prepared, err := s.requested(c, true)
	if err != nil {
		return preparedCall{}, fmt.Errorf("plan operation: %w", err)
	}
	prepared.run = func(ctx context.Context) ([]any, error) {
		request.By = callerText(ctx)
		_, steps, err := s.backend.OperationOn(ctx, request.node, request.OperationRequested)
		if err != nil {
			return nil, err
		}

		return []any{append([]string{}, steps...)}, nil
	}

	return prepared, nil
}

func (s *Server) prepareMasterReady(*call) (preparedCall, error) {
	now, err := s.status()
	if err != nil {
		return preparedCall{}, err
	}
	if !now.MasterReady || now.Master == "" {
		return preparedCall{}, fmt.Errorf("master ready: %w: no master is ready, wait for the signal MasterReady", levels.ErrTryAgain)
	}

	return immediateCall([]any{string(now.Master), uint64(now.Term)}), nil
}

// eventMatch returns the D-Bus match rule for a signal. GetConfig returns it to clients.
func eventMatch(member string) string {
	return "type='signal',sender='" + BusName + "',path='" + RootPath + "',interface='" + ManagerInterface + "',member='" + member + "'"
}

func (s *Server) prepareConfig(c *call) (preparedCall, error) {
	key := c.body[0].(string)
	if err := checkText("key", key, MaxConfigKey); err != nil {
		return preparedCall{}, fmt.Errorf("get config: %w", err)
	}
	switch key {
	case "channel":
		return immediateCall([]any{dbus.MakeVariant(BusName)}), nil
	case "event.master-ready":
		return immediateCall([]any{dbus.MakeVariant(eventMatch("MasterReady"))}), nil
	case "event.disqualified":
		return immediateCall([]any{dbus.MakeVariant(eventMatch("NodeDisqualified"))}), nil
	case "event.qualified":
		return immediateCall([]any{dbus.MakeVariant(eventMatch("NodeQualified"))}), nil
	}
	found, err := s.backend.ConfigValue(key)
	if err != nil {
		return preparedCall{}, fmt.Errorf("get config %s: %w", quote(key), err)
	}

	return immediateCall([]any{configVariant(found)}), nil
}

// configVariant converts a value to a D-Bus type: int64 for integers, string for enumerations.
func configVariant(found any) dbus.Variant {
	switch v := found.(type) {
	case int:
		return dbus.MakeVariant(int64(v))
	case fmt.Stringer:
		return dbus.MakeVariant(v.String())
	default:
		return dbus.MakeVariant(v)
	}
}

// withoutFlags checks that no flag is set and returns the published status.
func (s *Server) withoutFlags(c *call, flags uint64) (*snapshot, error) {
	if err := checkFlags(flags, 0); err != nil {
		return nil, fmt.Errorf("%s: %w", strings.ToLower(c.member), err)
	}

	return s.status()
}

func (s *Server) prepareStatus(c *call) (preparedCall, error) {
	now, err := s.withoutFlags(c, c.body[0].(uint64))
	if err != nil {
		return preparedCall{}, err
	}
	text, err := now.json()

	return immediateCall([]any{text}), err
}

func (s *Server) prepareHistory(c *call) (preparedCall, error) {
	limit := c.body[0].(uint32)
	if err := checkFlags(c.body[1].(uint64), 0); err != nil {
		return preparedCall{}, fmt.Errorf("history: %w", err)
	}

	return preparedCall{isSlow: true, run: func(ctx context.Context) ([]any, error) {
		records, err := s.backend.History(ctx, int(min(limit, 1<<20)))
		if err != nil {
			return nil, err
		}

		return []any{append([]string{}, records...)}, nil
	}}, nil
}

func (s *Server) prepareNodeStatus(c *call) (preparedCall, error) {
	node, err := parseNode(c.body[0].(string))
	if err == nil {
		err = checkFlags(c.body[1].(uint64), 0)
	}
	if err != nil {
		return preparedCall{}, fmt.Errorf("status of a node: %w", err)
	}

	return preparedCall{isSlow: true, run: func(ctx context.Context) ([]any, error) {
		text, err := s.backend.NodeStatus(ctx, node)
		if err != nil {
			return nil, err
		}

		return []any{text}, nil
	}}, nil
}

func (s *Server) prepareNodeHistory(c *call) (preparedCall, error) {
	node, err := parseNode(c.body[0].(string))
	if err == nil {
		err = checkFlags(c.body[2].(uint64), 0)
	}
	if err != nil {
		return preparedCall{}, fmt.Errorf("history of a node: %w", err)
	}
	limit := c.body[1].(uint32)

	return preparedCall{isSlow: true, run: func(ctx context.Context) ([]any, error) {
		records, err := s.backend.NodeHistory(ctx, node, int(min(limit, 1<<20)))
		if err != nil {
			return nil, err
		}

		return []any{append([]string{}, records...)}, nil
	}}, nil
}

// prepareHeld returns the preparation of Retry, Skip or Abort.
func (s *Server) prepareHeld(decide func(context.Context, levels.Sequence) error) func(*call) (preparedCall, error) {
	return func(c *call) (preparedCall, error) {
		sequence, err := checkSequence(c.body[0].(string), levels.ParseSequence)
		if err == nil {
			err = checkFlags(c.body[1].(uint64), 0)
		}
		if err != nil {
			return preparedCall{}, fmt.Errorf("%s: %w", strings.ToLower(c.member), err)
		}

		return preparedCall{
			action:  actionSequence,
			details: map[string]string{"sequence": sequence.String(), "operation": strings.ToLower(c.member)},
			run:     func(ctx context.Context) ([]any, error) { return nil, decide(ctx, sequence) },
		}, nil
	}
}

// prepareSimple returns the preparation of a method whose only argument are flags.
func (s *Server) prepareSimple(action string, do func(context.Context) error) func(*call) (preparedCall, error) {
	return func(c *call) (preparedCall, error) {
		if err := checkFlags(c.body[0].(uint64), 0); err != nil {
			return preparedCall{}, fmt.Errorf("%s: %w", strings.ToLower(c.member), err)
		}

		return preparedCall{
			action:  action,
			details: map[string]string{"operation": strings.ToLower(c.member)},
			run:     func(ctx context.Context) ([]any, error) { return nil, do(ctx) },
		}, nil
	}
}
