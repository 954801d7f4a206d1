// SPDX-License-Identifier: Apache-2.0
// The page: connects the agent with the parts that show it.

import { readAccess } from "./access.js";
import { ACTIONS, titleOf, toolbar } from "./actions.js";
import { connect } from "./agent.js";
import { element, update } from "./dom.js";
import { showGroups } from "./groups.js";
import { fitsGroup, parseGroup } from "./groupview.js";
import { absentNotice, leftNotice, noticeOf, showNotice } from "./notice.js";
import { showOverview } from "./overview.js";
import { PlanDialog } from "./plan.js";
import { refresher } from "./refresh.js";
import { showReplication } from "./replication.js";
import { beginResult } from "./result.js";
import { readAttached, showChecks, showServices } from "./services.js";
import { isUnsettled } from "./serviceview.js";
import { translate as _ } from "./text.js";
import { followTheme } from "./theme.js";
import { showTimeline } from "./timeline.js";
import { busyNodes, hasLeft, isBusy } from "./view.js";

const cockpit = globalThis.cockpit;
const byId = (id) => document.getElementById(id);

const TROUBLE_INTERVAL = 10_000; // ms between two reads while there is a problem, whose age and remote parts send no signal

const group = parseGroup(cockpit.location.options.group);
let latest; // the last known status
let access = { administrator: false, may: () => false };

const refresh = refresher({ isHidden: () => cockpit.hidden, draw, drawDetails });
const connections = new Map();
function agentOf(name) {
	if (!connections.has(name)) connections.set(name, connect({ onChange: refresh, group: name }));
	return connections.get(name);
}
const agent = agentOf(group);
const dialog = new PlanDialog(agent, (title) => {
	const show = beginResult(title);
	return async (end) => {
		// The tables must not contradict the result.
		if (end) await readStatus().then(drawServices).catch(console.warn);
		show(end);
		refresh();
	};
});
const refreshServices = refresher({ isHidden: () => cockpit.hidden, draw: drawServices, drawDetails() {} });

// act makes the buttons of actions. Offered removes the remedies that the user may not use from items.
const act = {
	offers: (action) => access.may(ACTIONS[action.kind].access) && fitsGroup(action, latest),
	offered: (items) => items.map((item) => ({ ...item, remedies: item.remedies.filter(act.offers) })),
	button: (action) =>
		element(
			"button",
			{
				type: "button",
				class: ACTIONS[action.kind].danger && "danger",
				"aria-label": titleOf(action),
				"data-key": JSON.stringify(action),
				click: () => act.press(action),
			},
			ACTIONS[action.kind].label,
		),
	press: (action) => (action.kind === "start-agent" ? startAgent() : dialog.open(action, latest)),
};

const startAgent = () =>
	agent
		.start()
		.catch((error) => showNotice({ text: cockpit.message(error), remedies: [{ kind: "start-agent" }] }, act));

const readNode = (node) => agent.statusOf(node).catch(() => undefined);

// readStatus adds the problems and the reasons of "cssc status" to the status of the agent.
async function readStatus() {
	const [status, report] = await Promise.allSettled([agent.status(), agent.report()]);
	if (status.reason || report.reason) throw status.reason ?? report.reason;
	const { diagnosis, nodes, node_reasons: reasons } = report.value;
	latest = { ...status.value, diagnosis, nodes: nodes.map((node, index) => ({ ...node, why: reasons[index] })) };
	return report.value;
}

async function draw() {
	let report;
	let cluster;
	try {
		cluster = await agentOf("").status();
		await showGroups(cluster, group, (name) => agentOf(name).status());
		report = await readStatus();
	} catch (error) {
		const notice = cluster && group ? absentNotice(group) : await noticeOf(error);
		showNotice(
			latest ? { ...notice, help: `${notice.help}. ${_("The last known state is shown below.")}` } : notice,
			act,
		);
		document.body.classList.add("stale");
		return false;
	}
	document.body.classList.remove("stale");
	const others = (await Promise.all(busyNodes(latest).map(readNode))).filter((other) => other?.run);
	showNotice(hasLeft(latest) ? leftNotice() : undefined, act);
	showOverview(latest, others, act);
	showReplication(latest, () => agent.status());
	refreshServices();
	showToolbar(toolbar(latest, access.may).filter(act.offers));
	for (const section of document.querySelectorAll("[data-live]")) section.hidden = false;
	return isBusy([latest, ...others]) || isUnsettled(report);
}

function showToolbar(actions) {
	byId("actions").hidden = actions.length === 0;
	update(byId("actions"), actions, (list) => list.map(act.button));
}

let serviceReads = 0;
let shownRead = 0;

// drawServices reads the services and checks of all nodes. Without the local agent, the last known ones stay.
async function drawServices() {
	const number = ++serviceReads;
	const agents = latest.nodes.filter((node) => !node.witness);
	const shown = agents.filter((node) => node.alive || node.self || (node.eligible && !hasLeft(latest)));
	const read = async ({ node, alive, self }) => ((alive || self) && (await readNode(node))) || { node, silent: true };
	const statuses = await Promise.all(shown.filter((node) => node.self || node.problem?.kind !== "node-left").map(read));
	const [attached, configured] = await Promise.all([readAttached(), agent.configuredServices()]);
	if (number < shownRead || statuses.some(({ node, silent }) => silent && node === latest.node)) return;
	shownRead = number;
	showServices(latest, statuses, { attached, configured }, act);
	showChecks(statuses);
}

async function drawDetails() {
	if (latest) await Promise.all([refreshServices(), showTimeline(group)]);
}

async function start() {
	followTheme();
	cockpit.translate();
	cockpit.addEventListener("locationchanged", () => {
		if (parseGroup(cockpit.location.options.group) !== group) location.reload(); // no plan or result may outlast its group
	});
	cockpit.addEventListener("visibilitychange", refresh);
	setInterval(() => latest?.diagnosis.length > 0 && refresh(), TROUBLE_INTERVAL);
	refresh();
	access = await readAccess([...new Set(Object.values(ACTIONS).map((action) => action.access))]);
	byId("limited").hidden = access.administrator;
	byId("limited-edits").hidden = access.may("apply");
	refresh();
}

start();
