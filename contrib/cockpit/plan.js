// SPDX-License-Identifier: Apache-2.0
// The dialog that shows what an action will do, asks for a reason and starts it.

import { ACTIONS, choices, operationOf, titleOf } from "./actions.js";
import { element } from "./dom.js";
import { outline } from "./steps.js";
import { translate as _, format } from "./text.js";

const cockpit = globalThis.cockpit;
const byId = (id) => document.getElementById(id);
const REFUSED = "org.cssc.Agent1.Error.Refused";

export class PlanDialog {
	#agent;
	#listener;
	#action;
	#status;
	#newest; // identifies the newest request for a plan
	#shown; // the plan on the screen, if it fits the fields

	// The listener's onStarted gets the number of an operation. Its onEnded gets the title of another action, and the
	// error if the dialog could not show that.
	constructor(agent, listener) {
		this.#agent = agent;
		this.#listener = listener;
		byId("cancel").addEventListener("click", () => byId("plan").close());
		byId("choices").addEventListener("input", () => this.#followFields());
		byId("plan").addEventListener("submit", (event) => {
			event.preventDefault();
			return this.#shown ? this.#start() : this.#showPlan();
		});
	}

	open(action, status) {
		const { isOperation, command, hasReason } = ACTIONS[action.kind];
		this.#action = { ...action };
		this.#status = status;
		byId("plan-title").textContent = status?.group
			? format(_("$0, group $1"), titleOf(action), status.group)
			: titleOf(action);
		byId("choices").replaceChildren(...choices(action, status).map(control));
		byId("choices").disabled = false;
		byId("reason").value = "";
		byId("reason-row").hidden = !isOperation && !command && !hasReason;
		this.#drawPlan([]);
		byId("plan").showModal();
		this.#followFields();
	}

	// followFields discards the plan. The dry run of an edit tries checks and addresses on the network, so it waits until
	// the user has finished typing and asks for it.
	#followFields() {
		const { command, fields } = ACTIONS[this.#action.kind];
		if (!command || !fields) return this.#showPlan();
		this.#newest = {};
		this.#shown = undefined;
		this.#drawPlan([]);
		this.#drawButton({ isEnabled: true });
		return this.#showRefusal(undefined);
	}

	// showPlan shows the steps, or why they are refused.
	async #showPlan() {
		const mine = {};
		this.#newest = mine;
		this.#shown = undefined;
		this.#drawButton({ isEnabled: false, activity: _("Checking…") });
		let plan, refusal;
		try {
			plan = await this.#readPlan();
		} catch (error) {
			refusal = error;
		}
		if (mine !== this.#newest) return;
		this.#shown = plan;
		this.#drawPlan(plan?.plan ?? []);
		if (plan?.changed === false) this.#drawButton({ isEnabled: false, activity: _("Nothing to change.") });
		else this.#drawButton({ isEnabled: Boolean(plan || ACTIONS[this.#action.kind].command) });
		await this.#showRefusal(refusal);
	}

	async #readPlan() {
		const { isOperation, command, steps } = ACTIONS[this.#action.kind];
		if (command) {
			const edit = await this.#agent.edit(this.#action, { ...chosenValues(), "dry-run": true });
			return { ...edit, plan: await this.#agent.reword(edit.plan) };
		}
		if (isOperation) {
			const request = operationOf(this.#action, chosenValues());
			return { plan: await this.#agent.reword(await this.#agent.plan(request), request) };
		}
		return { plan: [steps(this.#action, chosenValues(), this.#status)].flat() };
	}

	#drawPlan(lines) {
		const { steps, warnings } = outline(lines);
		const items = (texts) => texts.map((text) => element("li", {}, text));
		byId("steps-title").hidden = lines.length === 0;
		byId("steps").replaceChildren(
			...steps.map(({ text, details }) =>
				element("li", {}, text, details.length > 0 ? element("ul", {}, items(details)) : ""),
			),
		);
		byId("warnings").replaceChildren(...items(warnings));
	}

	#drawButton({ isEnabled, activity = "" }) {
		const { label, danger, command } = ACTIONS[this.#action.kind];
		const asksForPlan = Boolean(command) && !this.#shown;
		byId("confirm").textContent = asksForPlan ? _("Show plan") : label;
		byId("confirm").classList.toggle("danger", Boolean(danger) && !asksForPlan);
		byId("confirm").disabled = !isEnabled;
		byId("activity").textContent = activity;
	}

	// showRefusal shows an error, and offers the option force if that overrides an obstacle.
	async #showRefusal(error) {
		byId("refusal").textContent = error ? cockpit.message(error) : "";
		byId("refusal").hidden = !error;
		if (error?.name !== REFUSED || !ACTIONS[this.#action.kind].isOperation || byId("force")) return;
		const plan = this.#newest;
		const isForceable = await this.#agent.isForceable(operationOf(this.#action, chosenValues()));
		if (!isForceable || plan !== this.#newest || byId("force")) return;
		const force = element("input", { type: "checkbox", id: "force", name: "force" });
		byId("choices").append(element("label", { class: "field" }, force, " ", _("Force")));
	}

	// start performs the action. Meanwhile the user may close the dialog, and open it for another one.
	async #start() {
		const action = this.#action;
		const values = chosenValues();
		const title = titleOf({ name: values.name?.trim(), ...action });
		const isShown = () => action === this.#action && byId("plan").open;
		this.#drawButton({ isEnabled: false, activity: _("In progress…") });
		byId("choices").disabled = true;
		try {
			await this.#perform(action, values, title);
			if (isShown()) byId("plan").close();
		} catch (error) {
			if (!isShown()) return this.#listener.onEnded(title, error);
			byId("choices").disabled = false;
			if (ACTIONS[action.kind].command) this.#shown = undefined; // the configuration may have changed
			this.#drawButton({ isEnabled: true });
			await this.#showRefusal(error);
		}
	}

	async #perform(action, values, title) {
		const { isOperation, command } = ACTIONS[action.kind];
		const reason = byId("reason").value.trim();
		if (isOperation)
			return this.#listener.onStarted(await this.#agent.request({ ...operationOf(action, values), reason }));
		if (command) await this.#agent.edit(action, { ...values, reason, base: this.#shown.base, yes: true });
		else await this.#agent[action.kind](action, { ...values, reason });
		return this.#listener.onEnded(title);
	}
}

function chosenValues() {
	const fields = [...byId("choices").querySelectorAll("select, input")];
	return Object.fromEntries(
		fields.map((field) => [field.name, field.type === "checkbox" ? field.checked : field.value]),
	);
}

function control({ name, label, options, help, isOptional }) {
	const id = `choice-${name}`;
	const common = { id, name, "aria-describedby": help && `${id}-help` };
	const field = options
		? element(
				"select",
				common,
				options.map(([value, text]) => element("option", { value }, text)),
			)
		: element("input", { ...common, type: "text", required: !isOptional, autocomplete: "off", spellcheck: "false" });
	const hint = help && element("p", { id: `${id}-help`, class: "dim" }, help);
	return element("div", { class: "field" }, element("label", { for: id }, label), field, hint);
}
