package levels

import "slices"

// CompatKey is a key of the table [compat]. It keeps one behavior of an earlier release; cssc.toml(5) describes each.
type CompatKey string

// The keys. Later versions add more.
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
	CompatKeepFenceTimeouts  CompatKey = "keep_fence_timeouts"
	CompatRefuseRepeatedJoin CompatKey = "refuse_repeated_join"
	CompatUnlistedRequests   CompatKey = "allow_unlisted_requests"
	CompatKeepConnections    CompatKey = "keep_connections"
	CompatNoNonlocalBind     CompatKey = "no_nonlocal_bind"
	CompatUnlimitedARP       CompatKey = "unlimited_arp"
	CompatConvertNumbers     CompatKey = "convert_numbers"
	CompatHashLineEnds       CompatKey = "hash_line_ends"
)

// Compat lists the keys that are in effect, sorted.
type Compat []CompatKey

// Has reports whether the key is in effect.
func (c Compat) Has(key CompatKey) bool { return slices.Contains(c, key) }
