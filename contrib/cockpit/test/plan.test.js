// SPDX-License-Identifier: Apache-2.0
// The dialog and the connection to the agent, with a scripted bus and just enough of a document.
import assert from "node:assert/strict";
import { test } from "node:test";
import { cluster } from "./status.js";

class FakeElement {
	children = [];
	listeners = {};
	classList = { toggle() {} };

	constructor(tag, id) {
		Object.assign(this, { tag, id, checked: false });
	}
	setAttribute(name, value) {
		this[name] = value;
	}
	removeAttribute(name) {
		this[name] = undefined;
	}
	addEventListener(name, listener) {
		this.listeners[name] = listener;
	}
	append(...children) {
		this.children.push(...children);
		if (this.tag === "select") this.value = this.children[0].value;
	}
	replaceChildren(...children) {
		this.children = children;
	}
	querySelectorAll(tags) {
		return descendants(this).filter((child) => tags.split(", ").includes(child.tag));
	}
	showModal() {
		this.open = true;
	}
	close() {
		this.open = false;
	}
}

const descendants = (parent) => (parent.children ?? []).flatMap((child) => [child, ...descendants(child)]);
const byId = (id) => descendants(page).find((child) => child.id === id);
const settle = () => new Promise((resolve) => setImmediate(resolve));

const page = new FakeElement("body");
let methods, calls, command, ended;
let reword = async (text) => JSON.stringify(text.split("\n"));

globalThis.document = { getElementById: byId, createElement: (tag) => new FakeElement(tag) };
globalThis.cockpit = {
	gettext: (text) => text,
	message: (error) => error.message,
	variant: (_type, value) => value,
	spawn: (args) => {
		if (args[1] === "__reword") return { input: (text) => reword(text) };
		calls.push(args.join(" "));
		return { stream: async (onText) => onText(await command(args)) };
	},
	dbus: () => ({
		subscribe() {},
		addEventListener() {},
		call: async (_path, _interface, method, args) => {
			if (method === "GetStatus") return [JSON.stringify(cluster())];
			calls.push([method, ...args]);
			return methods[method](args.at(-1));
		},
	}),
};

// These modules read globalThis.cockpit when they are loaded.
const { connect } = await import("../agent.js");
const { PlanDialog } = await import("../plan.js");

const fails = (name) => Promise.reject({ name, message: "the text of the agent" });
const exits = (status) => Promise.reject({ exit_status: status, message: "cssc: the text of the agent" });
const refused = () => exits(4);
const obstacle = (kind, forceable) => [kind, "warning", "n2", "", "any text", [], forceable];

function openDialog(action) {
	const ids = "plan plan-title choices steps-title steps warnings refusal reason reason-row confirm cancel activity";
	page.replaceChildren(...ids.split(" ").map((id) => new FakeElement("div", id)));
	calls = [];
	ended = [];
	new PlanDialog(connect({}), (title) => (end) => end && ended.push([title, end.error ?? end.text])).open(
		action,
		cluster(),
	);
	return settle();
}

const submit = () => byId("plan").listeners.submit({ preventDefault() {} });

// openSwitchover opens the dialog with an agent that refuses the plan unless it is forced.
function openSwitchover(changedMethods, accepted = "--force", refuse = refused) {
	methods = changedMethods;
	command = async (args) => {
		if (!args.includes(accepted)) return refuse();
		return args.includes("--dry-run")
			? '{"description": ["demote n1"], "plan_id": "ab"}'
			: '{"event": "e"}\n{"text": "moved"}\n';
	};
	return openDialog({ kind: "switchover" });
}

test("a forceable obstacle offers Force, which the plan and the request then carry", async () => {
	await openSwitchover({ ListObstacles: () => [[obstacle("unit-masked", true)]] });
	assert.deepEqual(calls.at(-1), ["ListObstacles", "switchover", "", 0, { to: "n2" }]);
	assert.equal(byId("refusal").textContent, "the text of the agent");
	assert.equal(byId("confirm").textContent, "Show plan");

	byId("force").checked = true;
	await byId("choices").listeners.input();
	assert.equal(byId("refusal").hidden, true);
	assert.equal(byId("confirm").disabled, false);

	await submit();
	assert.equal(calls.at(-1), "cssc switchover --json --to=n2 --force --plan=ab");
	assert.deepEqual(ended, [["Switch over", "moved"]]);
});

