// Tables. On phones, each row of a table with more than three columns becomes a block with labels.
//
//   const columns = [
//     { title: 'Name', sort: 'name', cell: (topic) => nameLink(path`/topics/${topic.name}`, topic.name) },
//     { title: 'Size', sort: 'size', number: true, cell: (topic) => bytes(topic.size) },
//   ];
//   table({ label: 'Topics', columns, rows, key: (topic) => topic.name })
//
// list.js adds search, sorting and pages.

import { h } from './dom.js';
import { MISSING } from './format.js';
import { icon } from './icons.js';
import { empty as emptyState } from './states.js';

/** @import { Content } from './dom.js' */
/**
 * @template T
 * @typedef {object} Column
 * @property {string} title
 * @property {(row: T) => Content} cell
 * @property {string} [sort] Makes it sortable in a list: the API's name of the order, or the field of a local row.
 * @property {(row: T) => unknown} [value] What a local list sorts by, if it is not a field.
 * @property {boolean} [number] Aligned to the right, and sorted in descending order at first.
 * @property {boolean} [actions] Buttons at the end of the row. Only screen readers get the title.
 * @property {boolean} [optional] Hidden on narrow screens.
 * @property {boolean} [wide] Long text, which gets a line of its own on phones.
 */
/**
 * @template T
 * @typedef {object} TableOptions
 * @property {string} label What the rows are, such as `Topics`.
 * @property {(Column<T> | false | null | undefined)[]} columns
 * @property {(row: T) => string | number} [key]
 * @property {Content} [empty] Shown if there are no rows.
 */
/** @typedef {{ sort: string, descending: boolean }} Order */

/** @template T @param {TableOptions<T> & { rows: T[], order?: Order, reorder?: (order: Order) => void }} options */
export function table({ label, columns, rows, key, empty, order, reorder }) {
  if (!rows.length) return h('div', { class: 'table-frame' }, empty ?? emptyState({ title: 'Nothing to show' }));
  const shown = columns.filter((column) => !!column);
  const body = rows.map((row) => h('tr', { key: key?.(row) }, shown.map((column) => cell(column, row))));
  return h('div', { class: 'table-frame', role: 'group', 'aria-label': label, tabindex: 0 },
    h('table', { class: ['table', shown.length > 3 && 'stacked'], 'aria-label': label },
      h('thead', null, h('tr', null, shown.map((column) => heading(column, order, reorder)))),
      h('tbody', null, body)));
}

/** @param {Column<any>} column */
function classes({ number, actions, optional, wide }) {
  return [number && 'number', actions && 'actions', optional && 'optional', wide && 'wide'];
}

/** @template T @param {Column<T>} column @param {T} row */
function cell(column, row) {
  const content = column.cell(row);
  return h('td', { class: [...classes(column), content === MISSING && 'missing'], 'data-label': column.title }, content);
}

/** @param {Column<any>} column @param {Order} [order] @param {(order: Order) => void} [reorder] */
function heading(column, order, reorder) {
  const { title, sort, number = false, actions } = column;
  const props = { scope: 'col', class: classes(column) };
  if (!sort || !order || !reorder) return h('th', props, h('span', { class: actions && 'visually-hidden' }, title));
  const isSorted = order.sort === sort;
  const onclick = () => reorder({ sort, descending: isSorted ? !order.descending : number });
  return h('th', { ...props, 'aria-sort': isSorted ? (order.descending ? 'descending' : 'ascending') : null },
    h('button', { type: 'button', onclick }, title, isSorted && icon(order.descending ? 'down' : 'up')));
}
