// SPDX-License-Identifier: Apache-2.0
// The newest events of "cssc log", the picture of "cssc plot" and the newest runs.

import { element, mark, table, update } from "./dom.js";
import { groupFlags } from "./groupview.js";
import { translate as _, format, nameRoot, word } from "./text.js";
import { firstRun } from "./view.js";

const cockpit = globalThis.cockpit;

const SHOWN_RUNS = "10";
const OUTCOMES = { completed: ["✓", "good"], failed: ["✗", "bad"], canceled: ["–", "warn"] };

// The elements and attributes that cssc plot writes. Its colours come from the style sheet of the page, because
// the content security policy forbids styles within a document.
const ELEMENTS = "svg title desc defs pattern line rect text".split(" ");
const ATTRIBUTES =
	"class id role x y x1 y1 x2 y2 rx width height viewBox font-size patternUnits patternTransform".split(" ");

// picture copies the elements of an SVG document that are known.
export function picture(node) {
	const copy = document.createElementNS("http://www.w3.org/2000/svg", node.localName);
	for (const name of ATTRIBUTES) {
		if (node.hasAttribute(name)) copy.setAttribute(name, node.getAttribute(name));
	}
	for (const child of node.childNodes) {
		if (child.nodeType === Node.TEXT_NODE) copy.append(child.data);
		else if (ELEMENTS.includes(child.localName)) copy.append(picture(child));
	}
	return copy;
}

let chosen = []; // arguments of cssc plot
let newest;
let flags = []; // of the group

const plotArguments = (record) => (record ? [String(record.run), "--node", record.node] : []);

const run = (...args) =>
	cockpit
		.spawn(["cssc", ...args, ...flags], { err: "ignore" })
		.then(nameRoot)
		.catch(() => "");

// showTimeline reads the newest runs of all nodes, and draws the chosen one until something happens in a newer run.
export async function showTimeline(group) {
	flags = groupFlags(group);
	const [log, history] = await Promise.all([
		run("log", "--json", "--limit", SHOWN_RUNS),
		run("history", "--all", "--json", "--limit", SHOWN_RUNS),
	]);
	if (log) update(document.getElementById("events"), JSON.parse(log).entries.reverse(), (list) => list.map(eventItem));
	if (!history) return; // the last known runs stay
	const runs = JSON.parse(history);
	update(document.querySelector("#timeline table"), runs, (list) =>
		table([_("Run"), _("Outcome"), _("Started"), _("Cause")], list.map(runRow)),
	);
	const first = firstRun(runs);
	if (newest !== first?.started_at) chosen = plotArguments(first);
	newest = first?.started_at;
	await draw();
}

async function draw() {
	const text = (await run("plot", ...chosen)).replace(/<style.*?<\/style>/s, "");
	if (text)
		update(document.querySelector("#timeline div"), text, () =>
			picture(new DOMParser().parseFromString(text, "image/svg+xml").documentElement),
		);
}

const timeText = (time) =>
	new Intl.DateTimeFormat(cockpit.language.replace("_", "-"), { dateStyle: "short", timeStyle: "medium" }).format(
		new Date(time),
	);

const eventItem = ({ time, text, by }) =>
	element(
		"li",
		{},
		element("span", { class: "dim" }, timeText(time)),
		" ",
		text,
		by && ` (${format(_("requested by $0"), by)})`,
	);

function runRow(record) {
	const [sign, tone] = OUTCOMES[record.outcome] ?? ["", ""];
	const name = format(_("$0 of $1"), record.sequence, record.node);
	const show = () => {
		chosen = plotArguments(record);
		draw();
	};
	return [
		element(
			"button",
			{ class: "link", "data-key": `${record.node} ${record.run}`, title: _("Show the picture"), click: show },
			name,
		),
		mark({ text: `${sign} ${word(record.outcome)}`.trim(), tone }),
		timeText(record.started_at),
		[record.cause, record.reason].filter(Boolean).join("; "),
	];
}
