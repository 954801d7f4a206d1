package machine

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/clientnet"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// option applies an option of the case line, for example top=3, shut.top=1 or eligible=false.
func (s *scenarioRunner) option(key string, values []string, options *Options) {
	s.t.Helper()
	value := strings.Join(values, ",")
	switch key {
	case "top":
		for _, sequence := range levels.Sequences() {
			s.config.Sequences[sequence].LevelRange.Top = levels.Level(s.number(value))
		}
	case "eligible":
		s.config.Eligible = value == "true"
	case "qualified":
		options.Qualified = value == "true"
	case "on_member_failure":
		s.config.OnMemberFailure = map[levels.Role]recovery.FailureAction{}
		for word := range strings.SplitSeq(value, ",") {
			role, action, _ := strings.Cut(word, ":")
			of, _ := levels.ParseRole(role)
			s.config.OnMemberFailure[of] = recovery.FailureAction(slices.Index([]string{"report", "restart", "switchover"}, action))
		}
	case "slow_rise": // the value is a check that needs several attempts to pass
		s.config.Recovery.Checks = map[string]recovery.CheckTiming{value: {RiseLag: 2 * time.Second}}
	case "defaults": // no on_failure is set, and the value is a listed service of master-last or init-0
		s.config.Recovery.Sequences = []levels.Sequence{levels.Init, levels.Promote, levels.Demote}
		s.config.Recovery.Listed = map[levels.Target][]string{levels.RoleTarget(levels.RoleMaster, levels.Last): {value}, {Group: "init", Level: 0}: {value}}
	case "untimed": // no sequence has a timeout, and the value says whether the shutdown has one
		s.config.Recovery.Untimed, s.config.Recovery.HasShutdownTimeout = levels.Sequences(), value == "but-shutdown"
	case "shutdown.timeout":
		s.config.Recovery.ShutdownTimeout, _ = time.ParseDuration(value)
	case "stopped":
		s.config.Recovery.Stopped = strings.Fields(value)
	case "continues": // the [[component]] of this unit has on_failure = "continue"
		s.config.Components = map[string]ComponentConfig{value: {OnFailure: levels.PolicyContinue}}
	case "flap_limit":
		s.config.Recovery.MoveLimit = s.number(value)
	case "failback":
		delay, err := time.ParseDuration(value)
		s.requireNoError(err)
		s.config.Recovery.Failback = delay
	case "gate_vice":
		s.config.GateVice = value == "true"
	case "takeover":
		limit, err := time.ParseDuration(value)
		s.requireNoError(err)
		s.config.TakeoverLimit = limit
	case "max":
		s.config.MaxRegistrations = s.number(value)
	case "max_per_client":
		s.config.MaxRegistrationsPerClient = s.number(value)
	default:
		s.configure(key, value)
	}
}

// configure applies an option of the form sequence.setting or sequence.level.setting.
func (s *scenarioRunner) configure(key, value string) {
	s.t.Helper()
	parts := strings.Split(key, ".")
	sequence, err := levels.ParseSequence(parts[0])
	s.requireNoError(err)
	config := s.config.Sequences[sequence]
	level := LevelConfig{}
	switch setting := parts[len(parts)-1]; setting {
	case "top":
		config.LevelRange.Top = levels.Level(s.number(value))
	case "on_failure":
		level.OnFailure, err = levels.ParsePolicy(value)
		s.requireNoError(err)
	case "timeout":
		level.Timeout, err = time.ParseDuration(value)
		s.requireNoError(err)
	default:
		s.t.Fatalf("unknown setting %q", key)
	}
	if len(parts) == 3 {
		at, err := levels.ParseLevel(parts[1])
		s.requireNoError(err)
		config.Levels = maps.Clone(config.Levels)
		if config.Levels == nil {
			config.Levels = map[levels.Level]LevelConfig{}
		}
		config.Levels[at] = level
	} else if level.OnFailure != levels.PolicyInherit {
		config.OnFailure = level.OnFailure
	} else if level.Timeout > 0 {
		config.Timeout = level.Timeout
	}
	s.config.Sequences[sequence] = config
}

