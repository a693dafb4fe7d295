const seats = /** @type {HTMLElement} */ (document.getElementById("seats"));
const status = /** @type {HTMLElement} */ (document.getElementById("status"));

/** @param {string} id @returns {HTMLElement} */
function addSeat(id) {
  const seat = Object.assign(document.createElement("button"), { id });
  seat.onclick = async () => {
    const response = await fetch(`${seat.className === "held" ? "purchases" : "holds"}/${id}`, {
      method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify({ customer: "guest" }),
    });
    status.textContent = response.ok ? "" : (await response.json()).detail;
  };
  return seats.insertBefore(seat, [...seats.children].find(other => other.id.localeCompare(id, "en", { numeric: true }) > 0) ?? null);
}

const events = new EventSource("shows/hamlet/seats");
events.addEventListener("reset", () => seats.replaceChildren());
events.onopen = () => status.textContent = "";
events.onerror = () => status.textContent = "Reconnecting…";
events.onmessage = (/** @type {MessageEvent<string>} */ event) => {
  const { id, state } = /** @type {{ id: string, state: string }} */ (JSON.parse(event.data));
  Object.assign(document.getElementById(id) ?? addSeat(id), { className: state, textContent: `${id.split("/")[1]}\n${state}` });
};

export {};
