// SPDX-License-Identifier: Apache-2.0
// The connection to the agent: org.cssc.Agent1(5) has the methods.

import { commandLine } from "./actions.js";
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
		// The command adds its advice, and what only the other nodes know.
		report: async () => JSON.parse(await spawn(["cssc", "status", "--json", `--group=${group || "default"}`])),
		statusOf: async (node) => JSON.parse((await call("NodeStatus", [node, 0]))[0]),
		configuredServices: () =>
			call("GetConfig", ["services"]).then(
				([variant]) => variant.v,
				() => [],
			),
		// Run returns the last document of the command. OnOutput is called when an operation reports its progress. The agent
		// authorizes the request, so it needs no administrative access if polkit allows it.
		async run(action, values, onOutput) {
			const output = await spawn(["cssc", ...commandLine(action, { ...values, group })], "try", onOutput);
			return JSON.parse(output.slice(output.lastIndexOf("\n{") + 1));
		},
		reword,
		isForceable: (request) =>
			change("ListObstacles", operationArguments(request)).then(
				([obstacles]) => obstacles.some((obstacle) => obstacle[FORCEABLE]),
				() => false,
			),
		retry: ({ sequence }) => change("Retry", [sequence, 0]),
		skip: ({ sequence }) => change("Skip", [sequence, 0]),
		abort: ({ sequence }) => change("Abort", [sequence, 0]),
		pause: (_action, { seconds, reason }) =>
			change("Pause", [Number(seconds) * 1e6, 0, reason ? { reason: cockpit.variant("s", reason) } : {}]),
		sync: () => change("Sync", [0]),
		reload: () => change("Reload", [0]),
		start: () => runAsRoot("systemctl", "start", "cssc-agent.service"),
		detach: ({ unit }) => runAsRoot("cssc", "detach", ...groupFlags(group), "--", unit),
	};
}

const FORCEABLE = 6; // the position of that field in an obstacle

// The command words a plan as on a terminal. If it fails, the page shows the agent's own lines.
const reword = (lines) =>
	cockpit
		.spawn(["cssc", "__reword"], { err: "ignore" })
		.input(lines.join("\n"))
		.then((text) => JSON.parse(text))
		.catch(() => lines);

// What a command has waited for is no part of its error. Cockpit's own promises do not reject when a handler throws.
async function spawn(args, superuser, onOutput) {
	let output = "";
	try {
		await cockpit.spawn(args, { superuser, err: "message" }).stream((text) => {
			output += text;
			onOutput?.();
		});
	} catch (error) {
		error.message &&= error.message.replace(/^(note: waiting for .*\n|cssc: )/gm, "");
		throw error;
	}
	return output;
}

// Units are changed by commands, not by the agent.
const runAsRoot = (...args) => spawn(args, "require");

const NOBOOT = 1;

function operationArguments({ kind, node = "", mode = "", to = "" }) {
	const options = {};
	if (mode) options.mode = cockpit.variant("s", mode);
	if (to) options.to = cockpit.variant("s", to);
	return [kind, node, mode === "noboot" ? NOBOOT : 0, options];
}
