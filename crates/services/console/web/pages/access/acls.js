// The list of ACLs.

import { api } from '../../kit/api.js';
import { code, command } from '../../kit/code.js';
import { h } from '../../kit/dom.js';
import { select } from '../../kit/form.js';
import { name } from '../../kit/format.js';
import { remoteList } from '../../kit/list.js';
import { live } from '../../kit/live.js';
import { button, card, changeButton } from '../../kit/parts.js';
import { empty } from '../../kit/states.js';
import { param } from '../../kit/url.js';
import { checkDialog } from './acl-check.js';
import { createDialog } from './acl-create.js';
import { deleteDialog } from './acl-delete.js';
import { ACL_COLUMNS, OPERATIONS, aclKey, choices } from './terms.js';

/** @import { Content } from '../../kit/dom.js' */
/** @import { Query } from '../../kit/url.js' */
/** @import { AclSet } from './terms.js' */

export const label = 'ACLs';

/** The parameters of the address that filter the list. */
const FILTERS = ['principal', 'resource_type', 'operation', 'permission'];

export function content() {
  const filter = () => Object.fromEntries(FILTERS.map((key) => [key, param(key)]));
  return withAuthorizer(() => aclList({ filter, filters, text: 'Clients need an ACL for everything, unless they are super users.' }));
}

/** @param {(params: Query) => void} set */
function filters(set) {
  /** @param {string} key @param {string} what @param {string[]} words */
  const menu = (key, what, words) => select(
    { key, 'aria-label': what, value: param(key), onchange: (/** @type {any} */ event) => set({ [key]: event.target.value }) },
    [['', `Any ${what.toLowerCase()}`], ...choices(words)]);
  return [
    menu('resource_type', 'Resource', Object.keys(OPERATIONS)),
    menu('operation', 'Operation', [...new Set(Object.values(OPERATIONS).flat())]),
    menu('permission', 'Permission', ['allow', 'deny']),
    param('principal') && button(['Applies to ', name(param('principal'))], () => set({ principal: null }),
      { key: 'principal', icon: 'close', title: 'Remove this filter' }),
  ];
}

/**
 * @param {{ filter: () => Query, filters?: (set: (params: Query) => void) => Content, text: string, topic?: string }} options
 * `text` explains an empty list. The dialogs begin with `topic`.
 */
export function aclList({ filter, filters: controls, text, topic }) {
  const remove = (/** @type {AclSet} */ acl) => changeButton(null, () => deleteDialog(acl),
    { kind: 'quiet', small: true, icon: 'trash', title: 'Delete', 'aria-label': `Delete ACLs of ${acl.principal} on ${acl.resource.name}` });
  const start = () => ({ principal: param('principal'), topic });
  return remoteList({
    label: 'ACLs', sort: 'principal', key: aclKey, every: 60_000,
    columns: [...ACL_COLUMNS, { title: 'Actions', actions: true, cell: remove }],
    load: (query, signal) => api.get('/acls', { ...query, ...filter() }, signal),
    empty: empty({ icon: 'lock', title: 'No ACLs found', text }),
    filters: (set) => [controls?.(set), h('div', { class: 'row push', key: 'buttons' },
      button('Check access', () => checkDialog(start())),
      changeButton('Create ACLs', () => createDialog(start()), { kind: 'primary', icon: 'plus' }))],
  });
}

/** Shows `render` if the cluster has an authorizer and the user may read its ACLs. @param {() => Content} render */
export function withAuthorizer(render) {
  const load = (/** @type {AbortSignal} */ signal) => api.get('/acls', { limit: 0 }, signal).then(() => true, (fault) => {
    if (fault.code === 'SECURITY_DISABLED') return false;
    throw fault;
  });
  return live({ every: 0, load, render: (hasAuthorizer) => (hasAuthorizer ? render() : withoutAuthorizer()) });
}

function withoutAuthorizer() {
  return card({ title: 'This cluster has no authorizer', description: 'Every client may do everything.' },
    h('p', null, 'To use ACLs, add these settings to every broker and controller, and restart them. The super users must include the principal with which the nodes connect to each other.'),
    code('authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:admin;User:node', 'Settings'),
    h('p', null, 'To try ACLs on a local node with TLS and users:'),
    command('klamm dev --secure'));
}