func clientOf(named map[string]string) levels.ClientID {
	if client, given := named["client"]; given {
		return levels.ClientID(client)
	}

	return ":1.1"
}

func (s *scenarioRunner) registration(plain []string, named map[string]string) levels.Registration {
	s.t.Helper()
	registration := levels.Registration{Component: plain[0], Client: clientOf(named), Unit: named["unit"], CatchUp: slices.Contains(plain, "catch-up")}
	registration.NoCatchUp = slices.Contains(plain, "no-catch-up")
	registration.IsPrimary = slices.Contains(plain, "primary")
	registration.IsRenewal = slices.Contains(plain, "renew")
	registration.EndsWithUnit = !slices.Contains(plain, "script")
	registration.ServesInUnit = registration.EndsWithUnit && registration.IsPrimary
	registration.Caller = named["caller"]
	registration.PID = uint32(s.number(cmp.Or(named["pid"], "0")))
	sequence, level, _ := strings.Cut(plain[1], ":")
	registration.Position.Sequence, _ = levels.ParseRegistrationSequence(sequence)
	registration.Position.Level, _ = levels.ParseLevel(level)
	if level != registration.Position.Level.String() {
		registration.Position.Level = levels.Level(s.number(level)) // a case may use a level that is out of range
	}
	if text := named["on_failure"]; text != "" {
		policy, err := levels.ParsePolicy(text)
		s.requireNoError(err)
		registration.OnFailure = policy
	}
	if text := named["timeout"]; text != "" {
		limit, err := time.ParseDuration(text)
		s.requireNoError(err)
		registration.Timeout = limit
	}

	return registration
}

func (s *scenarioRunner) done(name string, named map[string]string) CallbackDone {
	s.t.Helper()
	done := CallbackDone{Client: clientOf(named), OK: true}
	if message, failed := named["error"]; failed {
		done.OK, done.Message = false, message
	}
	if tag, raw := strings.CutPrefix(name, "#"); raw {
		done.Tag = levels.Tag(s.number(tag))

		return done
	}
	for _, open := range s.machine.View().Pending {
		if open.Registration.Component == name {
			done.Tag = open.Tag
			if named["client"] == "" {
				done.Client = open.Registration.Client
			}

			return done
		}
	}
	s.print("!! no open invocation of %s", name)

	return done
}

func (s *scenarioRunner) role(word string, plain []string, named map[string]string) RoleChanged {
	s.t.Helper()
	role, err := levels.ParseRole(word)
	s.requireNoError(err)
	if text := named["term"]; text != "" {
		s.term = levels.Term(s.number(text))
	}
	changed := RoleChanged{Role: role, Term: s.term, Master: "n2", Vice: levels.NodeID(named["vice"])}
	switch role {
	case levels.RoleMaster:
		changed.Master = "n1"
	case levels.RoleVice:
		changed.Vice = "n1"
	default:
	}
	if master, given := named["master"]; given {
		changed.Master = levels.NodeID(master)
	}
	changed.Lost, changed.Unplanned = slices.Contains(plain, "lost"), slices.Contains(plain, "unplanned")

	return changed
}

func (s *scenarioRunner) gate(word string, named map[string]string) MasterProgress {
	s.t.Helper()
	progress := MasterProgress{Master: s.machine.View().Master, Term: s.term, Complete: word == "complete", Ready: word == "complete" && named["ready"] != "false"}
	if master, given := named["master"]; given {
		progress.Master = levels.NodeID(master)
	}
	if word == "promote" {
		progress.Complete = true
	}
	if count, rank, isGiven := strings.Cut(named["restarts"], "@"); isGiven {
		progress.Restarts = levels.PrimaryRestarts{Count: uint32(s.number(count)), Rank: uint8(s.number(rank))}
	}
	if text := named["reached"]; text != "" {
		level, err := levels.ParseLevel(text)
		s.requireNoError(err)
		progress.Started, progress.Reached = true, level
	}

	return progress
}

