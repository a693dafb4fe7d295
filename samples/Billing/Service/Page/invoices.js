/** @typedef {{ number: string | null, cents: number, attempts: number, step: string }} Invoice */

const invoices = /** @type {HTMLElement} */ (document.getElementById("invoices"));
const status = /** @type {HTMLElement} */ (document.getElementById("status"));

/** @param {string} id */
async function voidInvoice(id) {
  const response = await fetch(`invoices/${encodeURIComponent(id)}/void`, { method: "POST" });
  status.textContent = response.ok ? "" : (await response.json()).detail;
}

/** @param {string} id @param {number} columns @returns {HTMLElement} */
function addRow(id, columns) {
  const row = Object.assign(document.createElement("tr"), { id });
  row.append(...Array.from({ length: columns }, () => document.createElement("td")));
  row.insertCell().append(Object.assign(document.createElement("button"), { textContent: "Void", onclick: () => voidInvoice(id) }));
  return invoices.insertBefore(row, [...invoices.children].find(other => other.id.localeCompare(id, "en", { numeric: true }) > 0) ?? null);
}

/** @param {string} id @param {Invoice} invoice */
function show(id, invoice) {
  const texts = [id, invoice.number ?? "", (invoice.cents / 100).toFixed(2), `${invoice.attempts}`, invoice.step];
  const row = document.getElementById(id) ?? addRow(id, texts.length);
  row.className = invoice.step;
  texts.forEach((text, column) => row.children[column].textContent = text);
}

const events = new EventSource("invoice-changes");
events.addEventListener("reset", () => invoices.replaceChildren());
events.onopen = () => status.textContent = "";
events.onerror = () => status.textContent = "Reconnecting…";
events.onmessage = (/** @type {MessageEvent<string>} */ event) => {
  const { id, state } = /** @type {{ id: string, state: Invoice | null }} */ (JSON.parse(event.data));
  if (state) {
    show(id, state);
  } else {
    document.getElementById(id)?.remove();
  }
};

export {};
