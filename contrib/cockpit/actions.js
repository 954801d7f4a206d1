// SPDX-License-Identifier: Apache-2.0
// What the page can change: for each action its texts, who may do it, and on which nodes it makes sense.

import { EDITS } from "./edits.js";
import { PAUSE } from "./pause.js";
import { translate as _, format } from "./text.js";

const named = (status, fits) => status.nodes.filter(fits).map((node) => node.node);
const lockable = (node) => node.eligible && node.qualified;
const present = (node) => (node.alive && !node.other_cluster && !node.witness) || node.self;
const successors = (status) => named(status, (node) => lockable(node) && present(node) && node.node !== status.master);
const locked = (node) => node.eligible && (!node.qualified || node.problem?.kind === "promote-failed");
const inCluster = (status) => status.election !== "away";
const severalNodes = (status) => inCluster(status) && status.nodes.length > 1;

const MODES = {
	poweroff: _("power off"),
	reboot: _("reboot"),
	noboot: _("stay up without the cluster"),
};

const ROOT = "administrator"; // no action of polkit: needs administrative access

const operation = (command, properties) => ({ ...properties, command, isOperation: true });

// An action has
//   label     the text of its button
//   access    the polkit action org.cssc.agent1.*, or ROOT
//   nodes     the nodes to choose from; none: the action concerns no single node
//   modes     how a shutdown can end, the default first
//   possible  whether it makes sense now, if that does not follow from the nodes
//   target    the option that names the chosen node, if not "node"
//   fields    what the user enters
//   command   the arguments of cssc, which then makes the plan and judges the result
//   request   the name of the operation on the bus, if not that of the action
//   steps     the plan, if no command makes one: one line or several
//   hasReason whether it takes a reason; by default, an action with a command does
//   hasForce  whether the command of an edit takes --force
//   danger    whether it interrupts services or gives up on a failure
export const ACTIONS = {
	...EDITS,
	...PAUSE,
	switchover: operation(["switchover"], {
		label: _("Switch over"),
		access: "switchover",
		nodes: successors,
		target: "to",
	}),
	"make-master": operation(["switchover"], {
		label: _("Make master"),
		access: "switchover",
		nodes: successors,
		target: "to",
		request: "switchover",
	}),
	disqualify: operation(["lock"], {
		label: _("Lock"),
		access: "disqualify",
		nodes: (status) => named(status, (node) => lockable(node) && present(node)),
	}),
	qualify: operation(["unlock"], {
		label: _("Unlock"),
		access: "qualify",
		nodes: (status) => named(status, (node) => locked(node) && present(node)),
	}),
	reboot: operation(["shutdown"], {
		label: _("Reboot"),
		access: "shutdown",
		nodes: (status) => named(status, present),
		modes: ["reboot"],
		request: "shutdown",
		danger: true,
	}),
	shutdown: operation(["shutdown"], {
		label: _("Shut down"),
		access: "shutdown",
		nodes: (status) => named(status, present),
		modes: ["poweroff", "noboot"],
		danger: true,
	}),
	"rolling-reboot": operation(["reboot", "--rolling"], {
		label: _("Reboot all in turn"),
		access: "rolling-reboot",
		possible: severalNodes,
		danger: true,
	}),
	"cluster-shutdown": operation(["shutdown", "--all"], {
		label: _("Shut down all"),
		access: "cluster-shutdown",
		possible: severalNodes,
		modes: ["poweroff", "reboot", "noboot"],
		danger: true,
	}),
	start: operation(["start"], { label: _("Start"), access: "start" }),
	retry: {
		label: _("Retry"),
		access: "sequence",
		steps: ({ sequence }) => format(_("$0: start again what failed"), sequence),
	},
	skip: {
		label: _("Skip"),
		access: "sequence",
		steps: ({ sequence }) => format(_("$0: continue without what failed"), sequence),
		danger: true,
	},
	abort: {
		label: _("Abort"),
		access: "sequence",
		steps: ({ sequence }) => format(_("$0: end the run as failed"), sequence),
		danger: true,
	},
	sync: {
		label: _("Sync"),
		access: "sequence",
		steps: () => _("start the missing units of the levels that are reached"),
	},
	reload: { label: _("Reload"), access: "reload", steps: () => _("load the configuration again") },
	"start-agent": { label: _("Start the agent"), access: ROOT }, // needs no plan
	detach: {
		label: _("Detach"),
		access: ROOT,
		steps: ({ unit }) => format(_("remove $0 from all levels; if it runs, it keeps running"), unit),
	},
};

