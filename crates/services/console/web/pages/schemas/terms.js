// Formats and compatibility levels, and the parts that several views of schemas have.

import { code, command } from '../../kit/code.js';
import { h } from '../../kit/dom.js';
import { visibleText } from '../../kit/format.js';
import { card, pageHeader } from '../../kit/parts.js';

/** @typedef {{ name: string, subject: string, version: number }} Reference */
/** @typedef {{ kind: 'same' | 'removed' | 'added' | 'gap', text: string }} DiffLine */
/**
 * @typedef {object} Version
 * @property {number} version
 * @property {number} id
 * @property {string} format
 * @property {string} text
 * @property {Reference[]} references
 * @property {number} referrer_count
 * @property {{ subject: string, version: number }[]} referenced_by
 */
/**
 * @typedef {object} Subject
 * @property {string} name
 * @property {string | null} topic
 * @property {string} compatibility
 * @property {boolean} inherits_compatibility
 * @property {string | null} mode
 * @property {{ version: number, deleted: boolean }[]} versions
 * @property {Version} schema
 */

/** @type {Record<string, string>} */
export const FORMATS = { avro: 'Avro', json: 'JSON Schema', protobuf: 'Protobuf' };

/** @type {Record<string, string>} */
export const LEVELS = {
  backward: 'A new version must read the data of the latest one. Upgrade consumers first.',
  backward_transitive: 'A new version must read the data of all earlier ones. Upgrade consumers first.',
  forward: 'The latest version must read the data of a new one. Upgrade producers first.',
  forward_transitive: 'All earlier versions must read the data of a new one. Upgrade producers first.',
  full: 'A new version and the latest one must read each other’s data.',
  full_transitive: 'A new version and all earlier ones must read each other’s data.',
  none: 'Every valid schema is accepted, also one that breaks existing programs.',
};

/** @param {string} level */
export function levelTitle(level) {
  return level[0].toUpperCase() + level.slice(1).replace('_', ', ');
}

/** Maximum number of lines of a diff, each of which is an element. */
const MAX_LINES = 5000;

/** @param {DiffLine[]} lines */
export function diffView(lines) {
  if (!lines.length) return h('p', { class: 'muted' }, 'Text and references are equal.');
  const line = (/** @type {DiffLine} */ { kind, text }) =>
    h(kind === 'added' ? 'ins' : kind === 'removed' ? 'del' : 'span', { class: kind }, { same: '  ', added: '+ ', removed: '- ', gap: '  ⋯' }[kind], visibleText(text));
  return [
    h('pre', { class: 'diff', tabindex: 0, role: 'group', 'aria-label': 'Differences' }, lines.slice(0, MAX_LINES).map(line)),
    lines.length > MAX_LINES && h('p', { class: 'muted' }, `These are the first ${MAX_LINES} lines; klamm schema diff prints all.`),
  ];
}

export function withoutRegistry() {
  return [
    pageHeader({ title: 'Schemas' }),
    card({ title: 'This node has no Schema Registry' },
      h('p', null, 'To start one in the broker, add this setting and restart the node:'),
      code('klamm.schema.registry.listeners=http://:8081', 'Setting'),
      h('p', null, 'A registry that runs elsewhere is available on the command line:'),
      command('klamm schema list --registry http://HOST:8081')),
  ];
}
