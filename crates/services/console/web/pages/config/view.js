// The settings of a topic, a broker or a group, or the log levels of a broker. It needs no stylesheet.
//
//   configView({ kind: 'broker', name: '1' })      the name `default` stands for all brokers

import { api } from '../../kit/api.js';
import { h } from '../../kit/dom.js';
import { checkbox } from '../../kit/form.js';
import { name } from '../../kit/format.js';
import { localList } from '../../kit/list.js';
import { live } from '../../kit/live.js';
import { badge, changeButton } from '../../kit/parts.js';
import { empty } from '../../kit/states.js';
import { param, path } from '../../kit/url.js';
import { description, editSetting, resetSetting, shownValue } from './dialogs.js';

/** @import { View } from '../../kit/live.js' */
/** @import { Column } from '../../kit/table.js' */
/** @import { Query } from '../../kit/url.js' */
/** @import { Resource, Setting } from './dialogs.js' */

/** @type {Record<string, string>} */
const ORIGINS = { topic: 'This topic', group: 'This group', broker: 'This broker', cluster: 'All brokers', file: 'Broker’s file', default: 'Default' };

/** @param {Setting} setting */
function about(setting) {
  const traits = [setting.type, setting.read_only && 'read-only', setting.sensitive && 'sensitive'].filter(Boolean).join(', ');
  return [
    h('code', null, name(setting.name)), traits && h('span', { class: 'muted small' }, ' ', traits),
    setting.description && h('div', { class: 'muted small' }, description(setting.description)),
  ];
}

/** @param {Setting} setting */
function origin(setting) {
  const text = ORIGINS[setting.origin];
  return [
    setting.origin === 'default' ? h('span', { class: 'muted' }, text) : badge(text, setting.changed ? 'info' : 'neutral'),
    setting.changed && setting.default && h('div', { class: 'muted small' }, 'Default: ', setting.default.readable ?? name(setting.default.text)),
    setting.origin !== 'default' && setting.inherited_from && h('div', { class: 'muted small' }, name(setting.inherited_from)),
  ];
}

/** @param {Resource} resource @param {Setting} setting */
function actions(resource, setting) {
  /** @param {'edit' | 'reset'} icon @param {string} verb @param {typeof resetSetting} open */
  const action = (icon, verb, open) =>
    changeButton(null, () => open(resource, setting), { icon, key: icon, kind: 'quiet', small: true, title: verb, 'aria-label': `${verb} ${setting.name}` });
  const canReset = resource.kind === 'logger' ? setting.name !== 'root' : setting.changed;
  return [canReset && action('reset', 'Reset', resetSetting), !setting.read_only && action('edit', 'Edit', editSetting)];
}

/** @param {Resource} resource @returns {(Column<Setting> | false)[]} */
function columns(resource) {
  const isLogger = resource.kind === 'logger';
  return [
    { title: isLogger ? 'Logger' : 'Setting', cell: about },
    isLogger && { title: 'Level', cell: ({ value }) => h('span', { class: 'nowrap' }, value?.text) },
    !isLogger && { title: 'Value', cell: (setting) => shownValue(setting.value, setting.sensitive && setting.origin !== 'default') },
    !isLogger && { title: 'Origin', cell: origin },
    { title: 'Actions', actions: true, cell: (setting) => actions(resource, setting) },
  ];
}

/** @param {Resource} resource @param {View} view @param {(params: Query) => void} set */
function filters(resource, view, set) {
  /** @param {string} id @param {string} label */
  const filter = (id, label) => checkbox(label, { name: id, checked: param(id) === 'true', onchange: (/** @type {any} */ event) => {
    set({ [id]: event.target.checked });
    view.redraw();
  } });
  return [
    resource.kind !== 'logger' && filter('changed', 'Only changed'),
    resource.kind === 'broker' && filter('editable', 'Only editable'),
    resource.kind === 'broker' && h('span', { class: 'push' }, changeButton('Add setting', () => editSetting(resource), { icon: 'plus' })),
  ];
}

/** @param {Resource} resource @param {Setting[]} all @param {View} view */
function list(resource, all, view) {
  const isLogger = resource.kind === 'logger';
  const isShown = (/** @type {Setting} */ setting) =>
    !(param('changed') === 'true' && setting.origin === 'default') && !(param('editable') === 'true' && setting.read_only);
  return localList({
    label: isLogger ? 'Loggers' : 'Settings', prefix: isLogger ? 'loggers' : 'config', columns: columns(resource),
    rows: all.filter(isShown).toSorted((a, b) => Number(b.changed) - Number(a.changed)),
    key: (setting) => setting.name,
    search: (setting) => [setting.name, setting.value?.text, setting.description].join(' '),
    filters: (set) => filters(resource, view, set),
    empty: empty({ title: 'All of these settings have their defaults' }),
  });
}

/** @param {Resource} resource */
export function configView(resource) {
  const address = path`/configs/${resource.kind}/${resource.name}`;
  return live({ key: address, every: 15_000, load: (signal) => api.get(address, {}, signal), render: ({ items }, view) => list(resource, items, view) });
}
