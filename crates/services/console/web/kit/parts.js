// The parts that pages are made of. A page is a list of them; the shell puts space between them.
//
//   [pageHeader({ title: 'Topics', actions: changeButton('Create topic', open, { kind: 'primary', icon: 'plus' }) }),
//    stats(stat('Partitions', count(n)), stat('Offline', count(m), { tone: 'danger' })),
//    columns(card({ title: 'Throughput' }, chart), card({ title: 'Nodes', flush: true }, table))]
//
// Classes for own markup: `stack` (column with gaps), `row` (wrapping line), `toolbar`, `push` (to the right end),
// `muted`, `small`, `mono`, `number`, `nowrap`, `truncate`, `tone-good` and so on, `visually-hidden`. Colours and sizes are
// variables in style/base.css.

import { session } from './api.js';
import { h } from './dom.js';
import { MISSING, name, plainName } from './format.js';
import { icon } from './icons.js';

/** @import { Content, Props } from './dom.js' */
/** @import { IconName } from './icons.js' */
/** @typedef {'neutral' | 'info' | 'good' | 'warning' | 'danger'} Tone */
/** @typedef {{ kind?: 'primary' | 'danger' | 'quiet', icon?: IconName, small?: boolean } & Props} ButtonOptions */
/** @typedef {{ params: Record<string, string>, signal: AbortSignal }} Page The signal ends when the page is left. */

/**
 * The page's heading. It also sets the title of the browser's tab.
 * @param {{ title: string, parents?: [label: string, href: string][], badges?: Content, description?: Content, actions?: Content }} header
 */
export function pageHeader({ title, parents = [], badges, description, actions }) {
  document.title = `${plainName(title)} · Klamm`;
  const trail = parents.map(([label, href]) => [h('a', { href }, name(label)), icon('right')]);
  return h('header', { class: 'page-header' },
    h('div', { class: 'page-title' },
      trail.length > 0 && h('nav', { class: 'trail', 'aria-label': 'Breadcrumb' }, trail),
      h('div', { class: 'row' }, h('h1', null, name(title)), badges),
      description && h('p', { class: 'muted' }, description)),
    actions && h('div', { class: 'row' }, actions));
}

/** Links to the views of a page. Without `current`, the address decides. @param {string} label @param {{ label: string, href: string, count?: Content, current?: boolean }[]} items */
export function tabs(label, items) {
  const links = items.map(({ label: text, href, count, current = href === location.pathname }) =>
    h('a', { href, 'aria-current': current ? 'page' : null }, text, count != null && h('span', { class: 'badge' }, count)));
  return h('nav', { class: 'tabs', 'aria-label': label }, links);
}

/** One of a few choices, such as a time range. @param {string} label @param {[value: string, text: Content][]} choices @param {string} chosen @param {(value: string) => void} choose */
export function segmented(label, choices, chosen, choose) {
  const buttons = choices.map(([value, text]) =>
    h('button', { type: 'button', 'aria-pressed': value === chosen, onclick: () => choose(value) }, text));
  return h('div', { class: 'segmented', role: 'group', 'aria-label': label }, buttons);
}

/** A section with a border. `flush` has no padding, for tables. @param {{ title?: Content, description?: Content, actions?: Content, flush?: boolean }} options @param {...Content} content */
export function card({ title, description, actions, flush }, ...content) {
  const heading = h('div', null, h('h2', null, title), description && h('p', { class: 'muted small' }, description));
  return h('section', { class: ['card', flush && 'flush'] },
    title && h('header', null, heading, actions && h('div', { class: 'row' }, actions)),
    h('div', { class: 'card-body stack' }, content));
}

/** Side by side as far as there is room. @param {...Content} content */
export function columns(...content) {
  return h('div', { class: 'columns' }, content);
}

/** @param {...Content} tiles */
export function stats(...tiles) {
  return h('dl', { class: 'stats' }, tiles);
}

/** @param {string} label @param {Content} value @param {{ detail?: Content, tone?: Tone, href?: string }} [options] */
export function stat(label, value, { detail, tone, href } = {}) {
  return h('div', { class: 'stat', key: label },
    h('dt', null, href ? h('a', { href }, label) : label),
    h('dd', { class: ['stat-value', tone && `tone-${tone}`] }, value),
    detail && h('dd', { class: 'muted small' }, detail));
}

/** @param {Content} text @param {Tone} [tone] */
export function badge(text, tone = 'neutral') {
  return h('span', { class: ['badge', `tone-${tone}`] }, text);
}

/** A dot and a word. It is calmer than a badge in each row of a table. @param {Content} text @param {Tone} tone */
export function status(text, tone) {
  return h('span', { class: 'status' }, h('span', { class: ['dot', `tone-${tone}`] }), text);
}

/** Names and values. Entries that are `false` or `null` are left out. @param {([Content, Content] | false | null | undefined)[]} entries */
export function facts(entries) {
  const rows = entries.map((entry) => entry && [h('dt', null, entry[0]), h('dd', null, entry[1] ?? MISSING)]);
  return h('dl', { class: 'facts' }, rows);
}

/** A bar for a fraction from 0 to 1. @param {number} fraction @param {{ label: string, text?: Content, tone?: Tone }} options */
export function meter(fraction, { label, text, tone = 'info' }) {
  const percent = Math.round(Math.min(1, Math.max(0, fraction || 0)) * 100);
  const bar = h('span', { class: `tone-${tone}`, style: { width: `${percent}%` } });
  return h('span', { class: 'meter' }, h('span', { role: 'meter', 'aria-label': label, 'aria-valuenow': percent }, bar), text);
}

/** With `href`, a link that looks like a button. Other options are attributes. @param {Content} text @param {((event: any) => void) | null} onclick @param {ButtonOptions} [options] */
export function button(text, onclick, { kind, icon: iconName, small, ...props } = {}) {
  const shared = { class: ['button', kind, small && 'compact', !text && 'square'], onclick, ...props };
  const content = [iconName && icon(iconName), text];
  return props.href ? h('a', shared, content) : h('button', { type: 'button', ...shared }, content);
}

/** @param {IconName} iconName @param {string} label @param {(event: any) => void} onclick @param {ButtonOptions} [options] */
export function iconButton(iconName, label, onclick, options) {
  return button(null, onclick, { kind: 'quiet', small: true, icon: iconName, 'aria-label': label, title: label, ...options });
}

/** A button that is absent in read-only mode. @param {Content} text @param {(event: any) => void} onclick @param {ButtonOptions} [options] */
export function changeButton(text, onclick, options) {
  return session.read_only ? null : button(text, onclick, options);
}

/** A link whose text is a name that a user has chosen. @param {string} href @param {string} text */
export function nameLink(href, text) {
  return h('a', { href }, name(text));
}
