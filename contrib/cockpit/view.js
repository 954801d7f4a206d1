// SPDX-License-Identifier: Apache-2.0
// Pure functions from the status document of org.cssc.Agent1(5) to what the page shows. The words are
// those of cssc status.

import { mayBeServing, pauseEnd } from "./pause.js";
import { translate as _, format, nameRoot, word } from "./text.js";

export const hasLeft = (status) => status.election === "away";
const severalVoters = (status) => status.voters > 1 || status.nodes.length > 1;
const isHeld = (run) => run?.phase === "held";

// isBusy reports whether a run or an operation is in progress that does not wait for a person.
export const isBusy = (statuses) =>
	statuses.some(({ run }) => run && !["held", "finished"].includes(run.phase)) ||
	(statuses[0].operations ?? []).some(
		(operation) => operation.result === "running" && !statuses.some(({ run }) => isHeld(run)),
	);

// headline describes mastership and quorum.
export function headline(status) {
	if (hasLeft(status)) return []; // the notice says so
	const parts = [];
	if (!status.master) parts.push({ text: _("no master"), tone: "bad" });
	else if (mayBeServing(status))
		parts.push({ text: format(_("master $0 may be unreachable"), status.master), tone: "warn" });
	else if (status.outage) parts.push({ text: format(_("master $0 not serving"), status.master), tone: "bad" });
	else if (status.master_ready) parts.push({ text: format(_("master $0 ready"), status.master), tone: "good" });
	else parts.push({ text: format(_("master $0 not ready yet"), status.master), tone: "warn" });
	if (status.vice) parts.push({ text: format(_("vice $0"), status.vice) });
	else parts.push({ text: _("no vice"), tone: status.nodes.filter((node) => node.eligible).length > 1 ? "warn" : "" });
	parts.push({ text: format(_("term $0"), status.term) });
	parts.push({ text: quorum(status), tone: quorumTone(status) });
	if (status.pause) parts.push({ text: format(_("paused until $0"), pauseEnd(status.pause)), tone: "warn" });
	const problems = attention(status).length;
	if (problems > 0) parts.push({ text: format(_("problems: $0"), problems), tone: hasError(status) ? "bad" : "warn" });
	return parts;
}

export const guarantee = (status) => (status.guarantee ? format(_("guarantee: $0"), status.guarantee.text) : "");

const hasError = (status) => status.diagnosis?.some(({ severity }) => severity === "error");

function quorumTone(status) {
	if (!status.quorate) return "bad";
	return status.voters_heard < status.voters ? "warn" : "good";
}

// worstTone sums up the parts of the headline.
export const worstTone = (parts) =>
	["bad", "warn", "good"].find((tone) => parts.some((part) => part.tone === tone)) ?? "";

const countVotes = (nodes) => nodes.reduce((sum, node) => sum + (node.vote ? 1 + Boolean(node.second_vote) : 0), 0);

function quorum(status) {
	if (!severalVoters(status)) return status.quorate ? _("quorum") : _("no quorum");
	if (status.quorate) return format(_("quorum $0 of $1"), status.voters_heard, status.voters);
	if (status.election === "forming" && !status.votes) return _("no quorum, no vote yet");
	if (status.votes > countVotes(status.nodes))
		return format(_("no quorum, $0 of $1 votes"), countVotes(status.nodes.filter((node) => node.alive)), status.votes);
	return format(_("no quorum, $0 of $1 voters"), status.voters_heard, status.voters);
}

const ROLE_TONES = { master: "master", vice: "vice", offline: "warn" };

// nodeRows describes each node. Others holds the status documents of other nodes that are busy.
export function nodeRows(status, others = []) {
	return status.nodes.map((node) => {
		const there = node.self ? status : others.find((other) => other.node === node.node);
		const why = there ? ownReason(there, node) : (node.why ?? "");
		return {
			name: node.node,
			self: node.self,
			role: { text: node.role === "unknown" ? "" : word(node.role), tone: ROLE_TONES[node.role] },
			state: presence(status, node),
			level: there ? ownLevel(there) : otherLevel(node),
			why,
			// After a leave, the notice has the button. During a run, the row shows the run and not the problem.
			remedies: hasLeft(status) || there?.run || there?.syncing ? [] : remedies(node.problem, status),
		};
	});
}

