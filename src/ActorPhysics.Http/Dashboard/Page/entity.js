// One entity: its state, timers, owed work and events.
/** @import { Child } from "./dom.js" */
import { html, render } from "./dom.js";
import {
  className, deadLetterTable, entityWithType, listing, queueName, runningTable, stepName,
} from "./entity-widgets.js";
import { showFamily } from "./family.js";
import { duration, jsonBlock, moment, plain } from "./text.js";
import { badge, count, detailed, linkTo, linkToView, note, number, route, size, table } from "./widgets.js";

/** @param {EntityView | string} entity A string says why it is not shown. */
export function showEntity(entity) {
  const type = route().get("type") ?? "";
  render("entity-title",
    html("a", { href: linkToView("search") }, "Entities"),
    html("bdi", {}, html("a", { href: linkToView("search", { type }) }, plain(type))),
    plain(route().get("id") ?? ""));
  if (typeof entity === "string") {
    render("entity-note", note(entity));
    ["state", "parent", "children", "timers", "pending", "own-running", "own-dead-letters", "events"]
      .forEach(part => render(part));
    return;
  }

  render("entity-note", entity.isPaused ? note("This entity is paused. Its timers, messages and calls wait for 'entities resume'.") : null);
  render("state",
    ...entity.state
      ? stateOf(entity.state, entity.group)
      : [note("This entity does not exist, or has been deleted.")]);
  showFamily(entity);
  render("timers", ...listing(entity.timers, "It has no timers.", timerTable));
  render("pending", ...listing(entity.pending, "It owes nothing.", pendingTable));
  render("own-running", ...listing(entity.running, "None is running.", runningTable));
  render("own-dead-letters", ...listing(entity.deadLetters, "It has none.", deadLetterTable));
  render("events",
    entity.events.length ? eventTable(entity.events) : note("It has no events."),
    html("nav", { class: "pages", "aria-label": "Pages of events" },
      route().has("before") ? html("a", { href: linkTo({ before: null }) }, "Newest") : null,
      entity.hasOlderEvents ? html("a", { href: linkTo({ before: entity.events.at(-1)?.number ?? null }) }, "Older") : null));
}

/** @param {StateView} state @param {string} group @returns {Child[]} */
function stateOf({ step, json, version, bytes, changedAtMs, collections }, group) {
  /** @param {Child} name @param {Child} value */
  const fact = (name, value) => [html("dt", {}, name), html("dd", {}, value)];
  return [
    html("dl", { class: "facts" },
      ...step ? [...fact("Step", stepName(step)), ...fact("Since", moment(step.sinceMs))] : [],
      ...fact("Changed", moment(changedAtMs)),
      ...fact("Version", html("code", {}, version)),
      ...fact("Size", size(bytes)),
      ...fact("Shard", html("a", { href: linkToView("overview", { group }) }, `g${group}`)),
      ...collections.flatMap(each => fact(plain(each.name), `a ${each.isList ? "list" : "map"} of ${count(each.count, "item")}`))),
    jsonBlock(json),
  ];
}

/** @param {TimerView} timer */
function timerState({ isDead, isFired, cron, periodMs }) {
  if (isDead) return badge("bad", "given up");
  if (isFired) return badge("warning", "firing");
  if (cron) return plain(cron);
  if (periodMs === 0) return "once";
  return `every ${periodMs < 1000 ? `${periodMs} ms` : duration(periodMs / 1000)}`;
}

/** @param {TimerView[]} rows */
const timerTable = rows => table(["Timer", "Request", "Fires"], ["Due"], rows.map(timer => [
  timer.name ? plain(timer.name) : html("em", {}, "expiry"),
  timer.request ? className(timer.request) : "–",
  timerState(timer),
  moment(timer.dueAtMs),
]));

/** @param {PendingRow[]} rows */
const pendingTable = rows => table(["To", "Request"], ["Attempts", "Since"], rows.map(item => [
  item.receiver
    ? entityWithType(item.receiver)
    : detailed(queueName(item.queue), item.waitsForLimit ? "waiting for max-running-per-key" : null),
  detailed(className(item.request), item.lastFailure ?? (item.queue === "$timers" ? "from a timer" : null)),
  number(item.attempts),
  moment(item.sinceMs),
]));

/** @param {EventView[]} rows */
const eventTable = rows => table(["Number", "Event", "Data"], ["Recorded"], rows.map(event => [
  number(event.number),
  event.name ? className(event.name) : html("em", {}, "erased"),
  html("code", {}, plain(event.json)),
  moment(event.atMs),
]));
