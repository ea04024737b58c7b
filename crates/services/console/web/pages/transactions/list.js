// Transactional ids, hanging transactions, and the producers of a topic.

import { api } from '../../kit/api.js';
import { checkbox } from '../../kit/form.js';
import { count } from '../../kit/format.js';
import { remoteList } from '../../kit/list.js';
import { nameLink, pageHeader, status, tabs } from '../../kit/parts.js';
import { empty, missingNotice } from '../../kit/states.js';
import { param, path } from '../../kit/url.js';
import { inWords } from '../groups/cells.js';
import { openFor, stateTone } from './cells.js';
import { hangingView, producersView } from './producers.js';

/** @type {import('../../kit/table.js').Column<any>[]} */
const COLUMNS = [
  { title: 'Transactional id', sort: 'id', cell: (row) => nameLink(path`/transactions/${row.transactional_id}`, row.transactional_id) },
  { title: 'State', sort: 'state', cell: (row) => status(inWords(row.state), stateTone(row.state)) },
  { title: 'Producer id', number: true, cell: (row) => row.producer_id },
  { title: 'Coordinator', number: true, optional: true, cell: (row) => row.coordinator },
  { title: 'Partitions', number: true, optional: true, cell: (row) => count(row.topics.flatMap((/** @type {any} */ topic) => topic.partitions).length || null) },
  { title: 'Open for', sort: 'duration', number: true, cell: openFor },
];

function idsView() {
  return remoteList({
    label: 'Transactional ids',
    columns: COLUMNS,
    key: (row) => row.transactional_id,
    sort: 'duration',
    descending: true,
    every: 4000,
    filters: (set) => checkbox('Only open transactions', { checked: !!param('open'), onchange: (/** @type {any} */ event) => set({ open: event.target.checked }) }),
    load: (query, signal) => api.get('/transactions', { ...query, open: !!param('open') }, signal),
    above: (list) => missingNotice(list.missing),
    empty: empty({ icon: 'transaction', title: 'No transactions found', text: 'Producers with a transactional.id appear here.' }),
  });
}

const VIEWS = [
  { label: 'Transactional ids', view: '', draw: idsView },
  { label: 'Hanging', view: 'hanging', draw: hangingView },
  { label: 'Producers', view: 'producers', draw: producersView },
];

export default function transactions() {
  const shown = VIEWS.find(({ view }) => view === param('view')) ?? VIEWS[0];
  const links = VIEWS.map(({ label, view }) => ({ label, href: view ? `/transactions?view=${view}` : '/transactions', current: view === shown.view }));
  return [pageHeader({ title: 'Transactions' }), tabs('Views of transactions', links), shown.draw()];
}
