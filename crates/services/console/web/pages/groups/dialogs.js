// Dialogs that delete a group, its offsets or a member.

import { changeDialog } from '../../kit/change.js';
import { count, name } from '../../kit/format.js';
import { facts } from '../../kit/parts.js';
import { toast } from '../../kit/states.js';
import { table } from '../../kit/table.js';
import { navigate, path } from '../../kit/url.js';
import { partitionList, shortened } from './cells.js';

/** @typedef {{ id: string, kind: string }} Group */

/** @param {Group} group */
const withoutOffsets = ({ kind }) => `Consumers that return begin where ${kind === 'share' ? 'the group’s share.auto' : 'their auto'}.offset.reset says.`;

/** @param {{ topics: any[] }} outcome */
function deletedOffsets({ topics }) {
  if (!topics.length) return 'The group has no offsets.';
  return table({
    label: 'Offsets to delete',
    rows: topics,
    columns: [
      { title: 'Topic', cell: (topic) => name(topic.name) },
      { title: 'Partitions', number: true, cell: (topic) => count(topic.partitions.length) },
      { title: 'Lag', number: true, cell: (topic) => count(topic.lag) },
    ],
  });
}

/** @param {Group} group */
export function deleteDialog(group) {
  changeDialog({
    title: 'Delete group', submit: 'Delete', danger: true,
    description: ['This deletes ', name(shortened(group.id)), ' with all its offsets. ', withoutOffsets(group)],
    request: () => ({ method: 'DELETE', path: path`/groups/${group.id}` }),
    preview: deletedOffsets,
    done: () => {
      toast('Group deleted');
      navigate('/groups');
    },
  });
}

/** @param {Group} group @param {string} topic */
export function deleteOffsetsDialog(group, topic) {
  changeDialog({
    title: 'Delete offsets', submit: 'Delete', danger: true,
    description: withoutOffsets(group),
    request: () => ({ method: 'DELETE', path: path`/groups/${group.id}/offsets/${topic}` }),
    preview: deletedOffsets,
    done: () => toast('Offsets deleted'),
  });
}

/** @param {string} group @param {string} instance */
export function removeMemberDialog(group, instance) {
  changeDialog({
    title: 'Remove static member', submit: 'Remove', danger: true,
    description: 'The other members get its partitions at once. If its client is still running, it joins again.',
    request: () => ({ method: 'DELETE', path: path`/groups/${group}/members/${instance}` }),
    preview: (member) => facts([['Instance id', name(instance)], ['Host', name(member.host)], ['Partitions', partitionList(member.assignment)]]),
    done: () => toast('Member removed'),
  });
}
