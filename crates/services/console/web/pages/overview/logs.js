// The recent log lines of the console's own node.

import { api, session } from '../../kit/api.js';
import { h, patch } from '../../kit/dom.js';
import { preciseTime, visibleText } from '../../kit/format.js';
import { searchField } from '../../kit/list.js';
import { debounced, live } from '../../kit/live.js';
import { button, pageHeader, segmented } from '../../kit/parts.js';
import { empty } from '../../kit/states.js';
import { param, setParams } from '../../kit/url.js';

/** @typedef {{ id: number, time_ms: number, level: string, logger: string, message: string }} Line */

/** Maximum number of lines on the page. */
const MAX_LINES = 2000;
/** @type {[string, string][]} */
const LEVELS = [['', 'All'], ['info', 'Info'], ['warn', 'Warnings'], ['error', 'Errors']];
/** @type {Record<string, string>} */
const TONES = { warn: 'tone-warning', error: 'tone-danger' };

/** @param {Line} line */
function row({ id, time_ms, level, logger, message }) {
  return h('li', { key: id },
    h('span', { class: 'muted nowrap' }, preciseTime(time_ms)),
    h('span', { class: TONES[level] ?? 'muted' }, level.toUpperCase()),
    h('span', { class: 'log-message' }, visibleText(message), ' ', h('span', { class: 'muted' }, `(${logger})`)));
}

/** @param {Line[]} lines @param {boolean} isFiltered */
function list(lines, isFiltered) {
  if (lines.length) return h('ol', { class: 'card log mono', 'aria-label': 'Log lines, newest first' }, lines.map(row));
  const title = isFiltered ? 'No recent line matches' : 'Nothing has been logged';
  return h('div', { class: 'card' }, empty({ icon: 'log', title, text: 'The log levels of the node decide which lines are written.' }));
}

/** Each load adds the new lines at the top. @param {{ level: string, search: string }} filter @param {() => boolean} isPaused */
function follow(filter, isPaused) {
  /** @type {Line[]} */ let lines = [];
  /** @type {number | undefined} */ let after;
  /** @param {AbortSignal} signal */
  async function load(signal) {
    if (after !== undefined && isPaused()) return lines;
    const found = await api.get('/local/logs', { ...filter, after }, signal);
    after = found.next;
    return (lines = [...found.lines.toReversed(), ...lines].slice(0, MAX_LINES));
  }
  return live({ load, render: (found) => list(found, Boolean(filter.level || filter.search)), every: 2000 });
}

/** @param {{ node_id: number, url: string }[]} consoles */
function otherLogs(consoles) {
  const links = consoles.map(({ node_id, url }) => h('a', { href: `${url}/logs` }, `Node ${node_id}`));
  return links.length > 0 && h('nav', { class: 'row small', 'aria-label': 'Logs of other nodes' }, h('span', { class: 'muted' }, 'Other logs:'), links);
}

/** @param {import('../../kit/parts.js').Page} page */
export default function logs({ signal }) {
  const [toolbar, lines, others] = [h('div', { class: 'toolbar' }), h('div'), h('div')];
  let isPaused = false;
  const restart = () => lines.replaceChildren(follow({ level: param('level'), search: param('search') }, () => isPaused));
  const restartSoon = debounced(restart);
  /** @param {import('../../kit/url.js').Query} changes */
  function filter(changes) {
    setParams(changes);
    draw();
    restartSoon();
  }
  function toggle() {
    isPaused = !isPaused;
    draw();
  }
  const draw = () => patch(toolbar, () => [
    searchField('Search the log', param('search'), (search) => filter({ search })),
    segmented('Lowest level', LEVELS, param('level'), (level) => filter({ level })),
    h('span', { class: 'push' }, button(isPaused ? 'Follow' : 'Pause', toggle, { icon: isPaused ? 'play' : 'pause' })),
  ]);
  draw();
  restart();
  // The log is useful without these links, in particular when the other nodes are down.
  api.get('/cluster/consoles', {}, signal).then((consoles) => patch(others, () => otherLogs(consoles)), () => {});
  const actions = [others, button('Log levels', null, { href: `/nodes/${session.node_id}/loggers` })];
  return [pageHeader({ title: 'Logs', description: `The most recent lines of node ${session.node_id}, newest first.`, actions }), toolbar, lines];
}
