// The list of subjects.

import { api, session } from '../../kit/api.js';
import { h } from '../../kit/dom.js';
import { checkbox } from '../../kit/form.js';
import { MISSING } from '../../kit/format.js';
import { remoteList } from '../../kit/list.js';
import { badge, changeButton, nameLink, pageHeader } from '../../kit/parts.js';
import { empty } from '../../kit/states.js';
import { param, path } from '../../kit/url.js';
import { compatibilityDialog } from './dialogs.js';
import { registerDialog } from './register.js';
import { FORMATS, levelTitle, withoutRegistry } from './terms.js';

/** @import { Column } from '../../kit/table.js' */
/** @typedef {{ name: string, deleted: boolean, format: string | null, latest_version: number | null, id: number | null, compatibility: string | null }} Summary */

/** @type {Column<Summary>[]} */
const COLUMNS = [
  { title: 'Subject', sort: 'name', cell: ({ name, deleted }) => [nameLink(path`/schemas/${name}`, name), deleted && [' ', badge('Deleted', 'warning')]] },
  { title: 'Format', sort: 'format', cell: ({ format }) => (format ? FORMATS[format] : MISSING) },
  { title: 'Compatibility', cell: ({ compatibility }) => (compatibility ? levelTitle(compatibility) : h('span', { class: 'muted' }, 'Inherited')) },
  { title: 'Latest version', sort: 'latest_version', number: true, cell: (subject) => subject.latest_version ?? MISSING },
  { title: 'Schema id', sort: 'id', number: true, optional: true, cell: (subject) => subject.id ?? MISSING },
];

export default function schemas() {
  if (!session.has_registry) return withoutRegistry();
  return [
    pageHeader({ title: 'Schemas', actions: changeButton('Register schema', () => registerDialog(), { kind: 'primary', icon: 'plus' }) }),
    remoteList({
      label: 'Subjects', columns: COLUMNS, sort: 'name', key: (subject) => subject.name, every: 15_000,
      load: (query, signal) => api.get('/schemas', { ...query, deleted: param('deleted') }, signal),
      filters: (set) => checkbox('Show deleted', { checked: !!param('deleted'), onchange: (/** @type {any} */ event) => set({ deleted: event.target.checked }) }),
      above: ({ default_compatibility: level }) => h('div', { class: 'row' },
        h('span', { class: 'muted' }, 'Default compatibility'), levelTitle(level),
        changeButton('Change', () => compatibilityDialog(null, level), { small: true, 'aria-label': 'Change default compatibility' })),
      empty: empty({ icon: 'schema', title: 'No subjects', text: 'Serializers register their schemas as TOPIC-value and TOPIC-key. You see the subjects of the topics that you may describe.' }),
    }),
  ];
}
