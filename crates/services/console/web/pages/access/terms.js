// Resources and operations of ACLs, and how a table shows them.

import { h } from '../../kit/dom.js';
import { name } from '../../kit/format.js';
import { badge, status } from '../../kit/parts.js';
import { table } from '../../kit/table.js';

/** @import { Column } from '../../kit/table.js' */
/** @typedef {{ type: string, name: string, pattern: string }} Resource */
/** @typedef {{ principal: string, resource: Resource, permission: string, host: string, operations: string[] }} AclSet */

export const CLUSTER = { type: 'cluster', name: 'kafka-cluster', pattern: 'literal' };

/** The operations that have a meaning for each type of resource, besides `all`. @type {Record<string, string[]>} */
export const OPERATIONS = {
  topic: ['read', 'write', 'create', 'delete', 'alter', 'describe', 'describe_configs', 'alter_configs'],
  group: ['read', 'delete', 'describe', 'describe_configs', 'alter_configs'],
  cluster: ['create', 'alter', 'describe', 'cluster_action', 'describe_configs', 'alter_configs', 'idempotent_write'],
  transactional_id: ['write', 'describe', 'two_phase_commit'],
  delegation_token: ['describe'],
  user: ['create_tokens', 'describe_tokens'],
};

/** `Transactional id` for `transactional_id`. @param {string} word */
export function title(word) {
  return word[0].toUpperCase() + word.slice(1).replaceAll('_', ' ');
}

/** @param {string[]} words @returns {[string, string][]} */
export function choices(words) {
  return words.map((word) => [word, title(word)]);
}

/** @param {Resource} resource */
function resourceText({ type, name: text, pattern }) {
  if (type === 'cluster') return 'Cluster';
  if (pattern === 'literal' && text === '*') return `Every ${title(type).toLowerCase()}`;
  return h('span', null, h('span', { class: 'muted' }, title(type), pattern === 'prefixed' && ' prefix', ' '), name(text));
}

/** @type {Column<AclSet>[]} */
export const ACL_COLUMNS = [
  { title: 'Principal', sort: 'principal', cell: ({ principal }) => [name(principal), principal === 'User:*' && h('span', { class: 'muted' }, ' everyone')] },
  { title: 'Resource', sort: 'resource', wide: true, cell: ({ resource }) => resourceText(resource) },
  { title: 'Operations', wide: true, cell: ({ operations }) => h('span', { class: 'row' }, operations.map((word) => badge(title(word)))) },
  { title: 'Permission', sort: 'permission', cell: ({ permission }) => status(title(permission), permission === 'allow' ? 'good' : 'danger') },
  { title: 'Host', sort: 'host', cell: ({ host }) => (host === '*' ? h('span', { class: 'muted' }, 'Any') : name(host)) },
];

/** @param {AclSet} acl */
export function aclKey({ principal, resource, permission, host }) {
  return JSON.stringify([principal, resource, permission, host]);
}

/** @param {string} label @param {AclSet[]} rows */
export function aclTable(label, rows) {
  return table({ label, columns: ACL_COLUMNS, rows, key: aclKey });
}
