// The page for ACLs, users and quotas.

import { pageHeader, tabs } from '../../kit/parts.js';
import { failure } from '../../kit/states.js';
import * as acls from './acls.js';
import * as quotas from './quotas.js';
import * as users from './users.js';

/** @import { Page } from '../../kit/parts.js' */

const TABS = Object.entries({ acls, users, quotas });

/** @param {Page} page */
export default function access({ params: { tab = 'acls' } }) {
  const view = TABS.find(([id]) => id === tab)?.[1];
  return [
    pageHeader({ title: 'Access' }),
    tabs('Access', TABS.map(([id, { label }]) => ({ label, href: `/access/${id}`, current: id === tab }))),
    view?.content() ?? failure({ kind: 'not_found', message: 'there is no such page' }),
  ];
}
