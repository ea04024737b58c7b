// A key or value in full. A long one is shown in parts, so the page stays responsive.

import { copyButton, json } from '../../kit/code.js';
import { h, patch, widget } from '../../kit/dom.js';
import { visibleText } from '../../kit/format.js';
import { iconButton } from '../../kit/parts.js';

/** @import { Data } from './types.js' */
/** @typedef {{ data: Data, label: string, isIndented: boolean }} Options */

/** Number of characters in a part; a multiple of the 32 in a line of hex. */
const PART_LENGTH = 65_536;

/** @param {Data} data */
export function canIndent({ format, text }) {
  return ['json', 'avro', 'protobuf', 'json_schema'].includes(format) && text.length <= PART_LENGTH;
}

/** Lines with position, 16 bytes, and their ASCII characters. @param {string} hex @param {number} start */
function dump(hex, start) {
  const lines = (hex.match(/.{1,32}/g) ?? []).map((line, index) => {
    const pairs = line.match(/../g) ?? [];
    const characters = String.fromCharCode(...pairs.map((pair) => Number.parseInt(pair, 16))).replace(/[^ -~]/g, '·');
    return `${(start + index * 16).toString(16).padStart(8, '0')}  ${pairs.join(' ').padEnd(47)}  ${characters}`;
  });
  return lines.join('\n');
}

/** @param {Options} options @param {number} part */
function block({ data: { format, text }, label }, part) {
  const shown = text.slice(part * PART_LENGTH, (part + 1) * PART_LENGTH);
  const isHex = format === 'hex';
  return h('div', { class: ['code', isHex && 'record-dump'] },
    h('pre', { key: part, tabindex: 0, role: 'group', 'aria-label': label }, isHex ? dump(shown, (part * PART_LENGTH) / 2) : visibleText(shown)),
    copyButton(text, `Copy ${label.toLowerCase()}`));
}

/** @param {number} part @param {number} parts @param {(part: number) => void} go */
function pager(part, parts, go) {
  return h('div', { class: 'pager' },
    h('span', { role: 'status' }, `Part ${part + 1} of ${parts}`),
    iconButton('left', 'Previous part', () => go((part + parts - 1) % parts), { kind: undefined }),
    iconButton('right', 'Next part', () => go((part + 1) % parts), { kind: undefined }));
}

export const dataView = widget((host) => {
  /** @type {Options} */ let options;
  let part = 0;
  /** @param {number} wanted */
  function draw(wanted) {
    const { data, label, isIndented } = options;
    const parts = Math.ceil(data.text.length / PART_LENGTH);
    part = wanted;
    patch(host, () => (isIndented && canIndent(data) ? json(data.text, label) : [block(options, part), parts > 1 && pager(part, parts, draw)]));
  }
  host.className = 'stack record-data';
  return (/** @type {Options} */ latest) => {
    const isSame = latest.data === options?.data;
    options = latest;
    draw(isSame ? part : 0);
  };
});
