// SPDX-License-Identifier: Apache-2.0
// Pure functions for a cluster with groups. The default group is "".

import { translate as _ } from "./text.js";
import { hasLeft, headline } from "./view.js";

// parseGroup returns the group that the address of the page names.
export const parseGroup = (name = "") => (name !== "default" && /^[a-z][a-z0-9_-]{0,31}$/.test(name) ? `${name}` : "");

// groupFlags selects a group in a command.
export const groupFlags = (group) => (group ? [`--group=${group}`] : []);

const OF_MACHINE =
	"disqualify reboot shutdown rolling-reboot cluster-shutdown start pause change-pause resume reload".split(" ");

// fitsGroup reports whether the page of a group offers an action. There, an unlock only ends the wait after a failure.
export function fitsGroup({ kind, node }, status) {
	if (!status?.group) return true;
	if (kind === "qualify") return status.nodes.some((one) => one.node === node && one.qualified);
	return !OF_MACHINE.includes(kind);
}

// groupRow describes a group. Its status is undefined if it could not be read.
export const groupRow = (group, status) => ({
	name: group || "default",
	group,
	parts: status && !hasLeft(status) ? headline(status) : [{ text: _("does not run on this node"), tone: "bad" }],
});
