// SPDX-License-Identifier: Apache-2.0
// Units and callbacks by level, and checks, of all nodes side by side.

import { element, mark, rowButtons, table, update } from "./dom.js";
import { checkRows, controls, removals, serviceRows } from "./serviceview.js";
import { translate as _, format } from "./text.js";
import { hasLevels } from "./view.js";

const cockpit = globalThis.cockpit;

// showServices draws the table from the status of this node and of all that answer. Origins is that of removals.
export function showServices(status, statuses, origins, act) {
	const withActions = (row) => ({ ...row, remedies: [...controls(row, origins), ...removals(row, origins)] });
	const rows = act.offered(serviceRows(status, statuses).map(withActions));
	const hasActions = rows.some((row) => row.remedies.length > 0);
	const withLevels = statuses.some(hasLevels);
	const names = statuses.map(({ node }) => node);
	const section = document.getElementById("services");
	const additions = ["add-service", "add-address"].map((kind) => ({ kind })).filter(act.offers);
	update(document.getElementById("additions"), additions, (list) => list.map(act.button));
	document.getElementById("no-services").hidden = rows.length > 0;
	update(section.querySelector("table"), { rows, names, withLevels }, () =>
		rows.length === 0
			? []
			: table(
					[_("Service"), ...(withLevels ? [_("Level")] : []), ...names, ...(hasActions ? [_("Actions")] : [])],
					rows.map((row) => [
						nameCell(row),
						...(withLevels ? [row.place] : []),
						...row.nodes.map(nodeCell),
						...(hasActions ? [rowButtons(row.remedies.map(act.button))] : []),
					]),
				),
	);
}

// showChecks draws the table of the checks, if there are any.
export function showChecks(statuses) {
	const rows = checkRows(statuses);
	const names = statuses.map(({ node }) => node);
	const section = document.getElementById("checks");
	section.hidden = rows.length === 0;
	update(section.querySelector("table"), { rows, names }, () =>
		table(
			[_("Check"), _("Target"), ...names],
			rows.map((row) => [[row.name, element("small", {}, row.unit)], row.target, ...row.nodes.map(nodeCell)]),
		),
	);
}

const KINDS = { address: _("address"), resource: _("resource"), callback: _("callback") };

const nameCell = (row) => [
	row.here && row.unit ? journalLink(row.name, row.unit) : row.name,
	KINDS[row.kind] && element("small", {}, KINDS[row.kind]),
];

const nodeCell = ({ result, reason, missing }) =>
	result
		? [mark(result), reason ? ` ${reason}` : ""]
		: mark({ text: missing ? _("not here") : "–", tone: missing ? "warn" : "" });

// journalLink leads to the journal of the unit in Cockpit's page of logs.
export function journalLink(text, unit) {
	const path = `/system/logs#/?prio=debug&service=${encodeURIComponent(unit)}`;
	const jump = (event) => {
		event.preventDefault();
		cockpit.jump(path);
	};
	return element(
		"a",
		{ href: path, "data-key": `journal ${text} ${unit}`, title: format(_("Journal of $0"), unit), click: jump },
		text,
	);
}

// readAttached lists the units that "cssc attach" has added on this node.
export async function readAttached() {
	const paths = await cockpit
		.spawn(["sh", "-c", "ls -d /etc/systemd/system/*.d/50-cssc.conf 2>/dev/null; true"])
		.catch(() => "");
	return paths
		.split("\n")
		.filter(Boolean)
		.map((path) => path.split("/").at(-2).slice(0, -".d".length));
}
