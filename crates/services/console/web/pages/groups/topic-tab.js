// The tab of a topic with the groups that read it.

import { api } from '../../kit/api.js';
import { remoteList } from '../../kit/list.js';
import { changeButton } from '../../kit/parts.js';
import { empty, missingNotice } from '../../kit/states.js';
import { COLUMNS } from './cells.js';
import { resetDialog } from './reset.js';

/** @param {import('../../kit/parts.js').Page} page */
export default function consumers({ params: { name: topic } }) {
  const reset = (/** @type {any} */ group) => changeButton('Reset offsets', () => resetDialog(group, topic), { small: true });
  return remoteList({
    label: 'Groups',
    columns: [...Object.values(COLUMNS), { title: 'Actions', actions: true, cell: reset }],
    key: (group) => group.id,
    sort: 'lag',
    descending: true,
    every: 5000,
    load: (query, signal) => api.get('/groups', { ...query, topic }, signal),
    above: (list) => missingNotice(list.missing),
    empty: empty({ icon: 'group', title: 'No group reads this topic', text: 'Consumers that neither join a group nor commit offsets are not listed.' }),
  });
}
