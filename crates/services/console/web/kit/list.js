// Tables with search, sorting and pages, whose state is in the address. table.js describes the columns.
//
//   remoteList({ label: 'Topics', columns, key, sort: 'name', load: (query, signal) => api.get('/topics', query, signal),
//     filters: (set) => checkbox('Internal', { checked: !!param('internal'), onchange: (e) => set({ internal: e.target.checked }) }) })
//   localList({ label: 'Members', columns, rows, search: (member) => member.client_id, prefix: 'members' })

import { h, patch, widget } from './dom.js';
import { count, name } from './format.js';
import { icon } from './icons.js';
import { debounced, live } from './live.js';
import { iconButton } from './parts.js';
import { empty } from './states.js';
import { table } from './table.js';
import { param, setParams } from './url.js';

/** @import { Content } from './dom.js' */
/** @import { View } from './live.js' */
/** @import { Order, TableOptions } from './table.js' */
/** @import { Query } from './url.js' */
/** @typedef {{ search: string, sort: string, descending: boolean, offset: number, limit: number }} ListQuery */
/**
 * @typedef {object} ListOptions
 * @property {string} [sort] The order at first.
 * @property {boolean} [descending]
 * @property {number} [limit] Rows per page, 50 by default.
 * @property {string} [prefix] Of the parameters in the address, if a page has several lists.
 * @property {(set: (params: Query) => void) => Content} [filters] Controls next to the search field. `set` changes
 *   parameters of the address and shows the first page.
 */
/**
 * @template T
 * @typedef {object} Remote
 * @property {(query: ListQuery, signal: AbortSignal) => Promise<{ total: number, items: T[] }>} load
 * @property {(response: any) => Content} [above] Shown above the table, such as warnings in the response.
 * @property {number} [every]
 */
/** @typedef {TableOptions<any> & ListOptions} Options */

/** The field that `/` focuses. @param {string} label @param {string} value @param {(text: string) => void} change */
export function searchField(label, value, change) {
  const oninput = (/** @type {any} */ event) => change(event.target.value);
  return h('label', { class: 'search' }, icon('search'),
    h('input', { type: 'search', 'aria-label': label, placeholder: label, value, oninput, autocomplete: 'off', spellcheck: 'false' }),
    h('kbd', { 'aria-hidden': true }, '/'));
}

/** @param {Options} options @param {string} parameter */
const scoped = ({ prefix }, parameter) => (prefix ? `${prefix}.${parameter}` : parameter);

/** @param {Options} options @returns {ListQuery} */
function queryOf(options) {
  const read = (/** @type {string} */ parameter) => param(scoped(options, parameter));
  const isChosen = options.columns.some((column) => column && column.sort === read('sort'));
  return {
    search: read('search').trim(),
    sort: isChosen ? read('sort') : (options.sort ?? ''),
    descending: isChosen ? read('descending') === 'true' : !!options.descending,
    offset: Math.max(0, Number.parseInt(read('offset'), 10) || 0),
    limit: options.limit ?? 50,
  };
}

/** @param {Options} options @param {Query} changes */
function store(options, changes) {
  const entries = Object.entries({ offset: null, ...changes });
  setParams(Object.fromEntries(entries.map(([parameter, value]) => [scoped(options, parameter), value])));
}

/** @param {Options} options @param {boolean} hasSearch @param {() => void} searched @param {() => void} filtered */
function toolbar(options, hasSearch, searched, filtered) {
  const field = searchField(`Search ${options.label.replace(/^.(?![A-Z])/, (first) => first.toLowerCase())}`, param(scoped(options, 'search')), (search) => {
    store(options, { search });
    searched();
  });
  const filters = options.filters?.((params) => {
    store(options, {});
    setParams(params);
    filtered();
  });
  return (hasSearch || filters) && h('div', { class: 'toolbar' }, hasSearch && field, filters);
}

