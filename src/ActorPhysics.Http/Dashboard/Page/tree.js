// Draws a history tree from left to right: the trunk and its uncommitted tail on top, other branches below.
import { svg } from "./dom.js";
import { linkTo, number } from "./widgets.js";

const MAX_EPOCHS = 40;
const MIN_COLUMNS = 13;
const [ROW, BOX, LINK, SKIP, DIGIT, MARGIN] = [74, 28, 16, 30, 7.5, 4];

/** @param {LineView} line @param {number} index */
const epochAt = (line, index) => index <= line.last ? line.runs.findLast(run => run.index <= index)?.epoch : undefined;

/** @param {LineView} line @param {PositionView | null} position */
const contains = (line, position) => position !== null && epochAt(line, position.index) === position.epoch;

/** The indexes worth drawing: ends, forks, changes of epoch, the selected one, and then the latest. @param {LineView[]} lines @param {number} selected */
function columnsOf(lines, selected) {
  const indexes = new Set([selected, ...lines.flatMap(line => [line.runs[0].index, line.last, ...line.runs.slice(-MAX_EPOCHS).flatMap(run => [run.index - 1, run.index])])]
    .filter(index => lines.some(line => epochAt(line, index) !== undefined)));
  for (let index = lines[0].last; index >= lines[0].runs[0].index && indexes.size < MIN_COLUMNS; index--) indexes.add(index);
  return [...indexes].sort((a, b) => a - b);
}

/** @param {LineView[]} lines @param {EntryView | null} selected */
export function drawTree(lines, selected) {
  const indexes = columnsOf(lines, selected?.index ?? 0);
  const width = Math.max(52, 16 + DIGIT * number(Math.max(...indexes)).length);
  let right = MARGIN - LINK;
  const columns = indexes.map((index, i) => {
    const x = right + LINK + (i > 0 && index > indexes[i - 1] + 1 ? SKIP : 0);
    right = x + width;
    return { index, x };
  });
  const tail = lines.find(line => line.fate === "uncommitted" && line.fork?.index === lines[0].last && contains(lines[0], line.fork));
  const rows = lines.filter(line => line !== tail);
  const yOf = (/** @type {LineView} */ line) => 36 + ROW * Math.max(0, rows.indexOf(line));

  /** @type {Element[]} */
  const [links, boxes] = [svg("g", {}), svg("g", {})];
  for (const line of lines) {
    const y = yOf(line);
    const cells = columns.flatMap(column => {
      const epoch = epochAt(line, column.index);
      return epoch === undefined ? [] : [{ ...column, epoch }];
    });
    const parent = lines.find(other => contains(other, line.fork));
    if (parent) links.append(svg("path", { class: line.fate, d: `M${cells[0].x - LINK - width / 2} ${yOf(parent)}V${y - 12}q0 12 12 12H${cells[0].x}` }));

    cells.forEach(({ index, epoch, x }, i) => {
      const previous = i > 0 ? cells[i - 1] : null;
      if (previous) {
        const skipped = index - previous.index - 1;
        links.append(svg("path", { class: `${line.fate} ${skipped ? "skip" : ""}`, d: `M${previous.x + width} ${y}H${x}` }));
        if (skipped) links.append(svg("text", { class: "centred", x: x - (LINK + SKIP) / 2, y: y - 7 }, `+${skipped.toLocaleString("en", { notation: "compact" })}`));
      }
      if (previous?.epoch !== epoch) links.append(svg("text", { x, y: y - 22 }, `epoch ${epoch}`));

      const isSelected = selected?.index === index && selected.epoch === epoch;
      boxes.append(svg("a", { class: line.fate, href: linkTo({ entry: index, epoch }), "aria-label": `entry ${index} of epoch ${epoch}, ${line.fate}` },
        svg("rect", { x, y: y - BOX / 2, width, height: BOX, rx: 6 }),
        svg("text", { class: "centred", x: x + width / 2, y: y + 4 }, number(index)),
        isSelected ? svg("rect", { class: "selected", x: x - 3, y: y - BOX / 2 - 3, width: width + 6, height: BOX + 6, rx: 9 }) : null));
    });

    if (line.fate !== "committed") {
      const caption = line.fate + (line.holders.length ? `, on ${line.holders.join(", ")}` : "");
      links.append(svg("text", { x: cells[0].x, y: y + 30 }, caption));
      right = Math.max(right, cells[0].x + 6.5 * caption.length);
    }
  }
  return svg("svg", { width: right + MARGIN, height: ROW * rows.length, role: "group", "aria-label": "History tree" }, links, boxes);
}
