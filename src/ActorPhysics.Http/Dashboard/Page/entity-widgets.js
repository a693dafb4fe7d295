// What the views about entities share.
/** @import { Child } from "./dom.js" */
import { html } from "./dom.js";
import { duration, moment, plain } from "./text.js";
import { badge, detailed, linkToView, note, number, table } from "./widgets.js";

const QUEUE_NAMES = new Map([["$timers", "Timers"], ["$entity", "Messages between entities"]]);

/** @param {string} queue */
export const queueName = queue => QUEUE_NAMES.get(queue) ?? queue;

/** @param {CallFigures} figures */
export const callsOf = figures => figures.done + figures.refused + figures.failed;

/** A class's name without its namespace. The tooltip has all of it. @param {string} name */
export const className = name => html("span", { title: name }, plain(name.split(/[.+]/).at(-1) ?? name));

/** @param {EntityName} entity */
export const entityLink = ({ type, id }) =>
  html("a", { href: linkToView("entity", { type, id }), "data-subject": `${type}/${id}` }, plain(id));

/** @param {EntityName} entity */
export const entityWithType = entity => detailed(entityLink(entity), entity.type);

/** @param {StepView} step */
export function stepName({ name, overdueAtMs, hasEnded }) {
  const isOverdue = overdueAtMs !== null && overdueAtMs < Date.now();
  const mark = hasEnded ? html("span", { class: "note" }, "(ended)") : isOverdue && badge("warning", "overdue");
  return html("span", {}, plain(name), ...mark ? [" ", mark] : []);
}

/** @template Row @param {Listing<Row>} listed @param {string} ifEmpty @param {(rows: Row[]) => Element} draw @returns {Child[]} */
export function listing({ rows, note: remark }, ifEmpty, draw) {
  return rows.length ? [draw(rows), remark && note(remark)] : [note(remark ?? ifEmpty)];
}

/** @param {RunningRow[]} rows */
export const runningTable = rows => table(["Entity", "Request", "Node"], ["Attempt", "Age"], rows.map(call => [
  entityWithType(call.owner),
  detailed(className(call.request), call.destination),
  call.isNodeSilent ? detailed(badge("bad", "may be lost"), `${call.node} does not answer`) : call.node,
  number(call.attempt),
  duration(call.ageSeconds),
]));

/** @param {DeadLetterRow[]} rows */
export const deadLetterTable = rows => table(["Entity", "Destination", "Reason"], ["Attempts", "Given up"], rows.map(row => [
  row.owner && entityWithType(row.owner),
  queueName(row.queue),
  detailed(plain(row.reason), row.id),
  number(row.attempts),
  moment(row.givenUpAtMs),
]));
