// Lists the entity types, and finds the entities of one by the beginning of their ids.
import { html, render } from "./dom.js";
import { entityLink, stepName } from "./entity-widgets.js";
import { showReport } from "./report.js";
import { moment, plain } from "./text.js";
import { linkTo, linkToView, note, number, route, size, table } from "./widgets.js";

/** @param {ClusterView} cluster */
export const searchedType = cluster => route().get("type") ?? cluster.entities?.[0]?.type ?? null;

/** @param {ClusterView} cluster @param {SearchView | string} found A string says why there is no result. */
export function showSearch(cluster, found) {
  const type = searchedType(cluster);
  render("entities", typeList(cluster, type));
  render("found-title", type ?? "Search");
  showReport(typeof found === "string" ? null : found.report);
  if (type === null || typeof found === "string") {
    render("found", note(type === null ? whyNoTypes(cluster) : String(found)));
    return;
  }

  render("found",
    found.rows.length ? foundTable(found.rows) : note("No id begins like that."),
    html("nav", { class: "pages", "aria-label": "Pages of entities" },
      route().has("after") ? html("a", { href: linkTo({ after: null }) }, "First") : null,
      found.next && html("a", { href: linkTo({ after: found.next }) }, "Next")));
}

/** @param {ClusterView} cluster @param {string | null} chosen */
export const typeList = (cluster, chosen) =>
  cluster.entities?.length ? typeTable(cluster.entities, chosen) : note(whyNoTypes(cluster));

/** @param {ClusterView} cluster */
const whyNoTypes = cluster =>
  cluster.entities ? "There are no entities." : "A shard did not answer, or you may not read it.";

/** @param {EntityCounts[]} rows @param {string | null} chosen */
const typeTable = (rows, chosen) => table(["Type"], ["Entities", "Timers", "Overdue"], rows.map(({ type, entities, timers, overdueTimers }) => [
  type === chosen ? html("strong", {}, type) : html("a", { href: linkToView("search", { type, prefix: route().get("prefix") }) }, type),
  number(entities),
  number(timers),
  number(overdueTimers),
]));

/** @param {FoundRow[]} rows */
const foundTable = rows => table(["Id", "State"], ["Size", "Changed"], rows.map(row => [
  entityLink(row.entity),
  html("span", {}, row.step && html("div", {}, stepName(row.step)), html("code", {}, plain(row.preview))),
  size(row.stateBytes),
  moment(row.changedAtMs),
]));
