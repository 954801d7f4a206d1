// SPDX-License-Identifier: Apache-2.0
// What to do when there is no agent or no cluster.

import { element, update } from "./dom.js";
import { translate as _, format } from "./text.js";

const cockpit = globalThis.cockpit;

const NO_AGENT = ["org.freedesktop.DBus.Error.ServiceUnknown", "org.freedesktop.DBus.Error.NameHasNoOwner"];

export const leftNotice = () => ({
	text: _("This node has left the cluster."),
	help: _("To rejoin: cssc start"),
	remedies: [{ kind: "start" }],
});

export const absentNotice = (group) => ({
	text: format(_("The group $0 does not run on this node."), group),
	help: _("For the reason: cssc status"),
	remedies: [],
});

// noticeOf explains why the status could not be read.
export async function noticeOf(error) {
	if (!NO_AGENT.includes(error.name) && error.problem !== "not-found")
		return { text: cockpit.message(error), help: _("To try again, reload the page"), remedies: [] };
	const state = await cockpit
		.spawn(["systemctl", "show", "--property=LoadState", "--value", "cssc-agent.service"])
		.catch(() => "");
	if (state.trim() === "not-found")
		return { text: _("The agent is not installed."), help: _("To install it: package cssc-agent"), remedies: [] };
	return {
		text: _("The agent is not running."),
		help: _("To start it: systemctl start cssc-agent"),
		remedies: [{ kind: "start-agent" }],
	};
}

// showNotice shows a notice with the buttons that help, or none.
export function showNotice(notice, act) {
	const section = document.getElementById("notice");
	section.hidden = !notice;
	update(section, act.offered(notice ? [notice] : []), (list) =>
		list.flatMap(({ text, help, remedies }) => [
			element("h2", {}, text),
			element("p", {}, help),
			element("div", { class: "buttons" }, remedies.map(act.button)),
		]),
	);
}
