// The list of connectors.

import { api, session } from '../../kit/api.js';
import { h } from '../../kit/dom.js';
import { checkbox } from '../../kit/form.js';
import { count, name, plainName } from '../../kit/format.js';
import { remoteList } from '../../kit/list.js';
import { changeButton, iconButton, nameLink, pageHeader, status } from '../../kit/parts.js';
import { empty } from '../../kit/states.js';
import { param, path } from '../../kit/url.js';
import { lag } from '../groups/cells.js';
import { isHalted, restartDialog, stateDialog } from './dialogs.js';
import { createDialog } from './settings.js';
import { capitalized, condition, errorCell, simpleName, withoutConnect } from './terms.js';

/** @import { Column } from '../../kit/table.js' */
/** @import { Summary } from './terms.js' */

/** @param {Summary} connector */
function lagCell(connector) {
  return connector.lag === null && connector.type === 'sink' ? h('span', { class: 'muted', title: connector.lag_unknown }, 'Unknown') : lag(connector);
}

/** @param {Summary} connector */
function actions(connector) {
  const label = plainName(connector.name);
  return [
    isHalted(connector)
      ? iconButton('play', `Resume ${label}`, () => stateDialog(connector, 'resume'))
      : iconButton('pause', `Pause ${label}`, () => stateDialog(connector, 'pause')),
    connector.state !== 'stopped' && iconButton('reset', `Restart ${label}`, () => restartDialog(connector)),
  ];
}

/** @type {Column<Summary>[]} */
const COLUMNS = [
  { title: 'Connector', sort: 'name', cell: (connector) => h('div', { class: 'connector-name' }, nameLink(path`/connectors/${connector.name}`, connector.name)) },
  { title: 'Type', sort: 'type', optional: true, cell: (connector) => capitalized(connector.type) },
  { title: 'Class', sort: 'class', optional: true, cell: (connector) => h('span', { class: 'truncate connector-class', title: connector.class }, name(simpleName(connector.class))) },
  { title: 'State', sort: 'state', cell: (connector) => h('span', { class: 'nowrap' }, status(...condition(connector))) },
  { title: 'Tasks running', number: true, cell: (connector) => `${count(connector.tasks_running)} of ${count(connector.tasks_total)}` },
  { title: 'Lag', sort: 'lag', number: true, cell: lagCell },
  { title: 'Last error', wide: true, cell: errorCell },
];

export default function connectors() {
  if (!session.has_connect) return withoutConnect();
  return [
    pageHeader({ title: 'Connectors', actions: changeButton('Create connector', createDialog, { kind: 'primary', icon: 'plus' }) }),
    remoteList({
      label: 'Connectors', sort: 'name', key: (connector) => connector.name, every: 3000,
      columns: [...COLUMNS, !session.read_only && { title: 'Actions', actions: true, cell: actions }],
      load: (query, signal) => api.get('/connectors', { ...query, failed: param('failed') }, signal),
      filters: (set) => checkbox('Only failed', { checked: !!param('failed'), onchange: (/** @type {any} */ event) => set({ failed: event.target.checked }) }),
      empty: empty({ icon: 'plug', title: 'No connectors found', text: 'A source copies data from another system into topics, and a sink copies it out of them.' }),
    }),
  ];
}
