// What the leaders of partitions know: their producers, and the transactions that hang.

import { api } from '../../kit/api.js';
import { changeDialog } from '../../kit/change.js';
import { h, patch } from '../../kit/dom.js';
import { input, readForm, select } from '../../kit/form.js';
import { count, time } from '../../kit/format.js';
import { localList } from '../../kit/list.js';
import { live } from '../../kit/live.js';
import { button, changeButton, facts } from '../../kit/parts.js';
import { empty, missingNotice, toast } from '../../kit/states.js';
import { param, path, setParams } from '../../kit/url.js';
import { partitionName } from '../groups/cells.js';
import { PRODUCER_COLUMNS, producerKey } from './cells.js';

/** @import { Content } from '../../kit/dom.js' */

/** A form whose values are in the address, and the results for them. @param {Content} controls @param {(key: number) => Content} results */
function search(controls, results) {
  const host = h('div', { class: 'stack' });
  let searches = 0;
  const draw = () => patch(host, () => results(searches++));
  const onsubmit = (/** @type {any} */ event) => {
    event.preventDefault();
    setParams(readForm(event.currentTarget));
    draw();
  };
  draw();
  return [h('form', { class: 'toolbar', onsubmit }, controls, button('Search', null, { type: 'submit', icon: 'search' })), host];
}

/** @param {string} placeholder */
const topicInput = (placeholder) => input({ name: 'topic', 'aria-label': 'Topic', placeholder, value: param('topic') });

export function producersView() {
  const partition = input({ name: 'partition', type: 'number', min: 0, 'aria-label': 'Partition', placeholder: 'All partitions', value: param('partition') });
  const none = empty({ title: 'No producers', text: 'Partitions remember only idempotent and transactional producers, by default for a day.' });
  return search([topicInput('Topic'), partition], (key) => {
    const topic = param('topic').trim();
    if (!topic) return empty({ icon: 'search', title: 'Enter a topic', text: 'Its partitions name their producers, and where open transactions begin.' });
    return live({
      key, every: 5000,
      load: (signal) => api.get(path`/topics/${topic}/producers`, { partition: param('partition') }, signal),
      render: ({ items, missing }) => [missingNotice(missing), localList({ label: 'Producers', columns: PRODUCER_COLUMNS, rows: items, key: producerKey, empty: none })],
    });
  });
}

/** @param {any} producer */
function abortDialog({ topic, partition, transaction_start_offset: offset }) {
  changeDialog({
    title: 'Abort hanging transaction', submit: 'Abort', danger: true,
    description: 'Consumers with read_committed will skip its records in this partition and continue. This cannot be undone.',
    request: () => ({ path: '/hanging-transactions/abort', body: { topic, partition, start_offset: offset } }),
    preview: (open) => facts([
      ['Partition', partitionName(open)], ['Producer id', open.producer_id], ['First offset', count(offset)], ['Last write', time(open.last_timestamp_ms)],
    ]),
    done: () => toast('Transaction aborted'),
  });
}

/** It asks about every partition, so it is not repeated. */
export function hangingView() {
  const age = () => param('age') || '900000';
  const ages = select({ name: 'age', 'aria-label': 'Minimum age', value: age() }, [['900000', 'Older than 15 min'], ['60000', 'Older than 1 min'], ['0', 'Any age']]);
  const abort = { title: 'Actions', actions: true, cell: (/** @type {any} */ row) => changeButton('Abort', () => abortDialog(row), { small: true }) };
  const none = empty({ icon: 'good', title: 'No hanging transactions found' });
  return [
    h('p', { class: 'muted' }, 'A transaction hangs if it is open in a partition and no coordinator will end it. It stops consumers with read_committed.'),
    search([topicInput('All topics'), ages], (key) => live({
      key, every: 0,
      load: (signal) => api.get('/hanging-transactions', { topic: param('topic').trim(), min_age_ms: age() }, signal),
      render: ({ items, missing }) => [missingNotice(missing), localList({ label: 'Hanging transactions', columns: [...PRODUCER_COLUMNS, abort], rows: items, key: producerKey, empty: none })],
    })),
  ];
}
