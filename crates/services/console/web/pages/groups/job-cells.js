// What the lists of jobs and of dead letters have in common.

import { h } from '../../kit/dom.js';
import { count, MISSING, plainName } from '../../kit/format.js';
import { searchField } from '../../kit/list.js';
import { debounced } from '../../kit/live.js';
import { param, path, setParams, withQuery } from '../../kit/url.js';
import { preview } from '../records/rows.js';
import { partitionName } from './cells.js';

/** @import { Column } from '../../kit/table.js' */
/** @typedef {{ topic: string, partition: number, offset: number }} JobId */

/** @type {Record<string, string>} */
export const STATES = { scheduled: 'Scheduled', due: 'Due', behind_key: 'Behind its key', locked: 'Locked', held: 'Held' };

/** For labels and keys. @param {JobId} job */
export const jobName = ({ topic, partition, offset }) => `offset ${offset} of ${plainName(topic)}-${partition}`;

/** The conditions of a request that choose one job. @param {JobId} job */
export const only = ({ topic, partition, offset }) => ({ topic, partitions: String(partition), offsets: String(offset) });

/** The filter in the address; `undefined` if it is empty. */
export const chosenFilter = () => param('filter').trim() || undefined;

/** Both lists reload when the user pauses. @type {(() => void) | undefined} */
let redrawList;
const redrawSoon = debounced(() => redrawList?.());

/** @param {string} label @param {() => void} redraw */
export function filterField(label, redraw) {
  redrawList = redraw;
  return searchField(label, param('filter'), (filter) => {
    setParams({ filter });
    redrawSoon();
  });
}

/** The offset leads to the record. @param {(row: any) => JobId | null} idOf @returns {Column<any>[]} */
export function placeColumns(idOf) {
  /** @param {JobId} job */
  const link = ({ topic, partition, offset }) =>
    h('a', { href: withQuery(path`/topics/${topic}/records`, { partitions: partition, from: 'offset', offset }), title: 'Show the record' }, count(offset));
  /** @param {(job: JobId) => import('../../kit/dom.js').Content} draw */
  const cell = (draw) => (/** @type {any} */ row) => {
    const job = idOf(row);
    return job ? draw(job) : MISSING;
  };
  return [{ title: 'Partition', cell: cell((job) => h('span', { class: 'nowrap' }, partitionName(job))) }, { title: 'Offset', number: true, cell: cell(link) }];
}

/** @type {Column<any>[]} */
export const CONTENT_COLUMNS = [
  { title: 'Key', wide: true, cell: ({ record }) => (record ? h('div', { class: 'job-key' }, preview(record.key, 'null')) : MISSING) },
  { title: 'Value', wide: true, cell: ({ record }) => (record ? h('div', { class: 'job-value' }, preview(record.value, 'null')) : MISSING) },
];