// The buttons above the nodes, and those in the row of a node. The others are offered where they help.
const TOOLBAR = ["switchover", "pause", "change-pause", "rolling-reboot", "cluster-shutdown"];
const NODE_ACTIONS = ["make-master", "disqualify", "qualify", "reboot", "shutdown"];
const MOVES_ROLES = ["switchover", "make-master", "disqualify", "rolling-reboot"];

const isAllowed = (status, kind) => !status.pause || !MOVES_ROLES.includes(kind);

// toolbar returns the actions that make sense now and that the user may do.
export const toolbar = (status, may) =>
	TOOLBAR.filter((kind) => {
		const action = ACTIONS[kind];
		const possible = action.possible ?? (() => inCluster(status) && action.nodes(status).length > 0);
		return may(action.access) && isAllowed(status, kind) && possible(status);
	}).map((kind) => ({ kind }));

// nodeActions returns the actions that make sense now for a node.
export const nodeActions = (status, node) =>
	NODE_ACTIONS.filter(
		(kind) => inCluster(status) && isAllowed(status, kind) && ACTIONS[kind].nodes(status).includes(node),
	).map((kind) => ({ kind, node }));

// titleOf names an action with what it concerns.
export const titleOf = ({ kind, node, sequence, unit, name }) =>
	[ACTIONS[kind].label, node ?? sequence ?? unit ?? name].filter(Boolean).join(": ");

// choices returns the fields of an action with their options, the default first.
export function choices({ kind, node }, status) {
	const action = ACTIONS[kind];
	const fields = [...(action.fields ?? [])];
	if (action.nodes && !node) {
		const nodes = action.nodes(status);
		const first = kind === "switchover" ? status.vice : status.node;
		nodes.sort((a, b) => (b === first) - (a === first));
		fields.push({
			name: action.target ?? "node",
			label: action.target ? _("New master") : _("Node"),
			options: nodes.map((name) => [name, name]),
		});
	}
	if (action.modes?.length > 1)
		fields.push({ name: "mode", label: _("Then"), options: action.modes.map((mode) => [mode, MODES[mode]]) });
	return fields;
}

// operationOf returns the request to the agent for an action with the chosen values.
export function operationOf({ kind, node }, values) {
	const { modes, request = kind, target = "node" } = ACTIONS[kind];
	return { kind: request, [target]: node, mode: modes?.[0], ...values };
}

// commandLine returns the arguments of cssc. No value can become another flag, and empty ones are left out.
export function commandLine(action, values) {
	const { command, isOperation } = ACTIONS[action.kind];
	const { kind: _kind, mode, node, name = action.name, ...rest } = isOperation ? operationOf(action, values) : values;
	if (mode) rest[mode] = true;
	if (action.kind === "restart-service") rest.base = undefined; // it leaves the configuration as it is
	const flags = Object.entries(rest)
		.map(([flag, value]) => [flag, value === true ? value : String(value === false ? "" : (value ?? "")).trim()])
		.filter(([, value]) => value)
		.map(([flag, value]) => (value === true ? `--${flag}` : `--${flag}=${value}`));
	const operand = node ?? name;
	return [...command, "--json", ...flags, ...(operand === undefined ? [] : ["--", operand.trim()])];
}