function presence(status, node) {
	if (hasLeft(status) && !node.self) return { text: _("unknown") };
	if (node.other_cluster) return { text: _("other cluster"), tone: "bad" };
	const kind = node.problem?.kind;
	if (!node.alive && ["node-unseen", "not-listed"].includes(kind)) return { text: _("unknown"), tone: "bad" };
	const left = kind ? kind === "node-left" : ["down", "leaving"].includes(node.state) && node.heard;
	if (!node.alive && !node.self && !left) return { text: _("silent"), tone: "bad" };
	return { text: word(node.state), tone: node.state === "up" ? "good" : "warn" };
}

const DEFAULT_TARGET = /^(init|ready|master|vice|spare|offline)(-last)?$/;

// hasLevels reports whether a node has a callback, or a unit for which somebody has chosen a level.
export const hasLevels = ({ members, registrations, notifications }) =>
	(members ?? []).some(({ target }) => !DEFAULT_TARGET.test(target)) ||
	[...(registrations ?? []), ...(notifications?.registrations ?? [])].some((r) => r.component !== "cssc-groups");

// showsLevels reports whether the rows of nodeRows need their levels. Only that of a busy node has a number.
export const showsLevels = (status, rows) => hasLevels(status) || rows.some(({ level }) => /\d/.test(level));

function otherLevel(node) {
	if (!node.alive || !node.reached_any) return "";
	return node.reached === "last" ? _("init complete") : format(_("init $0"), node.reached);
}

function ownLevel(status) {
	if (status.run) return format(_("$0 $1 of $2"), status.run.sequence, status.run.level, status.run.top);
	if (status.ready) return _("init complete");
	return status.reached_any ? format(_("init $0"), status.reached) : "";
}

function ownReason(status, node) {
	const run = status.run;
	const failed = failedNames(run);
	if (isHeld(run) && failed) return format(_("held: $0 failed"), failed);
	if (run) return run.phase !== "running" && run.reason ? `${run.phase}: ${run.reason}` : `${run.phase}, ${run.cause}`;
	if (status.syncing) return _("starting missing units of levels that are reached");
	return node.why ?? "";
}

const failedNames = (run) =>
	(run?.participants ?? [])
		.filter((p) => p.outcome === "failed")
		.map((p) => p.name)
		.join(", ");

// attention lists what needs a person, each with the actions that help.
export function attention(status) {
	const problems = status.diagnosis ?? [];
	const outage = problems.find(({ kind }) => kind === "service-down");
	const isInOutage = ({ kind, commands }) => kind === "unit-stopped" && outage?.commands?.includes(commands?.[0]);
	return problems
		.filter((problem) => problem.kind !== "node-left" && !isInOutage(problem)) // the notice or the outage says so
		.map((problem) => ({ text: problem.text, remedies: remedies(problem, status) }));
}

// remedies returns an action for each command of a problem that the page can perform.
const remedies = ({ node, commands = [] } = {}, status) =>
	commands.flatMap((command) => {
		const [flag = "", group = status.group] = / --group (\S+)/.exec(command) ?? [];
		return group === status.group ? remedy(command.replace(flag, ""), node === status.node) : [];
	});

// Only unlock, resume and service start reach other nodes.
function remedy(command, isHere) {
	const [program, verb, ...operands] = command.split(" ");
	if (program !== "cssc") return [];
	if (verb === "unlock") return [{ kind: "qualify", node: operands[0] }]; // without a node, the dialog asks for one
	if (verb === "resume") return [{ kind: verb }];
	if (verb === "service" && operands[0] === "start")
		return [{ kind: "start-service", name: operands[1].replaceAll("'", "") }]; // a name with \ is quoted
	if (!isHere) return [];
	if (verb === "sequence" && SEQUENCE_VERBS.includes(operands[0]))
		return [{ kind: operands[0], sequence: operands[1] }];
	return PLAIN_VERBS.includes(verb) ? [{ kind: verb }] : [];
}

