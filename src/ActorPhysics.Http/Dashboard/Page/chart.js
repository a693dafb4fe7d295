// Draws steps of time as bars or lines. A plot stretches to its box, so its labels are HTML.
import { html, svg } from "./dom.js";

/** @typedef {{ name: string, ink: string, values: (number | null)[] }} Series The ink is a class of the style sheet. */
/** @typedef {{ series: Series[], stepSeconds: number, format: (value: number | null) => string, isBinary?: boolean }} Plot */

const HEIGHT = 100;
const BAR_WIDTH = 0.76;

/** @param {number} steps @param {Record<string, string>} attributes @param {Element[]} shapes */
const canvas = (steps, attributes, ...shapes) =>
  svg("svg", { viewBox: `0 0 ${steps} ${HEIGHT}`, preserveAspectRatio: "none", ...attributes }, ...shapes);

/** The lowest round number that is not below the value. @param {number} value @param {boolean} isBinary */
function roundUp(value, isBinary) {
  if (isBinary) return 2 ** Math.ceil(Math.log2(Math.max(2, value)));
  const power = 10 ** Math.floor(Math.log10(Math.max(0.2, value)));
  return ([1, 2, 3, 4, 6, 8].find(factor => factor * power >= Math.max(0.2, value)) ?? 10) * power;
}

/** @param {number} step @param {number} from @param {number} to @param {number} top @param {string} ink */
function bar(step, from, to, top, ink) {
  // One failure among thousands of calls must still be seen.
  const height = Math.max(1.5, HEIGHT * (to - from) / top);
  const y = Math.max(0, HEIGHT * (1 - from / top) - height);
  return svg("rect", { class: ink, x: step + (1 - BAR_WIDTH) / 2, y, width: BAR_WIDTH, height });
}

/** A step without a value leaves a gap, and a lone value is a dot. @param {Series} series @param {number} top */
function line({ ink, values }, top) {
  const points = values.map((value, step) => {
    if (value === null) return "";
    const continues = step > 0 && values[step - 1] !== null;
    return `${continues ? "L" : "M"}${step + 0.5} ${HEIGHT * (1 - value / top)}h0`;
  });
  return svg("path", { class: ink, d: points.join("") });
}

/** @param {Plot} plot @param {number} top @param {Element[]} shapes */
function frame({ series, stepSeconds, format }, top, shapes) {
  const steps = series[0].values.length;
  const tooltips = series[0].values.map((_, step) => {
    const age = (steps - 1 - step) * stepSeconds;
    const lines = [age ? `${age} s ago` : "still counting", ...series.map(({ name, values }) => `${name}: ${format(values[step])}`)];
    return svg("rect", { class: "step", x: step, width: 1, height: HEIGHT }, svg("title", {}, lines.join("\n")));
  });
  const label = `${series.map(({ name }) => name).join(", ")}, up to ${format(top)}`;
  return html("figure", { class: "chart" },
    html("div", { class: "scale" }, ...[top, top / 2, 0].map(value => html("span", {}, format(value)))),
    canvas(steps, { role: "img", "aria-label": label }, ...shapes, ...tooltips),
    html("figcaption", {},
      html("span", {}, `${steps * stepSeconds / 60} min ago`),
      html("ul", {}, ...series.map(({ name, ink }) => html("li", { class: ink }, name))),
      html("span", {}, "now")));
}

/** The series lie on top of each other. @param {Plot} plot */
export function barChart(plot) {
  /** @param {number} step @param {number} layers */
  const heightOf = (step, layers) => plot.series.slice(0, layers).reduce((sum, { values }) => sum + (values[step] ?? 0), 0);
  const top = roundUp(Math.max(...plot.series[0].values.map((_, step) => heightOf(step, plot.series.length))), plot.isBinary ?? false);
  const bars = plot.series.flatMap(({ ink, values }, layer) =>
    values.flatMap((value, step) => value ? [bar(step, heightOf(step, layer), heightOf(step, layer + 1), top, ink)] : []));
  return frame(plot, top, bars);
}

/** @param {Plot} plot */
export function lineChart(plot) {
  const top = roundUp(Math.max(...plot.series.flatMap(({ values }) => values.map(value => value ?? 0))), plot.isBinary ?? false);
  return frame(plot, top, plot.series.map(series => line(series, top)));
}

/** Small bars without a scale, for a row of a table. @param {number[]} values */
export function sparkline(values) {
  const top = Math.max(...values);
  const bars = values.flatMap((value, step) => value ? [bar(step, 0, value, top, "ink-main")] : []);
  return canvas(values.length, { class: "sparkline", "aria-hidden": "true" }, ...bars);
}