/** @param {Options} options @param {ListQuery} query @param {{ total: number, items: unknown[] }} page @param {() => void} changed */
function results(options, query, { total, items }, changed) {
  const change = (/** @type {Query} */ changes) => {
    store(options, changes);
    changed();
  };
  const none = query.search ? empty({ icon: 'search', title: ['Nothing matches “', name(query.search), '”'] }) : options.empty;
  return [
    table({ ...options, rows: items, empty: none, order: query, reorder: change }),
    total > query.limit && pager(query, total, (offset) => change({ offset: offset || null })),
  ];
}

/** The buttons are never disabled, because they would lose the focus. @param {ListQuery} query @param {number} total @param {(offset: number) => void} go */
function pager({ offset, limit }, total, go) {
  const end = Math.min(total, offset + limit);
  return h('div', { class: 'pager' },
    h('span', { role: 'status' }, `${count(offset + 1)}–${count(end)} of ${count(total)}`),
    iconButton('left', 'Previous page', () => go(Math.max(0, offset - limit)), { kind: undefined, 'aria-disabled': offset === 0 }),
    iconButton('right', 'Next page', () => end < total && go(end), { kind: undefined, 'aria-disabled': end === total }));
}

/** The offset of the last page, if the query is beyond it. @param {ListQuery} query @param {number} total */
function withinTotal(query, total) {
  return query.offset < total ? query : { ...query, offset: Math.max(0, Math.ceil(total / query.limit) - 1) * query.limit };
}

/** @param {Options & Remote<any>} options @param {AbortSignal} signal */
async function loadPage(options, signal) {
  const wanted = queryOf(options);
  const page = await options.load(wanted, signal);
  const query = withinTotal(wanted, page.total);
  return { query, page: query.offset === wanted.offset ? page : await options.load(query, signal) };
}

const remoteWidget = widget((host) => {
  /** @type {Options & Remote<any>} */ let options;
  /** @type {View | undefined} */ let view;
  const reload = () => {
    draw();
    view?.reload();
  };
  const reloadSoon = debounced(reload, 150);
  const draw = () => patch(host, () => [
    toolbar(options, true, reloadSoon, reload),
    live({
      every: options.every,
      started: (started) => (view = started),
      load: (signal) => loadPage(options, signal),
      render: ({ query, page }) => [options.above?.(page), results(options, query, page, reload)],
    }),
  ]);
  host.className = 'list stack';
  return (/** @type {Options & Remote<any>} */ latest) => {
    options = latest;
    draw();
  };
});

/** The API searches, sorts and pages. @template T @param {TableOptions<T> & ListOptions & Remote<T>} options */
export function remoteList(options) {
  return remoteWidget(options, options.label);
}

/** Missing values come last in both directions. @param {any[]} rows @param {Options} options @param {Order} order */
function sorted(rows, { columns }, { sort, descending }) {
  const column = columns.filter((each) => !!each).find((each) => each.sort === sort);
  if (!column) return rows;
  const value = column.value ?? ((/** @type {any} */ row) => row[sort]);
  const collator = new Intl.Collator('en', { numeric: true });
  return rows.toSorted((left, right) => {
    const [a, b] = [value(left), value(right)];
    if (a == null || b == null) return Number(a == null) - Number(b == null);
    return (typeof a === 'string' ? collator.compare(a, b) : a - b) * (descending ? -1 : 1);
  });
}

const localWidget = widget((host) => {
  /** @type {Options & { rows: any[], search?: (row: any) => string }} */ let options;
  const draw = () => patch(host, () => {
    const { rows, search } = options;
    const wanted = queryOf(options);
    const words = wanted.search.toLowerCase().split(/\s+/);
    const found = search ? rows.filter((row) => words.every((word) => search(row).toLowerCase().includes(word))) : rows;
    const query = withinTotal(wanted, found.length);
    const items = sorted(found, options, query).slice(query.offset, query.offset + query.limit);
    return [toolbar(options, !!search, draw, draw), results(options, query, { total: found.length, items }, draw)];
  });
  host.className = 'list stack';
  return (/** @type {typeof options} */ latest) => {
    options = latest;
    draw();
  };
});

/**
 * All rows are in the browser. `search` gives the text of a row; without it there is no search field.
 * @template T @param {TableOptions<T> & ListOptions & { rows: T[], search?: (row: T) => string }} options
 */
export function localList(options) {
  return localWidget(options, options.label);
}
