// The records of a share group: waiting, locked and dead ones, and partitions that a limit blocks.

import { h } from '../../kit/dom.js';
import { count, name, plural } from '../../kit/format.js';
import { stat, stats } from '../../kit/parts.js';
import { notice } from '../../kit/states.js';
import { partitionName } from './cells.js';

/** @import { Column } from '../../kit/table.js' */
/** @typedef {{ waiting: number, locked: number, dead: number, expired: number, invalid_headers: number }} Counts */

const BLOCKED_SHOWN = 5;

/** Only Klamm's brokers count records. @param {{ records: Counts | null }} group */
export function recordStats({ records }) {
  return records && stats(
    stat('Waiting', count(records.waiting), { detail: 'for their time, their key or a consumer' }),
    stat('Locked', count(records.locked), { detail: 'delivered, not acknowledged yet' }),
    stat('Dead', count(records.dead), { tone: records.dead ? 'warning' : undefined, detail: 'rejected or at the delivery limit' }),
    stat('Expired', count(records.expired), { tone: records.expired ? 'warning' : undefined, detail: 'deleted while they waited' }));
}

/** @param {{ records: Counts | null }} group @returns {Column<any>[]} */
export function recordColumns({ records }) {
  /** @param {string} title @param {keyof Counts} field @returns {Column<any>} */
  const column = (title, field) => ({ title, sort: field, number: true, value: (row) => row.records?.[field], cell: (row) => count(row.records?.[field]) });
  return records ? [column('Waiting', 'waiting'), column('Locked', 'locked'), column('Dead', 'dead')] : [];
}

/** @param {any} group */
export function queueNotices(group) {
  const blocked = group.topics.flatMap((/** @type {any} */ topic) =>
    topic.partitions.filter((/** @type {any} */ at) => at.blocked).map((/** @type {any} */ at) => ({ ...at, topic: topic.name })));
  const line = (/** @type {any} */ at) =>
    h('div', null, partitionName(at), ': the limit on ', h('code', null, name(at.blocked.limit)), ` is reached; offset ${count(at.blocked.offset)} is the oldest unfinished one.`);
  const invalid = group.records?.invalid_headers;
  return [
    blocked.length > 0 && notice('warning', `A limit delays later records in ${plural(blocked.length, 'partition')}.`, blocked.slice(0, BLOCKED_SHOWN).map(line)),
    invalid > 0 && notice('info', `The header klamm.deliver.at was ignored in ${plural(invalid, 'record')}.`,
      'Its value must be the milliseconds since 1970, in decimal digits.'),
  ];
}
