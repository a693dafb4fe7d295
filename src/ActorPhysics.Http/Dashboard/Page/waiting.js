// What waits for a release after a restore or a put-back.
/** @import { Child } from "./dom.js" */
import { html, render } from "./dom.js";
import { className, entityWithType, queueName } from "./entity-widgets.js";
import { moment, plain } from "./text.js";
import { badge, linkTo, linkToView, note, number, pager, route, table } from "./widgets.js";

/** @param {string} text */
const command = text => html("code", {}, `actorphysics ${text}`);

/** @param {Child[]} children */
const finding = (...children) => html("p", { class: "finding" }, ...children);

/** @param {number} frozen */
const frozenText = frozen => `An import has frozen ${number(frozen)} ${frozen === 1 ? "entity" : "entities"}.`;

/** The notice above the other views. @param {RewindsRow | null} rewinds */
export const showRewindNotice = rewinds => render("rewind-notice", ...rewinds ? [
  rewinds.frozen ? frozenText(rewinds.frozen) : "After a restore or a put-back, work waits for a release.",
  " ",
  html("a", { href: linkToView("waiting") }, "See what waits"),
] : []);

/** @param {WaitingView | string} waiting A string says why it is not shown. */
export function showWaiting(waiting) {
  if (typeof waiting === "string") {
    render("waiting-time");
    render("lost", note(waiting));
    return;
  }

  const { readAtMs, lost, frozen, destinations, matches, page, pageSize, calls } = waiting;
  const isOpen = lost.length > 0 || destinations.length > 0;
  render("waiting-time", `As of ${new Date(readAtMs).toLocaleTimeString()}`);
  render("lost",
    ...lost.map(period => finding(plain(period))),
    frozen ? frozenFinding(frozen) : null,
    isOpen ? howToRelease() : null,
    isOpen || frozen ? null : note("Nothing waits for a release."));
  render("waiting-destinations", destinations.length ? destinationTable(destinations) : note("Nothing waits now."));
  render("waiting-calls", calls.length ? callTable(calls) : note(destinations.length ? "Nothing matches." : "None."));
  render("waiting-pager", ...pager(page, pageSize, matches));
}

/** @param {number} frozen */
const frozenFinding = frozen => finding(
  frozenText(frozen), " They take no calls, and their work is not listed. If the import no longer runs, run it again, ",
  "or give it up with ", command("entities thaw"), ".");

const howToRelease = () => html("ol", {},
  html("li", {}, "Compare this list with the receivers' records. It grows while the entities catch up."),
  html("li", {}, "Drop what must not go out again: ", command("waiting drop --keys FILE")),
  html("li", {}, "Release the rest, and all later work: ", command("waiting release --all")));

/** @param {WaitingDestination[]} rows */
function destinationTable(rows) {
  /** @param {string | null} destination @param {Child} label @param {number} calls @returns {Child[]} */
  const row = (destination, label, calls) => [
    destination === route().get("destination")
      ? html("strong", {}, label)
      : html("a", { href: linkTo({ destination, page: null }) }, label),
    number(calls),
  ];
  return table(["Destination"], ["Waiting"], [
    row(null, "All", rows.reduce((sum, each) => sum + each.calls, 0)),
    ...rows.map(({ name, calls }) => row(name, plain(queueName(name)), calls)),
  ]);
}

/** @param {string} key It is type/id. */
function entityOf(key) {
  const slash = key.indexOf("/");
  return entityWithType({ type: key.slice(0, slash), id: key.slice(slash + 1) });
}

/** An effect of a state machine has no type of request, and no entity has sent it. @param {WaitingCallRow[]} rows */
const callTable = rows => table(["Entity", "To", "Request", "Key"], ["Since"], rows.map(call => [
  call.requestType ? entityOf(call.entity) : plain(call.entity),
  call.receiver ? entityOf(call.receiver) : plain(call.destination),
  html("span", {}, className(call.requestType), html("small", {}, html("code", {}, plain(call.request)))),
  html("span", {},
    html("code", {}, plain(call.key)),
    call.isReleased ? html("small", {}, badge("good", "released"), " behind an earlier one") : null),
  moment(call.sinceMs),
]));
