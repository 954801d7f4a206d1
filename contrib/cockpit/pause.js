// SPDX-License-Identifier: Apache-2.0
// The actions that pause and resume the cluster. actions.js describes their properties.

import { translate as _, format } from "./text.js";

const HOUR = 3600;

const LENGTHS = [
	[HOUR, _("1 hour")],
	[HOUR / 4, _("15 minutes")],
	[4 * HOUR, _("4 hours")],
	[12 * HOUR, _("12 hours")],
	[24 * HOUR, _("24 hours")],
];

// faultWarnings names what the cluster will act on. Every node knows the faults of the others.
const faultWarnings = (status) =>
	status.nodes.flatMap(({ node, faults = [] }) =>
		faults.map(({ name, text }) => {
			const fault = [name, text].filter(Boolean).join(": ");
			return `warning: ${format(_("$0 has a fault, which may cause a restart or a switchover: $1"), node, fault)}`;
		}),
	);

// mayBeServing reports whether the outage is only a failing ping or port check, whose target may be all that has failed.
export const mayBeServing = ({ master, master_ready: isReady, outage_cause: cause }) =>
	isReady && cause?.kind === "ping" && cause.node === master;

export const outageText = (status) =>
	format(
		mayBeServing(status) ? _("clients may not reach the service: $0") : _("the service is down: $0"),
		status.outage,
	);

const outageWarnings = (status) => (status.outage ? [`warning: ${outageText(status)}`] : []);

export const PAUSE = {
	pause: {
		label: _("Pause"),
		access: "pause",
		possible: (status) => Boolean(status.master) && status.election !== "away",
		hasReason: true,
		fields: [{ name: "seconds", label: _("For"), options: LENGTHS }],
		steps: (_action, _values, status) => [
			format(_("$0 keeps its services and addresses, also without the network and the agents"), status.master),
			_("no node takes over, and faults are only reported"),
			...(status.pause ? [_("the new end replaces that of the present pause")] : []),
		],
	},
	resume: {
		label: _("Resume"),
		access: "pause",
		steps: (_action, _values, status) => [
			_("the cluster acts on faults and lost nodes again"),
			...outageWarnings(status),
			...faultWarnings(status),
		],
	},
};

// pauseEnd returns the end of a pause in the time zone of the browser, with the weekday unless it is today.
export function pauseEnd({ until }, now = new Date()) {
	const end = new Date(until);
	const weekday = end.toDateString() === now.toDateString() ? undefined : "short";
	return end.toLocaleTimeString(globalThis.cockpit?.language, { weekday, hour: "2-digit", minute: "2-digit" });
}
