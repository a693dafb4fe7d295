// The first page of a cluster with entities: their calls, and what they owe.
import { barChart, lineChart, sparkline } from "./chart.js";
import { html, render } from "./dom.js";
import {
  callsOf, className, deadLetterTable, entityLink, entityWithType, listing, queueName, runningTable,
} from "./entity-widgets.js";
import { failuresIn, showFailures } from "./failures.js";
import { typeList } from "./search.js";
import { duration, plain } from "./text.js";
import {
  badge, count, detailed, latency, linkToView, note, number, queueState, route, size, sum, table, tile,
} from "./widgets.js";

const NOTABLE_DELAY_SECONDS = 60;

/** A zero recedes, so that the eye finds the others. @param {number} value @param {"warning" | "bad"} level */
const trouble = (value, level) => html(value ? "strong" : "span", { class: value ? level : "note" }, number(value));

/** @param {number} seconds */
const delay = seconds => seconds < NOTABLE_DELAY_SECONDS ? duration(seconds) : html("strong", { class: "warning" }, duration(seconds));

/** @param {ClusterView} cluster @param {ApplicationView | string} application A string says why there is none. */
export function showApplication(cluster, application) {
  showTitle(cluster, application);
  if (typeof application === "string") {
    render("application-gaps", note(application));
    return;
  }

  render("application-gaps",
    ...application.setAside.map(setAsideFinding),
    ...application.gaps.map(gap => html("p", { class: "finding" }, `Calls are missing: ${gap}.`)));
  showTotals(cluster, application);
  showFailures(application);
  render("types", typeList(cluster, null));
  showCharts(application);
  render("requests", application.requests.length ? requestTable(application.requests) : note("No entity was called in the last five minutes."));
  render("busiest", ...listing(application.busiest, "No entity stands out.", busiestTable));
  const running = application.running.rows.filter(call => !call.isNodeSilent);
  render("destinations",
    ...listing(application.destinations, "Nothing is owed.", rows => destinationTable(rows, running)));
  render("deliveries",
    application.deliveries.length ? deliveryTable(application.deliveries) : note("None has ended."));
  render("running", ...listing(application.running, "None is running.", runningTable));
  render("event-consumers", application.consumers.length ? consumerTable(application.consumers) : note("No process reports one."));
  render("dead-letters", ...listing(application.deadLetters, "There are none.", deadLetterTable));
}

/** @param {ClusterView} cluster @param {ApplicationView | string} application */
function showTitle(cluster, application) {
  const type = route().get("type");
  const request = route().get("request");
  const nodes = typeof application === "string" ? null : `${application.countedNodes} of ${count(cluster.nodes.length, "node")}`;
  render("application-title",
    type ? html("a", { href: linkToView("application") }, "Application") : "Application",
    type && html("bdi", {}, request ? html("a", { href: linkToView("application", { type }) }, type) : type),
    request && html("bdi", {}, className(request)),
    nodes && html("small", {}, `The last five minutes, on ${nodes}`));
}

/** The top row shares its width among any number of tiles. @param {ClusterView} cluster @param {ApplicationView} application */
function showTotals(cluster, application) {
  const { total: { rate, figures }, destinations } = application;
  const type = route().get("type");
  const stored = cluster.entities?.filter(row => !type || row.type === type);
  const queues = destinations.rows.length || destinations.note === null ? destinations.rows : null;
  render("application-totals",
    tile("Calls", number(rate), "per second, in the last minute"),
    tile("Median latency", latency(figures.medianMs), `99% within ${latency(figures.p99Ms)}`),
    failedTile(application),
    tile("Entities", number(stored ? sum(stored, row => row.entities) : null), stored ? count(sum(stored, row => row.timers), "timer") : ""),
    tile("Owed work", number(queues && sum(queues, row => row.pending)), queues ? count(sum(queues, row => row.dead), "dead letter") : ""),
    restorePointTile(cluster.archive));
}

/** Attempts and requests belong to no type, so a chosen one leaves them out. @param {ApplicationView} application */
function failedTile({ total: { figures }, deliveries, failedRequests }) {
  if (route().has("type")) {
    const others = `of ${count(callsOf(figures), "call")}, ${number(figures.refused)} refused`;
    return tile("Failed", number(figures.failed), others);
  }

  const attempts = sum(deliveries, row => failuresIn(row.failures));
  const requests = failuresIn(failedRequests);
  const parts = [count(figures.failed, "call"), count(attempts, "attempt"), count(requests, "request")];
  return tile("Failed", number(figures.failed + attempts + requests), parts.join(", "));
}

