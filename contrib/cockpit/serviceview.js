// SPDX-License-Identifier: Apache-2.0
// Pure functions from the status documents of several nodes to the tables of services and checks.

import { health, outcome } from "./view.js";

const ORDER = [
	"init",
	"ready",
	"master",
	"vice",
	"spare",
	"offline",
	"promote",
	"demote",
	"disqualify",
	"qualify",
	"shut",
	"reconnect",
	"master-change",
	"node-change",
	"reconnect",
	"node-change",
];
const LAST = 100; // higher than any numbered level

// place splits "master-change-0", "init-3" or "ready" into a name and a level for sorting.
function place(target) {
	const [, name, level] = target.match(/^(.*?)(?:-(\d+|last))?$/);
	return { name, level: level ?? "" };
}

// The plain target of a role, which has no level, starts after the last one.
const rank = ({ name, level }) => ORDER.indexOf(name) * 1000 + ({ last: LAST, "": LAST + 1 }[level] ?? Number(level));

const ROLES = ["master", "vice", "spare", "offline"];
const LASTING = ["init", "ready", ...ROLES];

// idle reports whether a unit belongs to another role than the node has now.
const idle = (place, outcome, role) => ROLES.includes(place.name) && place.name !== role && outcome !== "failed";

// progress returns the outcome of a unit; while a run starts it, the run knows more than the list of units.
const progress = ({ unit, outcome }, run) =>
	outcome === "waiting" && run?.participants?.some((p) => p.name === unit && p.outcome === "running")
		? "running"
		: outcome;

const IDLE = { text: "–" };

// memberEntry describes a unit by its state. The units of a sequence such as promote
// have only the outcome of their last start.
function memberEntry(member, service, status) {
	const at = place(member.target);
	const entry = { name: member.unit, unit: member.unit, kind: "unit", place: at, reason: member.reason ?? "" };
	if (!service || !LASTING.includes(at.name))
		return { ...entry, result: idle(at, member.outcome, status.role) ? IDLE : outcome(progress(member, status.run)) };
	const named = { ...entry, kind: service.kind, name: service.kind === "unit" ? member.unit : service.name };
	if (service.target !== member.target || (service.state === "stopped" && !service.wanted && !service.kept_stopped))
		return { ...named, result: IDLE, reason: "" };
	return { ...named, service, result: health(service.state), reason: service.reason ?? "" };
}

// unitEntries adds the services that are kept stopped, which are members of no level. A shared unit has an entry for each address.
function unitEntries(status) {
	const kept = (status.services ?? []).filter((service) => service.kept_stopped);
	const members = (status.members ?? []).filter((member) => !kept.some(({ unit }) => unit === member.unit));
	return [...members, ...kept].flatMap((member) => {
		const own = (status.services ?? []).filter((s) => s.unit === member.unit && s.kind !== "component");
		const listed = own[0]?.kind === "address" ? own : [own[0]];
		return listed.map((service) => memberEntry(member, service, status));
	});
}

// entriesOf lists the units and the callbacks of a node.
const entriesOf = (status) => [
	...unitEntries(status),
	...[...(status.registrations ?? []), ...(status.notifications?.registrations ?? [])].map((r) => ({
		name: r.component,
		unit: r.unit ?? "",
		kind: "callback",
		place: { name: r.position.sequence, level: r.position.level },
		result: outcome("registered"),
		reason: "",
	})),
];

const placeText = ({ name, level }) => `${name} ${level}`.trim();

// isResting reports whether a node is not meant to run a unit now, so that the unit's callbacks are not missing there.
function isResting({ services = [] }, unit) {
	const own = services.filter((service) => service.unit === unit);
	return own.length > 0 && !own.some((service) => service.wanted);
}

