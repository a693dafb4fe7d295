// Builds and updates the DOM. A string only ever becomes a text node or an attribute value, never markup.

/** @typedef {Node | string | null} Child */
/** @typedef {Record<string, string | number>} Attributes */

/** @param {string} namespace @returns {(tag: string, attributes: Attributes, ...children: Child[]) => Element} */
const builder = namespace => (tag, attributes, ...children) => {
  const element = document.createElementNS(namespace, tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
  element.append(...children.filter(child => child !== null));
  return element;
};

export const html = builder("http://www.w3.org/1999/xhtml");
export const svg = builder("http://www.w3.org/2000/svg");

/** @template {Element} T @param {string} id @param {new () => T} type @returns {T} */
export function find(id, type) {
  const element = document.getElementById(id);
  if (element instanceof type) return element;
  throw new Error(`#${id} is missing`);
}

/**
 * Changes only what differs, so that focus, selection and scroll positions survive a refresh.
 * @param {string} id @param {Child[]} children
 */
export function render(id, ...children) {
  const part = find(id, HTMLElement);
  const focused = part.querySelector("a:focus");
  const href = focused?.getAttribute("href");
  const subject = focused && subjectOf(focused);
  patchChildren(part, html("div", {}, ...children));
  if (focused) keepFocus(part, focused, subject, href);
}

/** What a link stands for. Its address may change while that stays, as that of "Next" does. @param {Element} link */
const subjectOf = link => link.getAttribute("data-subject") ?? link.textContent;

/**
 * Rows are patched by their position, so a link may now stand for something else. The focus follows its subject, and
 * rests on the part itself if that has gone.
 * @param {HTMLElement} part @param {Element} focused @param {string | null} subject @param {string | null} [href]
 */
function keepFocus(part, focused, subject, href) {
  const links = [...part.querySelectorAll("a")]
    .filter(link => link.hasAttribute("href") && subjectOf(link) === subject);
  const exact = links.filter(link => link.getAttribute("href") === href);
  const candidates = exact.length ? exact : links;
  if (candidates.some(link => link === focused)) return;
  if (candidates.length === 0) part.tabIndex = -1;
  (candidates[0] ?? part).focus({ preventScroll: true });
}

/** @param {Element} shown @param {Element} wanted */
function patchChildren(shown, wanted) {
  const [before, after] = [[...shown.childNodes], [...wanted.childNodes]];
  after.forEach((node, i) => i < before.length ? patch(before[i], node) : shown.append(node));
  before.slice(after.length).forEach(node => node.remove());
}

/** @param {ChildNode} shown @param {ChildNode} wanted */
function patch(shown, wanted) {
  if (shown.isEqualNode(wanted)) return;
  if (!(shown instanceof Element && wanted instanceof Element && shown.tagName === wanted.tagName)) return shown.replaceWith(wanted);

  // The viewer decides whether a <details> is open.
  for (const name of shown.getAttributeNames()) if (name !== "open" && !wanted.hasAttribute(name)) shown.removeAttribute(name);
  for (const { name, value } of wanted.attributes) shown.setAttribute(name, value);
  patchChildren(shown, wanted);
}
