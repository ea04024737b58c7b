// The dialog that creates ACLs.

import { changeDialog } from '../../kit/change.js';
import { h } from '../../kit/dom.js';
import { checkbox, field, fieldRow, fieldset, input, radios, select } from '../../kit/form.js';
import { plural } from '../../kit/format.js';
import { notice, toast } from '../../kit/states.js';
import { CLUSTER, OPERATIONS, aclTable, choices, title } from './terms.js';

/** @import { Values } from '../../kit/form.js' */
/** @import { AclSet, Resource } from './terms.js' */
/** @typedef {{ principal?: string, topic?: string }} Start The values of a form at first. */

/** The resources that each preset needs. @type {Record<string, string[]>} */
const PRESETS = { consumer: ['topic', 'group'], producer: ['topic'], transactional_producer: ['topic', 'transactional_id'] };

/** @param {Start} start */
export function createDialog(start) {
  changeDialog({
    title: 'Create ACLs', submit: 'Create', wide: true,
    fields: (values) => fields(start, values),
    request,
    preview,
    canApply: ({ created }) => created.length > 0,
    done: ({ created }) => toast(`${plural(aclCount(created), 'ACL')} created`),
  });
}

/** @param {AclSet[]} sets */
const aclCount = (sets) => sets.reduce((sum, { operations }) => sum + operations.length, 0);

/** @param {Values} values */
const typesOf = ({ preset = 'consumer', type = 'topic' }) => PRESETS[preset] ?? [type];

/** @param {Start} start @param {Values} values */
function fields(start, values) {
  const isCustom = values.preset === 'custom';
  const types = typesOf(values);
  return [
    fieldRow(
      field('Principal', input({ name: 'principal', required: true, value: start.principal }), 'A user, or * for everyone.'),
      field('Hosts', input({ name: 'hosts', placeholder: 'Any' }), 'IP addresses or networks.'),
      field('Permission', select({ name: 'permission' }, choices(['allow', 'deny'])))),
    radios('Preset', { name: 'preset', value: 'consumer' }, [...choices(Object.keys(PRESETS)), ['custom', 'Custom']]),
    isCustom && field('Resource', select({ name: 'type' }, choices(Object.keys(OPERATIONS)))),
    types.filter((type) => type !== 'cluster').map((type) => resourceFields(type, start, values)),
    isCustom && fieldset('Operations', h('div', { class: 'choices' },
      ['all', ...OPERATIONS[types[0]]].map((value) => checkbox(title(value), { name: 'operations', value })))),
  ];
}

/** @param {string} type @param {Start} start @param {Values} values */
function resourceFields(type, start, values) {
  const pattern = values[`${type}.pattern`];
  const what = title(type);
  return h('div', { key: type }, fieldRow(
    field(`${what}s`, select({ name: `${type}.pattern` }, [['literal', 'With this name'], ['prefixed', 'With this prefix'], ['all', 'All']])),
    pattern !== 'all' && field(what, input({ name: `${type}.name`, required: true, value: type === 'topic' ? start.topic : null }))));
}

/** @param {string} type @param {Values} values @returns {Resource} */
function resourceOf(type, values) {
  const pattern = values[`${type}.pattern`];
  if (type === 'cluster') return CLUSTER;
  return pattern === 'all' ? { type, pattern: 'literal', name: '*' } : { type, pattern, name: values[`${type}.name`].trim() };
}

/** @param {Values} values */
function request(values) {
  const { principal, hosts, permission, preset, operations } = values;
  if (operations?.length === 0) return null;
  const acls = {
    principals: [principal.trim()],
    hosts: hosts.split(/[\s,]+/).filter(Boolean),
    permission: permission === 'deny' ? permission : null,
    resources: typesOf(values).map((type) => resourceOf(type, values)),
    ...(preset === 'custom' ? { operations } : { presets: [preset] }),
  };
  return { method: 'POST', path: '/acls', body: { acls } };
}

/** @param {{ created: AclSet[], existing: AclSet[] }} outcome */
function preview({ created, existing }) {
  if (!created.length) return notice('info', 'These ACLs exist already.');
  const deniesEveryone = created.some(({ principal, permission }) => principal === 'User:*' && permission === 'deny');
  return [
    aclTable('New ACLs', created),
    existing.length > 0 && h('p', { class: 'muted' }, `The cluster has ${plural(aclCount(existing), 'other ACL')} of this form already.`),
    deniesEveryone && notice('warning', 'This also denies users whom other ACLs allow it, including you, except super users.'),
  ];
}
