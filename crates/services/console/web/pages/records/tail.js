// The live tail. It has a connection only while it is running and visible, and resumes where it has stopped.

import { api } from '../../kit/api.js';
import { path } from '../../kit/url.js';

/** @import { Query } from '../../kit/url.js' */
/** @import { KafkaRecord, Missing } from './types.js' */
/** @typedef {{ records: KafkaRecord[], scanned: number, skipped: number, cursor: string, missing: Missing[] }} Update */

export const TAIL_RECORDS_MAX = 200;
const RETRY_MS = 1000;

export class Tail {
  /** @type {'connecting' | 'live' | 'reconnecting' | 'paused' | 'failed'} */ state = 'connecting';
  /** The newest first. @type {KafkaRecord[]} */ records = [];
  /** @type {Missing[]} */ missing = [];
  /** @type {any} */ fault;
  received = 0;
  scanned = 0;
  skipped = 0;
  connection = new AbortController();

  /** @param {string} topic @param {Query} query With the cursor of the start. @param {AbortSignal} signal @param {() => void} changed */
  constructor(topic, query, signal, changed) {
    this.address = path`/topics/${topic}/tail`;
    this.query = query;
    this.signal = signal;
    this.changed = changed;
    document.addEventListener('visibilitychange', () => this.connect(), { signal });
    this.connect();
  }

  toggle() {
    this.state = this.state === 'paused' ? 'connecting' : 'paused';
    this.connect();
    this.changed();
  }

  async connect() {
    this.connection.abort();
    if (document.hidden || this.state === 'paused' || this.state === 'failed') return;
    const signal = AbortSignal.any([this.signal, (this.connection = new AbortController()).signal]);
    const fault = await this.read(signal).catch((error) => error);
    if (signal.aborted) return;
    const isPassing = !fault || ['unreachable', 'unavailable'].includes(fault.kind);
    [this.state, this.fault] = isPassing ? ['reconnecting', undefined] : ['failed', fault];
    this.changed();
    setTimeout(() => signal.aborted || this.connect(), RETRY_MS);
  }

  /** @param {AbortSignal} signal */
  async read(signal) {
    for await (const { event, data } of api.events(this.address, this.query, signal)) {
      if (event === 'message' && !signal.aborted) this.apply(data);
    }
  }

  /** @param {Update} update */
  apply({ records, scanned, skipped, cursor, missing }) {
    this.state = 'live';
    this.query = { ...this.query, cursor };
    this.records = [...records.toReversed(), ...this.records].slice(0, TAIL_RECORDS_MAX);
    this.received += records.length;
    this.scanned += scanned;
    this.skipped += skipped;
    this.missing = missing;
    this.changed();
  }
}
