// SPDX-License-Identifier: Apache-2.0
// Translation of the page's own texts. Unit tests have no cockpit.

const cockpit = globalThis.cockpit;

// translate looks up a text. It is imported as _, which the test of the translations searches for.
export const translate = (text) => (cockpit ? cockpit.gettext(text) : text);

// format replaces $0, $1, … by the arguments.
export const format = (text, ...args) => text.replace(/\$(\d)/g, (_match, index) => args[index] ?? "");

// nameRoot names the user as "cssc log" does.
export const nameRoot = (text) => text.replace(/\buid 0\b/g, "root");

const _ = translate;
const WORDS = {
	master: _("master"),
	vice: _("vice"),
	spare: _("spare"),
	offline: _("offline"),
	none: _("none"),
	up: _("up"),
	down: _("down"),
	joining: _("joining"),
	initializing: _("initializing"),
	"shutting-down": _("shutting-down"),
	leaving: _("leaving"),
	running: _("running"),
	starting: _("starting"),
	stopping: _("stopping"),
	stopped: _("stopped"),
	failed: _("failed"),
	unknown: _("unknown"),
	passing: _("passing"),
	failing: _("failing"),
	done: _("done"),
	already: _("already"),
	skipped: _("skipped"),
	passed: _("passed"),
	waiting: _("waiting"),
	registered: _("registered"),
	completed: _("completed"),
	canceled: _("canceled"),
	held: _("held"),
};

// word translates a role, a state or an outcome of the agent.
export const word = (name) => (Object.hasOwn(WORDS, name) ? WORDS[name] : name);
