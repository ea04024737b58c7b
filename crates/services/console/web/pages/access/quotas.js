// The list of quotas.

import { api } from '../../kit/api.js';
import { h } from '../../kit/dom.js';
import { MISSING } from '../../kit/format.js';
import { remoteList } from '../../kit/list.js';
import { changeButton } from '../../kit/parts.js';
import { empty } from '../../kit/states.js';
import { QUOTAS, entityText, removeDialog, setDialog } from './quota-dialogs.js';

/** @import { Column } from '../../kit/table.js' */
/** @import { EntityQuotas } from './quota-dialogs.js' */

export const label = 'Quotas';

/** @type {Column<EntityQuotas>[]} */
const COLUMNS = [
  { title: 'Applies to', sort: 'name', cell: ({ entity }) => entityText(entity) },
  ...QUOTAS.map(({ key, title }) => ({
    title, number: true, sort: key.endsWith('byte_rate') ? key : undefined,
    cell: (/** @type {EntityQuotas} */ { quotas }) => quotas[key]?.text ?? MISSING,
  })),
  { title: 'Actions', actions: true, cell: buttons },
];

export function content() {
  return [
    remoteList({
      label: 'Quotas', columns: COLUMNS, sort: 'name', key: ({ entity }) => JSON.stringify(entity), every: 15_000,
      load: (query, signal) => api.get('/quotas', query, signal),
      empty: empty({ title: 'No quotas', text: 'Every client may use as much of a broker as it can get.' }),
      filters: () => changeButton('Set quotas', () => setDialog(), { kind: 'primary', icon: 'plus', class: 'button primary push' }),
    }),
    h('p', { class: 'muted small' }, 'A quota applies on each broker separately. The most specific one counts: user and client id, then user, then client id; a name before a default.'),
  ];
}

/** @param {EntityQuotas} item */
function buttons(item) {
  return [
    changeButton(null, () => setDialog(item), { kind: 'quiet', small: true, icon: 'edit', title: 'Change', 'aria-label': `Change quotas of ${item.name}` }),
    changeButton(null, () => removeDialog(item), { kind: 'quiet', small: true, icon: 'trash', title: 'Remove', 'aria-label': `Remove quotas of ${item.name}` }),
  ];
}
