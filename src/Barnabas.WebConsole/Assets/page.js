// Refreshes the page while it is visible, filters tables while the visitor types, and copies commands.
import { parse, update } from './fragments.js';

const searchDelayMs = 150;
const retryDelayMs = 3000;
let timer = 0;
let request = new AbortController();

/** @returns {HTMLElement | null} */
function findPage() {
  return document.querySelector('.page');
}

/** @param {number} [delayMs] The default is the interval that the page names. */
function schedule(delayMs = 1000 * Number(findPage()?.dataset.refresh ?? 0)) {
  clearTimeout(timer);
  if (delayMs > 0 && !document.hidden) timer = setTimeout(refresh, delayMs);
}

/** @param {boolean} isOffline */
function showOffline(isOffline) {
  document.querySelector('.offline')?.toggleAttribute('hidden', !isOffline);
}

async function refresh() {
  request.abort();
  const { signal } = (request = new AbortController());
  try {
    const response = await fetch(location.href, { headers: { 'X-Fragment': '1' }, redirect: 'manual', signal });

    // The sign-in has ended, here or at a proxy. Only a navigation can show the form.
    if (response.status === 401 || response.type === 'opaqueredirect') return location.reload();
    const isPage = response.headers.get('Content-Type')?.startsWith('text/html');
    const [current, next] = [findPage(), isPage ? parse(await response.text()).querySelector('.page') : null];
    if (!current || !next) throw new Error(`The response has status ${response.status}, and no page.`);

    // The record browser starts with its page.
    if (next.querySelector('.records')) return location.reload();
    update(current, next);
    showOffline(false);
    document.dispatchEvent(new Event('refreshed'));
    schedule();
  } catch {
    if (signal.aborted) return;
    showOffline(true);
    schedule(retryDelayMs);
  }
}

document.addEventListener('input', ({ target }) => {
  const form = target instanceof HTMLInputElement && target.type === 'search' ? target.form : null;
  if (!form) return;
  const url = new URL(form.action);
  for (const [name, value] of new FormData(form)) if (value !== '') url.searchParams.set(name, String(value));
  history.replaceState(null, '', url);
  request.abort();
  schedule(searchDelayMs);
});

document.addEventListener('keydown', (event) => {
  const search = document.querySelector('input[type=search], #field-filter');
  const isTyping = event.target instanceof Element && event.target.matches('input, textarea, select');
  if (event.key !== '/' || isTyping || event.ctrlKey || event.metaKey || !(search instanceof HTMLElement)) return;
  event.preventDefault();
  search.focus();
});

document.addEventListener('click', async ({ target }) => {
  const code = target instanceof HTMLElement && target.matches('[data-copy]') ? target.previousElementSibling : null;
  if (!code || !(target instanceof HTMLElement)) return;
  try {
    await navigator.clipboard.writeText(code.textContent ?? '');
    target.textContent = 'Copied';
    setTimeout(() => (target.textContent = 'Copy'), 1500);
  } catch {
    // Browsers offer the clipboard only over HTTPS and on loopback.
    getSelection()?.selectAllChildren(code);
  }
});

// A second click must not send a change twice.
document.addEventListener('submit', (event) => {
  const form = event.target;
  if (!(form instanceof HTMLFormElement) || form.method !== 'post') return;
  if (form.ariaBusy) event.preventDefault();
  form.ariaBusy = 'true';
});
addEventListener('pageshow', () => document.querySelectorAll('form').forEach((form) => (form.ariaBusy = null)));

document.addEventListener('visibilitychange', () => schedule(Number(findPage()?.dataset.refresh) > 0 ? 1 : 0));
schedule();
