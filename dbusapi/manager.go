package dbusapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// managerMethods returns the methods of the Manager interface. A test compares them with the XML
// file and the manual.
func (s *Server) managerMethods() []method {
	read := permission{audience: everyUser}
	operation := permission{audience: authorizedUsers}
	service := needs(actionRegister)
	own := permission{audience: registrants, action: actionRegister}

	return []method{
		{"RegisterCallback", "ssia{sv}", service, s.prepareRegister},
		{"UnregisterCallback", "o", own, s.prepareUnregister},
		{"Done", "tis", own, s.prepareDone},
		{"ReportHealth", "sbs", own, s.prepareHealth},
		{"GetInSync", "st", read, ofComponent(s.prepareGetInSync)},
		{"AddInSync", "stast", service, ofComponent(s.prepareInSyncChange(levels.InSyncAdd))},
		{"RemoveInSync", "stast", service, ofComponent(s.prepareInSyncChange(levels.InSyncRemove))},
		{"DeleteInSync", "stt", needs(actionFailover), ofComponent(s.prepareDeleteInSync)}, // any node can be promoted afterwards
		{"ReportReplicas", "sa(sxss)t", service, ofComponent(s.prepareReportReplicas)},
		{"ReportSetAside", "sa(ssxb)t", service, ofComponent(s.prepareReportSetAside)},
		{"ReportStandby", "stt", service, ofComponent(s.prepareReportStandby)},
		{"GetCheckpoint", "st", service, ofComponent(s.prepareGetCheckpoint)}, // the data may be secret
		{"SetCheckpoint", "stayt", service, ofComponent(s.prepareSetCheckpoint)},
		{"GetPendingCallbacks", "", read, s.reading(pendingRows)},
		{"SubscribeCancellation", "t", own, s.prepareSubscribe},
		{"RequestOperation", "ssta{sv}", operation, s.prepareOperation("request", false)},
		{"PlanOperation", "ssta{sv}", operation, s.prepareOperation("plan", true)},
		{"ListObstacles", "ssta{sv}", operation, s.prepareObstacles},
		{"Shutdown", "s", operation, s.prepareShorthand(shutdownRequest)},
		{"Switchover", "s", operation, s.prepareShorthand(switchoverRequest)},
		{"Lock", "s", operation, s.prepareShorthand(nodeRequest(levels.OperationDisqualify))},
		{"Unlock", "s", operation, s.prepareShorthand(nodeRequest(levels.OperationQualify))},
		{"MasterReady", "", read, s.prepareMasterReady},
		{"GetConfig", "s", read, s.prepareConfig},
		{"GetStatus", "t", read, s.prepareStatus},
		{"ListNodes", "t", read, s.reading(nodeRows)},
		{"ListRegistrations", "t", read, s.reading(registrationRows)},
		{"ListOperations", "t", read, s.reading(operationRows)},
		{"ListMembers", "t", read, s.reading(memberRows)},
		{"History", "ut", read, s.prepareHistory},
		{"NodeStatus", "st", read, ofNode(s.prepareNodeStatus)},
		{"NodeHistory", "sut", read, prepareRecords(s.backend.NodeHistory)},
		{"NodeLog", "sut", read, prepareRecords(s.backend.NodeLog)},
		{"StartService", "ssta{sv}", needs(actionApply), s.prepareStartService}, // an apply can stop and start a service too
		{"Migrate", "sayt", needs(actionApply), ofNode(s.prepareMigrate)},
		{"Retry", "st", logged(actionSequence), prepareHeld(s.backend.Retry)},
		{"Skip", "st", logged(actionSequence), prepareHeld(s.backend.Skip)},
		{"Abort", "st", logged(actionSequence), prepareHeld(s.backend.Abort)},
		{"Sync", "t", logged(actionSequence), prepareSimple("sync", s.backend.Sync)},
		{"Reload", "t", logged(actionReload), prepareSimple("reload", s.backend.Reload)},
		{"Keys", "sst", needs(actionKeys), s.prepareKeys},
		{"ResetVoter", "t", needs(actionVoter), prepareVoter("reset", s.backend.ResetVoter)},
		{"Failover", "sta{sv}", needs(actionFailover), s.prepareFailover},
		{"Pause", "tta{sv}", needs(actionPause), s.preparePause},
		{"Resume", "t", needs(actionPause), s.prepareResume},
		{"ForgetCluster", "t", needs(actionVoter), prepareVoter("forget", s.backend.ForgetCluster)},
		{"MergeNode", "st", needs(actionVoter), s.prepareMerge},
		{"Fence", "ssut", needs(actionFence), ofNode(s.prepareFence)},
		{"FenceHistory", "sut", read, prepareRecords(s.backend.FenceHistory)},
		{"Apply", "ayta{sv}", needs(actionApply), s.prepareApply},
		{"ApplyConfiguration", "ayta{sv}", needs(actionApply), s.prepareApplyConfiguration},
		{"PlanConfiguration", "ayta{sv}", needs(actionApply), s.preparePlanConfiguration},
		{"EndCompat", "t", needs(actionApply), prepareEndCompat},
		{"ConfigHistory", "t", needs(actionApply), s.prepareConfigHistory}, // the texts may contain passwords
		{"Rollout", "tt", read, s.prepareRollout},
		{"Join", "sta{sv}", logged(actionApply), s.prepareJoin},
	}
}

