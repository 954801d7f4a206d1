// SPDX-License-Identifier: Apache-2.0
// The dialog that shows what an action will do, asks for a reason and starts it.

import { ACTIONS, choices, operationOf, titleOf } from "./actions.js";
import { element } from "./dom.js";
import { outline } from "./steps.js";
import { translate as _, format } from "./text.js";

const cockpit = globalThis.cockpit;
const byId = (id) => document.getElementById(id);
const REFUSED = 4; // the exit status of a command that has changed nothing

export class PlanDialog {
	#agent;
	#listener;
	#action;
	#newest; // identifies the newest request for a plan
	#shown; // the plan on the screen, if it fits the fields

	// The listener gets the title of each action that starts, and returns a function for its end, as Results.begin does.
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
		const { command, hasReason = Boolean(command) } = ACTIONS[action.kind];
		this.#action = { ...action };
		byId("plan-title").textContent = status?.group
			? format(_("$0, group $1"), titleOf(action), status.group)
			: titleOf(action);
		byId("choices").replaceChildren(...choices(action, status).map(control));
		byId("choices").disabled = false;
		byId("reason").value = "";
		byId("reason-row").hidden = !hasReason;
		byId("cancel").textContent = _("Cancel");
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
		return showRefusal(undefined);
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
		this.#drawPlan(plan?.lines ?? []);
		if (plan?.changed === false) this.#drawButton({ isEnabled: false, activity: _("Nothing to change.") });
		else this.#drawButton({ isEnabled: true });
		showRefusal(refusal);
		if (refusal?.exit_status === REFUSED) await this.#offerForce();
	}

	async #readPlan() {
		const { command, steps } = ACTIONS[this.#action.kind];
		const status = await this.#agent.status();
		const own = [steps?.(this.#action, chosenValues(), status) ?? []].flat();
		const made = command ? await this.#agent.run(this.#action, { ...chosenValues(), "dry-run": true }) : {};
		const lines = made.description ?? (made.plan ? await this.#agent.reword(made.plan) : own);
		const warnings = (made.warnings ?? []).map((text) => `warning: ${text}`);
		return { ...made, master: status.master, lines: [...lines, ...warnings] };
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
		const { label, danger } = ACTIONS[this.#action.kind];
		const asksForPlan = !this.#shown;
		byId("confirm").textContent = asksForPlan ? _("Show plan") : label;
		byId("confirm").classList.toggle("danger", Boolean(danger) && !asksForPlan);
		byId("confirm").disabled = !isEnabled;
		byId("activity").textContent = activity;
	}

	// offerForce adds the option force if that overrides an obstacle. The refusal of an edit says itself whether it does.
	async #offerForce() {
		const { isOperation, hasForce } = ACTIONS[this.#action.kind];
		const plan = this.#newest;
		const isForceable = isOperation
			? await this.#agent.isForceable(operationOf(this.#action, chosenValues()))
			: hasForce;
		if (!isForceable || plan !== this.#newest || byId("force")) return;
		const force = element("input", { type: "checkbox", id: "force", name: "force" });
		byId("choices").append(element("label", { class: "field" }, force, " ", _("Force")));
	}

	// start performs the action. Meanwhile the user may close the dialog, and open it for another one. An operation closes
	// it when the agent has accepted the request, because the page shows its progress.
	async #start() {
		const action = this.#action;
		const plan = this.#shown;
		const values = { ...chosenValues(), reason: byId("reason").value.trim() };
		const isShown = () => action === this.#action && byId("plan").open;
		const close = () => isShown() && byId("plan").close();
		const end = this.#listener(titleOf({ name: values.name?.trim(), ...action }));
		this.#drawButton({ isEnabled: false, activity: _("In progress… It continues if you close this dialog.") });
		byId("cancel").textContent = _("Close");
		byId("choices").disabled = true;
		try {
			const { text, plan: lines = [] } = await this.#perform(action, values, plan, close);
			close();
			await end({ text, warnings: outline(lines.filter((line) => !plan.plan?.includes(line))).warnings });
		} catch (error) {
			const isRefused = error.exit_status === REFUSED;
			if (!isRefused || !isShown()) {
				close();
				return end({ error: cockpit.message(error) });
			}
			end();
			this.#shown = undefined;
			this.#drawPlan([]);
			this.#drawButton({ isEnabled: true });
			byId("cancel").textContent = _("Cancel");
			byId("choices").disabled = false;
			showRefusal(error);
		}
	}

	// perform lets a command check that its plan still holds. The other plans depend on the master, and on the configuration
	// if they have a base.
	async #perform(action, values, { plan_id: plan, base, master }, onAccepted) {
		const { command, isOperation, request = action.kind } = ACTIONS[action.kind];
		if (!plan && (await this.#agent.status()).master !== master) {
			const message = _("The master has changed since the plan was made. Nothing was done.");
			throw Object.assign(new Error(message), { exit_status: REFUSED });
		}
		if (command) return this.#agent.run(action, { ...values, plan, base }, isOperation ? onAccepted : undefined);
		await this.#agent[request](action, values);
		return {};
	}
}

function showRefusal(error) {
	byId("refusal").textContent = error ? cockpit.message(error) : "";
	byId("refusal").hidden = !error;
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
				options.map(([value, text]) => Object.assign(element("option", {}, text), { value })),
			)
		: element("input", { ...common, type: "text", required: !isOptional, autocomplete: "off", spellcheck: "false" });
	const hint = help && element("p", { id: `${id}-help`, class: "dim" }, help);
	return element("div", { class: "field" }, element("label", { for: id }, label), field, hint);
}
