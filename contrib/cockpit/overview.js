// SPDX-License-Identifier: Apache-2.0
// The nodes, what needs attention, and what is in progress.

import { nodeActions } from "./actions.js";
import { element, mark, rowButtons, table, update } from "./dom.js";
import { journalLink } from "./services.js";
import { translate as _, format } from "./text.js";
import { attention, guarantee, headline, nodeRows, operationViews, runView, showsLevels, worstTone } from "./view.js";

const byId = (id) => document.getElementById(id);

// showOverview draws the status. Others are documents of busy nodes, and act has the buttons.
export function showOverview(status, others, act) {
	const parts = headline(status);
	const name = status.cluster || _("Cluster");
	byId("cluster").textContent = status.group ? format(_("$0, group $1"), name, status.group) : name;
	byId("summary").dataset.tone = worstTone(parts);
	update(byId("headline"), parts, () => parts.map(mark));
	update(byId("guarantee"), guarantee(status), (text) => [text]);
	showAttention(attention(status), act);
	showRuns([status, ...others].map((one, index) => runView(one, index === 0)).filter(Boolean), operationViews(status));
	const rows = nodeRows(status, others).map((row) => {
		const actions = nodeActions(status, row.name);
		const remedies = row.remedies.filter(({ kind }) => !actions.some((action) => action.kind === kind));
		return { ...row, remedies: [...remedies, ...actions] };
	});
	const shown = { rows: act.offered(rows), withLevels: showsLevels(status, rows) };
	update(byId("nodes"), shown, () => nodeTable(shown, act));
}

function showAttention(items, act) {
	byId("attention").hidden = items.length === 0;
	update(byId("attention").querySelector("ul"), act.offered(items), (list) =>
		list.map((item) =>
			element(
				"li",
				{},
				element("span", {}, item.text),
				element("span", { class: "buttons" }, item.remedies.map(act.button)),
			),
		),
	);
}

function nodeTable({ rows, withLevels }, act) {
	const hasActions = rows.some((row) => row.remedies.length > 0);
	return table(
		[
			_("Node"),
			_("Role"),
			_("State"),
			...(withLevels ? [_("Level")] : []),
			_("Why"),
			...(hasActions ? [_("Actions")] : []),
		],
		rows.map((row) => [
			[row.name, row.self ? element("small", {}, _("this node")) : ""],
			mark(row.role),
			mark(row.state),
			...(withLevels ? [row.level] : []),
			row.why,
			...(hasActions ? [rowButtons(row.remedies.map(act.button))] : []),
		]),
	);
}

function showRuns(runs, operations) {
	byId("run").hidden = runs.length + operations.length === 0;
	update(byId("run").querySelector("div"), { runs, operations }, () => [
		...operations.map(operationBlock),
		...runs.map(runBlock),
	]);
}

const operationBlock = (operation) =>
	element(
		"div",
		{ class: "operation" },
		element("h3", {}, operation.title, " ", mark(operation.step)),
		element("p", { class: "dim" }, operation.about),
	);

function runBlock(run) {
	return element(
		"div",
		{ class: "one-run" },
		element("h3", {}, `${run.node}: ${run.title} `, mark(run.phase)),
		element("p", { class: "dim" }, run.about),
		run.reason ? element("p", {}, run.reason) : "",
		element(
			"ol",
			{ class: "levels", "aria-label": _("Levels") },
			run.levels.map((level) =>
				element(
					"li",
					{ class: level.state, "aria-current": level.state === "current" || level.state === "held" ? "step" : "" },
					level.name,
				),
			),
		),
		element(
			"ul",
			{ class: "participants", "aria-label": format(_("Participants of $0"), run.title) },
			run.participants.map((p) =>
				element(
					"li",
					{},
					mark(p.outcome),
					" ",
					p.unit && run.here ? journalLink(p.name, p.unit) : element("strong", {}, p.name),
					" ",
					element("span", { class: "dim" }, p.kind),
					" ",
					p.reason,
				),
			),
		),
	);
}
