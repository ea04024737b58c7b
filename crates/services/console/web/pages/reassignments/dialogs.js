// The dialogs that move replicas and leaders.

import { changeDialog } from '../../kit/change.js';
import { h } from '../../kit/dom.js';
import { checkbox, field, fieldset, input, radios } from '../../kit/form.js';
import { MISSING, bytes, name, plainName, plural } from '../../kit/format.js';
import { toast } from '../../kit/states.js';
import { previewTable, warnings } from '../topics/parts.js';

/** @import { Values } from '../../kit/form.js' */
/** @import { Broker, Details, Move, Partition, Summary } from '../topics/parts.js' */

/** @type {[string, string][]} */
const GOALS = [['replication_factor', 'Change the replication factor'], ['brokers', 'Spread over brokers'], ['exclude', 'Move off brokers']];
const PARTITION = { title: 'Partition', cell: (/** @type {{ topic: string, partition: number }} */ row) => name(`${row.topic}-${row.partition}`) };

/** @param {string} text */
const words = (text) => text.split(/[\s,]+/).filter(Boolean);
/** @param {number | null} megabytes */
export const inBytes = (megabytes) => megabytes && Math.round(megabytes * 1e6);

/** @param {boolean} required */
function throttleField(required) {
  const control = input({ name: 'throttle', type: 'number', min: 0.001, step: 'any', required, placeholder: required ? null : 'No limit' });
  return field('Throttle in MB/s', control, 'For each broker. It must be above the rate at which the partitions are written, and stays until it is removed.');
}

/** @param {Move[]} moves */
function moveTable(moves) {
  return previewTable(moves, [PARTITION, { title: 'From', cell: (move) => move.from.join(', ') }, { title: 'To', cell: (move) => move.to.join(', ') }]);
}

/** @param {{ moves: Move[], copy_bytes: number | null, warnings: string[] }} outcome */
function plan(outcome) {
  const { moves, copy_bytes: size } = outcome;
  if (!moves.length) return h('p', null, 'No replica has to move.');
  const text = `Changes ${plural(moves.length, 'partition')}${size ? ` and copies ${bytes(size)}` : ''}.`;
  return [h('p', null, text), warnings(outcome), moveTable(moves)];
}

const STARTS = {
  submit: 'Start',
  preview: plan,
  canApply: (/** @type {{ moves: Move[] }} */ { moves }) => moves.length > 0,
  done: (/** @type {{ moves: Move[] }} */ { moves }) => toast(`Started to reassign ${plural(moves.length, 'partition')}`),
};

/** @param {Broker} broker */
export function brokerLabel({ id, rack, alive }) {
  return `${id}${rack === null ? '' : ` (rack ${plainName(rack)})`}${alive ? '' : ' (down)'}`;
}

/** @param {string} goal @param {Broker[]} brokers @param {Summary} [topic] */
function goalField(goal, brokers, topic) {
  if (goal === 'replication_factor') {
    return field('Replication factor', input({ name: goal, type: 'number', min: 1, required: true, value: topic?.replication_factor }));
  }
  const offered = brokers.filter(({ alive }) => alive || goal === 'exclude');
  const boxes = offered.map((broker) => checkbox(brokerLabel(broker), { name: goal, value: String(broker.id), checked: goal === 'brokers' }));
  return fieldset('Brokers', h('div', { class: 'choices' }, boxes));
}

/** @param {Values} values @param {Summary} [topic] */
function plannedRequest({ goal, all_topics, topics = '', throttle, ...values }, topic) {
  const wanted = goal === 'replication_factor' ? values[goal] : values[goal]?.map(Number);
  const body = { topics: topic ? [topic.name] : words(topics), all_topics, [goal]: wanted, throttle: inBytes(throttle) };
  return wanted?.length === 0 ? null : { path: '/reassignments', body };
}

