// The types of the API for connectors, and the parts that several of their views have.

import { code, command } from '../../kit/code.js';
import { h } from '../../kit/dom.js';
import { MISSING, visibleText } from '../../kit/format.js';
import { card, pageHeader, status } from '../../kit/parts.js';

/** @import { Tone } from '../../kit/parts.js' */
/**
 * @typedef {object} Summary
 * @property {string} name
 * @property {string} type
 * @property {string} class
 * @property {string} state That of the connector itself, which can run while its tasks have failed.
 * @property {string | null} worker
 * @property {number} tasks_running
 * @property {number} tasks_failed
 * @property {number} tasks_total
 * @property {string | null} group
 * @property {number | null} lag
 * @property {boolean} is_lag_partial
 * @property {string | null} lag_unknown
 * @property {string | null} last_error
 * @property {string[]} warnings
 */
/** @typedef {{ id: number, state: string, worker: string | null, last_error: string | null, trace: string | null }} Task */
/**
 * @typedef {object} Connector
 * @property {Summary} summary
 * @property {string | null} trace
 * @property {Task[]} tasks
 * @property {string[]} progress
 * @property {Record<string, string>} config
 * @property {string[]} topics
 * @property {{ partition: unknown, offset: unknown }[]} offsets
 * @property {object[]} positions
 * @property {{ what: string, fault: import('../../kit/states.js').FaultLike }[]} missing
 */
/** @typedef {{ name: string, old: string | null, new: string | null }} ChangedSetting */
/** @typedef {{ name: string, previous_state: string | null, settings: ChangedSetting[], tasks: number[], warnings: string[] }} Outcome */

/** What the API returns instead of a secret. */
export const HIDDEN = '[hidden]';

/** @type {Record<string, Tone>} */
const TONES = { failed: 'danger', running: 'good', restarting: 'warning', unassigned: 'warning' };

/** @param {string} word */
export const capitalized = (word) => word.charAt(0).toUpperCase() + word.slice(1);

/** @param {string} state */
export const stateCell = (state) => status(capitalized(state), TONES[state] ?? 'neutral');

/** The state, unless failed tasks or warnings matter more. @param {Summary} connector @returns {[string, Tone]} */
export function condition({ state, tasks_failed: failed, warnings }) {
  if (failed > 0 && state === 'running') return [failed > 1 ? 'Tasks failed' : 'Task failed', 'danger'];
  if (warnings.length > 0 && state === 'running') return ['Running with warnings', 'warning'];
  return [capitalized(state), TONES[state] ?? 'neutral'];
}

/** @param {string} className */
export const simpleName = (className) => className.slice(className.lastIndexOf('.') + 1);

/** @param {{ last_error: string | null }} row */
export const errorCell = ({ last_error: error }) => (error ? h('span', { class: 'connector-error', title: error }, visibleText(error)) : MISSING);

/** @param {string | null} value */
export function valueCell(value) {
  if (value === null) return MISSING;
  return value === '' ? h('i', { class: 'muted' }, 'empty') : h('span', { class: ['mono connector-value', value === HIDDEN && 'muted'] }, visibleText(value));
}

export function withoutConnect() {
  return [
    pageHeader({ title: 'Connectors' }),
    card({ title: 'This console knows no Kafka Connect cluster' },
      h('p', null, 'To manage connectors here, add the URLs of one or more workers, Klamm’s or Java’s, and restart the node:'),
      code('klamm.console.connect.url=http://HOST:8083', 'Setting'),
      h('p', null, 'The command line needs no restart:'),
      command('klamm connector list --connect-url http://HOST:8083')),
  ];
}
