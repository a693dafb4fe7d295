/** @import { Child } from "./dom.js" */
import { html, render } from "./dom.js";
import {
  badge, count, detailed, diagnosis, latency, linkTo, linkToView, note, number, pager, route, size, stateBadge, table,
  tile,
} from "./widgets.js";

const PAGE_SIZE = 25;
const MAX_CONSUMERS = 10;
const SEVERITY = { "ok": 0, "degraded": 1, "no leader": 2, "no quorum": 3 };
const FIGURES = /** @type {const} */ (["lag", "writes", "reads", "latencyMs", "effectsOwed", "deadLetters"]);

/** @typedef {(groups: GroupRow[], figure: typeof FIGURES[number]) => number | null} Total Null if no group has the figure. */

/** @param {(a: number, b: number) => number} combine @returns {Total} */
const total = combine => (groups, figure) => {
  const known = groups.map(group => group[figure]).filter(value => value !== null);
  return known.length ? known.reduce((a, b) => combine(a, b)) : null;
};
const sum = total((a, b) => a + b);
const max = total(Math.max);

/** @param {GroupRow[]} groups */
const worstState = groups => groups.map(group => group.state).reduce((a, b) => SEVERITY[b] > SEVERITY[a] ? b : a, "ok");

/** @param {CausalRow} space */
const isDegraded = space => space.running < space.members || space.unreachable.length > 0;

/** An idle group keeps the latency of its last writes, which says nothing about now. @param {GroupRow[]} groups */
const worstLatency = groups => latency(max(groups.filter(group => group.writes), "latencyMs"));

/** Null if only the application fails, which is not to be called healthy. @param {ClusterView} cluster */
function healthBadge({ nodes, groups, causalSpaces, findings, rewinds, recentFailures }) {
  const worst = worstState(groups);
  if (nodes.every(node => node.trouble !== null)) return badge("bad", "no node answers");
  if (SEVERITY[worst] > SEVERITY.degraded) return badge("bad", "unhealthy");
  if (worst !== "ok" || causalSpaces.some(isDegraded) || nodes.some(node => node.trouble !== null)) return badge("warning", "degraded");
  if (rewinds) return badge("warning", "degraded");
  if (findings.length) return badge("warning", count(findings.length, "finding"));
  return recentFailures ? null : badge("good", "healthy");
}

/** Each part leads to the view that explains it. @param {ClusterView} cluster @returns {Child[]} */
export function summary(cluster) {
  const health = healthBadge(cluster);
  const failures = badge("bad", `${count(cluster.recentFailures, "failure")} in 5 min`);
  return [
    health && html("a", { href: linkToView("overview") }, health),
    cluster.recentFailures ? html("a", { href: linkToView("application") }, failures) : null,
  ];
}

/** @param {ClusterView} cluster */
export function showOverview({ nodes, groups, causalSpaces, findings, checked, consumers }) {
  render("totals",
    tile("Nodes", `${nodes.filter(node => node.trouble === null).length} of ${nodes.length}`, "answer"),
    tile("Groups", number(groups.length), `${number(groups.filter(group => group.state !== "ok").length)} in trouble`),
    tile("Writes", number(sum(groups, "writes")), "per second"),
    tile("Reads", number(sum(groups, "reads")), "per second"),
    tile("Write latency", worstLatency(groups), "slowest group"),
    tile("Effects owed", number(sum(groups, "effectsOwed")), count(sum(groups, "deadLetters") ?? 0, "dead letter")));
  render("findings", ...diagnosis(findings, checked));
  render("nodes", table(["Node", "State"], ["Replicas", "Leads"], nodes.map(node => [
    detailed(node.name, whereabouts(node)),
    ...node.trouble === null
      ? [detailed(badge("good", "up"), [node.application, node.software].filter(Boolean).join(" on ")), number(node.replicas), number(node.leads)]
      : [detailed(badge("bad", "no answer"), node.trouble), "–", "–"],
  ])));
  showSpaces(groups, causalSpaces);
  showCapacity(nodes);
  render("consumers", consumers.length
    ? table(["Consumer", "Stream"], ["Events behind"], consumers.slice(0, MAX_CONSUMERS).map(row => [row.consumer, detailed(row.stream, row.space), number(row.events)]))
    : note("No leader reports a consumer that you may read."));
  showGroups(groups);
}

/** @param {NodeRow} node */
const whereabouts = ({ name, configuredName, address }) =>
  configuredName === name ? address : `${configuredName} at ${address}`;

/** @param {NodeRow[]} nodes */
function showCapacity(nodes) {
  render("capacity", table(["Node", "Quotas"], ["Stored", "Largest state", "Disk left", "Memory left"], nodes.flatMap(({ name, capacity }) => capacity ? [[
    name, capacity.quotaReached === null ? badge("good", "ok") : detailed(badge("bad", "reached"), capacity.quotaReached),
    size(capacity.storedBytes), size(capacity.largestStateBytes), size(capacity.diskRoomBytes), size(capacity.memoryRoomBytes),
  ]] : [])));
}

/** @param {GroupRow[]} groups @param {CausalRow[]} causalSpaces */
function showSpaces(groups, causalSpaces) {
  const rows = [...new Set(groups.map(group => group.space))].filter(space => space !== null).sort().map(space => {
    const shards = groups.filter(group => group.space === space);
    return [
      detailed(html("a", { href: linkTo({ filter: `${space}/`, page: null }) }, space), count(shards.length, "shard")),
      stateBadge(worstState(shards)), number(max(shards, "lag")), number(sum(shards, "writes")), number(sum(shards, "reads")), worstLatency(shards),
    ];
  });
  rows.push(...causalSpaces.map(space => [
    detailed(space.name, `causal, ${space.running} of ${count(space.members, "member")}`),
    detailed(stateBadge(isDegraded(space) ? "degraded" : "ok"), space.unreachable.length ? `waits for ${space.unreachable.join(", ")}` : null),
    number(space.lag), number(space.writes), "–", "–",
  ]));
  render("spaces", rows.length ? table(["Space", "State"], ["Lag", "Writes/s", "Reads/s", "Latency"], rows) : note("There are no spaces."));
}

/** @param {GroupRow[]} groups */
function showGroups(groups) {
  const filter = (route().get("filter") ?? "").trim().toLowerCase();
  const figure = FIGURES.find(name => name === route().get("sort"));
  const rank = (/** @type {GroupRow} */ group) => figure ? group[figure] ?? -1 : SEVERITY[group.state];
  const matches = groups
    .filter(group => [group.name, `g${group.id}`, group.leader ?? "", group.state].some(text => text.toLowerCase().includes(filter)))
    .sort((a, b) => rank(b) - rank(a));
  const pages = Math.ceil(matches.length / PAGE_SIZE);
  const page = Math.max(1, Math.min(pages, parseInt(route().get("page") ?? "", 10) || 1));
  const first = (page - 1) * PAGE_SIZE;
  const rows = matches.slice(first, first + PAGE_SIZE).map(group => [
    detailed(html("a", { href: linkTo({ group: group.id }) }, group.name), `g${group.id}`),
    stateBadge(group.state), group.leader ?? "none", `${group.running} of ${group.members}`,
    number(group.lag), number(group.writes), number(group.reads), latency(group.latencyMs), number(group.effectsOwed),
  ]);
  render("groups", rows.length ? table(["Group", "State", "Leader"], ["Members", "Lag", "Writes/s", "Reads/s", "Latency", "Effects"], rows) : note("No group matches."));
  render("pager", ...pager(page, PAGE_SIZE, matches.length));
}