/** @param {Broker[]} brokers @param {Summary} [topic] Default: the user names topics. */
export function reassign(brokers, topic) {
  changeDialog({
    ...STARTS,
    title: topic ? ['Reassign ', name(topic.name)] : 'Reassign partitions',
    description: 'As few replicas as possible move, and those of a partition go to different racks.',
    fields: ({ goal = GOALS[0][0], all_topics }) => [
      !topic && checkbox('All topics, also internal ones', { name: 'all_topics' }),
      !topic && !all_topics && field('Topics', input({ name: 'topics', required: true, autofocus: true }), 'Separated by commas or spaces.'),
      radios('Goal', { name: 'goal', value: goal }, GOALS),
      goalField(goal, brokers, topic),
      throttleField(false),
    ],
    request: (values) => plannedRequest(values, topic),
  });
}

/** @param {Details} details @param {Partition} partition */
export function editReplicas({ topic, brokers }, { partition, replicas }) {
  const control = input({ name: 'replicas', required: true, value: replicas.map(({ broker }) => broker).join(', ') });
  changeDialog({
    ...STARTS,
    title: `Move partition ${partition}`,
    fields: [field('Replicas', control, `The first one is the preferred leader. Brokers: ${brokers.map(brokerLabel).join(', ')}.`), throttleField(false)],
    request: (values) => {
      const ids = words(values.replicas).map(Number);
      if (!ids.every(Number.isInteger)) throw new Error('The replicas are ids of brokers, separated by commas');
      return { path: '/reassignments', body: { topics: [topic.name], partitions: [partition], replicas: ids, throttle: inBytes(values.throttle) } };
    },
  });
}

/** @param {Move} [move] Default: all. */
export function cancel(move) {
  changeDialog({
    title: move ? ['Cancel the reassignment of ', PARTITION.cell(move)] : 'Cancel all reassignments',
    description: 'The partitions keep their former replicas. What has been copied is deleted.',
    submit: 'Stop moving',
    danger: true,
    request: () => ({ path: '/reassignments/cancel', body: move ? { topic: move.topic, partitions: [move.partition] } : {} }),
    preview: ({ moves }) => moveTable(moves),
    done: ({ moves }) => toast(`Cancelled ${plural(moves.length, 'reassignment')}`),
  });
}

/** @param {{ brokers: number[], topics: string[] }} outcome */
const throttled = ({ brokers, topics }) => h('p', null, `Changes the settings of ${plural(brokers.length, 'broker')} and ${plural(topics.length, 'topic')}.`);

export function setThrottle() {
  changeDialog({
    title: 'Throttle the running reassignments',
    submit: 'Set throttle',
    fields: throttleField(true),
    request: ({ throttle }) => ({ method: 'PUT', path: '/reassignments/throttle', body: { bytes_per_second: inBytes(throttle) } }),
    preview: throttled,
    done: () => toast('The throttle is set'),
  });
}

export function removeThrottle() {
  changeDialog({
    title: 'Remove the throttle',
    submit: 'Remove',
    request: () => ({ method: 'DELETE', path: '/reassignments/throttle' }),
    preview: throttled,
    done: () => toast('The throttle is removed'),
  });
}

/** @param {{ elections: any[], warnings: string[] }} outcome */
function elections(outcome) {
  const columns = [PARTITION, { title: 'Leader now', cell: (/** @type {any} */ row) => row.old_leader ?? MISSING }, { title: 'Then', cell: (/** @type {any} */ row) => row.new_leader }];
  return [warnings(outcome), previewTable(outcome.elections, columns) || h('p', null, 'No partition gets another leader.')];
}

/** @param {string} [topic] Default: all topics. @param {boolean} [unclean] */
export function electLeaders(topic, unclean = false) {
  changeDialog({
    title: unclean ? 'Elect leaders that are out of sync' : 'Elect preferred leaders',
    description: unclean ? 'Do this only if the brokers with the complete log will not return.' : 'The first replica of each partition becomes its leader, if it is in sync.',
    submit: 'Elect',
    confirm: unclean ? topic : undefined,
    request: () => ({ path: '/elections', body: { topic, unclean } }),
    preview: elections,
    canApply: (outcome) => outcome.elections.length > 0,
    done: (outcome) => toast(`Elected ${plural(outcome.elections.length, 'leader')}`),
  });
}