// serviceRows compares the nodes with statuses; here is that of this node. A unit has one row for all its roles, and a
// component one for all its callbacks. Missing marks a service that other nodes have and an eligible node has not.
// The status of a node that does not answer is { node, silent: true }.
export function serviceRows(here, statuses) {
	const eligible = new Set(here.nodes.filter((node) => node.eligible).map((node) => node.node));
	const entries = statuses.flatMap((status) => entriesOf(status).map((entry) => ({ ...entry, node: status.node })));
	entries.sort((a, b) => rank(a.place) - rank(b.place) || a.name.localeCompare(b.name));
	const rows = new Map();
	for (const entry of entries) {
		const isOneRun = entry.kind !== "callback" && !LASTING.includes(entry.place.name); // each has its own outcome
		const key = [entry.kind, entry.name, isOneRun && placeText(entry.place)].join(" ");
		rows.set(key, [...(rows.get(key) ?? []), entry]);
	}
	return [...rows.values()].map((row) => {
		const [{ name, unit, kind }] = row;
		const services = row.map(({ service }) => service).filter(Boolean);
		const cell = (status) => {
			const own = row.filter(({ node }) => node === status.node);
			const { result, reason } =
				own.find((entry) => entry.result.tone === "bad") ?? own.find((entry) => entry.result !== IDLE) ?? own[0] ?? {};
			if (result) return { result, reason };
			if (status.silent) return UNKNOWN;
			return { missing: eligible.has(status.node) && !(kind === "callback" && isResting(status, unit)) };
		};
		return {
			name,
			unit,
			kind,
			place: [...new Set(row.map(({ place }) => placeText(place)))].join(", "),
			here: row.some(({ node }) => node === here.node),
			isKeptStopped: services.some((service) => service.kept_stopped),
			wantedStates: services.filter((service) => service.wanted).map((service) => service.state),
			nodes: statuses.map(cell),
		};
	});
}

const UNIT_PREFIX = "cssc-"; // names.UnitPrefix: "cssc service" refuses these units

// controls returns the actions of "cssc service" that fit the state of a row. Only a [[service]] can be kept stopped.
// A failed unit may have ended, or run with a check that fails, so it can be started and restarted.
export function controls({ kind, name, isKeptStopped, wantedStates }, { configured }) {
	if (kind !== "unit" || name.startsWith(UNIT_PREFIX)) return [];
	if (isKeptStopped) return [{ kind: "start-service", name }];
	return [
		wantedStates.some((state) => ["stopped", "failed"].includes(state)) && { kind: "start-service", name },
		wantedStates.some((state) => state !== "stopped") && { kind: "restart-service", name },
		configured.includes(name) && { kind: "stop-service", name },
	].filter(Boolean);
}

// removals returns the actions that take a service out of the cluster. Configured has the units of [[service]], and
// attached those that "cssc attach" has added on this node.
export const removals = ({ kind, name, here }, { configured, attached }) => [
	...(kind === "address" ? [{ kind: "remove-address", name }] : []),
	...(kind === "unit" && configured.includes(name) ? [{ kind: "remove-service", name }] : []),
	...(kind === "unit" && here && attached.includes(name) ? [{ kind: "detach", unit: name }] : []),
];

const UNKNOWN = { result: health("unknown"), reason: "" };

// checkRows compares the checks of the nodes with statuses.
export function checkRows(statuses) {
	const all = new Map(statuses.flatMap((status) => status.checks ?? []).map((check) => [check.name, check]));
	const cell = (status, name) => {
		const check = status.checks?.find((one) => one.name === name);
		if (!check) return status.silent ? UNKNOWN : { missing: false };
		if (check.state === "idle") return { result: IDLE, reason: "" };
		return { result: health(check.state), reason: check.state === "passing" ? "" : (check.output ?? "") };
	};
	return [...all.values()].map(({ name, kind, target, unit }) => ({
		name,
		unit: unit ?? "",
		target: `${kind} ${target}`,
		nodes: statuses.map((status) => cell(status, name)),
	}));
}

// isUnsettled reports whether a service or a check of "cssc status" is about to change. Other nodes send no signal for that.
export const isUnsettled = ({ cluster_services: services, cluster_checks: checks }) =>
	[...services, ...checks].some(({ state }) => ["starting", "stopping", "unknown"].includes(state));
