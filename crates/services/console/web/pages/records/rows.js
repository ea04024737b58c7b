// The table of previews.

import { h } from '../../kit/dom.js';
import { bytes, plural, preciseTime, visibleText } from '../../kit/format.js';
import { badge } from '../../kit/parts.js';
import { table } from '../../kit/table.js';
import { FORMAT_NAMES, placeOf } from './types.js';

/** @import { Content } from '../../kit/dom.js' */
/** @import { Data, KafkaRecord } from './types.js' */

/** Maximum width of the column of keys, in characters. */
const KEY_LENGTH_MAX = 36;

/** Other formats have a label. @param {Data} data */
const isPlain = ({ format }) => format === 'text' || format === 'json';

/** Matches the texts that a filter searches for. @param {string} filter */
function searched(filter) {
  const terms = filter.matchAll(/(?<=^|\s)(?!-|(?:OR|AND|NOT|[=!<>&|]+)\s)(?:(?:key|value|header)(?:\.[^\s:=]*)?[:=])?(?:"([^"]+)"(?!\S)|(\S+))/g);
  const texts = [...terms].map(([, phrase, word]) => (phrase ?? word).replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'));
  return texts.length ? new RegExp(`(${texts.join('|')})`, 'i') : undefined;
}

/** One line. @param {Data | null} data @param {string} absent @param {RegExp} [marks] */
export function preview(data, absent, marks) {
  if (!data?.text) return h('span', { class: 'record-absent' }, data ? 'empty' : absent);
  const line = data.text.replace(/\s+/g, ' ') + (data.is_truncated ? '…' : '');
  const parts = (marks ? line.split(marks) : [line]).map((part, index) => (index % 2 ? h('mark', null, visibleText(part)) : visibleText(part)));
  return h('span', { class: 'record-text' }, !isPlain(data) && [badge(FORMAT_NAMES[data.format]), ' '], parts);
}

/** @param {string} title @param {number} index */
function fieldColumn(title, index) {
  const cell = (/** @type {KafkaRecord} */ { columns }) => {
    const text = columns?.[index] ?? null;
    return h('span', { class: 'record-field', title: text }, text === null ? h('span', { class: 'record-absent' }, 'none') : visibleText(text));
  };
  return { title, cell };
}

/** A click anywhere in a row opens its record, unless it has selected text. @param {any} event */
function onclick({ target }) {
  if (!target.closest('button') && getSelection()?.isCollapsed) target.closest('tbody tr')?.querySelector('button').click();
}

/** @param {{ records: KafkaRecord[], filter: string, columns: string, empty: Content, open: (record: KafkaRecord) => void }} options */
export function recordTable({ records, filter, columns, empty, open }) {
  const fields = columns.split(/[,;]/).map((title) => title.trim()).filter(Boolean).map(fieldColumn);
  const marks = searched(filter);
  /** @param {KafkaRecord} record */
  const opener = (record) => h('button', {
    type: 'button', class: 'record-open', onclick: () => open(record),
    'aria-label': `Open offset ${record.offset} of partition ${record.partition}`,
  }, record.offset);
  const keyLength = Math.max(4, ...records.map(({ key }) => (key?.text.length ?? 0) + (key && !isPlain(key) ? 8 : 0)));
  const style = { '--key-length': Math.min(KEY_LENGTH_MAX, Math.ceil(keyLength / 4) * 4) };
  return h('div', { class: 'record-table', key: 'table', style, onclick }, table({
    label: 'Records', rows: records, key: placeOf, empty,
    columns: [
      { title: 'Time', cell: (record) => h('span', { class: 'number muted' }, preciseTime(record.timestamp)) },
      { title: 'Partition', number: true, cell: (record) => record.partition },
      { title: 'Offset', number: true, cell: opener },
      ...fields,
      { title: 'Key', wide: true, cell: (record) => preview(record.key, 'null', marks) },
      { title: 'Value', wide: true, cell: (record) => preview(record.value, 'tombstone', marks) },
      { title: 'Headers', number: true, optional: true, cell: headerCount },
      { title: 'Size', number: true, optional: true, cell: ({ value }) => h('span', { class: 'muted' }, bytes(value?.size)) },
    ],
  }));
}

/** @param {KafkaRecord} record */
function headerCount({ headers, header_count: total }) {
  const lines = headers.map(({ name, value }) => `${name}: ${value?.text ?? 'null'}`);
  const more = total > headers.length ? [`and ${plural(total - headers.length, 'other')}`] : [];
  return total > 0 && h('span', { title: [...lines, ...more].join('\n') }, total);
}
