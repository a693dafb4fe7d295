// The steps of one type's processes, and its overdue, failing and paused entities.
/** @import { Child } from "./dom.js" */
import { html, render } from "./dom.js";
import { entityLink, listing } from "./entity-widgets.js";
import { moment, plain } from "./text.js";
import { badge, linkTo, number, route, table } from "./widgets.js";

/** @param {ReportView | null} report */
export function showReport(report) {
  const step = route().get("step");
  const ofProcess = report?.steps.rows.length ? report : null;
  showSection("steps", "Steps", ofProcess && listing(ofProcess.steps, "", stepTable));
  showSection("processes", step ? `Longest in ${step}` : "Overdue", ofProcess && [
    ...listing(ofProcess.processes, "There are none.", processTable),
    step && html("a", { href: linkTo({ step: null }) }, "Show the overdue ones"),
  ]);
  showSection("failures", "Failing", report && listing(report.failures, "No timer, message or call fails.", failureTable));
  showSection("paused", "Paused", report?.paused.rows.length ? listing(report.paused, "", pausedTable) : null);
}

/** @param {string} id @param {string} title @param {Child[] | null} content Null hides the section. */
function showSection(id, title, content) {
  render(id, ...content ? [html("h2", {}, plain(title)), ...content] : []);
  document.getElementById(id)?.toggleAttribute("hidden", content === null);
}

/** @param {StepRow[]} rows */
const stepTable = rows => table(["Step"], ["Processes"], rows.map(({ step, count, hasMore }) => [
  html("a", { href: linkTo({ step }) }, plain(step)),
  `${hasMore ? "more than " : ""}${number(count)}`,
]));

/** @param {WaitingRow[]} rows */
const processTable = rows => table(["Id", "Step"], ["Since"], rows.map(row => [entityLink(row.entity), plain(row.step), moment(row.sinceMs)]));

/** @param {FailingRow[]} rows */
const failureTable = rows => table(["Id", "State", "Reason"], ["Attempts", "Since"], rows.map(row => [
  entityLink(row.entity),
  row.isGivenUp ? badge("bad", "given up") : badge("warning", "retried"),
  plain(row.reason),
  number(row.attempts),
  moment(row.sinceMs),
]));

/** @param {EntityName[]} rows */
const pausedTable = rows => table(["Id"], [], rows.map(entity => [entityLink(entity)]));
