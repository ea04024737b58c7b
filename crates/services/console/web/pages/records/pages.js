// The loaded pages of a selection. They adjoin each other, and can be extended on both sides.

import { api } from '../../kit/api.js';
import { path } from '../../kit/url.js';

/** @import { Query } from '../../kit/url.js' */
/** @import { RecordPage, Side } from './types.js' */

const PAGE_SIZE = 50;
/** Maximum number of records; pages on the other side are dropped. */
const RECORDS_MAX = 500;

export class Pages {
  /** The oldest first, as are their records. @type {RecordPage[]} */ all = [];
  /** The latest search. @type {{ side: Side, scanned: number, control: AbortController, isRunning: boolean } | undefined} */ search;
  /** @type {RecordPage['missing']} */ missing = [];
  /** How the filter was read. @type {RecordPage['filter']} */ filter = null;
  /** @type {any} */ fault;

  /** @param {string} topic @param {Query & { order: string }} query @param {AbortSignal} signal @param {() => void} changed */
  constructor(topic, query, signal, changed) {
    this.address = path`/topics/${topic}/records`;
    this.query = query;
    this.signal = signal;
    this.changed = changed;
    /** The side on which the list continues at its bottom. @type {Side} */
    this.ahead = query.order === 'newest' ? 'older' : 'newer';
  }

  /** In the order of the list. */
  get records() {
    const records = this.all.flatMap((page) => page.records);
    return this.ahead === 'older' ? records.toReversed() : records;
  }

  /** @param {Side} side */
  edge(side) {
    return this.all.at(side === 'older' ? 0 : -1)?.[side];
  }

  /** Asks until a page is full, or at most `requests` times. @param {Side} side */
  async load(side, requests = Infinity) {
    this.stop();
    const scanned = this.search?.side === side ? this.search.scanned : 0;
    const search = { side, scanned, control: new AbortController(), isRunning: true };
    this.search = search;
    const signal = AbortSignal.any([this.signal, search.control.signal]);
    this.fault = undefined;
    this.changed();
    try {
      for (let limit = PAGE_SIZE, left = requests; search.isRunning; left--) {
        const page = await api.get(this.address, { ...this.query, cursor: this.edge(side)?.cursor, limit }, signal);
        signal.throwIfAborted();
        limit -= page.records.length;
        search.scanned += page.scanned;
        search.isRunning = limit > 0 && left > 1 && page[side].remaining > 0;
        this.add(page, side);
        this.changed();
      }
    } catch (fault) {
      if (signal.aborted) return;
      [this.fault, search.isRunning] = [fault, false];
      this.changed();
    }
  }

  stop() {
    this.search?.control.abort();
    if (this.search) this.search.isRunning = false;
  }

  /** @param {RecordPage} page @param {Side} side */
  add(page, side) {
    const isOlder = side === 'older';
    const neighbour = this.all.at(isOlder ? 0 : -1);
    this.missing = page.missing;
    this.filter = page.filter;
    if (neighbour && !page.records.length) neighbour[side] = page[side];
    else if (isOlder) this.all.unshift({ ...page, records: page.records.toReversed() });
    else this.all.push(page);
    while (this.records.length > RECORDS_MAX) this.all.splice(isOlder ? -1 : 0, 1);
  }
}
