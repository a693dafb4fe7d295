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

/** @param {MessageEvent<string>} event */
function showChange(event) {
  const { id, state } = /** @type {{ id: string, state: Invoice | null }} */ (JSON.parse(event.data));
  if (state) {
    show(id, state);
  } else {
    document.getElementById(id)?.remove();
  }
}

function follow() {
  const events = new EventSource("invoice-changes");
  events.addEventListener("reset", () => invoices.replaceChildren());
  events.onopen = () => status.textContent = "";
  events.onmessage = showChange;
  events.onerror = () => {
    status.textContent = "Reconnecting…";

    // A browser reconnects by itself, but not after a status such as a proxy's 502.
    if (events.readyState === EventSource.CLOSED) {
      setTimeout(follow, 1000);
    }
  };
}

follow();

export {};
