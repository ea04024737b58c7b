// Numbers, times and names as text. Each format shows a missing value as a dash.

import { h } from './dom.js';

/** @typedef {number | null | undefined} Maybe */

export const MISSING = '–';

/** @param {(value: number) => string} format @returns {(value: Maybe) => string} */
const optional = (format) => (value) => (value == null || Number.isNaN(value) ? MISSING : format(value));

/** At most three significant digits. @param {number} value */
const short = (value) => String(Math.abs(value) >= 100 ? Math.round(value) : Number(value.toPrecision(Math.abs(value) < 1 ? 2 : 3)));

/** @param {number} value @param {string[]} units Each is 1,000 times the previous one. @returns {string} */
function scaled(value, [unit, ...larger]) {
  return Math.abs(value) < 999.5 || !larger.length ? short(value) + unit : scaled(value / 1000, larger);
}

/** `1,234,567` */
export const count = optional((value) => String(Math.round(value)).replace(/\B(?=(\d{3})+$)/g, ','));
/** `1.23M` */
export const compact = optional((value) => scaled(value, ['', 'k', 'M', 'G', 'T', 'P']));
/** `1.23 MB` */
export const bytes = optional((value) => scaled(value, [' B', ' kB', ' MB', ' GB', ' TB', ' PB', ' EB']));
/** `1.23k/s` */
export const rate = optional((value) => `${compact(value)}/s`);
/** `1.23 MB/s` */
export const byteRate = optional((value) => `${bytes(value)}/s`);
/** `12%` for 0.12 */
export const percent = optional((value) => `${Number((value * 100).toFixed(value < 0.1 ? 1 : 0))}%`);

/** `1 topic`, `2 topics` @param {number} number @param {string} one @param {string} [many] */
export function plural(number, one, many = `${one}s`) {
  return `${count(number)} ${number === 1 ? one : many}`;
}

/** @type {[string, number][]} */
const UNITS = [['d', 86_400], ['h', 3600], ['min', 60], ['s', 1]];

/** Milliseconds as `250 ms`, `1.5 s`, `2 h 5 min` or `7 d`. */
export const duration = optional((ms) => {
  if (ms < 1000) return `${short(ms)} ms`;
  if (ms < 10_000) return `${Number((ms / 1000).toFixed(1))} s`;
  const seconds = Math.round(ms / 1000);
  const first = UNITS.findIndex(([, size]) => seconds >= size);
  const [[unit, size], next] = UNITS.slice(first);
  const rest = next ? Math.floor((seconds % size) / next[1]) : 0;
  return `${count(Math.floor(seconds / size))} ${unit}${rest ? ` ${rest} ${next[0]}` : ''}`;
});

/** @param {number} ms @param {number} from @param {number} to */
function localTime(ms, from, to) {
  const local = new Date(ms - new Date(ms).getTimezoneOffset() * 60_000);
  const isOrdinary = local.getUTCFullYear() >= 0 && local.getUTCFullYear() <= 9999;
  return isOrdinary ? local.toISOString().replace('T', ' ').slice(from, to) : String(ms);
}

/** Milliseconds since 1970 in the browser's time zone: `2026-03-01 14:05:09` */
export const time = optional((ms) => localTime(ms, 0, 19));
/** `2026-03-01 14:05:09.123` */
export const preciseTime = optional((ms) => localTime(ms, 0, 23));
/** `14:05:09` */
export const clock = optional((ms) => localTime(ms, 11, 19));
/** `5 min ago` */
export const ago = optional((ms) => {
  const past = Date.now() - ms;
  const amount = duration(Math.round(Math.abs(past) / 1000) * 1000).split(' ', 2).join(' ');
  return Math.abs(past) < 2000 ? 'just now' : past > 0 ? `${amount} ago` : `in ${amount}`;
});

/** A message of the API as a sentence. A first word that may be a name keeps its case. @param {string} message */
export function sentence(message) {
  return message.replace(/^[a-z](?=[a-z]*[ ,])/, (first) => first.toUpperCase()).replace(/[^.?!]$/, '$&.');
}

/** Control, direction and zero-width characters, and unusual spaces. */
const HIDDEN = /((?! |\u{fe0f})[\p{Cc}\p{Cf}\p{Z}\p{Default_Ignorable_Code_Point}]|^ | $)/u;
const HIDDEN_IN_TEXT = /((?![\t\n\r\u{200d}])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}])/u;

/** @param {string} character */
function escaped(character) {
  const known = { ' ': '␣', '\n': '\\n', '\r': '\\r', '\t': '\\t' }[character];
  return known ?? `\\u{${character.codePointAt(0)?.toString(16)}}`;
}

/** @param {string} text @param {RegExp} hidden */
function marked(text, hidden) {
  return text.split(hidden).map((part, index) => (index % 2 ? h('span', { class: 'escape' }, escaped(part)) : part));
}

/** A name that a user has chosen. Invisible characters are shown, and it cannot reorder the text around it. @param {string} text */
export function name(text) {
  return h('bdi', { class: 'name' }, text === '' ? h('i', { class: 'muted' }, 'empty') : marked(text, HIDDEN));
}

/** The same as a string, for titles, options and labels. @param {string} text */
export function plainName(text) {
  return text.split(HIDDEN).map((part, index) => (index % 2 ? escaped(part) : part)).join('') || '(empty)';
}

/** Users' text of several lines, with control and direction characters shown. @param {string} text */
export function visibleText(text) {
  return marked(text, HIDDEN_IN_TEXT);
}
