/** @typedef {{ step: string, hasEnded: boolean, failure?: string | null }} ChatState */
/** @typedef {{ role: string, contents: Content[] }} Message */
/**
 * @typedef {{ $type: 'text', text: string } | { $type: 'data', uri: string }
 *   | { $type: 'functionCall', name: string, arguments: unknown } | { $type: 'functionResult', result: string }} Content
 */
export {};

/** @type {Record<string, string>} */
const statusOfStep = { AskModel: 'Writing…', RunTools: 'Using tools…', Cancelled: 'Cancelled.' };
const retryMs = 2000;
const nearEndPx = 80;

if (!location.hash) {
  history.replaceState(null, '', `#${crypto.getRandomValues(new Uint32Array(2)).join('-')}`);
}

const chat = `tenants/demo/chats/${encodeURIComponent(location.hash.slice(1))}`;
const element = (/** @type {string} */ id) => /** @type {HTMLElement} */ (document.getElementById(id));
const input = (/** @type {string} */ id) => /** @type {HTMLInputElement} */ (element(id));
const showError = (/** @type {Error} */ error) => element('status').replaceChildren(error.message);

/** @param {string} path @param {object} [body] Makes it a POST. */
async function request(path, body) {
  const options = body && { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) };
  const response = await fetch(`${chat}/${path}`, options).catch(() => {
    throw new Error('The server does not answer.');
  });
  if (!response.ok) {
    const problem = await response.json().catch(() => null);
    throw new Error(problem?.detail ?? `The server answered with status ${response.status}.`);
  }

  return response;
}

/** Keeps the end of the page in view, unless the reader has scrolled up. @param {string} text */
function appendToDraft(text) {
  const page = document.documentElement;
  const isAtEnd = page.scrollHeight - page.scrollTop - page.clientHeight < nearEndPx;
  element('draft').append(text);
  if (isAtEnd) {
    scrollTo(0, page.scrollHeight);
  }
}

/** @param {Content} content */
function render(content) {
  switch (content.$type) {
    case 'text': return content.text;
    case 'data': return Object.assign(new Image(), { src: content.uri, alt: 'Attached image' });
    case 'functionCall': return `\n→ ${content.name} ${JSON.stringify(content.arguments)}`;
    case 'functionResult': return content.result;
    default: return '';
  }
}

/** @param {ChatState | null} state */
async function show(state) {
  /** @type {Message[]} */
  const added = await (await request(`messages?from=${element('history').childElementCount}`)).json();
  for (const message of added) {
    const paragraph = Object.assign(document.createElement('p'), { className: message.role });
    paragraph.append(...message.contents.map(render));
    element('history').append(paragraph);
  }

  const isBusy = state?.hasEnded === false;
  element('send').toggleAttribute('disabled', isBusy);
  element('cancel').toggleAttribute('disabled', !isBusy);
  element('draft').hidden = state?.step !== 'AskModel';
  element('review').hidden = state?.step !== 'WaitForReview';
  element('status').textContent = state?.failure ?? statusOfStep[state?.step ?? ''] ?? '';
  scrollTo(0, document.documentElement.scrollHeight);
}

/** @param {ChatState | null} state @returns {Promise<void>} */
function showWithRetries(state) {
  return show(state).catch(async error => {
    showError(error);
    await new Promise(resolve => setTimeout(resolve, retryMs));
    return showWithRetries(state);
  });
}

/** The paths of the streams that are down. @type {Set<string>} */
const lost = new Set();

function showConnection() {
  element('connection').textContent = lost.size ? 'The connection to the server is lost. Trying again…' : '';
}

/** @param {string} path @param {Record<string, (data: string) => void>} handlers By the name of the event. */
function follow(path, handlers) {
  const source = new EventSource(`${chat}/${path}`);
  for (const [name, handle] of Object.entries(handlers)) {
    source.addEventListener(name, event => handle(event.data));
  }

  source.onopen = () => {
    lost.delete(path);
    showConnection();
  };
  source.onerror = () => {
    lost.add(path);
    showConnection();

    // A browser reconnects by itself, but not after a status such as a starting node's 503.
    if (source.readyState === EventSource.CLOSED) {
      setTimeout(() => follow(path, handlers), retryMs);
    }
  };
}

async function send() {
  const file = input('image').files?.[0];
  const image = file && btoa(Array.from(new Uint8Array(await file.arrayBuffer()), byte => String.fromCharCode(byte)).join(''));
  const text = input('text').value;
  await request('messages', { text, image, imageType: file?.type });
  input('image').value = '';
  if (input('text').value === text) {
    input('text').value = '';
  }
}

// States are shown one after the other, because each appends the messages that the page lacks.
let showing = Promise.resolve();
follow('changes', { message: data => showing = showing.then(() => showWithRetries(JSON.parse(data).state)) });
follow('tokens', {
  message: data => appendToDraft(JSON.parse(data).join('')),
  gap: () => appendToDraft(' … '),
  reset: () => element('draft').replaceChildren(),
  end: () => element('draft').replaceChildren(),
});

window.onhashchange = () => location.reload();
element('approve').onclick = () => request('review', { approves: true }).catch(showError);
element('decline').onclick = () => request('review', { approves: false }).catch(showError);
element('cancel').onclick = () => request('cancel', { draft: element('draft').textContent }).catch(showError);
element('form').onsubmit = event => {
  event.preventDefault();
  send().catch(showError);
};
