/** @import { Child } from "./dom.js" */
import { html } from "./dom.js";

const MAX_FINDINGS = 4;
const SYMBOLS = { good: "✓", warning: "▲", bad: "✕" };

/** The state of the page is in the fragment of its URL, so that links and the back button work. */
export const route = () => new URLSearchParams(location.hash.slice(1));

/** The current route with some changes; null or "" removes a key. @param {Record<string, string | number | null>} changes */
export function linkTo(changes) {
  const next = route();
  for (const [key, value] of Object.entries(changes)) value ? next.set(key, String(value)) : next.delete(key);
  return `#${next}`;
}

/** A route that keeps nothing of the current one. @param {string} view @param {Record<string, string | null>} [parameters] */
export function linkToView(view, parameters = {}) {
  const next = new URLSearchParams({ view });
  for (const [key, value] of Object.entries(parameters)) if (value) next.set(key, value);
  return `#${next}`;
}

/** @param {number | null} value */
export const number = value => value === null ? "–" : value.toLocaleString("en", { maximumFractionDigits: value < 10 ? 1 : 0 });

/** @param {number | null} ms */
export const latency = ms => ms === null ? "–" : `${number(ms)} ms`;

/** @param {number | null} bytes */
export function size(bytes) {
  if (bytes === null) return "–";
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const power = Math.max(0, units.findLastIndex((_, i) => bytes >= 1024 ** i));
  return `${number(bytes / 1024 ** power)} ${units[power]}`;
}

/** @template Row @param {Row[]} rows @param {(row: Row) => number} figure */
export const sum = (rows, figure) => rows.reduce((total, row) => total + figure(row), 0);

/** @param {number} value @param {string} noun */
export const count = (value, noun) => `${number(value)} ${noun}${value === 1 ? "" : "s"}`;

/** A symbol and a word, so that nothing rests on colour. @param {keyof typeof SYMBOLS} level @param {string} text */
export const badge = (level, text) => html("span", { class: `badge ${level}` }, html("span", { "aria-hidden": "true" }, SYMBOLS[level]), text);

/** @param {GroupState} state */
export const stateBadge = state => badge(state === "ok" ? "good" : state === "degraded" ? "warning" : "bad", state);

/** @param {QueueRow} queue @param {"warning" | "bad"} level */
export function queueState({ isPaused, awaitsRelease }, level) {
  if (awaitsRelease) return html("a", { href: linkToView("waiting") }, badge(level, "awaits a release"));
  return isPaused ? badge(level, "paused") : "running";
}

/**
 * The links between the pages of a table; none if it has only one.
 * @param {number} page It counts from 1. @param {number} pageSize @param {number} rows Of all pages.
 * @returns {Child[]}
 */
export const pager = (page, pageSize, rows) => rows <= pageSize ? [] : [
  html("a", page > 1 ? { href: linkTo({ page: page - 1 }) } : {}, "Previous"),
  `${number((page - 1) * pageSize + 1)}–${number(Math.min(page * pageSize, rows))} of ${number(rows)}`,
  html("a", page * pageSize < rows ? { href: linkTo({ page: page + 1 }) } : {}, "Next"),
];

/** @param {string} text */
export const note = text => html("p", { class: "note" }, text);

/** @param {Child} main @param {string | null} detail */
export const detailed = (main, detail) => html("span", {}, html("bdi", {}, main), detail && html("small", {}, detail));

/** @param {string} label @param {string} value @param {string} detail */
export const tile = (label, value, detail) => html("div", {}, html("dt", {}, label), html("dd", {}, detailed(value, detail)));

/**
 * On a narrow screen each row becomes a card, headed by its first two cells.
 * @param {string[]} texts The headings of the first columns.
 * @param {string[]} figures The headings of the others, which are aligned right.
 * @param {Child[][]} rows
 */
export function table(texts, figures, rows) {
  const columns = [...texts, ...figures].map((label, i) => ({ "data-label": label, class: i < texts.length ? "text" : "figure" }));
  return html("table", {},
    html("thead", {}, html("tr", {}, ...columns.map(column => html("th", { class: column.class, scope: "col" }, column["data-label"])))),
    html("tbody", {}, ...rows.map(row => html("tr", {}, ...row.map((cell, i) => html("td", columns[i], cell))))));
}

/** @param {FindingRow[]} findings @param {string[]} checked @returns {Child[]} */
export function diagnosis(findings, checked) {
  if (findings.length === 0) {
    return [html("details", {}, html("summary", {}, "Nothing found so far"), html("ul", {}, ...checked.map(text => html("li", {}, `Checked ${text}`))))];
  }

  const items = findings.map(({ title, group, evidence, advice }) => html("article", { class: "finding" },
    html("h3", {}, title, " ", group && html("a", { href: linkTo({ group }) }, `g${group}`)),
    html("p", {}, evidence),
    note(advice)));
  const more = items.splice(MAX_FINDINGS);
  return [...items, more.length ? html("details", {}, html("summary", {}, count(more.length, "more finding")), ...more) : null];
}
