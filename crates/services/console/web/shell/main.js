// Starts the console: session, login, navigation, shortcuts, and the banner for a lost connection.

import { api, connection, session } from '../kit/api.js';
import { h } from '../kit/dom.js';
import { poll, refresh } from '../kit/live.js';
import { pageHeader } from '../kit/parts.js';
import { failure, notice } from '../kit/states.js';
import { frame, openGoTo } from './frame.js';
import { followLink, leavePage, loadPage, showPage } from './router.js';
import { restoreTheme } from './theme.js';

const app = /** @type {HTMLElement} */ (document.getElementById('app'));
const banner = /** @type {HTMLElement} */ (document.getElementById('banner'));

/** Absent while the login is shown. @type {ReturnType<typeof frame> | undefined} */
let shown;

const needsLogin = () => session.login_required && !session.logged_in;

/** The node samples the lag of groups only when it is asked for them, so an open console asks on every page. */
async function sampleLag() {
  if (shown) await api.get('/groups', { limit: 0 }).catch(() => {});
}

async function start() {
  shown = undefined;
  leavePage();
  try {
    Object.assign(session, await api.get('/session'));
    await (needsLogin() ? showLogin() : showConsole());
  } catch (/** @type {any} */ fault) {
    app.replaceChildren(h('main', { class: 'login' }, pageHeader({ title: 'Error' }), failure(fault, () => location.reload())));
  }
}

async function showLogin() {
  const { loginPage } = await import('./login.js');
  for (const dialog of document.querySelectorAll('dialog')) dialog.close();
  app.replaceChildren(loginPage(start));
  app.querySelector('input')?.focus();
}

async function showConsole() {
  shown = frame();
  shown.update();
  app.replaceChildren(...shown.elements);
  await showPage(shown.main);
}

/** After a change of tabs the focus stays on the tabs. Otherwise it goes to the new page. */
async function navigated() {
  if (!shown) return;
  const { main, update } = shown;
  const wasOnTab = document.activeElement?.closest('.tabs');
  update();
  if (!(await showPage(main))) return;
  const tab = wasOnTab && main.querySelector('.tabs [aria-current]');
  (tab instanceof HTMLElement ? tab : main).focus({ preventScroll: true });
  restoreScroll(main.firstElementChild);
}

/** The position that a page had when it was left exists only after its data has arrived. @param {Element | null} page */
function restoreScroll(page) {
  if (!page?.isConnected) return;
  const position = history.state?.scrollY ?? 0;
  if (position && page.querySelector('.loading')) requestAnimationFrame(() => restoreScroll(page));
  else scrollTo(0, position);
}

function focusSearch() {
  const search = app.querySelector('input[type=search]');
  if (search instanceof HTMLInputElement) search.select();
  else openGoTo();
}

/** @param {KeyboardEvent} event */
function shortcut(event) {
  const isTyping = event.target instanceof Element && event.target.closest('input, textarea, select, dialog');
  const hasModifier = event.ctrlKey || event.metaKey;
  if (shown && event.key === 'k' && hasModifier) openGoTo();
  else if (shown && event.key === '/' && !isTyping && !hasModifier) focusSearch();
  else return;
  event.preventDefault();
}

let isChecking = false;

/** One failed request proves little, so the session decides between the banner, the login and nothing. */
async function checkSession() {
  if (isChecking || !shown) return;
  isChecking = true;
  const found = await sessionOnceReachable();
  // Modules of two versions must not be mixed.
  if (found.version !== session.version) location.reload();
  Object.assign(session, found);
  isChecking = false;
  if (needsLogin()) start();
  else if (banner.firstChild) refresh();
  banner.replaceChildren();
}

async function sessionOnceReachable() {
  for (;;) {
    const found = await api.get('/session', {}, AbortSignal.timeout(5000)).catch(() => null);
    if (found) return found;
    if (!banner.firstChild) banner.append(notice('warning', 'The connection to the node is lost. Reconnecting…'));
    await new Promise((resolve) => setTimeout(resolve, 2000));
  }
}

connection.addEventListener('unreachable', checkSession);
connection.addEventListener('unauthenticated', checkSession);
addEventListener('popstate', navigated);
addEventListener('click', followLink);
addEventListener('keydown', shortcut);
restoreTheme();
// The page's code loads together with the session. `showPage` reports a failure.
loadPage().catch(() => {});
start();
setTimeout(() => poll(sampleLag, 30_000, new AbortController().signal), 2000);