// holder parses a line such as: holder master n2 role=master state=up running=promote:3
// problem=text, where the problem is a held run.
func (s *scenarioRunner) holder(plain []string, named map[string]string) RoleHoldersObserved {
	s.t.Helper()
	holder := RoleHolder{Node: levels.NodeID(plain[1]), State: levels.StateUp}
	holder.Role, _ = levels.ParseRole(plain[0])
	if text := named["role"]; text != "" {
		holder.Role, _ = levels.ParseRole(text)
	}
	if text := named["state"]; text != "" {
		state, err := levels.ParseNodeState(text)
		s.requireNoError(err)
		holder.State = state
	}
	if text := named["running"]; text != "" {
		sequence, level, _ := strings.Cut(text, ":")
		holder.RunningLevel.Sequence, _ = levels.ParseSequence(sequence)
		holder.RunningLevel.Level, _ = levels.ParseLevel(level)
	}
	if holder.Problem = named["problem"]; holder.Problem != "" {
		holder.ProblemKind = levels.ProblemHeld
	}
	if plain[0] == "master" {
		s.holders.Master = holder
	} else {
		s.holders.Vice = holder
	}

	return s.holders
}

// setClusterSummary parses a line such as: cluster quorate=false n2=ok n3=unreachable,locked. The
// summary is part of all later operations, until: cluster unknown.
func (s *scenarioRunner) setClusterSummary(first string, named map[string]string) {
	s.t.Helper()
	if s.clusterSummary = nil; first == "unknown" {
		return
	}
	summary := &ClusterSummary{Quorate: named["quorate"] != "false", Voters: 3, VotersHeard: 3, Candidates: []TakeoverCandidate{}}
	if !summary.Quorate {
		summary.VotersHeard = 1
	}
	summary.Replicas = strings.Fields(named["sets"])
	delete(named, "quorate")
	delete(named, "sets")
	for _, name := range slices.Sorted(maps.Keys(named)) {
		node := levels.NodeView{Node: levels.NodeID(name), State: levels.StateUp, Eligible: true, Qualified: true, Alive: true, InStep: true}
		for word := range strings.SplitSeq(named[name], ",") {
			s.addObstacle(&node, word)
		}
		summary.Candidates = append(summary.Candidates, TakeoverCandidate{Node: node.Node, Obstacles: node.Obstacles()})
	}
	s.clusterSummary = summary
}

// addObstacle changes the node so that it cannot take over.
func (s *scenarioRunner) addObstacle(node *levels.NodeView, word string) {
	s.t.Helper()
	switch word {
	case "ok":
	case "unreachable":
		node.Alive = false
	case "left":
		node.Alive, node.State = false, levels.StateDown
	case "locked":
		node.Qualified = false
	case "witness":
		node.Eligible = false
	case "initializing":
		node.State = levels.StateInitializing
	case "differs":
		node.InStep, node.Differs = false, []string{"mastership.lease"}
	case "backoff":
		node.Barred, node.Trouble = true, "promote failed, no role until 14:03:22: web failed: no database"
		node.TroubleKind = levels.ProblemPromoteFailed
	case "held":
		node.Trouble, node.TroubleKind = "held: web failed: no database", levels.ProblemHeld
	default:
		s.t.Fatalf("unknown obstacle %q", word)
	}
}