/** It shows the time itself, because the viewer's clock may be wrong. @param {ArchiveRow | null} archive */
function restorePointTile(archive) {
  if (!archive?.restorePoint) {
    return tile("Restore point", "None", archive ? "continuous backup has stored none yet" : "continuous backup is off");
  }
  const [date, time] = archive.restorePoint.split(/[T.]/);
  return tile("Restore point", time ?? "", `UTC, on ${date}${archive.isFailing ? ", and the backup is failing" : ""}`);
}

/** @param {ApplicationView} application */
function showCharts({ steps, stepSeconds }) {
  /** @param {string} name @param {string} ink @param {(step: CallFigures) => number | null} figure */
  const series = (name, ink, figure) => ({ name, ink, values: steps.map(figure) });
  const rates = [series("calls", "ink-main", step => callsOf(step) / stepSeconds)];
  const latencies = [series("median", "ink-main", step => step.medianMs), series("99th percentile", "ink-second", step => step.p99Ms)];
  const troubles = [
    series("failed", "ink-bad", step => step.failed / stepSeconds),
    series("refused", "ink-warning", step => step.refused / stepSeconds),
    series("conflicts", "ink-muted", step => step.conflicts / stepSeconds),
  ];
  const sizes = [series("largest written", "ink-main", step => step.largestStateBytes)];
  render("rate-chart", barChart({ series: rates, stepSeconds, format: number }));
  render("latency-chart", lineChart({ series: latencies, stepSeconds, format: latency }));
  render("trouble-chart", barChart({ series: troubles, stepSeconds, format: number }));
  render("size-chart", lineChart({ series: sizes, stepSeconds, format: size, isBinary: true }));
}

/** @param {SetAsideRow} work */
const setAsideFinding = work =>
  html("p", { class: "finding" }, badge("bad", "set aside"), " ", entityLink(work.entity), ": ", plain(work.description));

/** @param {RequestRow[]} rows */
const requestTable = rows => table(
  ["Type", "Request", "Calls over time"],
  ["Calls", "Calls/s", "Median", "99%", "Failed", "Refused", "Conflicts", "Largest state"],
  rows.map(({ type, request, summary: { rate, figures }, calls }) => [
    html("a", { href: linkToView("application", { type }) }, type),
    html("a", { href: linkToView("application", { type, request }) }, className(request)),
    sparkline(calls),
    number(callsOf(figures)),
    number(rate),
    latency(figures.medianMs),
    latency(figures.p99Ms),
    trouble(figures.failed, "bad"),
    trouble(figures.refused, "warning"),
    trouble(figures.conflicts, "warning"),
    size(figures.largestStateBytes),
  ]));

/** @param {BusyRow[]} rows */
const busiestTable = rows => table(["Entity", "Share"], ["Calls, at least"], rows.map(row => [
  entityWithType(row.entity),
  html("progress", { value: row.calls, max: rows[0].calls, "aria-label": "Calls, compared with the busiest entity" }),
  number(row.calls),
]));

/** Where calls run, an age is no warning by itself. @param {QueueRow[]} rows @param {RunningRow[]} running */
const destinationTable = (rows, running) => table(["Destination", "State"], ["Pending", "Oldest", "Dead letters"], rows.map(queue => [
  queueName(queue.name),
  queueState(queue, "warning"),
  number(queue.pending),
  queue.ageSeconds === null ? "–" : (running.some(call => call.destination === queue.name) ? duration : delay)(queue.ageSeconds),
  trouble(queue.dead, "bad"),
]));

/** @param {DeliveryRow[]} rows */
const deliveryTable = rows => table(["Destination"], ["Done", "Refused", "Postponed", "Failed"], rows.map(row => [
  plain(queueName(row.destination)),
  number(row.done),
  trouble(row.refused, "warning"),
  trouble(row.postponed, "warning"),
  trouble(failuresIn(row.failures), "bad"),
]));

/** @param {ConsumerRow} consumer */
function consumerState({ hasFailed, isStalled, stuckAt, error }) {
  if (!hasFailed && !isStalled) return "running";
  const where = stuckAt ? [` at event ${stuckAt.number} of `, entityLink(stuckAt.entity)] : [];
  return html("span", {}, badge("bad", hasFailed ? "failing" : "hanging"), ...where, html("div", {}, plain(error)));
}

/** @param {ConsumerRow[]} rows */
const consumerTable = rows => table(["Consumer", "State"], ["Behind by"], rows.map(consumer => [
  detailed(plain(consumer.name), `${consumer.kind} of ${consumer.type}`),
  consumerState(consumer),
  delay(consumer.lagSeconds),
]));
