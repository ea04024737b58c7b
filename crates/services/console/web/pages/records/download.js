// The dialog that downloads a selection.

import { api } from '../../kit/api.js';
import { openDialog } from '../../kit/dialog.js';
import { h, patch } from '../../kit/dom.js';
import { checkbox, field, fieldRow, input, readForm, select } from '../../kit/form.js';
import { button } from '../../kit/parts.js';
import { path } from '../../kit/url.js';

/** @import { Query } from '../../kit/url.js' */

/** @param {string} topic @param {Query} query */
export function download(topic, query) {
  const limit = input({ name: 'limit', type: 'number', min: 1, placeholder: 'All' });
  const explanation = h('p', { class: 'muted' });
  const footer = h('div', { class: 'dialog-footer' });
  const body = h('div', { class: 'dialog-body stack', oninput: draw },
    fieldRow(field('Format', select({ name: 'format' }, [['download', 'JSON lines'], ['csv', 'CSV']])), field('Maximum number of records', limit)),
    checkbox('Leave out aborted transactions, and end at the first open one', { name: 'committed', checked: true }),
    explanation);
  const dialog = openDialog({ title: 'Download records' }, body, footer);

  function draw() {
    const { format, committed } = readForm(body);
    const most = Math.max(0, Math.floor(limit.valueAsNumber)) || null;
    const order = most ? query.order : 'oldest';
    const href = api.url(path`/topics/${topic}/${format}`, { ...query, committed, order, limit: most });
    patch(explanation, () => [
      `The file has the selected records, the ${order} first. `,
      format === 'csv' && query.columns ? 'It has only the chosen columns.' : ['Import and ', h('code', null, 'klamm record produce'), ' read it back.'],
      !committed && ' A copy made from it turns aborted records into committed ones.',
    ]);
    patch(footer, () => [button('Cancel', dialog.close), button('Download', dialog.close, { kind: 'primary', icon: 'download', href, download: '' })]);
  }
  draw();
  limit.focus();
}
