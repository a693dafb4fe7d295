// Polls the server and shows the view that the URL names.
import { showApplication } from "./application.js";
import { find, html, render } from "./dom.js";
import { showEntity } from "./entity.js";
import { showGroup } from "./group.js";
import { showOverview, summary } from "./overview.js";
import { searchedType, showSearch } from "./search.js";
import { showRewindNotice, showWaiting } from "./waiting.js";
import { badge, linkTo, linkToView, route } from "./widgets.js";

/**
 * It is also the id of the view's element.
 * @typedef {"application" | "search" | "entity" | "waiting" | "overview" | "group"} ViewName
 */

const [POLL_MS, TIMEOUT_MS] = [1000, 15000];
const LOADING = "Loading…";

/** Each tab has its own view first, and then the one that it leads to. @type {Record<string, ViewName[]>} */
const TABS = {
  Application: ["application"], Entities: ["search", "entity"], Waiting: ["waiting"], Cluster: ["overview", "group"],
};

/**
 * These views read much of every shard, so polls pause for so long after a result. The waiting work shows the time of
 * its reading, and has a button for another.
 * @type {Partial<Record<ViewName, number>>}
 */
const PAUSES_MS = { search: 3000, waiting: Infinity };

const live = find("live", HTMLInputElement);
const controls = {
  filter: find("filter", HTMLInputElement),
  sort: find("sort", HTMLSelectElement),
  entry: find("index", HTMLInputElement),
  prefix: find("prefix", HTMLInputElement),
  find: find("find", HTMLInputElement),
};

/** @type {ClusterView | null} */
let cluster = null;
/** What the view needs besides the cluster, or a string that says why it is missing. @type {unknown} */
let details = LOADING;
/** What the details are about. */
let subject = "";
/** When the details arrived, by the page's monotonic clock. */
let loadedAtMs = 0;
/** The time of day at which the cluster was last read. */
let polledAt = "";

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
  const type = view === "application" ? null : route().get("type");

  // A release, and the end of an import, outdate the list of waiting work.
  const rewinds = view === "waiting" ? [cluster?.rewinds?.open, Boolean(cluster?.rewinds?.frozen)] : null;
  const named = JSON.stringify([view, route().get("group"), route().get("id"), type, rewinds]);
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
  showRewindNotice(view === "waiting" ? null : cluster.rewinds);
  if (view === "application") showApplication(cluster, /** @type {ApplicationView | string} */ (details));
  else if (view === "search") showSearch(cluster, /** @type {SearchView | string} */ (details));
  else if (view === "entity") showEntity(/** @type {EntityView | string} */ (details));
  else if (view === "waiting") showWaiting(/** @type {WaitingView | string} */ (details));
  else if (view === "group") showGroup(cluster, route().get("group") ?? "", /** @type {GroupView | string} */ (details));
  else showOverview(cluster);
}

/** Other pages and filters of the waiting work come from the reading that is shown. */
const shownReading = () => currentView() === "waiting" && typeof details !== "string"
  ? `&readAt=${/** @type {WaitingView} */ (details).readAtMs}`
  : "";

async function loadDetails() {
  const path = detailsPath();
  if (path === null) return;
  followSubject();
  const asked = subject;
  const answer = await get(path + shownReading())
    .catch(failure => `Not available: ${reasonOf(failure).replace(/\.$/, "")}.`);
  if (path !== detailsPath()) return;
  followSubject();
  if (subject !== asked) return;
  details = answer;
  loadedAtMs = performance.now();
}

const areDetailsDue = () =>
  typeof details === "string" || performance.now() - loadedAtMs >= (PAUSES_MS[currentView()] ?? 0);

async function poll() {
  try {
    if (cluster && (!live.checked || document.hidden)) return;
    const loading = get("cluster.json").then(answer => cluster = /** @type {ClusterView} */ (answer));

    // The first answer decides which view opens.
    if (!cluster) await loading;
    const [latest] = await Promise.all([loading, areDetailsDue() ? loadDetails() : null]);
    polledAt = new Date().toLocaleTimeString();
    render("polled-at", `at ${polledAt}`);
    render("alert");
    render("summary", ...summary(latest));
    show();
  } catch (failure) {
    const shown = polledAt && ` This is the state at ${polledAt}.`;
    render("alert", `The page cannot be refreshed (${reasonOf(failure)}) and keeps trying.${shown}`);
    render("polled-at");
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
find("read-again", HTMLButtonElement).addEventListener("click", () => {
  details = LOADING;
  navigate();
});
addEventListener("hashchange", () => {
  navigate();
  if (currentView() === "application") scrollTo(0, 0);
  if (currentView() === "overview" && (route().has("filter") || route().has("page"))) controls.filter.closest("section")?.scrollIntoView();
});
navigate();
poll();
