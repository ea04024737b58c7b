// The dialog with one record in full.

import { api } from '../../kit/api.js';
import { copyButton } from '../../kit/code.js';
import { openDialog } from '../../kit/dialog.js';
import { h, patch } from '../../kit/dom.js';
import { checkbox, select } from '../../kit/form.js';
import { ago, bytes, count, name, preciseTime } from '../../kit/format.js';
import { localList } from '../../kit/list.js';
import { badge, button, changeButton, facts } from '../../kit/parts.js';
import { failure, faultNotice, loading, toast } from '../../kit/states.js';
import { param, path, setParams } from '../../kit/url.js';
import { canIndent, dataView } from './data.js';
import { produceAgain } from './produce.js';
import { preview } from './rows.js';
import { FORMAT_NAMES, FORMATS, placeOf } from './types.js';

/** @import { Header, KafkaRecord, Place } from './types.js' */
/** @typedef {{ topic: string, list: Place[], produced: () => void }} Options `list` has the records to step through. */

/** Maximum length of a header in the table. A longer one can be opened. */
const HEADER_LENGTH = 500;

/** @param {Place} place @param {Options} options */
export function openRecord(place, options) {
  new Detail(options).load(place);
}

class Detail {
  /** @type {Place} */ place = { partition: 0, offset: 0 };
  /** @type {KafkaRecord | undefined} */ record;
  /** @type {any} */ fault;
  formats = { key: param('key_format'), value: param('value_format') };
  isIndented = true;
  request = new AbortController();
  title = h('span');
  body = h('div', { class: 'dialog-body stack record-detail' });
  footer = h('div', { class: 'dialog-footer' });

  /** @param {Options} options */
  constructor(options) {
    this.options = options;
    this.dialog = openDialog({ title: this.title, wide: true }, this.body, this.footer);
    this.dialog.signal.addEventListener('abort', () => {
      this.request.abort();
      setParams({ record: null, 'headers.search': null, 'headers.offset': null });
    });
  }

  get address() {
    return path`/topics/${this.options.topic}/records/${this.place.partition}/${this.place.offset}`;
  }

  /** The previous record stays visible until this one has arrived. @param {Place} place */
  async load(place) {
    this.request.abort();
    const { signal } = (this.request = new AbortController());
    this.place = place;
    setParams({ record: placeOf(place) });
    this.draw(true);
    const query = { key_format: this.formats.key, value_format: this.formats.value };
    const [result] = await Promise.allSettled([api.get(this.address, query, signal)]);
    if (signal.aborted) return;
    [this.record, this.fault] = result.status === 'fulfilled' ? [result.value, undefined] : [undefined, result.reason];
    this.draw();
  }

  draw(isLoading = false) {
    const { record, fault, place } = this;
    this.title.textContent = `Partition ${place.partition}, offset ${place.offset}`;
    this.body.ariaBusy = String(isLoading);
    patch(this.body, () => (record ? this.content(record) : fault ? failure(fault, () => this.load(place)) : loading()));
    patch(this.footer, () => [
      this.step(-1, 'Previous', 'up'),
      this.step(1, 'Next', 'down'),
      h('span', { class: 'push' }),
      record && changeButton('Produce again', () => isLoading || this.produce(), { key: 'again', icon: 'send' }),
    ]);
  }

  /** @param {number} distance @param {string} text @param {'up' | 'down'} icon */
  step(distance, text, icon) {
    const { list } = this.options;
    const index = list.findIndex((other) => placeOf(other) === placeOf(this.place));
    const target = list[index + distance];
    return index >= 0 && button(text, () => target && this.load(target), { key: text, icon, 'aria-disabled': !target });
  }

  async produce() {
    const { topic, produced } = this.options;
    await produceAgain(topic, this.address, produced).then(this.dialog.close, (fault) => toast(fault.message, 'danger'));
  }

  /** @param {KafkaRecord} record */
  content(record) {
    const { timestamp } = record;
    return [
      facts([['Time', timestamp === null ? null : [preciseTime(timestamp), h('span', { class: 'muted' }, ` · ${ago(timestamp)} · ${timestamp}`)]]]),
      this.part('key', 'Key', record),
      this.part('value', 'Value', record),
      record.headers.length > 0 && headers(record.headers),
    ];
  }

  /** @param {'key' | 'value'} part @param {string} label @param {KafkaRecord} record */
  part(part, label, record) {
    const data = record[part];
    const heading = h('h3', null, label);
    if (!data?.size) return h('div', { class: 'row', key: `no ${part}` }, heading, preview(data, part === 'key' ? 'null' : 'tombstone'));
    return h('section', { class: 'stack', key: part },
      h('div', { class: 'row' },
        heading,
        badge(FORMAT_NAMES[data.format], 'info'),
        h('span', { class: 'muted small', title: `${count(data.size)} bytes` }, bytes(data.size), data.schema_id && ` · schema ${data.schema_id}`),
        h('div', { class: 'row push' }, part === 'value' && canIndent(data) && this.indentation(), this.tools(part))),
      data.note && faultNotice({ message: data.note }, 'warning'),
      dataView({ data, label, isIndented: this.isIndented }));
  }

  indentation() {
    const onchange = () => {
      this.isIndented = !this.isIndented;
      this.draw();
    };
    return checkbox('Indent', { name: 'indent', checked: this.isIndented, onchange });
  }

  /** @param {'key' | 'value'} part */
  tools(part) {
    const onchange = (/** @type {any} */ event) => {
      this.formats[part] = event.target.value;
      this.load(this.place);
    };
    const label = `Download the bytes of the ${part}`;
    return [
      select({ 'aria-label': `Format of the ${part}`, value: this.formats[part], onchange }, FORMATS),
      button(null, null, { icon: 'download', small: true, href: api.url(`${this.address}/${part}`), download: '', 'aria-label': label, title: label }),
    ];
  }
}

/** @param {Header[]} rows */
function headers(rows) {
  /** @param {Header} header */
  const value = ({ value: data }) => {
    if (!data || (data.text.length <= HEADER_LENGTH && !data.text.includes('\n'))) return preview(data, 'null');
    const start = preview({ ...data, text: data.text.slice(0, HEADER_LENGTH / 5), is_truncated: true }, 'null');
    return h('details', null, h('summary', null, start), dataView({ data, label: 'Header', isIndented: true }));
  };
  return h('section', { class: 'stack', key: 'headers' },
    h('div', { class: 'row' }, h('h3', null, 'Headers'), badge(count(rows.length))),
    localList({
      label: 'Headers', rows, prefix: 'headers', limit: 20,
      search: rows.length > 20 ? (header) => `${header.name} ${header.value?.text ?? ''}` : undefined,
      columns: [
        { title: 'Name', cell: (header) => name(header.name.slice(0, HEADER_LENGTH)) },
        { title: 'Value', cell: value },
        { title: 'Copy', actions: true, cell: (header) => header.value && copyButton(header.value.text, 'Copy header') },
      ],
    }));
}
