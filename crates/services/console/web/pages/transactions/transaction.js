// The page of a transactional id.

import { api } from '../../kit/api.js';
import { changeDialog } from '../../kit/change.js';
import { h } from '../../kit/dom.js';
import { duration, time } from '../../kit/format.js';
import { localList } from '../../kit/list.js';
import { live } from '../../kit/live.js';
import { badge, card, changeButton, facts, pageHeader } from '../../kit/parts.js';
import { empty, notice, toast } from '../../kit/states.js';
import { path, withQuery } from '../../kit/url.js';
import { inWords, partitionList, ranges, topicLink } from '../groups/cells.js';
import { openFor, stateTone } from './cells.js';

/** @param {string} id */
function terminateDialog(id) {
  changeDialog({
    title: 'Terminate transactional id', submit: 'Terminate', danger: true,
    description: 'This aborts an ongoing transaction and fences the producer. Its application gets a fatal error and has to start a new producer.',
    request: () => ({ path: path`/transactions/${id}/terminate` }),
    preview: (found) => facts([['State', inWords(found.state)], ['Open for', openFor(found)], ['Partitions', partitionList(found.topics)]]),
    done: () => toast('Producer fenced'),
  });
}

/** @param {any} found */
function details(found) {
  return facts([
    ['Producer id', found.producer_id],
    ['Producer epoch', found.producer_epoch],
    ['Coordinator', h('a', { href: path`/nodes/${found.coordinator}` }, `Node ${found.coordinator}`)],
    ['Timeout', duration(found.timeout_ms)],
    ['Started', time(found.start_time_ms)],
    ['Open for', duration(found.duration_ms)],
  ]);
}

/** @param {import('../groups/cells.js').TopicPartitions[]} topics */
function partitions(topics) {
  return localList({
    label: 'Partitions', rows: topics, key: (row) => row.topic,
    columns: [
      { title: 'Topic', cell: (row) => topicLink(row.topic) },
      { title: 'Partitions', cell: (row) => ranges(row.partitions) },
      { title: 'Links', actions: true, cell: ({ topic }) => h('a', { href: withQuery('/transactions', { view: 'producers', topic }) }, 'Producers') },
    ],
    empty: empty({ icon: 'transaction', title: 'No open transaction' }),
  });
}

/** @param {import('../../kit/parts.js').Page} page */
export default function transaction({ params: { id } }) {
  const heading = { title: id, parents: /** @type {[string, string][]} */ ([['Transactions', '/transactions']]) };
  return live({
    load: (signal) => api.get(path`/transactions/${id}`, {}, signal),
    pending: () => pageHeader(heading),
    render: (found) => [
      pageHeader({ ...heading, badges: badge(inWords(found.state), stateTone(found.state)), actions: changeButton('Terminate', () => terminateDialog(id), { kind: 'danger' }) }),
      found.is_long_running && notice('warning', 'This transaction has been open for a long time.', 'Consumers with read_committed wait at its first record until it ends or its timeout aborts it.'),
      card({ title: 'Details' }, details(found)),
      card({ title: 'Partitions', flush: true }, partitions(found.topics)),
    ],
  });
}
