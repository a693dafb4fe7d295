// Shows text that came from an application's users, and times.
/** @import { Child } from "./dom.js" */
import { html } from "./dom.js";
import { number } from "./widgets.js";

// Control characters, line breaks and changes of the writing direction, as the command line escapes them.
const INVISIBLE = /([\p{Cc}\u2028-\u202e\u2066-\u2069])/u;
const UNITS = /** @type {const} */ ([["d", 86400], ["h", 3600], ["min", 60], ["s", 1]]);

/** Each invisible character becomes a marked escape, so that no id can pass for another. @param {string} text @returns {Child[]} */
const escaped = text => text.split(INVISIBLE).map((part, i) =>
  i % 2 === 0 ? part || null : html("mark", {}, `\\u${part.charCodeAt(0).toString(16).padStart(4, "0")}`));

/** @param {string} text */
export const plain = text => html("bdi", { class: "plain" }, ...escaped(text));

/** Keeps the line breaks of indented JSON. One inside a string is an escape already. @param {string} json */
export function jsonBlock(json) {
  const block = html("pre", {});
  for (const line of json.split("\n")) block.append(plain(line), "\n");
  return block;
}

/** @param {number} seconds */
export function duration(seconds) {
  const [unit, length] = UNITS.find(([, length]) => seconds >= 2 * length) ?? UNITS[3];
  return `${number(Math.round(seconds / length))} ${unit}`;
}

/** Relative to the browser's clock. The tooltip has the exact time. @param {number} unixMs */
export function moment(unixMs) {
  const seconds = (unixMs - Date.now()) / 1000;
  const text = Math.abs(seconds) < 1 ? "now" : seconds > 0 ? `in ${duration(seconds)}` : `${duration(-seconds)} ago`;
  return html("time", { title: new Date(unixMs).toLocaleString() }, text);
}
