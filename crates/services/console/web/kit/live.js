// Data that is loaded again and again while it is visible.
//
//   live({ load: (signal) => api.get('/groups', {}, signal), render: (groups, view) => .., every: 3000 })
//
// It shows the loading, error and forbidden states, and keeps the last data under a warning if a later load fails.
// `render` runs inside `patch`, see dom.js. All parts of the kit, also `live`, can be created in it.

import { h, patch, widget } from './dom.js';
import { failure, loading, staleNotice } from './states.js';

/** @import { Content } from './dom.js' */
/** @typedef {{ reload: () => void, redraw: () => void }} View `redraw` renders the last data again. */
/**
 * @template T
 * @typedef {object} LiveOptions
 * @property {(signal: AbortSignal) => Promise<T>} load
 * @property {(data: T, view: View) => Content} render
 * @property {number} [every] Milliseconds between loads, 3000 by default. With 0, only `refresh` loads again.
 * @property {() => Content} [pending] Drawn above the loading and error states, such as the page's heading.
 * @property {(view: View) => void} [started] For controls outside of `render`.
 * @property {unknown} [key] When it changes, the data is dropped and loaded again.
 */

const refreshes = new EventTarget();

/** Runs all polls now. The change dialog calls it after each change. */
export function refresh() {
  refreshes.dispatchEvent(new Event('refresh'));
}

/**
 * Runs `task` now, and `every` milliseconds after each end, but not while the tab is hidden. The result runs it at
 * once and aborts an unfinished run. `task` handles its own errors.
 * @param {(signal: AbortSignal) => Promise<unknown>} task @param {number} every @param {AbortSignal} signal
 */
export function poll(task, every, signal) {
  let current = new AbortController();
  let isDue = false;
  async function run() {
    current.abort();
    if (signal.aborted) return;
    const mine = (current = new AbortController()).signal;
    isDue = false;
    await task(mine).catch((error) => mine.aborted || reportError(error));
    if (every) setTimeout(() => mine.aborted || (isDue = document.hidden) || run(), every);
  }
  signal.addEventListener('abort', () => current.abort());
  document.addEventListener('visibilitychange', () => isDue && run(), { signal });
  refreshes.addEventListener('refresh', run, { signal });
  run();
  return run;
}

/** After these faults, earlier data must not be shown. */
const FINAL = ['forbidden', 'not_found', 'invalid', 'unsupported'];

const liveWidget = widget((host, life) => {
  /** @type {LiveOptions<any>} */ let options;
  /** @type {{ data: unknown } | undefined} */ let loaded;
  /** @type {any} */ let fault;
  /** @type {(() => void) | undefined} */ let reload;
  const view = { reload: () => reload?.(), redraw: () => patch(host, content) };

  function content() {
    if (!loaded) return [options.pending?.(), fault ? failure(fault, view.reload) : loading()];
    return [fault && staleNotice(fault), h('div', { key: 'data', class: 'contents' }, options.render(loaded.data, view))];
  }

  /** @param {AbortSignal} signal */
  async function load(signal) {
    const [result] = await Promise.allSettled([options.load(signal)]);
    if (signal.aborted) return;
    fault = result.status === 'rejected' ? result.reason : undefined;
    if (result.status === 'fulfilled') loaded = { data: result.value };
    else if (FINAL.includes(fault.kind)) loaded = undefined;
    view.redraw();
  }

  host.className = 'stack';
  return (/** @type {LiveOptions<any>} */ latest) => {
    options = latest;
    view.redraw();
    options.started?.(view);
    reload ??= poll(load, options.every ?? 3000, life);
  };
});

/** @template T @param {LiveOptions<T>} options */
export function live(options) {
  return liveWidget(options, options.key);
}

/** Calls `action` once the calls have paused. @param {() => void} action @param {number} [pause] */
export function debounced(action, pause = 200) {
  let timer = 0;
  return () => {
    clearTimeout(timer);
    timer = setTimeout(action, pause);
  };
}
