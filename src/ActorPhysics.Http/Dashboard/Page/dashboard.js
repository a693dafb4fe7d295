// Polls the server and shows the view that the URL names.
import { showApplication } from "./application.js";
import { find, html, render } from "./dom.js";
import { showEntity } from "./entity.js";
import { showGroup } from "./group.js";
import { showOverview, summary } from "./overview.js";
import { searchedType, showSearch } from "./search.js";
import { badge, linkTo, linkToView, route } from "./widgets.js";

/** @typedef {"application" | "search" | "entity" | "overview" | "group"} ViewName It is also the id of the view's element. */

const [POLL_MS, TIMEOUT_MS] = [1000, 15000];
const LOADING = "Loading…";

/** Each tab has its own view first, and then the one that it leads to. @type {Record<string, ViewName[]>} */
const TABS = { Application: ["application"], Entities: ["search", "entity"], Cluster: ["overview", "group"] };

const live = find("live", HTMLInputElement);
const controls = {
  filter: find("filter", HTMLInputElement),
  sort: find("sort", HTMLSelectElement),
  entry: find("index", HTMLInputElement),
  prefix: find("prefix", HTMLInputElement),
};

/** @type {ClusterView | null} */
let cluster = null;
/** What the view needs besides the cluster, or a string that says why it is missing. @type {unknown} */
let details = LOADING;
/** What the details are about. */
let subject = "";
let updated = "";

/** @param {string} path @returns {Promise<unknown>} */
async function get(path) {
  const response = await fetch(path, { signal: AbortSignal.timeout(TIMEOUT_MS) });
  const type = response.headers.get("content-type") ?? "";
  if (response.ok && type.includes("json")) return response.json();
  if (response.redirected) throw new Error("reload to sign in");
  throw new Error(type.includes("text/plain") ? (await response.text()).trim() : `HTTP ${response.status}`);
}

/** @param {unknown} failure */
const reasonOf = failure => failure instanceof Error ? failure.message : String(failure);

const hasEntities = () => cluster?.groups.some(group => group.space === "entities") ?? false;

/** @returns {ViewName} */
function currentView() {
  if (route().has("group")) return "group";
  const named = Object.values(TABS).flat().find(view => view === route().get("view"));
  const choosesGroups = ["filter", "sort", "page"].some(key => route().has(key));
  return named ?? (hasEntities() && !choosesGroups ? "application" : "overview");
}

/** Null if the view needs no details. */
function detailsPath() {
  const view = currentView();
  const query = route();
  if (view === "search") {
    const type = cluster && searchedType(cluster);
    if (type === null) return null;
    query.set("type", type);
  }
  return view === "overview" ? null : `${view}.json?${query}`;
}

function showTabs() {
  const tabs = Object.entries(TABS).map(([label, views]) =>
    html("a", { href: linkToView(views[0]), "aria-current": views.includes(currentView()) ? "page" : "false" }, label));
  render("tabs", ...hasEntities() ? tabs : []);
}

/** Forgets the details of one thing before another is shown. */
function followSubject() {
  const view = currentView();
  const named = JSON.stringify([view, route().get("group"), route().get("id"), view === "application" ? null : route().get("type")]);
  if (named === subject) return;
  subject = named;
  details = LOADING;
  scrollTo(0, 0);
}

function show() {
  if (!cluster) return;
  followSubject();
  showTabs();
  const view = currentView();
  for (const name of Object.values(TABS).flat()) find(name, HTMLElement).hidden = name !== view;
  find(view, HTMLElement).classList.toggle("unavailable", typeof details === "string");
  if (view === "application") showApplication(cluster, /** @type {ApplicationView | string} */ (details));
  else if (view === "search") showSearch(cluster, /** @type {SearchView | string} */ (details));
  else if (view === "entity") showEntity(/** @type {EntityView | string} */ (details));
  else if (view === "group") showGroup(cluster, route().get("group") ?? "", /** @type {GroupView | string} */ (details));
  else showOverview(cluster);
}

async function loadDetails() {
  const path = detailsPath();
  if (path === null) return;
  const answer = await get(path).catch(failure => `Not available: ${reasonOf(failure).replace(/\.$/, "")}.`);
  if (path !== detailsPath()) return;
  followSubject();
  details = answer;
}

async function poll() {
  try {
    if (cluster && (!live.checked || document.hidden)) return;
    const loading = get("cluster.json").then(answer => cluster = /** @type {ClusterView} */ (answer));

    // The first answer decides which view opens. A search reads every shard, so it is not repeated once it has a result.
    if (!cluster) await loading;
    const isSettled = currentView() === "search" && typeof details !== "string";
    const [latest] = await Promise.all([loading, isSettled ? null : loadDetails()]);
    updated = ` This is the state at ${new Date().toLocaleTimeString()}.`;
    render("alert");
    render("summary", html("a", { href: linkToView("overview") }, summary(latest)));
    show();
  } catch (failure) {
    render("alert", `The page cannot be refreshed (${reasonOf(failure)}) and keeps trying.${updated}`);
    render("summary", badge("bad", "disconnected"));
  } finally {
    setTimeout(poll, POLL_MS);
  }
}

function navigate() {
  for (const [key, control] of Object.entries(controls)) {
    const value = route().get(key) ?? "";
    if (control.value !== value) control.value = value;
  }
  if (!cluster) return;
  show();
  loadDetails().then(show);
}

for (const [key, control] of Object.entries(controls)) {
  control.addEventListener("input", () => {
    const view = currentView() === "group" ? null : currentView();
    history.replaceState(null, "", linkTo({ view, [key]: control.value, page: null, epoch: null, after: null }));
    navigate();
  });
}
addEventListener("hashchange", () => {
  navigate();
  if (currentView() === "application") scrollTo(0, 0);
  if (currentView() === "overview" && (route().has("filter") || route().has("page"))) controls.filter.closest("section")?.scrollIntoView();
});
navigate();
poll();
