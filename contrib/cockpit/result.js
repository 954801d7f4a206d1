// SPDX-License-Identifier: Apache-2.0
// A line for each action of the user: that it is in progress, and then the verdict of its command.

import { element, mark } from "./dom.js";
import { translate as _ } from "./text.js";

const SUCCESS_TIME = 8000; // ms; an older success would hide what has happened since

// beginResult adds the line of an action, and returns the function that shows its end. A success stays for a moment, a
// failure or a warning until the user dismisses it. Without an end, the line is removed.
export function beginResult(title) {
	const line = element("p", {}, mark({ text: `… ${title}: ${_("in progress")}`, tone: "warn" }));
	document.getElementById("result").append(line);
	line.scrollIntoView({ block: "nearest" });
	const remove = () => line.remove();
	return (end) => {
		if (!end) return remove();
		const { text = _("done"), warnings = [], error } = end;
		const verdict = error
			? { text: `✗ ${title}: ${error}`, tone: "bad" }
			: { text: `✓ ${title}: ${text}`, tone: "good" };
		line.replaceChildren(
			mark(verdict),
			...warnings.flatMap((warning) => ["\n", mark({ text: `! ${warning}`, tone: "warn" })]),
		);
		if (!error && warnings.length === 0) return setTimeout(remove, SUCCESS_TIME);
		line.scrollIntoView({ block: "nearest" });
		return line.append(" ", element("button", { type: "button", class: "link", click: remove }, _("Dismiss")));
	};
}
