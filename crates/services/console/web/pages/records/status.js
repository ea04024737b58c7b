// What is shown around the table: the progress of a search, and the state of the live tail.

import { h } from '../../kit/dom.js';
import { count, plural } from '../../kit/format.js';
import { badge, button, meter, status } from '../../kit/parts.js';

/** @import { Tone } from '../../kit/parts.js' */
/** @import { Pages } from './pages.js' */
/** @import { Tail } from './tail.js' */
/** @import { Side } from './types.js' */

/** @type {Record<Tail['state'], [string, Tone]>} */
const STATES = {
  connecting: ['Connecting', 'neutral'],
  live: ['Live', 'good'],
  reconnecting: ['Reconnecting', 'warning'],
  paused: ['Paused', 'neutral'],
  failed: ['Stopped', 'danger'],
};

/** @param {Tail} tail @param {boolean} isSearch */
export function tailStatus(tail, isSearch) {
  const isPaused = tail.state === 'paused';
  const received = plural(tail.received, 'new record');
  return h('div', { class: 'row record-status', key: 'tail' },
    h('span', { role: 'status' }, status(...STATES[tail.state])),
    h('span', { class: 'muted' }, isSearch ? `${received} matched, of ${count(tail.scanned)} read` : received),
    tail.skipped > 0 && badge(`${count(tail.skipped)} skipped: too fast to follow`, 'warning'),
    tail.state !== 'failed' && h('span', { class: 'push', key: 'pause' }, button(isPaused ? 'Resume' : 'Pause', () => tail.toggle(), { small: true, icon: isPaused ? 'play' : 'pause' })));
}

/** The button that extends the list on one side, or stops doing so. @param {Pages} pages @param {Side} side @param {boolean} isSearch */
function extend(pages, side, isSearch) {
  const isRunning = pages.search?.isRunning && pages.search.side === side;
  const hasMore = !!pages.edge(side)?.remaining;
  const stop = () => {
    pages.stop();
    pages.changed();
  };
  const text = hasMore ? `${isSearch ? 'Search' : 'Load'} ${side}` : 'Check for newer';
  return (isRunning || hasMore || side === 'newer') && button(isRunning ? 'Stop' : text, isRunning ? stop : () => pages.load(side), { small: true, key: side });
}

/** @param {{ scanned: number, isRunning: boolean }} search @param {number} remaining */
function progress(search, remaining) {
  const total = search.scanned + remaining;
  const text = remaining ? `${count(search.scanned)} of ${count(total)} offsets searched` : `${plural(total, 'offset')} searched`;
  return [search.isRunning && meter(search.scanned / total, { label: 'Search progress' }), h('span', { class: 'muted' }, text)];
}

/** Above the table. @param {Pages} pages @param {boolean} isSearch */
export function pagesStatus(pages, isSearch) {
  const { search, ahead } = pages;
  return h('div', { class: 'row record-status', key: 'top' },
    h('span', { role: 'status' }, isSearch ? plural(pages.records.length, 'match', 'matches') : plural(pages.records.length, 'record')),
    search && isSearch && progress(search, pages.edge(search.side)?.remaining ?? 0),
    h('span', { class: 'row push', key: 'buttons' },
      search?.isRunning && h('span', { class: 'spinner' }),
      search?.isRunning && search.side === ahead ? extend(pages, ahead, isSearch) : extend(pages, ahead === 'older' ? 'newer' : 'older', isSearch)));
}

/** Below the table. @param {Pages} pages @param {boolean} isSearch */
export function pagesEnd(pages, isSearch) {
  const isAtEnd = !pages.edge(pages.ahead)?.remaining && pages.records.length > 0 && !pages.missing.length;
  return h('div', { class: 'row record-status record-end', key: 'bottom' },
    isAtEnd && h('span', { class: 'muted' }, `No ${pages.ahead} ${isSearch ? 'matches' : 'records'}.`),
    extend(pages, pages.ahead, isSearch));
}
