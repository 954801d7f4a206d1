// SPDX-License-Identifier: Apache-2.0
// The line that tells how the user's last action has ended.

import { element, mark } from "./dom.js";
import { translate as _ } from "./text.js";
import { resultView } from "./view.js";

const SUCCESS_TIME = 8000; // ms; an older success would hide what has happened since

export class ResultLine {
	#line = document.getElementById("result");
	#awaited = 0; // the number of the operation whose result the line shows
	#shown = "";
	#timer;

	// follow makes update show the end of an operation.
	follow(operation) {
		this.#clear();
		this.#awaited = operation;
	}

	// update also corrects a result, because the checks of a new master have their verdict after the operation.
	update(status) {
		const operation = this.#awaited;
		const result = resultView(status, operation);
		if (!result.text || result.text === this.#shown) return;
		this.show(result);
		this.#awaited = operation;
		this.#shown = result.text;
	}

	// show displays a success for a moment, and a failure until the user dismisses it.
	show(result) {
		this.#clear();
		this.#line.append(mark(result));
		const clear = () => this.#clear();
		if (result.tone === "good") this.#timer = setTimeout(clear, SUCCESS_TIME);
		else this.#line.append(" ", element("button", { type: "button", class: "link", click: clear }, _("Dismiss")));
	}

	#clear() {
		this.#awaited = 0;
		this.#shown = "";
		clearTimeout(this.#timer);
		this.#line.replaceChildren();
	}
}