// immediateCall returns a call whose results are known.
func immediateCall(values []any) preparedCall {
	return preparedCall{run: func(context.Context) ([]any, error) { return values, nil }}
}

// slowCall returns a call that may take long.
func slowCall[T any](read func(context.Context) (T, error)) preparedCall {
	return preparedCall{isSlow: true, run: func(ctx context.Context) ([]any, error) { return result(read(ctx)) }}
}

// namedCall returns a call of which polkit learns only the name of the operation.
func namedCall(operation string, run runner) preparedCall {
	return preparedCall{details: map[string]string{"operation": operation}, run: run}
}

// componentCall returns a call of which polkit learns only the component.
func componentCall(component string, run runner) preparedCall {
	return preparedCall{details: map[string]string{"component": component}, run: run}
}

func (s *Server) prepareRegister(c *call) (preparedCall, error) {
	registration, err := parseRegistration(c.body)
	if err != nil {
		return preparedCall{}, fmt.Errorf("register callback: %w", err)
	}
	registration.Client = c.client()

	return preparedCall{
		details: map[string]string{"component": registration.Component, "sequence": registration.SequenceWord()},
		run: func(ctx context.Context) ([]any, error) {
			client := callerIdentity(ctx)
			if client.awaitsSubscription {
				if err := s.backend.SubscribeCancellation(ctx, c.client()); err != nil && !errors.Is(err, levels.ErrAlreadyRegistered) {
					return nil, err
				}
			}
			client.hasRegistered = true
			client.awaitsSubscription = false
			if err := s.setUnits(ctx, &registration); err != nil {
				return nil, fmt.Errorf("register callback: %w", err)
			}
			registration.PID = client.pid
			id, err := s.backend.Register(ctx, registration)

			return result(RegistrationPath(id), err)
		},
	}, nil
}

func (s *Server) prepareUnregister(c *call) (preparedCall, error) {
	path := c.body[0].(dbus.ObjectPath)
	id, valid := parseNumberedPath(path, registrationPrefix)
	if !valid {
		return preparedCall{}, fmt.Errorf("unregister callback: %w: %s is not a registration", levels.ErrNoSuchRegistration, quote(string(path)))
	}

	return preparedCall{run: func(ctx context.Context) ([]any, error) {
		return nil, s.backend.Unregister(ctx, c.client(), levels.RegistrationID(id))
	}}, nil
}

func (s *Server) prepareDone(c *call) (preparedCall, error) {
	tag := c.body[0].(uint64)
	status := c.body[1].(int32)
	message := c.body[2].(string)
	if status != StatusDone && status != StatusError {
		return preparedCall{}, fmt.Errorf("done: %w: status %d, want %d (done) or %d (error)", levels.ErrInvalid, status, StatusDone, StatusError)
	}
	done := machine.CallbackDone{Client: c.client(), Tag: levels.Tag(tag), OK: status == StatusDone, Message: failureText(message)}

	return preparedCall{run: func(ctx context.Context) ([]any, error) {
		return nil, s.backend.Done(ctx, done)
	}}, nil
}

func (s *Server) prepareHealth(c *call) (preparedCall, error) {
	health := machine.ComponentHealth{
		Client: c.client(), Component: c.body[0].(string), OK: c.body[1].(bool), Reason: failureText(c.body[2].(string)),
	}
	if err := checkComponent(health.Component); err != nil {
		return preparedCall{}, fmt.Errorf("report health: %w", err)
	}

	return componentCall(health.Component, func(ctx context.Context) ([]any, error) { return nil, s.backend.ReportHealth(ctx, health) }), nil
}

