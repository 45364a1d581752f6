// Fills the record table from its event stream. Rows arrive as HTML, so no value ever becomes a JavaScript number.
import { parse, update } from './fragments.js';

const maxRows = 1000;

/**
 * @param {HTMLElement} panel
 * @param {Element} status
 * @param {Element} rows
 */
function follow(panel, status, rows) {
  const isLive = panel.hasAttribute('data-live');
  /** @type {EventSource | null} */
  let source = null;
  let positions = '';
  let isDone = false;

  /** @param {string} html */
  function showStatus(html) {
    const next = /** @type {Element} */ (status.cloneNode());
    next.append(parse(html));
    update(status, next);
  }

  /** @param {string} message */
  function showFailure(message) {
    const [state, text] = [document.createElement('span'), document.createElement('p')];
    [state.className, text.textContent] = ['state danger', message];
    status.replaceChildren(state, text);
  }

  function finish() {
    isDone = true;
    source?.close();
    panel.classList.add('done');
  }

  function connect() {
    const url = new URL(panel.dataset.stream ?? '', location.href);
    if (positions) url.searchParams.set('positions', positions);
    const opened = (source = new EventSource(url));
    opened.addEventListener('rows', (event) => {
      positions = event.lastEventId;
      if (isLive) rows.prepend(parse(event.data));
      else rows.append(parse(event.data));
      while (rows.childElementCount > maxRows) rows.lastChild?.remove();
    });
    opened.addEventListener('status', (event) => {
      positions = event.lastEventId;
      showStatus(event.data);
    });
    opened.addEventListener('done', (event) => {
      showStatus(event.data);
      finish();
    });

    // A tail reconnects at its positions. A search would start again, and repeat its rows.
    opened.addEventListener('error', () => {
      if (isLive && opened.readyState === EventSource.CONNECTING) return showFailure('The connection was lost. Reconnecting…');
      showFailure('The connection was lost, so the records below may be incomplete. Reload the page.');
      finish();
    });
  }

  // A browser allows six connections to a host, which hidden tabs must not use up.
  document.addEventListener('visibilitychange', () => {
    if (!isLive || isDone) return;
    source?.close();
    if (!document.hidden) connect();
  });
  if (!isLive || !document.hidden) connect();
}

const [panel, status, rows] = ['.records', '.records .scan', '.records tbody'].map((selector) => document.querySelector(selector));
if (panel instanceof HTMLElement && status && rows) follow(panel, status, rows);
