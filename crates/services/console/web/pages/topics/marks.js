// The marks of replicas. Each state has a shape of its own, so colour is not needed to tell them apart.

import { h, svg } from '../../kit/dom.js';

/** @import { Replica } from './parts.js' */
/** @typedef {keyof typeof MARKS} Mark */

/** Paths relative to the centre, for a radius. @param {number} r */
const square = (r) => `m${-r} ${-r}h${2 * r}v${2 * r}h${-2 * r}z`;

/** @satisfies {Record<string, { label: string, shape: (radius: number) => string }>} */
export const MARKS = {
  leader: { label: 'Leader', shape: square },
  in_sync: { label: 'In sync', shape: square },
  out_of_sync: { label: 'Out of sync', shape: (r) => `m0 ${-r}l${r} ${2 * r}h${-2 * r}z` },
  offline: { label: 'Offline', shape: (r) => `m${-r} ${-r}l${2 * r} ${2 * r}m0 ${-2 * r}l${-2 * r} ${2 * r}` },
  adding: { label: 'Being added', shape: (r) => `m${-r} 0h${2 * r}m${-r} ${-r}v${2 * r}` },
  removing: { label: 'Being removed', shape: (r) => `m${-1.5 * r} 0h${3 * r}` },
};

/** A replica that is being removed is struck through. @param {Replica} replica @returns {Mark[]} */
export function marksOf({ state, movement }) {
  if (movement === 'adding' && state === 'out_of_sync') return ['adding'];
  return movement === 'removing' ? [state, 'removing'] : [state];
}

/** @param {Replica} replica */
export function inWords(replica) {
  return marksOf(replica).map((mark) => MARKS[mark].label.toLowerCase()).join(', ');
}

/** @param {Mark[]} marks */
export function markIcon(marks) {
  return svg('svg', { class: 'mark-icon', viewBox: '0 0 14 14', 'aria-hidden': true },
    marks.map((mark) => svg('path', { class: `mark ${mark}`, d: `M7 7${MARKS[mark].shape(4)}` })));
}

/** @param {Replica} replica */
export function replicaChip(replica) {
  return h('span', { class: 'replica', title: `Broker ${replica.broker}: ${inWords(replica)}` },
    markIcon(marksOf(replica)), replica.broker, h('span', { class: 'visually-hidden' }, ` ${inWords(replica)};`));
}
