// The list of users with SCRAM credentials.

import { api } from '../../kit/api.js';
import { h } from '../../kit/dom.js';
import { MISSING, name, plural } from '../../kit/format.js';
import { remoteList } from '../../kit/list.js';
import { changeButton } from '../../kit/parts.js';
import { empty } from '../../kit/states.js';
import { withQuery } from '../../kit/url.js';
import { QUOTAS } from './quota-dialogs.js';
import { createDialog, credentialList, deleteDialog, passwordDialog } from './user-dialogs.js';

/** @import { Column } from '../../kit/table.js' */
/** @import { User } from './user-dialogs.js' */

export const label = 'Users';

/** @type {Column<User>[]} */
const COLUMNS = [
  { title: 'Name', sort: 'name', cell: (user) => name(user.name) },
  { title: 'Mechanisms', wide: true, cell: (user) => credentialList(user.credentials) },
  { title: 'ACLs', sort: 'acl_count', cell: aclLink },
  { title: 'Quotas', wide: true, cell: quotaLink },
  { title: 'Actions', actions: true, cell: buttons },
];

export function content() {
  const text = 'Users of PLAIN, OAuth, Kerberos and certificates are not stored in the cluster.';
  return remoteList({
    label: 'Users', columns: COLUMNS, sort: 'name', key: (user) => user.name, every: 60_000,
    load: (query, signal) => api.get('/users', query, signal),
    empty: empty({ icon: 'user', title: 'No users with SCRAM credentials', text }),
    filters: () => changeButton('Create user', createDialog, { kind: 'primary', icon: 'plus', class: 'button primary push' }),
  });
}

/** @param {User} user */
function aclLink({ name: user, acl_count: count }) {
  return count == null ? MISSING : h('a', { href: withQuery('/access/acls', { principal: `User:${user}` }) }, plural(count, 'ACL'));
}

/** @param {User} user */
function quotaLink({ name: user, quotas }) {
  const texts = QUOTAS.flatMap(({ key, title }) => (quotas?.[key] ? `${title} ${quotas[key].text}` : []));
  return texts.length ? h('a', { href: withQuery('/access/quotas', { search: `user ${user}` }) }, texts.join(', ')) : MISSING;
}

/** @param {User} user */
function buttons(user) {
  return [
    changeButton(null, () => passwordDialog(user), { kind: 'quiet', small: true, icon: 'edit', title: 'Set password', 'aria-label': `Set password of ${user.name}` }),
    changeButton(null, () => deleteDialog(user), { kind: 'quiet', small: true, icon: 'trash', title: 'Delete', 'aria-label': `Delete user ${user.name}` }),
  ];
}
