// The dialog that resets the offsets of a group.

import { changeDialog } from '../../kit/change.js';
import { h } from '../../kit/dom.js';
import { field, fieldRow, input, radios, select } from '../../kit/form.js';
import { count, name, plural, time } from '../../kit/format.js';
import { badge, stat, stats } from '../../kit/parts.js';
import { faultNotice, notice, toast } from '../../kit/states.js';
import { table } from '../../kit/table.js';
import { path } from '../../kit/url.js';
import { partitionName, shortened } from './cells.js';

/** @import { Choice, Values } from '../../kit/form.js' */

/** No topic has these names. */
const [ALL, OTHER] = ['*', '+'];
const ROWS_MAX = 500;
/** @type {Choice[]} */
const TARGETS = [['earliest', 'Earliest'], ['latest', 'Latest'], ['time_ms', 'Time'], ['offset', 'Offset'], ['shift', 'Shift'], ['group', 'Another group']];

/** @param {string} target @param {string} startTime */
function targetField(target, startTime) {
  const number = { name: 'amount', type: 'number', required: true };
  if (target === 'offset') return field('New offset', input({ ...number, min: 0 }), 'The same in each partition.');
  if (target === 'group') return field('Group whose offsets are copied', input({ name: 'amount', required: true }), 'With all topics, these are all topics of that group.');
  if (target === 'shift') return field('Records per partition', input(number), 'A positive number skips records; a negative one reads them again.');
  return target === 'time_ms' && field('First record at or after', input({ name: 'time', type: 'datetime-local', step: 1, required: true, value: startTime }),
    `In your time zone, ${Intl.DateTimeFormat().resolvedOptions().timeZone}.`);
}

/** @param {string[]} topics @param {string} first @param {string} chosen */
function scopeFields(topics, first, chosen) {
  /** @type {Choice[]} */
  const own = [[ALL, 'All topics of the group'], ...topics];
  return fieldRow(
    field('Topic', select({ name: 'topic', value: first }, [...own, [OTHER, 'Another topic…']])),
    chosen === OTHER && field('Name of the topic', input({ name: 'other', required: true })),
    chosen !== ALL && field('Partitions', input({ name: 'partitions', placeholder: 'All, or such as 0, 2-5' })));
}

/** `0, 2-4` as numbers. @param {string} text */
function parsePartitions(text) {
  return text.replace(/\s*[-–]\s*/g, '-').split(/[\s,;]+/).filter(Boolean).flatMap((part) => {
    const [, first, last = first] = /^(\d{1,5})(?:-(\d{1,5}))?$/.exec(part) ?? [];
    const length = Number(last) - Number(first) + 1;
    if (!(length > 0)) throw new Error(`“${part}” is neither a partition nor a range such as 2-5`);
    return Array.from({ length }, (_, index) => Number(first) + index);
  });
}

/** @param {Values} values */
function body({ target, amount, time: local, topic, other, partitions }) {
  const value = target === 'time_ms' ? new Date(local).getTime() : amount;
  const topics = topic === ALL ? [] : [{ topic: other?.trim() ?? topic, partitions: parsePartitions(partitions) }];
  return { to: value === undefined ? target : { [target]: value }, topics };
}

/** @param {any} row */
function effect({ from, read_again: again, skipped }) {
  if (from === null) return 'First offset';
  if (skipped) return h('span', { class: 'tone-warning' }, `${count(skipped)} skipped`);
  return again ? `${count(again)} read again` : h('span', { class: 'muted' }, 'None');
}

/** It scrolls, so that the command stays in view. @param {any[]} partitions */
function partitionTable(partitions) {
  const frame = table({
    label: 'New offsets',
    rows: partitions.slice(0, ROWS_MAX),
    columns: [
      { title: 'Partition', cell: partitionName },
      { title: 'From', number: true, cell: (row) => count(row.from) },
      { title: 'To', number: true, cell: (row) => [row.is_limited && [badge(row.lag ? 'Start of the log' : 'End of the log'), ' '], count(row.to)] },
      { title: 'Effect', number: true, cell: effect },
    ],
  });
  frame.style.maxHeight = '232px';
  return frame;
}

/** @param {any} outcome */
function preview({ obstacle, read_again: again, skipped, lag, pending_dead: pending, partitions }) {
  return [
    obstacle && faultNotice({ ...obstacle, message: `the reset cannot be applied now: ${obstacle.message}` }, 'warning'),
    pending > 0 && notice('warning', `The reset discards ${plural(pending, 'dead letter')} that the dead-letter topic does not have yet.`),
    stats(stat('Read again', count(again)), stat('Skipped', count(skipped), { tone: skipped ? 'warning' : undefined }), stat('New lag', count(lag))),
    partitionTable(partitions),
    partitions.length > ROWS_MAX && h('p', { class: 'hint' }, `The totals include ${plural(partitions.length - ROWS_MAX, 'more partition')}.`),
  ];
}

/** The offsets of the preview are set, even if the logs have grown since. @param {import('../../kit/api.js').Request} request @param {any} outcome */
function pin(request, outcome) {
  const previewed = outcome.partitions.map((/** @type {any} */ { topic, partition, from, to }) => ({ topic, partition, from, to }));
  return { ...request, body: { ...Object(request.body), previewed } };
}

/** @param {{ id: string, kind: string, topics: { name: string }[] }} group @param {string} [topic] */
export function resetDialog(group, topic) {
  const topics = group.topics.map((each) => each.name);
  const first = topic ?? (topics.length ? ALL : OTHER);
  const anHourAgo = time(Date.now() - 3_600_000).replace(' ', 'T');
  changeDialog({
    title: ['Reset offsets of ', name(shortened(group.id))], submit: 'Reset', wide: true,
    description: group.kind === 'share' && 'All records from the new start offsets on are delivered again, even those that were accepted.',
    fields: (values) => [
      radios('Continue at', { name: 'target', value: 'earliest' }, TARGETS),
      targetField(values.target, anHourAgo),
      scopeFields(topics, first, values.topic ?? first),
    ],
    request: (values) => ({ path: path`/groups/${group.id}/reset`, body: body(values) }),
    preview, pin,
    canApply: (outcome) => !outcome.obstacle,
    done: (outcome) => toast(`Offsets reset in ${plural(outcome.partitions.length, 'partition')}`),
  });
}