const SEQUENCE_VERBS = ["retry", "skip", "abort"];
const PLAIN_VERBS = ["start", "sync", "reload"];

const OUTCOMES = {
	done: ["✓", "good"],
	already: ["✓", "good"],
	failed: ["✗", "bad"],
	running: ["…", "warn"],
	skipped: ["–", "warn"],
	passed: ["–", "warn"],
	waiting: ["·", ""],
};

// outcome describes the result of a participant or unit with a sign that needs no colour.
export function outcome(name) {
	const [sign, tone] = OUTCOMES[name] ?? ["", ""];
	return { text: `${sign} ${word(name)}`.trim(), tone };
}

const HEALTH = {
	running: ["✓", "good"],
	passing: ["✓", "good"],
	failed: ["✗", "bad"],
	failing: ["✗", "bad"],
	starting: ["…", "warn"],
	stopping: ["…", "warn"],
	stopped: ["■", "warn"],
	unknown: ["?", "warn"],
};

// health describes the state of a service or a check with a sign that needs no colour.
export function health(name) {
	const [sign, tone] = HEALTH[name] ?? ["", ""];
	return { text: `${sign} ${word(name)}`.trim(), tone };
}

// runView describes the run in progress on a node, level by level. Here tells whether it is this node.
export function runView(status, here) {
	const run = status.run;
	if (!run) return undefined;
	const top = Number(run.top);
	const at = run.level === "last" ? top + 1 : Number(run.level);
	const current = isHeld(run) ? "held" : "current";
	return {
		node: status.node,
		here,
		title: format(_("$0 level $1"), run.sequence, run.level),
		phase: { text: word(run.phase), tone: isHeld(run) || run.phase === "finished" ? "bad" : "warn" },
		about: format(_("run $0, $1"), run.run, run.cause),
		reason: isHeld(run) ? "" : (run.reason ?? ""), // the participants have it
		levels: Array.from({ length: top + 2 }, (_unused, level) => ({
			name: level > top ? "last" : String(level),
			state: level < at ? "done" : level === at ? current : "next",
		})),
		participants: (run.participants ?? []).map((p) => ({
			name: p.name,
			kind: p.kind,
			outcome: outcome(p.outcome),
			reason: p.reason ?? "",
			unit: unitOf(p, status),
		})),
	};
}

// unitOf returns the unit whose journal tells about a participant.
function unitOf(participant, status) {
	if (participant.kind === "member") return participant.name;
	return status.registrations?.find((r) => r.component === participant.name && r.unit)?.unit ?? "";
}

// operationViews lists the operations in progress.
export function operationViews(status) {
	return (status.operations ?? [])
		.filter((o) => o.result === "running")
		.map((o) => ({
			id: o.id,
			title: operationTitle(o),
			step: { text: o.step, tone: "warn" },
			about: [o.by && format(_("requested by $0"), nameRoot(o.by)), o.reason].filter(Boolean).join(": "),
		}));
}

// The buttons and the commands have other names than these operations.
const OPERATION_NAMES = { disqualify: "lock", qualify: "unlock" };

const operationName = ({ kind, mode }) =>
	kind === "shutdown" && mode === "reboot" ? mode : (OPERATION_NAMES[kind] ?? kind);
const operationTitle = (o) => format(_("$0 of $1"), operationName(o), o.node);

// firstRun returns the run whose chart the time line opens with: the newest one in which something has happened.
export const firstRun = (runs) =>
	runs.find(
		(run) =>
			run.outcome !== "completed" ||
			run.shortened ||
			[run.from, run.to].some((role) => role === "master") ||
			run.levels?.some((level) => level.participants?.length > 0),
	) ?? runs[0];

// busyNodes names other nodes with a run in progress, for which this node gets no signals.
export function busyNodes(status) {
	const involved = (name) =>
		(status.operations ?? []).some((o) => o.result === "running" && [o.node, o.to, status.master].includes(name));
	return status.nodes
		.filter(
			(node) =>
				!node.self &&
				node.alive &&
				(["initializing", "shutting-down"].includes(node.state) ||
					(node.node === status.master && !status.master_ready) ||
					involved(node.node)),
		)
		.map((node) => node.node)
		.slice(0, 3);
}
