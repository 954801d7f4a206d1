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

// mayBeServing reports whether the outage is only a failing ping or port check, whose target may be all that has failed.
export const mayBeServing = ({ master, master_ready: isReady, outage_cause: cause }) =>
	isReady && cause?.kind === "ping" && cause.node === master;

const canPause = (status) => Boolean(status.master) && status.election !== "away";

const pause = {
	label: _("Pause"),
	access: "pause",
	possible: (status) => canPause(status) && !status.pause,
	hasReason: true,
	fields: [{ name: "seconds", label: _("For"), options: LENGTHS }],
	steps: (_action, _values, status) => [
		format(_("$0 keeps its services and addresses, also without the network and the agents"), status.master),
		_("no node takes over, and faults are only reported"),
		...(status.pause ? [_("the new end replaces that of the present pause")] : []),
	],
};

export const PAUSE = {
	pause,
	"change-pause": {
		...pause,
		label: _("Change the end of the pause"),
		request: "pause",
		possible: (status) => canPause(status) && Boolean(status.pause),
	},
	resume: {
		label: _("Resume"),
		access: "pause",
		command: ["resume"],
		hasReason: false,
		steps: () => _("the cluster acts on faults and lost nodes again"),
	},
};

// pauseEnd returns the end of a pause in the time zone of the browser, with the weekday unless it is today.
export function pauseEnd({ until }, now = new Date()) {
	const end = new Date(until);
	const weekday = end.toDateString() === now.toDateString() ? undefined : "short";
	return end.toLocaleTimeString(globalThis.cockpit?.language, { weekday, hour: "2-digit", minute: "2-digit" });
}
