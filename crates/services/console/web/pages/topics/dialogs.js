// The dialogs that create, enlarge, empty and delete topics.

import { changeDialog } from '../../kit/change.js';
import { h } from '../../kit/dom.js';
import { field, fieldRow, input, pairsEditor } from '../../kit/form.js';
import { bytes, count, name, plural } from '../../kit/format.js';
import { facts } from '../../kit/parts.js';
import { notice, toast } from '../../kit/states.js';
import { table } from '../../kit/table.js';
import { navigate, path } from '../../kit/url.js';
import { previewTable, warnings } from './parts.js';

/** @import { Partition, Summary } from './parts.js' */

const COMMON_SETTINGS = [
  'cleanup.policy', 'compression.type', 'delete.retention.ms', 'max.message.bytes', 'message.timestamp.type',
  'min.compaction.lag.ms', 'min.insync.replicas', 'retention.bytes', 'retention.ms', 'segment.bytes', 'segment.ms',
];

/** @param {Summary} [model] */
function newTopicFields(model) {
  /** @param {string} id @param {number} [inherited] */
  const number = (id, inherited) => input({ name: id, type: 'number', min: 1, placeholder: inherited ?? 'Default' });
  return [
    field('Name', input({ name: 'name', required: true, maxlength: 249 }), 'Letters, digits, “.”, “_” and “-”.'),
    fieldRow(
      field('Partitions', number('partitions', model?.partitions)),
      field('Replication factor', number('replication_factor', model?.replication_factor))),
    pairsEditor({ name: 'config', label: 'Settings, such as retention.ms = 7d', item: 'setting', keys: COMMON_SETTINGS }),
  ];
}

/** @param {Summary} [model] The topic to clone. */
export function createTopic(model) {
  changeDialog({
    title: model ? ['Clone ', name(model.name)] : 'Create topic',
    description: model && 'The new topic gets the same partition count, replication factor and settings, but no records.',
    submit: 'Create',
    fields: newTopicFields(model),
    request: (values) => ({ path: '/topics', body: { ...values, config: Object.fromEntries(values.config), like: model?.name } }),
    preview: (topic) => [warnings(topic), facts([
      ['Partitions', count(topic.partitions)],
      ['Replication factor', count(topic.replication_factor)],
      ...Object.entries(topic.config).map(([key, value]) => /** @type {[Node, Node]} */ ([name(key), name(value)])),
    ])],
    done: (topic) => {
      toast(['Created topic ', name(topic.name)]);
      navigate(path`/topics/${topic.name}`);
    },
  });
}

/** @param {Summary} topic */
export function addPartitions(topic) {
  const total = input({ name: 'total', type: 'number', required: true, min: topic.partitions + 1, value: topic.partitions + 1 });
  changeDialog({
    title: ['Add partitions to ', name(topic.name)],
    submit: 'Add',
    fields: field('Total number of partitions', total, `The topic has ${count(topic.partitions)} now.`),
    request: (body) => ({ path: path`/topics/${topic.name}/partitions`, body }),
    preview: (outcome) => [h('p', null, `Adds ${plural(outcome.after - outcome.before, 'partition')}.`), warnings(outcome)],
    done: (outcome) => toast(`The topic has ${plural(outcome.after, 'partition')}`),
  });
}

/** @param {{ records: number, partitions: any[] }} outcome */
function deletedRecords({ records, partitions }) {
  if (!records) return h('p', null, 'There are no records to delete.');
  return [
    notice('danger', `Deletes ${plural(records, 'record')} in ${plural(partitions.length, 'partition')}. This cannot be undone.`),
    previewTable(partitions, [
      { title: 'Partition', cell: (range) => range.partition },
      { title: 'Deleted offsets', number: true, cell: (range) => `${count(range.old_start_offset)}–${count(range.new_start_offset - 1)}` },
      { title: 'Records left', number: true, cell: (range) => count(range.end_offset - range.new_start_offset) },
    ]),
  ];
}

/** @param {Summary} topic @param {Partition} [partition] Default: empties the topic. */
export function deleteRecords(topic, partition) {
  changeDialog({
    title: partition ? `Delete records of partition ${partition.partition}` : ['Empty ', name(topic.name)],
    description: 'Settings and the offsets of groups stay. New records continue at the present end offset.',
    submit: 'Delete records',
    confirm: topic.name,
    fields: partition && field('First offset to keep', input({ name: 'before', type: 'number', min: 0, placeholder: 'None: delete all' }),
      `The partition starts at ${count(partition.start_offset)} and ends at ${count(partition.end_offset)}.`),
    request: ({ before }) => ({ path: path`/topics/${topic.name}/delete-records`, body: { before, partitions: partition && [partition.partition] } }),
    preview: deletedRecords,
    canApply: (outcome) => outcome.records > 0,
    done: (outcome) => toast(`Deleted ${plural(outcome.records, 'record')}`),
  });
}

/** @param {Summary} topic */
export function deleteTopic(topic) {
  changeDialog({
    title: ['Delete ', name(topic.name)],
    submit: 'Delete topic',
    confirm: topic.name,
    request: () => ({ method: 'DELETE', path: path`/topics/${topic.name}` }),
    preview: (outcome) => [
      notice('danger', 'Deletes the topic with its records, its settings and the offsets of groups in it. This cannot be undone.'),
      warnings(outcome),
      facts([['Partitions', count(outcome.topic.partitions)], ['Records', count(outcome.topic.records)], ['Size', bytes(outcome.topic.size_bytes)]]),
    ],
    done: () => {
      toast(['Deleted topic ', name(topic.name)]);
      navigate('/topics');
    },
  });
}

/** @param {string[]} names @param {() => void} deleted */
export function deleteTopics(names, deleted) {
  const topics = plural(names.length, 'topic');
  changeDialog({
    title: `Delete ${topics}`,
    submit: 'Delete topics',
    confirm: topics,
    request: () => ({ path: '/topic-deletions', body: { names } }),
    preview: (/** @type {{ topic: Summary, warnings: string[] }[]} */ outcome) => [
      notice('danger', 'Deletes the topics with their records, their settings and the offsets of groups in them. This cannot be undone.'),
      warnings({ warnings: outcome.flatMap((each) => each.warnings.map((text) => `${each.topic.name}: ${text}`)) }),
      table({
        label: 'Topics to delete', rows: outcome.map((each) => each.topic),
        columns: [
          { title: 'Topic', cell: (topic) => name(topic.name) },
          { title: 'Records', number: true, cell: (topic) => count(topic.records) },
          { title: 'Size', number: true, cell: (topic) => bytes(topic.size_bytes) },
        ],
      }),
    ],
    done: () => {
      toast(`Deleted ${topics}`);
      deleted();
    },
  });
}
