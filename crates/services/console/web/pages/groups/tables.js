// The offsets and the members of a group.

import { h } from '../../kit/dom.js';
import { count, MISSING, name, plainName } from '../../kit/format.js';
import { localList } from '../../kit/list.js';
import { badge, card, changeButton } from '../../kit/parts.js';
import { empty } from '../../kit/states.js';
import { path, withQuery } from '../../kit/url.js';
import { partitionList, partitionName, topicLink } from './cells.js';
import { deleteOffsetsDialog, removeMemberDialog } from './dialogs.js';
import { recordColumns } from './queue.js';
import { resetDialog } from './reset.js';

/** @import { Column } from '../../kit/table.js' */

/** @type {Record<string, string>} */
const OUTSIDE = { before_start: 'Before the start', after_end: 'After the end' };

/** @param {string} title @param {string} field @returns {Column<any>} */
const numberColumn = (title, field) => ({ title, sort: field, number: true, cell: (row) => count(row[field]) });

/** @param {any} member */
const memberName = (member) => member.instance_id ?? member.client_id;

/** @param {any} group @param {string} topic */
function topicActions(group, topic) {
  return [
    changeButton('Reset offsets', () => resetDialog(group, topic), { small: true, 'aria-label': `Reset offsets of ${plainName(topic)}` }),
    changeButton('Delete offsets', () => deleteOffsetsDialog(group, topic), { small: true, 'aria-label': `Delete offsets of ${plainName(topic)}` }),
  ];
}

/** @param {any} group */
function topicTable(group) {
  /** @type {Column<any>[]} */
  const columns = [
    { title: 'Topic', sort: 'name', cell: (topic) => topicLink(topic.name) },
    { title: 'Partitions', number: true, cell: (topic) => count(topic.partitions.length) },
    numberColumn('Lag', 'lag'),
    { title: 'Actions', actions: true, cell: (topic) => topicActions(group, topic.name) },
  ];
  return localList({ label: 'Topics', prefix: 'topics', limit: 10, columns, rows: group.topics, key: (topic) => topic.name });
}

/** The offset leads to the record that the group reads next. @param {any} row */
function offsetCell({ topic, partition, offset, outside, lag }) {
  if (outside) return [badge(OUTSIDE[outside], 'warning'), ' ', count(offset)];
  return lag ? h('a', { href: withQuery(path`/topics/${topic}/records`, { partitions: partition, from: 'offset', offset }), title: 'Show the next record' }, count(offset)) : count(offset);
}

/** @param {any} member */
const ownerCell = (member) => (member ? h('span', { title: member.member_id }, name(memberName(member)), ' ', h('span', { class: 'muted' }, name(member.host))) : MISSING);

/** @param {any} group */
export function partitionTable(group) {
  const members = new Map(group.members?.map((/** @type {any} */ member) => [member.member_id, member]));
  const rows = group.topics.flatMap((/** @type {any} */ topic) =>
    topic.partitions.map((/** @type {any} */ at) => ({ ...at, topic: topic.name, member: members.get(at.member_id) })));
  const owner = (/** @type {any} */ row) => row.member && `${memberName(row.member)} ${row.member.host}`;
  const isShare = group.kind === 'share';
  /** @type {(Column<any> | false)[]} */
  const columns = [
    { title: 'Partition', sort: 'topic', cell: partitionName },
    { ...numberColumn(isShare ? 'Start of the log' : 'Start', 'start_offset'), optional: true },
    { ...numberColumn(isShare ? 'Start offset' : 'Committed', 'offset'), cell: offsetCell },
    numberColumn('End', 'end_offset'),
    numberColumn('Lag', 'lag'),
    ...recordColumns(group),
    members.size > 0 && !isShare && { title: 'Member', sort: 'member', value: owner, wide: true, cell: (row) => ownerCell(row.member) },
  ];
  const key = (/** @type {any} */ row) => `${row.topic} ${row.partition}`;
  return localList({ label: 'Partitions', prefix: 'partitions', columns, rows, key, search: (row) => `${key(row)} ${owner(row) ?? ''}` });
}

/** @param {any} group */
export function offsets(group) {
  if (!group.topics.length) return card({}, empty({ title: 'No offsets', text: 'This group has not committed any offset.' }));
  return [card({ title: 'Topics', flush: true }, topicTable(group)), card({ title: 'Partitions', flush: true }, partitionTable(group))];
}

/** @param {any} member */
const isMoving = (member) => member.target_assignment && JSON.stringify(member.target_assignment) !== JSON.stringify(member.assignment);

/** @param {any} member */
function taskCell({ tasks }) {
  const roles = [['Active', tasks.active], ['Standby', tasks.standby], ['Warm-up', tasks.warmup]].filter(([, names]) => names.length);
  return [
    roles.map(([role, names]) => h('div', null, h('span', { class: 'muted' }, role), ' ', name(names.join(', ')))),
    h('div', { class: 'muted small' }, 'Process ', name(tasks.process_id)),
  ];
}

/** @param {any} group @returns {(Column<any> | false)[]} */
function memberColumns({ id, kind, members, protocol_type: protocol }) {
  const hasOwnPartitions = protocol === 'consumer' || kind === 'streams';
  const hasStatic = members.some((/** @type {any} */ member) => member.instance_id !== null);
  const remove = (/** @type {string} */ instance) =>
    changeButton('Remove', () => removeMemberDialog(id, instance), { small: true, 'aria-label': `Remove ${plainName(instance)}` });
  return [
    { title: 'Client', sort: 'client_id', cell: (member) => [name(member.client_id), h('div', { class: 'muted small' }, name(member.member_id))] },
    { title: 'Host', sort: 'host', cell: (member) => name(member.host) },
    hasStatic && { title: 'Instance id', sort: 'instance_id', cell: (member) => (member.instance_id === null ? MISSING : name(member.instance_id)) },
    hasOwnPartitions && numberColumn('Lag', 'lag'),
    kind === 'streams' && { title: 'Tasks', wide: true, cell: taskCell },
    (hasOwnPartitions || kind === 'share') && { title: 'Assignment', wide: true, cell: (member) => partitionList(member.assignment) },
    members.some(isMoving) && { title: 'Target assignment', wide: true, cell: (member) => partitionList(member.target_assignment) },
    hasStatic && kind !== 'streams' && { title: 'Actions', actions: true, cell: (member) => member.instance_id !== null && remove(member.instance_id) },
  ];
}

/** @param {any} group */
export function memberTable(group) {
  if (!group.members) return card({}, empty({ icon: 'user', title: 'The members are unknown', text: 'The console cannot describe the members of this group.' }));
  return localList({
    label: 'Members', prefix: 'members', columns: memberColumns(group), rows: group.members, key: (member) => member.member_id,
    search: (member) => [member.client_id, member.member_id, member.instance_id, member.host].join(' '),
    empty: empty({ icon: 'user', title: 'No members', text: 'No client has joined this group at present.' }),
  });
}
