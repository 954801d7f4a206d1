// SPDX-License-Identifier: Apache-2.0
// The connection to the agent: org.cssc.Agent1(5) has the methods.

import { editArguments } from "./edits.js";
import { groupFlags } from "./groupview.js";

const cockpit = globalThis.cockpit;

const NAME = "org.cssc.Agent1";
const PATH = "/org/cssc/Agent1";
const MANAGER = "org.cssc.Agent1.Manager";

// connect opens the bus for a group. With administrative access, calls are made as root. OnChange is called
// for each signal of the agent, and when the agent comes or goes.
export function connect({ onChange, group }) {
	const name = group ? `${NAME}.Group.${group}` : NAME;
	let client; // closed when the agent was not there at its first call
	const open = () => {
		client = cockpit.dbus(name, { bus: "system", superuser: "try" });
		client.subscribe({ path_namespace: PATH }, onChange);
		client.addEventListener("close", () => {
			client = undefined;
		});
		return client;
	};
	cockpit
		.dbus("org.freedesktop.DBus", { bus: "system" })
		.subscribe({ interface: "org.freedesktop.DBus", member: "NameOwnerChanged", arg0: name }, onChange);
	const call = (method, args, options = {}) => (client ?? open()).call(PATH, MANAGER, method, args, options);

	// Interactive: polkit may ask for a password.
	const change = (method, args) => call(method, args, { flags: "i" });

	return {
		status: async () => JSON.parse((await call("GetStatus", [0]))[0]),
		statusOf: async (node) => JSON.parse((await call("NodeStatus", [node, 0]))[0]),
		configuredServices: () =>
			call("GetConfig", ["services"]).then(
				([variant]) => variant.v,
				() => [],
			),
		// The agent authorizes an edit, so it needs no administrative access if polkit allows it.
		edit: async (action, values) =>
			JSON.parse(await spawn(["cssc", ...editArguments(action, { ...values, group })], "try")),
		plan: async (request) => (await change("PlanOperation", operationArguments(request)))[0],
		reword: (lines, request = {}) => reword(lines, request, group),
		isForceable: (request) =>
			change("ListObstacles", operationArguments(request)).then(
				([obstacles]) => obstacles.some((obstacle) => obstacle[FORCEABLE]),
				() => false,
			),
		request: async (request) =>
			Number((await change("RequestOperation", operationArguments(request)))[0].split("/").at(-1)),
		retry: ({ sequence }) => change("Retry", [sequence, 0]),
		skip: ({ sequence }) => change("Skip", [sequence, 0]),
		abort: ({ sequence }) => change("Abort", [sequence, 0]),
		pause: (_action, { seconds, reason }) =>
			change("Pause", [Number(seconds) * 1e6, 0, reason ? { reason: cockpit.variant("s", reason) } : {}]),
		resume: () => change("Resume", [0]),
		sync: () => change("Sync", [0]),
		reload: () => change("Reload", [0]),
		start: () => runAsRoot("systemctl", "start", "cssc-agent.service"),
		detach: ({ unit }) => runAsRoot("cssc", "detach", ...groupFlags(group), "--", unit),
	};
}

const FORCEABLE = 6; // the position of that field in an obstacle

// The command words a plan as on a terminal. If it fails, the page shows the agent's own lines.
const reword = (lines, { kind, node }, group) =>
	cockpit
		.spawn(["cssc", "__reword", ...groupFlags(group), "--", ...[kind, node].filter(Boolean)], { err: "ignore" })
		.input(lines.join("\n"))
		.then((text) => JSON.parse(text))
		.catch(() => lines);

// What a command has waited for is no part of its error. Cockpit's own promises do not reject when a handler throws.
async function spawn(args, superuser) {
	try {
		return await cockpit.spawn(args, { superuser, err: "message" });
	} catch (error) {
		error.message &&= error.message.replace(/^note: waiting for .*\n/gm, "");
		throw error;
	}
}

// Units are changed by commands, not by the agent.
const runAsRoot = (...args) => spawn(args, "require");

const NOBOOT = 1;

function operationArguments({ kind, node = "", mode = "", to = "", force = false, reason = "" }) {
	const options = {};
	if (mode) options.mode = cockpit.variant("s", mode);
	if (to) options.to = cockpit.variant("s", to);
	if (force) options.force = cockpit.variant("b", true);
	if (reason) options.reason = cockpit.variant("s", reason);
	return [kind, node, mode === "noboot" ? NOBOOT : 0, options];
}
