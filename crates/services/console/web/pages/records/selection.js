// The controls that select records. Their values are the parameters of the address.

import { h } from '../../kit/dom.js';
import { checkbox, field, fieldRow, input, select } from '../../kit/form.js';
import { time } from '../../kit/format.js';
import { searchField } from '../../kit/list.js';
import { button, facts } from '../../kit/parts.js';
import { param } from '../../kit/url.js';
import { ENCODINGS, FORMATS } from './types.js';

/** @import { Content } from '../../kit/dom.js' */
/** @import { Query } from '../../kit/url.js' */
/** @typedef {(changes: Query, isTyped?: boolean) => void} Change */

/** @type {[string, string][]} */
const STARTS = [['', 'Newest first'], ['oldest', 'Oldest first'], ['offset', 'From offset'], ['time', 'From time']];
const OPTIONS = ['key_encoding', 'key_format', 'value_format', 'committed', 'until', 'columns'];

/** The query of the API. @returns {Query & { order: string }} */
export function selection() {
  const from = param('live') ? '' : param('from');
  const plain = ['filter', 'key', 'partitions', ...OPTIONS].map((name) => [name, param(name)]);
  const start = ['offset', 'time'].includes(from) && { [from]: param(from) };
  return { ...Object.fromEntries(plain), ...start, order: from ? 'oldest' : 'newest' };
}

export function isSearch() {
  return !!(param('filter').trim() || param('key'));
}

/** @param {string} name @param {Change} change @param {Record<string, unknown>} props */
function typed(name, change, props) {
  return input({ name, value: param(name), oninput: (/** @type {any} */ event) => change({ [name]: event.target.value }, true), ...props });
}

/** @param {string} name @param {Change} change @param {[string, string][]} choices */
function chosen(name, change, choices) {
  const onchange = (/** @type {any} */ event) => change({ [name]: event.target.selectedIndex > 0 && event.target.value });
  return select({ name, value: param(name) || choices[0][0], onchange }, choices);
}

/** @param {Change} change */
function start(change) {
  const from = param('from');
  const onchange = (/** @type {any} */ { target: { value } }) =>
    change({ from: value, live: null, offset: null, time: value === 'time' ? Math.floor(Date.now() / 60_000 - 60) * 60_000 : null });
  const oninput = (/** @type {any} */ { target: { value } }) => value && change({ time: new Date(value).getTime() }, true);
  return [
    select({ name: 'from', 'aria-label': 'Start', value: from, onchange }, STARTS),
    from === 'offset' && typed('offset', change, { type: 'number', min: 0, 'aria-label': 'Offset', placeholder: 'Offset' }),
    from === 'time' && input({ name: 'time', type: 'datetime-local', step: 1, 'aria-label': 'Time', value: time(Number(param('time'))).replace(' ', 'T'), oninput }),
  ];
}

/** @type {[string, string][]} */
const SYNTAX = [
  ['timeout "out of stock"', 'All of these, in key, value or headers'],
  ['key:eu value:paid', 'In one part; also header:text and header.NAME:text'],
  ['key=42 value=null', 'Exactly this text; null finds tombstones'],
  ['value.items.price >= 100', 'A field of JSON, Avro or Protobuf, with : = != < <= > >='],
  ['-test', 'Records without it'],
  ['paid OR sent', 'Records with either; AND may be left out'],
];

/** @param {Change} change */
function options(change) {
  const onchange = (/** @type {any} */ event) => change({ committed: event.target.checked });
  const oninput = (/** @type {any} */ { target: { value } }) => change({ until: value && new Date(value).getTime(), live: null }, true);
  return h('div', { class: 'record-options', key: 'options' },
    h('div', { class: 'stack' },
      fieldRow(
        field('Show keys as', chosen('key_format', change, FORMATS)),
        field('Show values as', chosen('value_format', change, FORMATS)),
        field('Exact key is typed as', chosen('key_encoding', change, ENCODINGS))),
      fieldRow(
        field('End before', input({ name: 'until', type: 'datetime-local', step: 1, value: param('until') && time(Number(param('until'))).replace(' ', 'T'), oninput })),
        field('Columns', typed('columns', change, { placeholder: 'value.total, header.source' }))),
      checkbox('Hide aborted and open transactions', { name: 'committed', checked: !!param('committed'), onchange })),
    h('div', null, h('h2', { class: 'label' }, 'Filter syntax'), facts(SYNTAX.map(([example, meaning]) => [h('code', null, example), meaning]))));
}

/** @param {Change} change @param {{ isOpen: boolean, toggle: () => void }} panel @param {Content} actions */
export function controls(change, { isOpen, toggle }, actions) {
  const changed = OPTIONS.filter(param).length;
  return [
    h('div', { class: 'toolbar record-controls', key: 'controls' },
      searchField('Filter records', param('filter'), (filter) => change({ filter }, true)),
      typed('key', change, { 'aria-label': 'Exact key', placeholder: 'Exact key' }),
      typed('partitions', change, { 'aria-label': 'Partitions', placeholder: 'Partitions', title: 'Such as 0,2,5-7' }),
      start(change),
      button(changed ? `Options (${changed})` : 'Options', toggle, { key: 'options', 'aria-expanded': isOpen }),
      h('div', { class: 'row push' }, actions)),
    isOpen && options(change),
  ];
}
