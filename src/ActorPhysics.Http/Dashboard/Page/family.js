// A process's parent and children.
import { html, render } from "./dom.js";
import { entityWithType, stepName } from "./entity-widgets.js";
import { moment } from "./text.js";
import { linkTo, note, route, table } from "./widgets.js";

/** @param {EntityView} entity */
export function showFamily({ parent, children }) {
  const hasChildren = children.rows.length > 0 || route().has("from");
  render("parent", ...parent ? [html("h2", {}, "Parent"), entityWithType(parent)] : []);
  render("children",
    ...hasChildren ? [html("h2", {}, "Children"), childTable(children.rows), pageLinks(children)] : []);
}

/** @param {ChildRow[]} rows */
const childTable = rows => table(["Child", "Step"], ["Since"], rows.map(({ entity, step, absence }) => [
  entityWithType(entity),
  step ? stepName(step) : note(absence ?? "no step yet"),
  step ? moment(step.sinceMs) : "–",
]));

/** The first view begins with the children that the step waits for. @param {ChildrenView} children */
function pageLinks({ hasMore, next }) {
  const isPaged = route().has("children");
  return html("nav", { class: "pages", "aria-label": "Pages of children" },
    hasMore && !isPaged ? html("a", { href: linkTo({ children: "all" }) }, "All children, oldest first") : null,
    route().has("from") ? html("a", { href: linkTo({ from: null }) }, "First") : null,
    next && html("a", { href: linkTo({ from: next }) }, "Next"));
}
