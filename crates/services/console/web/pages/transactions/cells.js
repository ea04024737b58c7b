// What the pages of transactions share.

import { count, duration, time } from '../../kit/format.js';
import { badge } from '../../kit/parts.js';
import { partitionName } from '../groups/cells.js';

/** @import { Column } from '../../kit/table.js' */

/** @param {string} state */
export const stateTone = (state) => (state === 'Ongoing' ? 'info' : state === 'CompleteCommit' ? 'good' : state.startsWith('Prepare') ? 'warning' : 'neutral');

/** @param {{ duration_ms: number | null, is_long_running: boolean }} transaction */
export function openFor({ duration_ms: ms, is_long_running: isLong }) {
  return [isLong && [badge('Long-running', 'warning'), ' '], duration(ms)];
}

/** @param {any} producer */
export const producerKey = ({ topic, partition, producer_id: id }) => `${topic} ${partition} ${id}`;

/** @type {Column<any>[]} */
export const PRODUCER_COLUMNS = [
  { title: 'Partition', sort: 'topic', cell: partitionName },
  { title: 'Producer id', sort: 'producer_id', number: true, cell: (row) => row.producer_id },
  { title: 'Epoch', number: true, cell: (row) => row.producer_epoch },
  { title: 'Last sequence', number: true, optional: true, cell: (row) => count(row.last_sequence) },
  { title: 'Open from offset', sort: 'transaction_start_offset', number: true, cell: (row) => count(row.transaction_start_offset) },
  { title: 'Last write', sort: 'last_timestamp_ms', number: true, wide: true, cell: (row) => time(row.last_timestamp_ms) },
];
