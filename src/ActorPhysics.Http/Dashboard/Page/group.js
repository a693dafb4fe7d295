/** @import { Child } from "./dom.js" */
import { html, render } from "./dom.js";
import { drawTree } from "./tree.js";
import {
  badge, count, detailed, diagnosis, latency, linkTo, note, number, queueState, stateBadge, table, tile,
} from "./widgets.js";

const BOUNDARIES = ["Trimmed", "Stable", "Applied", "Committed", "Durable", "Appended"];
const WITHOUT_CERTIFICATE = {
  committed: "No replica that answers holds a certificate for it now. The next commit will cover it.",
  uncommitted: "It has no certificate yet, and may still be committed or pruned.",
  pruned: "It lost to another branch and has no certificate.",
  unknown: "The part of the trunk that would tell its fate has been trimmed.",
  trimmed: "This index is trimmed from the logs. A snapshot covers it.",
  absent: "No replica that answers has such an entry.",
};

/** @param {ClusterView} cluster @param {string} id @param {GroupView | string} details A string says why there are none. */
export function showGroup(cluster, id, details) {
  const group = cluster.groups.find(row => row.id === id);
  render("title",
    html("a", { href: linkTo({ view: "overview", group: null, entry: null, epoch: null }) }, "Cluster"),
    html("bdi", {}, group?.name ?? `g${id}`),
    ...group ? [html("small", {}, `g${id}`), stateBadge(group.state)] : []);
  render("figures", ...!group ? [] : [
    tile("Leader", group.leader ?? "none", `epoch ${group.epoch}`),
    tile("Lag", number(group.lag), "entries"),
    tile("Writes", number(group.writes), "per second"),
    tile("Reads", number(group.reads), "per second"),
    tile("Write latency", latency(group.latencyMs), "latest writes"),
    tile("Effects owed", number(group.effectsOwed), count(group.deadLetters ?? 0, "dead letter")),
  ]);
  render("group-findings", ...diagnosis(cluster.findings.filter(finding => finding.group === null || finding.group === id), cluster.checked));
  if (typeof details === "string") {
    render("history", note(details));
    ["members", "entry", "queues", "effects"].forEach(part => render(part));
    return;
  }

  render("history",
    details.lines.length ? html("div", { class: "tree" }, drawTree(details.lines, details.entry)) : note("There are no entries to draw."),
    ...details.logNotes.map(text => html("p", { class: "finding" }, text)));
  render("members", members(details.members), details.keys && note(`Keys: ${details.keys}`));
  render("entry", ...details.entry ? entry(details.entry) : [note("There is no entry to show.")]);
  render("queues", ...details.queues.length ? [queues(details.queues)] : []);
  render("effects", details.effects.length ? effects(details.effects) : note(details.effectsNote ?? "Nothing is owed."));
}

/** @param {MemberRow[]} rows */
const members = rows => table(["Member", "Role"], BOUNDARIES, rows.map(({ node, replica, role, trouble, boundaries }) => [
  detailed(node, replica),
  trouble ? detailed(badge("bad", role), trouble) : role === "leader" ? html("strong", {}, "★\u00a0leader") : role,
  ...BOUNDARIES.map((_, i) => number(boundaries?.[i] ?? null)),
]));

/** @param {QueueRow[]} rows */
const queues = rows => table(["Queue", "State"], ["Pending", "Oldest, in seconds", "Dead letters"], rows.map(queue => [
  queue.name,
  queueState(queue, "bad"),
  number(queue.pending), number(queue.ageSeconds), number(queue.dead),
]));

/** @param {EffectRow[]} rows */
const effects = rows => table(["Destination, oldest first", "State", "Key"], ["Emitted"], rows.map(effect => [
  detailed(effect.destination, effect.id),
  effect.givenUp === null ? "pending" : detailed(badge("bad", "dead letter"), effect.givenUp),
  effect.key,
  new Date(effect.emittedAtMs).toLocaleString(),
]));

/** @param {EntryView} view @returns {Child[]} */
function entry({ index, epoch, fate, coordinate, content, holders, certificate }) {
  const facts = {
    "Entry": `${number(index)}${epoch === null ? "" : ` of epoch ${epoch}`}, ${fate}`,
    "Coordinate": coordinate,
    "Content": content,
    "Held by": holders.join(", "),
    ...certificate && {
      "Certificate": `through ${number(certificate.frontier.index)}, by ${certificate.leader} in epoch ${certificate.frontier.epoch}`,
      [certificate.isDurable ? "On disk at" : "In memory at"]: certificate.acknowledgements.map(({ member, held }) => `${member} (${number(held)})`).join(", "),
    },
  };
  return [
    html("dl", { class: "facts" }, ...Object.entries(facts).flatMap(([label, value]) => value ? [html("dt", {}, label), html("dd", {}, value)] : [])),
    certificate ? badge("good", `a commit quorum of configuration ${certificate.configEpoch}`) : note(WITHOUT_CERTIFICATE[fate]),
  ];
}
