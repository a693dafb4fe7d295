// All that fails in the application, in one table for the first screen.
/** @import { Child } from "./dom.js" */
import { html, render } from "./dom.js";
import { callsOf, className, queueName } from "./entity-widgets.js";
import { duration, plain } from "./text.js";
import { badge, count, detailed, linkToView, note, number, sum, table } from "./widgets.js";

/** @param {CauseRow[]} causes */
export const failuresIn = causes => sum(causes, row => row.count);

/** @param {ApplicationView} application */
export function showFailures({ deliveries, requests, failedRequests, destinations, consumers }) {
  const rows = [
    ...deliveries.filter(row => row.failures.length).map(destinationRow),
    ...requests.filter(row => row.summary.figures.failed).map(handlerRow),
    ...failedRequests.length ? [callerRow(failedRequests)] : [],
    ...destinations.rows.filter(queue => queue.dead).map(deadLetterRow),
    ...consumers.filter(consumer => consumer.hasFailed || consumer.isStalled).map(consumerRow),
    ...deliveries.filter(refusesAll).map(refusalRow),
  ];
  render("recent-failures", rows.length ? table(["Where", "What", "Cause"], [], rows) : note("None is reported."));
}

/** @param {CauseRow[]} causes */
const causeText = causes => detailed(
  plain(causes.map(row => row.cause).join(", ")),
  `the last one ${duration(Math.min(...causes.map(row => row.idleSeconds)))} ago`);

/** @param {string} queue */
const destinationName = queue => detailed(plain(queueName(queue)), "destination");

/** @param {DeliveryRow} row @returns {Child[]} */
function destinationRow({ destination, done, refused, postponed, failures }) {
  const failed = failuresIn(failures);
  const attempts = count(done + refused + postponed + failed, "attempt");
  return [destinationName(destination), badge("bad", `${number(failed)} of ${attempts} failed`), causeText(failures)];
}

/** @param {RequestRow} row @returns {Child[]} */
const handlerRow = ({ type, request, summary: { figures } }) => [
  detailed(html("a", { href: linkToView("application", { type, request }) }, className(request)), type),
  badge("bad", `${number(figures.failed)} of ${count(callsOf(figures), "call")} failed`),
  "See the log.",
];

/** @param {CauseRow[]} causes @returns {Child[]} */
const callerRow = causes => [
  detailed("Callers", "on the nodes"),
  badge("bad", `${count(failuresIn(causes), "request")} failed`),
  causeText(causes),
];

/** @param {QueueRow} queue @returns {Child[]} */
const deadLetterRow = queue => [
  destinationName(queue.name),
  badge("bad", count(queue.dead, "dead letter")),
  "See the dead letters below.",
];

/** @param {ConsumerRow} consumer @returns {Child[]} */
const consumerRow = consumer => [
  detailed(plain(consumer.name), `${consumer.kind} of ${consumer.type}`),
  badge("bad", consumer.hasFailed ? "failing" : "hanging"),
  plain(consumer.error),
];

/** A refusal is an answer. But a wrong key or address makes every answer one. @param {DeliveryRow} row */
const refusesAll = row => row.refused > 0 && row.done === 0;

/** @param {DeliveryRow} row @returns {Child[]} */
const refusalRow = row => [
  destinationName(row.destination),
  badge("warning", `${number(row.refused)} refused, none done`),
  "The entities got the refusals as answers.",
];
