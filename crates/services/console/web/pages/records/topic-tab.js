// The records of a topic: browse, search, follow, produce.

import { h, patch } from '../../kit/dom.js';
import { debounced } from '../../kit/live.js';
import { button, changeButton } from '../../kit/parts.js';
import { empty, failure, faultNotice, loading, missingNotice } from '../../kit/states.js';
import { param, setParams } from '../../kit/url.js';
import { openRecord } from './detail.js';
import { download } from './download.js';
import { Pages } from './pages.js';
import { produce } from './produce.js';
import { recordTable } from './rows.js';
import { controls, isSearch, selection } from './selection.js';
import { pagesEnd, pagesStatus, tailStatus } from './status.js';
import { Tail, TAIL_RECORDS_MAX } from './tail.js';
import { importFile, replay } from './transfer.js';

/** @import { Page } from '../../kit/parts.js' */
/** @import { Query } from '../../kit/url.js' */
/** @import { KafkaRecord, Place } from './types.js' */

/** @param {Page} page */
export default function recordsTab({ params, signal }) {
  const tab = new RecordsTab(params.name, signal);
  const [, partition, offset] = /^(\d+):(\d+)$/.exec(param('record')) ?? [];
  tab.load();
  if (offset) tab.open({ partition: Number(partition), offset: Number(offset) }, []);
  return tab.host;
}

class RecordsTab {
  host = h('div', { class: 'stack records' });
  /** @type {Pages | undefined} */ pages;
  /** @type {Tail | undefined} */ tail;
  /** Ends the requests of the present selection. */ selected = new AbortController();
  hasOptions = false;
  loadSoon = debounced(() => this.load(), 300);

  /** @param {string} topic @param {AbortSignal} signal */
  constructor(topic, signal) {
    this.topic = topic;
    this.signal = signal;
  }

  /** The live tail begins where the first page ends, so no record is between them. */
  async load() {
    this.selected.abort();
    const signal = AbortSignal.any([this.signal, (this.selected = new AbortController()).signal]);
    const [query, isLive, changed] = [selection(), !!param('live'), () => signal.aborted || this.draw()];
    const pages = (this.pages = new Pages(this.topic, query, signal, changed));
    this.tail = undefined;
    await pages.load(pages.ahead, isLive ? 1 : Infinity);
    const cursor = pages.edge('newer')?.cursor;
    if (!isLive || !cursor || signal.aborted) return;
    this.tail = new Tail(this.topic, { ...query, cursor }, signal, changed);
    this.draw();
  }

  /** @param {Query} changes @param {boolean} [isTyped] */
  change = (changes, isTyped) => {
    setParams(changes);
    if (isTyped) this.loadSoon();
    else this.load();
  };

  produced = () => this.tail || this.load();

  /** @param {Place} place @param {Place[]} list */
  open(place, list) {
    openRecord(place, { topic: this.topic, list, produced: this.produced });
  }

  draw() {
    const toggle = () => {
      this.hasOptions = !this.hasOptions;
      this.draw();
    };
    patch(this.host, () => [controls(this.change, { isOpen: this.hasOptions, toggle }, this.actions()), this.pages && this.results(this.pages)]);
  }

  actions() {
    const isLive = !!param('live');
    return [
      button('Live', () => this.change({ live: !isLive, from: null, offset: null, time: null, until: null }), { key: 'live', icon: 'play', 'aria-pressed': isLive }),
      button(null, () => download(this.topic, selection()), { key: 'download', icon: 'download', 'aria-label': 'Download records', title: 'Download records' }),
      changeButton('Replay', () => replay(this.topic, selection(), this.produced), { key: 'replay' }),
      changeButton('Import', () => importFile(this.topic, this.produced), { key: 'import' }),
      changeButton('Produce', () => produce(this.topic, this.produced), { key: 'produce', kind: 'primary', icon: 'send' }),
    ];
  }

  /** @param {Pages} pages */
  results(pages) {
    if (!pages.all.length && pages.fault) return failure(pages.fault, () => this.load());
    if (!pages.all.length && pages.search?.isRunning) return loading();
    const { tail } = this;
    const fault = tail?.fault ?? pages.fault;
    /** @type {KafkaRecord[]} */
    const records = tail ? [...tail.records, ...pages.records].slice(0, TAIL_RECORDS_MAX) : pages.records;
    return [
      h('div', { role: 'alert', key: 'fault' }, fault && faultNotice(fault)),
      missingNotice((tail ?? pages).missing),
      tail ? tailStatus(tail, isSearch()) : pagesStatus(pages, isSearch()),
      recordTable({ records, filter: String(pages.query.filter), columns: String(pages.query.columns), empty: this.nothing(pages), open: (record) => this.open(record, records) }),
      !tail && pagesEnd(pages, isSearch()),
    ];
  }

  /** @param {Pages} pages */
  nothing(pages) {
    if (this.tail) return empty({ icon: 'play', title: 'Waiting for records', text: isSearch() && 'New records that match appear here.' });
    if (pages.search?.isRunning) return empty({ icon: 'search', title: 'Searching…' });
    if (pages.edge(pages.ahead)?.remaining) return empty({ icon: 'search', title: 'Nothing found so far' });
    if (isSearch()) return empty({ icon: 'search', title: 'No record matches', text: `${pages.filter ? `The filter was read as: ${pages.filter}. ` : ''}Its syntax is under Options.` });
    const isWhole = !pages.missing.length && !pages.query.partitions && !pages.query.committed && !pages.query.until && !pages.edge('older')?.remaining;
    return empty({ title: isWhole ? 'The topic has no records' : 'No records in this selection' });
  }
}
