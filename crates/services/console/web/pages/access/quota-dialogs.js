// The dialogs that set and remove quotas.

import { changeDialog } from '../../kit/change.js';
import { h } from '../../kit/dom.js';
import { field, fieldRow, input, radios } from '../../kit/form.js';
import { name } from '../../kit/format.js';
import { empty, notice, toast } from '../../kit/states.js';
import { table } from '../../kit/table.js';

/** @import { Values } from '../../kit/form.js' */
/** @import { Column } from '../../kit/table.js' */
/** @typedef {Record<string, string | boolean | null>} Entity */
/** @typedef {{ entity: Entity, name: string, quotas: Record<string, { text: string }> }} EntityQuotas */
/** @typedef {{ key: string, before: { text: string } | null, after: { text: string } | null }} Altered */

export const QUOTAS = [
  { key: 'producer_byte_rate', title: 'Produce', hint: 'Such as 10 MB/s.' },
  { key: 'consumer_byte_rate', title: 'Consume', hint: 'Such as 512 KiB/s.' },
  { key: 'request_percentage', title: 'Request time', hint: 'Percent of one thread.' },
  { key: 'controller_mutation_rate', title: 'Partition changes', hint: 'Created and deleted per second.' },
  { key: 'connection_creation_rate', title: 'Connections', hint: 'New connections per second.' },
];

/** @type {Record<string, string>} */
const PARTS = { user: 'User', client_id: 'Client id', ip: 'IP address' };

/** @type {[string, string][]} */
const KINDS = [['user', 'User'], ['client_id', 'Client id'], ['user client_id', 'User and client id'], ['ip', 'IP address']];

/** @param {Entity} entity */
export function entityText(entity) {
  const given = Object.keys(PARTS).filter((part) => entity[part] != null || entity[`default_${part}`]);
  return given.map((part, index) => [
    h('span', { class: 'muted' }, index > 0 && ', ', PARTS[part], ' '),
    entity[part] == null ? h('em', null, 'default') : name(String(entity[part])),
  ]);
}

/** An empty name is the default. @param {Values} values @returns {Entity} */
function entityOf(values) {
  const entry = (/** @type {string} */ part) => (values[part]?.trim() ? [part, values[part].trim()] : [`default_${part}`, true]);
  return Object.fromEntries((values.kind ?? 'user').split(' ').map(entry));
}

/** @param {Entity} entity */
function quotasOf(entity) {
  return QUOTAS.filter(({ key }) => (key === 'connection_creation_rate') === !!(entity.ip || entity.default_ip));
}

/** @param {Values} values */
function entityFields({ kind = 'user' }) {
  const names = kind.split(' ').map((/** @type {string} */ part) =>
    field(PARTS[part], input({ name: part, placeholder: 'Default' }), 'The default applies to each one without a quota of its own.'));
  return [radios('Applies to', { name: 'kind', value: 'user' }, KINDS), fieldRow(names)];
}

/** Without `item`, the form asks for the entity. @param {EntityQuotas} [item] */
export function setDialog(item) {
  /** @param {Values} values */
  function fields(values) {
    const inputs = quotasOf(item?.entity ?? entityOf(values)).map(({ key, title, hint }) =>
      field(title, input({ name: key, value: item?.quotas[key]?.text, placeholder: 'Not set' }), hint));
    return [!item && entityFields(values), fieldRow(inputs.slice(0, 2)), inputs.length > 2 && fieldRow(inputs.slice(2))];
  }
  /** @param {Values} values */
  function request(values) {
    const entity = item?.entity ?? entityOf(values);
    const changed = quotasOf(entity).map(({ key }) => [key, values[key].trim()]).filter(([key, text]) => text !== (item?.quotas[key]?.text ?? ''));
    const [set, unset] = [Object.fromEntries(changed.filter(([, text]) => text)), changed.flatMap(([key, text]) => (text ? [] : key))];
    return changed.length ? { method: 'PATCH', path: '/quotas', body: { entity, set, unset } } : null;
  }
  changeDialog({
    title: item ? ['Quotas of ', name(item.name)] : 'Set quotas', submit: 'Apply', fields, request, preview,
    canApply: ({ changes }) => changes.length > 0,
    done: () => toast('Quotas set'),
  });
}

/** @param {EntityQuotas} item */
export function removeDialog({ entity, name: text, quotas }) {
  changeDialog({
    title: ['Remove quotas of ', name(text)], submit: 'Remove', danger: true, preview,
    request: () => ({ method: 'PATCH', path: '/quotas', body: { entity, unset: Object.keys(quotas) } }),
    done: () => toast('Quotas removed'),
  });
}

/** @type {Column<Altered>[]} */
const CHANGES = [
  { title: 'Quota', cell: (change) => QUOTAS.find(({ key }) => key === change.key)?.title },
  { title: 'Before', cell: ({ before }) => before?.text ?? 'Not set' },
  { title: 'After', cell: ({ after }) => h('strong', null, after?.text ?? 'Not set') },
];

/** @param {{ entity: Entity, changes: Altered[] }} outcome */
function preview({ entity, changes }) {
  const isForAll = Object.keys(PARTS).every((part) => entity[part] == null);
  return [
    h('p', null, entityText(entity)),
    table({ label: 'Changes', columns: CHANGES, rows: changes, empty: empty({ title: 'Nothing changes' }) }),
    isForAll && notice('warning', 'This applies to every client without a more specific quota.'),
  ];
}