test("Force is offered once, however often the plan is refused", async () => {
	await openSwitchover({ ListObstacles: () => [[obstacle("unit-masked", true)]] });
	await byId("choices").listeners.input();
	assert.equal(byId("choices").querySelectorAll("input").length, 1);
});

test("Force is not offered if it overrides no obstacle", async () => {
	await openSwitchover({ ListObstacles: () => [[obstacle("locked", false)]] });
	assert.equal(byId("refusal").hidden, false);
	assert.equal(byId("force"), undefined);
});

test("Force is not offered for an error that is not a refusal", async () => {
	await openSwitchover({ ListObstacles: () => [[obstacle("unit-masked", true)]] }, "--force", () => exits(3));
	assert.equal(byId("force"), undefined);
});

test("without obstacles to read, Force is not offered", async () => {
	await openSwitchover({ ListObstacles: () => fails("org.freedesktop.DBus.Error.Timeout") });
	assert.equal(byId("force"), undefined);
});

test("obstacles that arrive after another choice are ignored", async () => {
	let answer;
	await openSwitchover(
		{
			ListObstacles: () =>
				new Promise((resolve) => {
					answer = resolve;
				}),
		},
		"--to=n3",
	);
	byId("choice-to").value = "n3";
	await byId("choices").listeners.input();
	answer([[obstacle("unit-masked", true)]]);
	await settle();
	assert.equal(byId("force"), undefined);
});

const planned = (changed) => async () => JSON.stringify({ changed, base: 5, plan: changed ? ["add it"] : [] });

test("an edit runs only for the plan that is shown, and typing runs nothing", async () => {
	command = planned(true);
	await openDialog({ kind: "add-service" });
	for (const name of ["we", "web"]) {
		byId("choice-name").value = name;
		await byId("choices").listeners.input();
		assert.equal(byId("confirm").textContent, "Show plan");
		await submit();
	}
	assert.equal(byId("confirm").textContent, "Add service");
	await submit();
	assert.deepEqual(calls, [
		"cssc service add --json --role=master --dry-run -- we",
		"cssc service add --json --role=master --dry-run -- web",
		"cssc service add --json --role=master --base=5 -- web",
	]);
	assert.deepEqual(ended, [["Add service: web", undefined]]);
});

test("an edit that changes nothing cannot be confirmed", async () => {
	command = planned(false);
	await openDialog({ kind: "remove-service", name: "web.service" });
	assert.deepEqual([byId("confirm").disabled, byId("activity").textContent], [true, "Nothing to change."]);
});

test("a failed edit needs a new plan, and is reported also after the dialog was closed", async () => {
	for (const isClosed of [false, true]) {
		command = planned(true);
		await openDialog({ kind: "remove-service", name: "web.service" });
		command = refused;
		const running = submit();
		if (isClosed) byId("plan").close();
		await running;
		if (isClosed) assert.deepEqual(ended, [["Remove: web.service", "the text of the agent"]]);
		else assert.deepEqual([byId("refusal").hidden, byId("confirm").textContent], [false, "Show plan"]);
	}
});

test("a plan is shown in the words of the command, as text, or else in those of the agent", async () => {
	const steps = () => byId("steps").children.map((item) => item.children[0]);
	const before = reword;
	reword = async (text) => JSON.stringify([`<b>${text}</b>`]);
	command = planned(true);
	await openDialog({ kind: "remove-service", name: "web.service" });
	assert.deepEqual(steps(), ["<b>add it</b>"]);
	reword = refused;
	await openDialog({ kind: "remove-service", name: "web.service" });
	assert.deepEqual(steps(), ["add it"]);
	reword = before;
});
