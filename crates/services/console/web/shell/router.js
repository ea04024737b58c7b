// Finds the page for the address, loads it and shows it.

import { Fault } from '../kit/api.js';
import { h } from '../kit/dom.js';
import { button, pageHeader } from '../kit/parts.js';
import { empty, failure } from '../kit/states.js';
import { decodeSegment, navigate } from '../kit/url.js';
import { ROUTES } from './routes.js';

/** @import { Content } from '../kit/dom.js' */
/** @import { Page } from '../kit/parts.js' */

/** @param {string} pattern @returns {Record<string, string> | undefined} */
function match(pattern) {
  const source = pattern.replace(/\/:(\w+)(\??)/g, '(?:/(?<$1>[^/]+))$2');
  const found = new RegExp(`^${source}/?$`).exec(location.pathname);
  const present = Object.entries(found?.groups ?? {}).filter(([, segment]) => segment);
  return found ? Object.fromEntries(present.map(([name, segment]) => [name, decodeSegment(segment)])) : undefined;
}

/** @type {Map<string, Promise<unknown>>} */
const stylesheets = new Map();

/** @param {string} file */
function stylesheet(file) {
  const loaded = stylesheets.get(file) ?? new Promise((onload, onerror) => {
    document.head.append(h('link', { rel: 'stylesheet', href: `/pages/${file}`, onload, onerror }));
  });
  stylesheets.set(file, loaded);
  return loaded;
}

function notFound() {
  return [
    pageHeader({ title: 'Page not found' }),
    empty({ icon: 'search', title: 'The console has no page with this address', action: button('Open the overview', null, { href: '/' }) }),
  ];
}

/** Loads the code of the page for the address. @returns {Promise<(signal: AbortSignal) => Content | Promise<Content>>} */
export async function loadPage() {
  for (const { path, module, css = [] } of ROUTES) {
    const params = match(path);
    if (!params) continue;
    /** @type {[{ default: (page: Page) => Content }, ...unknown[]]} */
    const [page] = await Promise.all([import(`../pages/${module}`), ...css.map(stylesheet)]).catch(() => {
      throw new Fault({ kind: 'unreachable', message: 'The code of this page cannot be loaded' });
    });
    return (signal) => page.default({ params, signal });
  }
  return notFound;
}

/** @param {AbortSignal} signal */
async function pageContent(signal) {
  try {
    return await (await loadPage())(signal);
  } catch (/** @type {any} */ error) {
    if (error instanceof URIError) return notFound();
    if (!(error instanceof Fault) && !signal.aborted) reportError(error);
    // Browsers do not repeat a failed import.
    return [pageHeader({ title: 'Error' }), failure(error, () => location.reload())];
  }
}

let current = new AbortController();

export function leavePage() {
  current.abort();
}

/** Resolves to false if another page has been opened in the meantime. @param {HTMLElement} main */
export async function showPage(main) {
  leavePage();
  const { signal } = (current = new AbortController());
  const content = await pageContent(signal);
  if (!signal.aborted) main.replaceChildren(h('div', { class: 'page stack' }, content));
  return !signal.aborted;
}

/** Opens links to pages without loading the document again. @param {MouseEvent} event */
export function followLink(event) {
  const link = event.target instanceof Element ? event.target.closest('a[href]') : null;
  const href = link?.getAttribute('href') ?? '';
  const isModified = event.button || event.metaKey || event.ctrlKey || event.shiftKey || event.altKey;
  if (event.defaultPrevented || isModified || !/^(\?|\/(?!\/|api\/))/.test(href) || link?.matches('[download], [target]')) return;
  event.preventDefault();
  navigate(href, { replace: href === location.pathname + location.search });
}
