// Notices, and what is shown instead of data: loading, empty, failed, forbidden.

import { h } from './dom.js';
import { sentence, visibleText } from './format.js';
import { icon } from './icons.js';
import { button } from './parts.js';

/** @import { Content } from './dom.js' */
/** @import { IconName } from './icons.js' */
/** @typedef {{ kind?: string, message: string, remedy?: string | null }} FaultLike */

/** A text of the API, which has commands between backticks. @param {string} text */
function explained(text) {
  return sentence(text).split(/`([^`]+)`/).map((part, index) => (index % 2 ? h('code', null, visibleText(part)) : visibleText(part)));
}

/** @param {'info' | 'good' | 'warning' | 'danger'} tone @param {Content} title @param {...Content} details */
export function notice(tone, title, ...details) {
  return h('div', { class: ['notice', `tone-${tone}`] }, icon(tone),
    h('div', null, h('div', { class: 'notice-title' }, title), details.some(Boolean) && h('div', null, details)));
}

/** A fault next to other content. @param {FaultLike} fault @param {'warning' | 'danger'} [tone] */
export function faultNotice({ message, remedy }, tone = 'danger') {
  return notice(tone, explained(message), remedy && explained(remedy));
}

/**
 * The `missing` of a partial response, with one line for each cause. A missing permission is no fault of the cluster.
 * @param {{ what: string, fault: FaultLike }[]} missing
 */
export function missingNotice(missing) {
  const causes = Map.groupBy(missing, ({ fault }) => [fault.message, fault.remedy].flatMap((text) => (text ? sentence(text) : [])).join(' '));
  const lines = [...causes].map(([cause, parts]) => h('p', null, explained(`${sentence(parts.map(({ what }) => what).join(', '))} ${cause}`)));
  const tone = missing.every(({ fault }) => fault.kind === 'forbidden') ? 'info' : 'warning';
  return missing.length > 0 && notice(tone, 'Some data is missing', lines);
}

/** The shell has a banner for a lost connection, and a page for the login. @param {FaultLike} fault */
export function staleNotice({ kind, message }) {
  if (kind === 'unreachable' || kind === 'unauthenticated') return null;
  return notice('warning', 'This data is out of date.', explained(message));
}

/** @param {{ title: Content, text?: Content, action?: Content, icon?: IconName }} state */
export function empty({ title, text, action, icon: iconName = 'empty' }) {
  return h('div', { class: 'state' }, icon(iconName), h('p', { class: 'state-title' }, title),
    text && h('div', { class: 'muted' }, text), action);
}

/** It appears only after a moment, so fast responses do not flicker. */
export function loading() {
  return h('div', { class: 'loading', role: 'status', key: 'loading' }, h('span', { class: 'spinner' }), 'Loading…');
}

/** @type {Record<string, [string, IconName]>} */
const FINAL = {
  forbidden: ['Permission required', 'lock'],
  not_found: ['Not found', 'search'],
  unsupported: ['Not available', 'info'],
  invalid: ['Invalid request', 'warning'],
};

/** A fault instead of the content. @param {FaultLike} fault @param {() => void} [retry] */
export function failure({ kind = '', message, remedy }, retry) {
  const [title, iconName] = FINAL[kind] ?? ['Loading has failed', 'danger'];
  const text = [message, remedy].map((line) => line && h('p', null, explained(line)));
  const action = retry && !FINAL[kind] && button('Try again', retry);
  return h('div', { role: 'alert', key: 'failure' }, empty({ title, text, action, icon: iconName }));
}

/** Confirms an action for a few seconds. @param {Content} text @param {'good' | 'danger' | 'info'} [tone] */
export function toast(text, tone = 'good') {
  const element = h('div', { class: ['toast', `tone-${tone}`] }, icon(tone), h('span', null, text));
  document.getElementById('toasts')?.append(element);
  setTimeout(() => element.remove(), 5000);
}