func (s *scenarioRunner) operation(kind string, plain []string, named map[string]string) OperationRequested {
	s.t.Helper()
	request := OperationRequested{
		To: levels.NodeID(named["to"]), By: "uid 0", Reason: named["reason"],
		Force: slices.Contains(plain, "force"), DryRun: slices.Contains(plain, "dry-run"),
		AwaitsStandbys: slices.Contains(plain, "awaits-standbys"), AwaitsMaster: slices.Contains(plain, "awaits-master"),
		CallbacksOnly: slices.Contains(plain, "callbacks-only"), KeepVoting: slices.Contains(plain, "keep-voting"), ClusterSummary: s.clusterSummary,
	}
	request.Kind, _ = levels.ParseOperationKind(kind)
	request.Mode, _ = levels.ParseMode(named["mode"])
	if by := named["by"]; by != "" {
		request.By = by
	}

	return request
}

func (s *scenarioRunner) component(name string, named map[string]string) {
	s.t.Helper()
	component := ComponentConfig{Unit: named["unit"], RestartOnDemote: named["demote"] == "restart"}
	if text := named["required"]; text != "" {
		for position := range strings.SplitSeq(text, ",") {
			sequence, level, _ := strings.Cut(position, ":")
			parsed, err := levels.ParseSequence(sequence)
			s.requireNoError(err)
			at, err := levels.ParseLevel(level)
			s.requireNoError(err)
			component.Required = append(component.Required, levels.Position{Sequence: parsed, Level: at})
		}
	}
	if text := named["on_failure"]; text != "" {
		policy, err := levels.ParsePolicy(text)
		s.requireNoError(err)
		component.OnFailure = policy
	}
	if text := named["timeout"]; text != "" {
		limit, err := time.ParseDuration(text)
		s.requireNoError(err)
		component.Timeout = limit
	}
	s.config.Components = maps.Clone(s.config.Components)
	s.config.Components[name] = component
	s.step(Configured{Config: s.config})
}

// endedMembers parses a line such as: ended db.service=failed:exited web.service=done:stopped.
func (s *scenarioRunner) endedMembers(named map[string]string) []levels.Member {
	s.t.Helper()
	var members []levels.Member
	for _, unit := range slices.Sorted(maps.Keys(named)) {
		members = append(members, s.member(unit, named[unit]))
	}

	return members
}

// member parses a text such as "done" or "failed:exit status 1".
func (s *scenarioRunner) member(unit, text string) levels.Member {
	s.t.Helper()
	word, reason, _ := strings.Cut(text, ":")
	outcome, err := levels.ParseOutcome(word)
	s.requireNoError(err)

	has := func(word string) bool { return slices.Contains(strings.Split(reason, ","), word) }
	member := levels.Member{
		Unit: unit, Outcome: outcome, Reason: reason, IsRequested: has("requested"), WasStoppedAlong: has("along"), IsNeedAway: has("need-away"),
		IsStuck: has("stuck"), IsStopping: has("stopping"), IsUnmet: has("unmet"), HasExitedAtOnce: has("at-once"),
		IsRestarting: has("restarting"), WasKilled: has("killed"), IsInLoop: has("loop"),
	}
	if has("unseen") {
		member.Reason, member.IsEndUnseen = advice.EndUnseen, true
	}
	if has("wants-db") {
		member.StoppedNeed = "db.service"
	}
	if has("old-start") {
		member.StartedAt = 1
	} else if has("new-start") {
		member.StartedAt = s.now
	}
	if has("lost-device") {
		member.IsNeedAway, member.LostNeed = true, "dev-sdb.device"
	}
	for _, activity := range []levels.PackageActivity{levels.PackagesLocked, levels.PackagesChanging, levels.PackagesUnconfigured, levels.PackagesUnchanged} {
		if has(string(activity)) {
			member.Packages = activity
		}
	}

	return member
}

