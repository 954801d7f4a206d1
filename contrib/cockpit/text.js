// SPDX-License-Identifier: Apache-2.0
// Translation of the page's own texts. Unit tests have no cockpit.

const cockpit = globalThis.cockpit;

// translate looks up a text. It is imported as _, which the test of the translations searches for.
export const translate = (text) => (cockpit ? cockpit.gettext(text) : text);

// format replaces $0, $1, … by the arguments.
export const format = (text, ...args) => text.replace(/\$(\d)/g, (_match, index) => args[index] ?? "");
