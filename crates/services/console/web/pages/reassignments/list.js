// The reassignments that are running, with their progress and their throttle.

import { api } from '../../kit/api.js';
import { h } from '../../kit/dom.js';
import { MISSING, byteRate, bytes, count } from '../../kit/format.js';
import { remoteList } from '../../kit/list.js';
import { changeButton, meter, nameLink, pageHeader, stat, stats } from '../../kit/parts.js';
import { empty, missingNotice, notice, toast } from '../../kit/states.js';
import { path } from '../../kit/url.js';
import { balancing } from './balance.js';
import { cancel, electLeaders, reassign, removeThrottle, setThrottle } from './dialogs.js';

/** @import { Column } from '../../kit/table.js' */
/** @import { Missing, Move } from '../topics/parts.js' */
/** @typedef {Move & { total_bytes: number | null, copied_bytes: number | null, waiting_for: number[] }} Running */
/** @typedef {{ broker: number, bytes_per_second: number | null }} Throttle */

/** @param {Running} move */
function progress({ topic, partition, total_bytes: total, copied_bytes: copied, waiting_for: down }) {
  const text = `${bytes(copied)} of ${bytes(total)}`;
  return [
    total === null ? MISSING : meter((copied ?? 0) / total, { label: `Progress of ${topic}-${partition}`, text }),
    down.length > 0 && h('div', { class: 'small tone-warning' }, `Brokers that are down: ${down.join(', ')}`),
  ];
}

/** @type {Column<Running>[]} */
const COLUMNS = [
  { title: 'Topic', sort: 'topic', cell: (move) => nameLink(path`/topics/${move.topic}/partitions`, move.topic) },
  { title: 'Partition', cell: (move) => move.partition },
  { title: 'From', cell: (move) => move.from.join(', ') },
  { title: 'To', cell: (move) => move.to.join(', ') },
  { title: 'Copied', sort: 'size', wide: true, cell: progress },
  { title: 'Actions', actions: true, cell: (move) => changeButton('Cancel', () => cancel(move), { small: true, 'aria-label': `Cancel ${move.topic}-${move.partition}` }) },
];

/** @param {{ total: number, total_bytes: number, copied_bytes: number, throttles: Throttle[], missing: Missing[] }} list */
function summary({ total, total_bytes: size, copied_bytes: copied, throttles, missing }) {
  const rates = [...new Set(throttles.map((throttle) => byteRate(throttle.bytes_per_second)))].join(', ');
  const brokers = `Brokers: ${throttles.map(({ broker }) => broker).join(', ')}`;
  const remove = rates && changeButton('Remove throttle', removeThrottle, { key: 'remove' });
  if (!total) {
    const details = [h('p', null, `${brokers}. It slows down replicas that have to catch up.`), h('div', null, remove)];
    return [missingNotice(missing), rates && notice('warning', `A throttle of ${rates} is still set`, details)];
  }
  return [
    missingNotice(missing),
    stats(stat('Partitions', count(total)), stat('Copied', bytes(copied), { detail: `of ${bytes(size)}` }), stat('Throttle', rates || 'None', { detail: rates && brokers })),
    h('div', { class: 'row' }, changeButton('Set throttle', setThrottle), remove, changeButton('Cancel all', () => cancel(), { kind: 'danger', key: 'cancel' })),
  ];
}

function start() {
  api.get('/reassignments/brokers').then(({ items }) => reassign(items), (fault) => toast(fault.message, 'danger'));
}

export default function reassignments() {
  const actions = [changeButton('Elect preferred leaders', () => electLeaders()), changeButton('Reassign', start, { kind: 'primary', icon: 'move' })];
  return [
    pageHeader({ title: 'Reassignments', actions }),
    balancing(),
    remoteList({
      label: 'Reassignments', columns: COLUMNS, key: (move) => `${move.topic} ${move.partition}`, sort: 'topic', every: 2000, above: summary,
      load: (query, signal) => api.get('/reassignments', query, signal),
      empty: empty({ icon: 'move', title: 'No partition is moving', text: 'A reassignment changes the replication factor of topics, fills a new broker or empties an old one.' }),
    }),
  ];
}
