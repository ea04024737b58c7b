// The dialog that downloads a selection.

import { api } from '../../kit/api.js';
import { openDialog } from '../../kit/dialog.js';
import { h, patch } from '../../kit/dom.js';
import { field, input } from '../../kit/form.js';
import { button } from '../../kit/parts.js';
import { path } from '../../kit/url.js';

/** @import { Query } from '../../kit/url.js' */

/** @param {string} topic @param {Query} query */
export function download(topic, query) {
  const limit = input({ type: 'number', min: 1, placeholder: 'All', oninput: draw });
  const explanation = h('p', { class: 'muted' });
  const footer = h('div', { class: 'dialog-footer' });
  const dialog = openDialog({ title: 'Download records' }, h('div', { class: 'dialog-body stack' }, field('Maximum number of records', limit), explanation), footer);

  function draw() {
    const most = Math.max(0, Math.floor(limit.valueAsNumber)) || null;
    const order = most ? query.order : 'oldest';
    const href = api.url(path`/topics/${topic}/download`, { ...query, order, limit: most });
    patch(explanation, () => [
      `The file has the selected records, the ${order} first, each as a line of JSON. `, h('code', null, 'klamm record produce'), ' reads it back.',
    ]);
    patch(footer, () => [button('Cancel', dialog.close), button('Download', dialog.close, { kind: 'primary', icon: 'download', href, download: '' })]);
  }
  draw();
  limit.focus();
}