// prepareSubscribe serves clients that subscribe before they register. A polkit rule for one component cannot allow that call,
// which names none, so the subscription then begins with the first registration.
func (s *Server) prepareSubscribe(c *call) (preparedCall, error) {
	return preparedCall{
		run: func(ctx context.Context) ([]any, error) { return nil, s.backend.SubscribeCancellation(ctx, c.client()) },
		instead: func(ctx context.Context) ([]any, error) {
			callerIdentity(ctx).awaitsSubscription = true

			return nil, nil
		},
	}, nil
}

// prepareOperation returns the preparation of an operation. Its result is the path of the operation, or the steps of a dry run.
func (s *Server) prepareOperation(verb string, dryRun bool) preparer {
	return func(c *call) (preparedCall, error) {
		now, unready := s.status()
		request, err := parseOperation(c.body)
		if err = cmp.Or(unready, err); err != nil {
			return preparedCall{}, fmt.Errorf("%s operation: %w", verb, err)
		}
		node, err := parseNode(c.body[1].(string))
		if err != nil {
			return preparedCall{}, fmt.Errorf("%s operation %s: %w", verb, request.Kind, err)
		}
		request.DryRun = dryRun

		return s.operationCall(request, node, now.Node), nil
	}
}

// operationCall returns the call that starts or plans an operation. self is the name of this node.
func (s *Server) operationCall(request machine.OperationRequested, node, self levels.NodeID) preparedCall {
	return preparedCall{
		runsCode: request.Unit != "",
		details: map[string]string{
			"operation": request.Kind.String(), "node": string(cmp.Or(node, self)), "mode": request.Mode.String(), "to": string(request.To),
		},
		run: func(ctx context.Context) ([]any, error) {
			request.By = callerText(ctx)
			id, steps, err := s.backend.OperationOn(ctx, node, request)
			if request.DryRun {
				return result(steps, err)
			}

			return result(OperationPath(id), err)
		},
	}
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
func (s *Server) eventMatch(member string) string {
	return "type='signal',sender='" + s.busName + "',path='" + RootPath + "',interface='" + ManagerInterface + "',member='" + member + "'"
}

func (s *Server) prepareConfig(c *call) (preparedCall, error) {
	key := c.body[0].(string)
	if err := checkText("key", key, MaxConfigKey); err != nil {
		return preparedCall{}, fmt.Errorf("get config: %w", err)
	}
	ofBus := map[string]string{
		"channel":            s.busName,
		"event.master-ready": s.eventMatch("MasterReady"),
		"event.disqualified": s.eventMatch("NodeDisqualified"),
		"event.qualified":    s.eventMatch("NodeQualified"),
	}
	if text, exists := ofBus[key]; exists {
		return immediateCall([]any{dbus.MakeVariant(text)}), nil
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

func (s *Server) prepareStatus(*call) (preparedCall, error) {
	now, err := s.status()
	if err != nil {
		return preparedCall{}, err
	}
	text, err := now.json()

	return immediateCall([]any{text}), err
}

func (s *Server) prepareHistory(c *call) (preparedCall, error) {
	limit := int(min(c.body[0].(uint32), maxHistoryLimit))

	return slowCall(func(ctx context.Context) ([]string, error) { return s.backend.History(ctx, limit) }), nil
}

func (s *Server) prepareNodeStatus(node levels.NodeID, _ *call) (preparedCall, error) {
	return slowCall(func(ctx context.Context) (string, error) { return s.backend.NodeStatus(ctx, node) }), nil
}

// prepareHeld returns the preparation of Retry, Skip or Abort.
func prepareHeld(decide func(context.Context, levels.Sequence) error) preparer {
	return func(c *call) (preparedCall, error) {
		sequence, err := checkSequence(c.body[0].(string), levels.ParseSequence)
		if err != nil {
			return preparedCall{}, fmt.Errorf("%s: %w", strings.ToLower(c.member), err)
		}

		return preparedCall{
			details: map[string]string{"sequence": sequence.String(), "operation": strings.ToLower(c.member)},
			run:     func(ctx context.Context) ([]any, error) { return nil, decide(ctx, sequence) },
		}, nil
	}
}

// prepareSimple returns the preparation of a method that takes only flags.
func prepareSimple(operation string, do func(context.Context) error) preparer {
	return func(*call) (preparedCall, error) {
		return namedCall(operation, func(ctx context.Context) ([]any, error) { return nil, do(ctx) }), nil
	}
}
