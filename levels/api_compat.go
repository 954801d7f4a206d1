package levels

import (
	"slices"
	"strings"
)

// CompatKey is a key of the table [compat]. It keeps one behavior of an earlier release; cssc.toml(5) describes each.
type CompatKey string

// The keys that keep a behavior of version 0.2.
const (
	CompatRecoverRolesOnly   CompatKey = "recover_roles_only"
	CompatIgnoreRestartLoops CompatKey = "ignore_restart_loops"
	CompatFailCleanExits     CompatKey = "fail_clean_exits"
	CompatIgnoreLinks        CompatKey = "ignore_links"
	CompatIgnoreFailedStops  CompatKey = "ignore_failed_stops"
	CompatLeaveProcesses     CompatKey = "leave_processes"
	CompatSkipProbes         CompatKey = "skip_probes"
	CompatLocalEndpoints     CompatKey = "local_endpoints"
	CompatLenientStatusCheck CompatKey = "lenient_status_check"
	CompatRefuseRepeatedJoin CompatKey = "refuse_repeated_join"
	CompatKeepConnections    CompatKey = "keep_connections"
	CompatNoNonlocalBind     CompatKey = "no_nonlocal_bind"
	CompatConvertNumbers     CompatKey = "convert_numbers"
)

// The keys that keep a behavior of version 0.3.
const (
	CompatKeepFenceTimeouts CompatKey = "keep_fence_timeouts"
	CompatUnlistedRequests  CompatKey = "allow_unlisted_requests"
	CompatUnlimitedARP      CompatKey = "unlimited_arp"
	CompatIgnoreSubunits    CompatKey = "ignore_subunits"
	CompatHashLineEnds      CompatKey = "hash_line_ends"
	CompatDelayMoves        CompatKey = "delay_moves"
	CompatKeepForcedMaster  CompatKey = "keep_forced_master"
	CompatSkipClientProbes  CompatKey = "skip_client_probes"
	CompatKeepBrokenMaster  CompatKey = "keep_broken_master"
	CompatKeepStaleVice     CompatKey = "keep_stale_vice"
)

// CompatKeepStoppedUnits keeps a behavior of version 0.4.
const CompatKeepStoppedUnits CompatKey = "keep_stopped_units"

// The keys that keep a behavior of version 0.5.
const (
	CompatAllowSkippedServices CompatKey = "allow_skipped_services"
	CompatHoldShutdowns        CompatKey = "hold_shutdowns"
	CompatSeparateGroups       CompatKey = "separate_groups"
)

// The keys that keep a behavior of version 0.6. Later versions add more keys.
const (
	CompatSpareCallbackServices   CompatKey = "spare_callback_services"
	CompatAllowUnreachedCallbacks CompatKey = "allow_unreached_callbacks"
	CompatCallbacksReplicate      CompatKey = "callbacks_replicate"
	CompatIgnoreListeners         CompatKey = "ignore_listeners"
)

// Compat lists the keys that are in effect, sorted.
type Compat []CompatKey

// Has reports whether the key is in effect.
func (c Compat) Has(key CompatKey) bool { return slices.Contains(c, key) }

// Versions 0.1 and 0.2 send texts without kinds. Only the code below derives a kind from a text. Its phrases are
// those of the releases: they do not follow a rewording, and a new kind needs none.

// legacyPhrase identifies a kind by the beginning of a text, or by a part of it.
type legacyPhrase struct {
	kind         ProblemKind
	prefix, part string
}

// legacyPhrases returns the phrases on which a decision depends. The first match counts. The problems in gossip come first,
// because they may quote any text of a service.
func legacyPhrases() []legacyPhrase {
	return []legacyPhrase{
		{kind: ProblemHeld, prefix: "held: "},
		{kind: ProblemMemberFailed, prefix: "failed: "},
		{kind: ProblemLeftoverUnits, prefix: "still runs "},
		{kind: ProblemStrayUnits, prefix: "units run without their role: "},
		{kind: ProblemGuardStopped, prefix: "takes no role: cssc-guard"},
		{kind: ProblemUnitsOutdated, prefix: "takes no role: "},
		{kind: ProblemPromoteFailed, part: legacyBackoff},
		{kind: ProblemLocked, prefix: legacyLocked},
		{kind: ProblemNodeSilent, prefix: "silent"},
		{kind: ProblemFlapping, prefix: "the master has changed too often"},
		{kind: ProblemNetworkFailed, prefix: "cannot listen on "},
		{kind: ProblemConfigRejected, prefix: "the configuration cannot be read"},
		{kind: ProblemUnitMasked, prefix: "it is masked"},
		{kind: ProblemUnitUnstartable, part: " cannot be started there: "},
		{kind: ProblemUnitDetached, part: " is at no level there"},
		{kind: ProblemKeysDiffer, part: " and this node have different keys"},
		{kind: ProblemLogindDelayShort, part: "InhibitDelayMaxSec: "},
		{kind: ProblemNotListed, part: `" is in the node table; `},
		{kind: ProblemUnknownRequest, part: "does not know the question"},
	}
}

const (
	legacyBackoff = "promote failed, no role "
	legacyLocked  = "locked; to unlock: "
)

// LegacyProblem returns the problem for a text that has arrived without a kind, as from a node of an earlier release. An
// unknown text has the kind ProblemOther.
func LegacyProblem(text string) Problem {
	problem := NewProblem(legacyKind(text), text)
	for _, command := range []string{"cssc start", "cssc sync", "cssc reload", "cssc sequence retry promote", "cssc unlock"} {
		if strings.Contains(text, command) {
			problem.Commands = append(problem.Commands, command)
		}
	}
	if problem.Kind == ProblemPromoteFailed {
		problem.Text = text[strings.Index(text, legacyBackoff):]
	}
	if problem.Kind == ProblemLocked {
		problem.Commands = []string{strings.TrimPrefix(text, legacyLocked)}
	}
	if problem.Kind == ProblemUnitUnstartable || problem.Kind == ProblemUnitDetached {
		problem.Unit, _, _ = strings.Cut(text, " ")
	}

	return problem
}

func legacyKind(text string) ProblemKind {
	for _, phrase := range legacyPhrases() {
		if strings.HasPrefix(text, phrase.prefix) && strings.Contains(text, phrase.part) {
			return phrase.kind
		}
	}

	return ProblemOther
}
