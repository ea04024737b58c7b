// The list of groups.

import { api } from '../../kit/api.js';
import { h } from '../../kit/dom.js';
import { select } from '../../kit/form.js';
import { MISSING } from '../../kit/format.js';
import { remoteList } from '../../kit/list.js';
import { pageHeader } from '../../kit/parts.js';
import { empty, missingNotice } from '../../kit/states.js';
import { param } from '../../kit/url.js';
import { COLUMNS, KINDS, topicLink } from './cells.js';

/** @import { Choice } from '../../kit/form.js' */
/** @import { Query } from '../../kit/url.js' */

const TOPICS_SHOWN = 2;
/** @type {Record<string, Choice[]>} */
const FILTERS = {
  state: [['', 'All states'], ['stable', 'Stable'], ['rebalancing', 'Rebalancing'], ['empty', 'Empty']],
  kind: [['', 'All kinds'], ...KINDS],
};

/** @param {{ topics: { name: string }[] }} group */
function topicsCell({ topics }) {
  const links = topics.slice(0, TOPICS_SHOWN).map((topic, index) => [index > 0 && ', ', topicLink(topic.name)]);
  const more = topics.length - TOPICS_SHOWN;
  return topics.length ? [links, more > 0 && h('span', { class: 'muted nowrap' }, ` +${more}`)] : MISSING;
}

/** @param {(params: Query) => void} set */
function filters(set) {
  return Object.entries(FILTERS).map(([name, choices]) =>
    select({ name, 'aria-label': `Filter by ${name}`, value: param(name), onchange: (/** @type {any} */ event) => set({ [name]: event.target.value }) }, choices));
}

export default function groups() {
  const { id, state, kind, members, lag, trend } = COLUMNS;
  return [
    pageHeader({ title: 'Groups' }),
    remoteList({
      label: 'Groups',
      columns: [id, state, kind, members, { title: 'Topics', sort: 'topics', optional: true, cell: topicsCell }, lag, trend],
      key: (group) => group.id,
      sort: 'id',
      every: 5000,
      filters,
      load: (query, signal) => api.get('/groups', { ...query, state: param('state'), kind: param('kind') }, signal),
      above: (list) => missingNotice(list.missing),
      empty: empty({ icon: 'group', title: 'No groups found', text: 'A group appears when a consumer joins it or commits an offset.' }),
    }),
  ];
}
