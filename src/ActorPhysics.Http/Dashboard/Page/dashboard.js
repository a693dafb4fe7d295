// Polls the server and shows the view that the URL names.
import { find, render } from "./dom.js";
import { showGroup } from "./group.js";
import { showOverview, summary } from "./overview.js";
import { badge, linkTo, route } from "./widgets.js";

const [POLL_MS, TIMEOUT_MS] = [1000, 15000];
const live = find("live", HTMLInputElement);
const controls = { filter: find("filter", HTMLInputElement), sort: find("sort", HTMLSelectElement), entry: find("index", HTMLInputElement) };

/** @type {ClusterView | null} */
let cluster = null;
/** @type {GroupView | string} */
let details = "Loading…";
let groupId = route().get("group");
let updated = "";

/** @param {string} path @returns {Promise<unknown>} */
async function get(path) {
  const response = await fetch(path, { signal: AbortSignal.timeout(TIMEOUT_MS) });
  const type = response.headers.get("content-type") ?? "";
  if (response.ok && type.includes("json")) return response.json();
  throw new Error(response.redirected ? "reload to sign in" : type.includes("text/plain") ? (await response.text()).trim() : `HTTP ${response.status}`);
}

/** @param {unknown} failure */
const reasonOf = failure => failure instanceof Error ? failure.message : String(failure);

function show() {
  if (!cluster) return;
  find("overview", HTMLElement).hidden = groupId !== null;
  find("group", HTMLElement).hidden = groupId === null;
  if (groupId === null) showOverview(cluster);
  else showGroup(cluster, groupId, details);
}

async function loadGroup() {
  if (groupId === null) return;
  const asked = location.hash;
  const answer = await get(`group.json?${route()}`).then(view => /** @type {GroupView} */ (view), failure => `Not available: ${reasonOf(failure)}.`);
  if (asked === location.hash) details = answer;
}

async function poll() {
  try {
    if (cluster && (!live.checked || document.hidden)) return;
    const [answer] = await Promise.all([get("cluster.json"), loadGroup()]);
    cluster = /** @type {ClusterView} */ (answer);
    updated = ` This is the state at ${new Date().toLocaleTimeString()}.`;
    render("alert");
    render("summary", summary(cluster));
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
  if (groupId !== route().get("group")) {
    groupId = route().get("group");
    details = "Loading…";
    scrollTo(0, 0);
  }
  show();
  loadGroup().then(show);
}

for (const [key, control] of Object.entries(controls)) {
  control.addEventListener("input", () => {
    history.replaceState(null, "", linkTo({ [key]: control.value, page: null, epoch: null }));
    navigate();
  });
}
addEventListener("hashchange", () => {
  navigate();
  if (groupId === null && (route().has("filter") || route().has("page"))) controls.filter.closest("section")?.scrollIntoView();
});
navigate();
poll();
