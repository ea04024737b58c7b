// The tab of a topic with its partitions: diagram, brokers and table.

import { h } from '../../kit/dom.js';
import { checkbox } from '../../kit/form.js';
import { bytes, count, name, plural } from '../../kit/format.js';
import { localList } from '../../kit/list.js';
import { card, changeButton } from '../../kit/parts.js';
import { empty, missingNotice } from '../../kit/states.js';
import { param, setParams } from '../../kit/url.js';
import { editReplicas, electLeaders, reassign } from '../reassignments/dialogs.js';
import { diagram } from './diagram.js';
import { addPartitions, deleteRecords } from './dialogs.js';
import { replicaChip } from './marks.js';
import { health } from './parts.js';

/** @import { View } from '../../kit/live.js' */
/** @import { Column } from '../../kit/table.js' */
/** @import { Broker, Details, Partition } from './parts.js' */

const SEVERITY = ['healthy', 'moving', 'under_replicated', 'offline'];

/** @param {Partition} partition */
const records = ({ start_offset: start, end_offset: end }) => (start === null || end === null ? null : end - start);

/** @param {Details} details @param {Partition} partition */
function rowActions(details, partition) {
  /** @param {'move' | 'trash'} icon @param {string} label @param {() => void} open */
  const action = (icon, label, open) => changeButton(null, open, { icon, kind: 'quiet', small: true, title: label, 'aria-label': label });
  return [
    details.brokers.length > 1 && action('move', `Move partition ${partition.partition}`, () => editReplicas(details, partition)),
    action('trash', `Delete records of partition ${partition.partition}`, () => deleteRecords(details.topic, partition)),
  ];
}

/** @type {Column<Partition>[]} */
const TIERED_COLUMNS = [
  { title: 'Local start', sort: 'local_start_offset', number: true, cell: (row) => count(row.local_start_offset) },
  { title: 'Last copied', sort: 'last_copied_offset', number: true, cell: (row) => count(row.last_copied_offset) },
];

/** @type {Column<Partition>} */
const REMOTE_SIZE = { title: 'Remote size', sort: 'remote_size_bytes', number: true, cell: (row) => bytes(row.remote_size_bytes) };

/** @param {Details} details @returns {Column<Partition>[]} */
function columns(details) {
  return [
    { title: 'Partition', sort: 'partition', cell: (row) => h('span', { class: 'partition-number' }, row.partition) },
    { title: 'Health', sort: 'health', value: (row) => -SEVERITY.indexOf(row.health), cell: (row) => health(row.health) },
    { title: 'Replicas', sort: 'leader', cell: (row) => h('span', { class: 'row' }, row.replicas.map(replicaChip)) },
    { title: 'Start offset', sort: 'start_offset', number: true, cell: (row) => count(row.start_offset) },
    ...(details.tiered ? TIERED_COLUMNS : []),
    { title: 'End offset', sort: 'end_offset', number: true, cell: (row) => count(row.end_offset) },
    { title: 'Records', sort: 'records', value: records, number: true, cell: (row) => count(records(row)) },
    { title: details.tiered ? 'Local size' : 'Size', sort: 'size_bytes', number: true, cell: (row) => bytes(row.size_bytes) },
    ...(details.tiered ? [REMOTE_SIZE] : []),
    { title: 'Actions', actions: true, cell: (row) => rowActions(details, row) },
  ];
}

/** @param {Broker} broker @param {Partition[]} partitions */
function share({ id, rack, alive }, partitions) {
  const replicas = partitions.flatMap((partition) => partition.replicas.filter((replica) => replica.broker === id));
  const led = replicas.filter((replica) => replica.state === 'leader').length;
  return h('li', { key: id },
    h('strong', null, `Broker ${id}`), rack !== null && [' in rack ', name(rack)], !alive && h('span', { class: 'tone-danger' }, ' is down'),
    h('div', { class: 'muted' }, `${plural(replicas.length, 'replica')}, leads ${count(led)}`));
}

/** @param {Details} details */
function layoutActions(details) {
  const { topic, brokers, partitions } = details;
  const isDisplaced = partitions.some(({ replicas }) => replicas[0].state === 'in_sync');
  return [
    topic.health === 'offline' && changeButton('Unclean election', () => electLeaders(topic.name, true), { kind: 'danger', key: 'unclean' }),
    isDisplaced && changeButton('Elect preferred leaders', () => electLeaders(topic.name), { key: 'elect' }),
    brokers.length > 1 && changeButton('Reassign', () => reassign(brokers, topic), { icon: 'move', key: 'reassign' }),
    changeButton('Add partitions', () => addPartitions(topic), { icon: 'plus', key: 'add' }),
  ];
}

/** @param {Details} details @param {View} view */
export function partitionsTab(details, view) {
  const { brokers, partitions } = details;
  const isFiltered = param('affected') === 'true';
  const shown = partitions.filter((partition) => !isFiltered || partition.health !== 'healthy');
  const onchange = (/** @type {any} */ event) => {
    setParams({ affected: event.target.checked, offset: null });
    view.redraw();
  };
  const filter = (isFiltered || details.topic.health !== 'healthy') && checkbox('Hide healthy partitions', { checked: isFiltered, onchange });
  return [
    missingNotice(details.missing),
    card({ title: 'Layout', actions: [filter, layoutActions(details)] },
      shown.length > 0 && diagram({ brokers, partitions: shown }),
      h('ul', { class: 'shares small' }, brokers.map((broker) => share(broker, partitions)))),
    localList({
      label: 'Partitions', columns: columns(details), rows: shown, key: (row) => row.partition, sort: 'partition',
      search: partitions.length > 50 ? (row) => String(row.partition) : undefined,
      empty: empty({ icon: 'good', title: 'All partitions are healthy' }),
    }),
  ];
}