// handicapOfPeer ranks a fault as the peer would.
func (s *scenarioRunner) handicapOfPeer(fault levels.Fault) levels.Handicap {
	isOfReach := func(check levels.CheckView) bool {
		return check.Name == fault.Name && check.Reading().Sensor != clientnet.None
	}
	switch isCheck := fault.Kind == levels.FaultCheck; {
	case fault.Kind == levels.FaultComponent, layout.IsStorage(fault.Name):
		return levels.HandicapAllServices
	case fault.Kind == levels.FaultStart, isCheck && (fault.Name == "a" || fault.Name == "gateway"):
		return levels.HandicapMinor
	case isCheck && strings.HasPrefix(fault.Name, "link:"):
		return levels.HandicapCarrier
	case isCheck && slices.ContainsFunc(s.machine.state.Checks, isOfReach):
		return levels.HandicapReach
	default:
		return levels.HandicapService
	}
}

// peers parses a line such as: peers n0=fit,preferred n2=check:gateway,doubt n3=had:check:web.
func (s *scenarioRunner) peers(named map[string]string) (observed PeersObserved) {
	s.t.Helper()
	for _, name := range slices.Sorted(maps.Keys(named)) {
		words := strings.Split(named[name], ",")
		has := func(word string) bool { return slices.Contains(words, word) }
		peer := recovery.Peer{
			Node: levels.NodeID(name), CanTakeOver: !has("locked") && !has("initializing") && !has("unheard") && !has("vouched"),
			IsPreferred:    has("preferred"),
			IsInitializing: has("initializing"), MayClaim: has("unheard") || has("vouched"), IsTwin: has("unheard"),
			Standing: levels.Standing{GaveUp: has("gave-up"), Yielded: has("yielded"), Unsteady: has("unsteady")},
		}
		if has("answered") {
			peer.Standing.Answered = 1
		}
		if has("doubt") {
			peer.Standing.Doubts, peer.Standing.Doubted = 1, levels.HandicapCarrier
		}
		if has("doubts-reach") {
			peer.Standing.Doubts, peer.Standing.Doubted = 1, levels.HandicapReach
		}
		for _, word := range words {
			if failed, isPast := strings.CutPrefix(word, "had:"); isPast {
				kind, subject, _ := strings.Cut(failed, ":")
				peer.Standing.Failed |= recovery.FaultBits(levels.Fault{Kind: levels.FaultKind(kind), Name: subject})
			} else if kind, subject, isFault := strings.Cut(word, ":"); isFault {
				fault := levels.Fault{Kind: levels.FaultKind(kind), Name: subject}
				peer.Faults = append(peer.Faults, fault)
				peer.Standing.Handicap = peer.Standing.Handicap.Plus(s.handicapOfPeer(fault))
			}
		}
		if has("lacked-all") {
			peer.Standing.Lacked = levels.HandicapAllServices
		}
		if has("lacked") {
			peer.Standing.Lacked = levels.HandicapService
		}
		if standing := &peer.Standing; standing.Failed == 0 && (standing.GaveUp || standing.Lacked != 0) {
			standing.Failed = math.MaxUint32 // without "had:", it has failed with every fault
		}
		observed.Peers = append(observed.Peers, peer)
	}

	return observed
}

// nodesOf parses a line such as: nodes all n2=joined,unconfirmed,boot:b n3=lost,unseen,at:other. The loss delay is 2 s.
func nodesOf(plain []string, named map[string]string) NodesObserved {
	observed := NodesObserved{IsComplete: slices.Contains(plain, "all"), LossDelay: 2 * time.Second}
	for _, name := range slices.Sorted(maps.Keys(named)) {
		words := strings.Split(named[name], ",")
		node := NodeObservation{
			Node: levels.NodeID(name), Address: name + ".example", Event: levels.PeerEvent(words[0]),
			IsUnconfirmed: slices.Contains(words, "unconfirmed"), IsUnseen: slices.Contains(words, "unseen"),
		}
		for _, word := range words {
			if boot, found := strings.CutPrefix(word, "boot:"); found {
				node.Boot = boot
			}
			if address, found := strings.CutPrefix(word, "at:"); found {
				node.Address = address
			}
		}
		observed.Nodes = append(observed.Nodes, node)
	}

	return observed
}
