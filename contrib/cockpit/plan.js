// SPDX-License-Identifier: Apache-2.0
// The dialog that shows what an action will do, asks for a reason and starts it.

import { ACTIONS, choices, operationOf } from "./actions.js";
import { element } from "./dom.js";
import { translate as _ } from "./text.js";

const cockpit = globalThis.cockpit;
const byId = (id) => document.getElementById(id);
const REFUSED = "org.cssc.Agent1.Error.Refused";

export class PlanDialog {
	#agent;
	#onStarted;
	#action;
	#newest; // identifies the newest request for a plan

	// OnStarted is called with the number of the operation, or 0 for another change.
	constructor(agent, onStarted) {
		this.#agent = agent;
		this.#onStarted = onStarted;
		byId("cancel").addEventListener("click", () => byId("plan").close());
		byId("choices").addEventListener("input", () => this.#showPlan());
		byId("plan").addEventListener("submit", (event) => {
			event.preventDefault();
			this.#start();
		});
	}

	open(action, status) {
		const { label, danger, isOperation } = ACTIONS[action.kind];
		const subject = action.node ?? action.sequence ?? action.unit;
		this.#action = action;
		byId("plan-title").textContent = [label, subject].filter(Boolean).join(" ");
		byId("confirm").textContent = label;
		byId("confirm").classList.toggle("danger", Boolean(danger));
		byId("choices").replaceChildren(...choices(action, status).map(control));
		byId("steps").replaceChildren();
		byId("reason").value = "";
		byId("reason-row").hidden = !isOperation;
		byId("plan").showModal();
		this.#showPlan();
	}

	// showPlan shows the steps, or why the agent refuses them.
	async #showPlan() {
		const mine = {};
		this.#newest = mine;
		byId("confirm").disabled = true;
		byId("steps").setAttribute("aria-busy", "true");
		let steps = [];
		let refusal;
		try {
			steps = await this.#steps();
		} catch (error) {
			refusal = error;
		}
		if (mine !== this.#newest) return;
		byId("steps").removeAttribute("aria-busy");
		byId("steps").replaceChildren(...steps.map((step) => element("li", {}, step)));
		byId("confirm").disabled = Boolean(refusal);
		await this.#showRefusal(refusal);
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

	async #steps() {
		const { isOperation, steps } = ACTIONS[this.#action.kind];
		return isOperation
			? this.#agent.plan(operationOf(this.#action, chosenValues()))
			: [steps(this.#action, chosenValues())];
	}

	async #start() {
		const action = this.#action;
		byId("confirm").disabled = true;
		try {
			const reason = byId("reason").value.trim();
			const operation = ACTIONS[action.kind].isOperation
				? await this.#agent.request({ ...operationOf(action, chosenValues()), reason })
				: await this.#agent[action.kind](action, chosenValues()).then(() => 0);
			byId("plan").close();
			this.#onStarted(operation);
		} catch (error) {
			byId("confirm").disabled = false;
			await this.#showRefusal(error);
		}
	}
}

function chosenValues() {
	const fields = [...byId("choices").querySelectorAll("select, input")];
	return Object.fromEntries(
		fields.map((field) => [field.name, field.type === "checkbox" ? field.checked : field.value]),
	);
}

function control({ name, label, options }) {
	const id = `choice-${name}`;
	const field = options
		? element(
				"select",
				{ id, name },
				options.map(([value, text]) => element("option", { value }, text)),
			)
		: element("input", { id, name, type: "text", required: true, autocomplete: "off", spellcheck: "false" });
	return element("div", { class: "field" }, element("label", { for: id }, label), field);
}
