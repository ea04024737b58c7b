// The replicas of a topic as a grid of brokers and partitions, which wraps into bands. A band has one path for each
// kind of mark, so thousands of replicas need only a few elements.

import { h, patch, svg, widget } from '../../kit/dom.js';
import { plural } from '../../kit/format.js';
import { MARKS, inWords, markIcon, marksOf } from './marks.js';

/** @import { Mark } from './marks.js' */
/** @import { Broker, Partition } from './parts.js' */
/** @typedef {{ brokers: Broker[], partitions: Partition[] }} Options */
/** @typedef {{ brokers: Broker[], left: number, cell: number, point: (partition?: Partition) => void }} Grid */

/** In pixels. */
const CELL = { smallest: 13, largest: 30 };
const TOP = 18;
const CHARACTER = 7;

/** @param {Partition[]} partitions @param {Grid} grid */
function marks(partitions, { brokers, left, cell }) {
  const rows = new Map(brokers.map(({ id }, row) => [id, row]));
  const placed = partitions.flatMap(({ replicas }, column) => replicas.flatMap((replica) => marksOf(replica).map((mark) => {
    const centre = `M${left + (column + 0.5) * cell} ${TOP + ((rows.get(replica.broker) ?? 0) + 0.5) * cell}`;
    return { mark, d: centre + MARKS[mark].shape(Math.round(cell * 0.28)) };
  })));
  const byMark = Object.groupBy(placed, ({ mark }) => mark);
  return Object.keys(MARKS).map((mark) => svg('path', { class: `mark ${mark}`, d: byMark[/** @type {Mark} */ (mark)]?.map(({ d }) => d).join('') }));
}

/** @param {Partition[]} partitions @param {Grid} grid */
function labels(partitions, { brokers, left, cell }) {
  const width = String(partitions.at(-1)?.partition).length * CHARACTER + 4;
  const step = width <= cell ? 1 : 5;
  return [
    partitions.map(({ partition }, column) => column % step === 0 && svg('text', { x: left + (column + 0.5) * cell, y: TOP - 6, class: 'column' }, partition)),
    brokers.map(({ id }, row) => [
      svg('text', { x: 0, y: TOP + (row + 0.5) * cell }, `Broker ${id}`),
      svg('rect', { x: left, y: TOP + row * cell + 0.5, width: partitions.length * cell, height: cell - 1, rx: 3 }),
    ]),
  ];
}

/** @param {Partition[]} partitions @param {Grid} grid */
function band(partitions, grid) {
  const { brokers, left, cell, point } = grid;
  /** @param {PointerEvent & { currentTarget: Element }} event */
  const pointed = (event) => point(partitions[Math.floor((event.clientX - event.currentTarget.getBoundingClientRect().left - left) / cell)]);
  const size = { width: left + partitions.length * cell + CHARACTER, height: TOP + brokers.length * cell };
  return svg('svg', { ...size, onpointermove: pointed, onpointerdown: pointed }, labels(partitions, grid), marks(partitions, grid));
}

/** @param {Options} options @param {number} width @param {Grid['point']} point */
function bands({ brokers, partitions }, width, point) {
  const left = `Broker ${brokers.at(-1)?.id} `.length * CHARACTER;
  const room = width - left - 3 * CHARACTER;
  const cell = Math.min(CELL.largest, Math.max(CELL.smallest, Math.floor(room / partitions.length)));
  const columns = partitions.length * cell <= room ? partitions.length : Math.max(5, Math.floor(room / cell / 5) * 5);
  const starts = Array.from({ length: Math.ceil(partitions.length / columns) }, (_, index) => index * columns);
  return starts.map((start) => band(partitions.slice(start, start + columns), { brokers, left, cell, point }));
}

function legend() {
  return Object.entries(MARKS).map(([mark, { label }]) => h('span', { class: 'replica' }, markIcon([/** @type {Mark} */ (mark)]), label));
}

/** @param {Partition} [pointed] */
function caption(pointed) {
  if (!pointed) return '\u00a0';
  return [h('strong', null, `Partition ${pointed.partition}`), pointed.replicas.map((replica) => ` · broker ${replica.broker}: ${inWords(replica)}`)];
}

/** @type {(options: Options) => HTMLElement} */
export const diagram = widget((host, life) => {
  /** @type {Options} */ let options;
  const pointed = h('p', { class: 'small truncate', 'aria-hidden': true }, caption());
  const point = (/** @type {Partition | undefined} */ partition) => patch(pointed, () => caption(partition));
  const draw = () => patch(host, () => {
    const label = `${plural(options.partitions.length, 'partition')} on ${plural(options.brokers.length, 'broker')}. The table below lists the replicas.`;
    return [
      h('div', { class: 'legend' }, legend()),
      h('div', { class: 'bands', role: 'img', 'aria-label': label, tabindex: 0, onpointerleave: () => point(undefined) }, bands(options, host.clientWidth, point)),
      pointed,
    ];
  });
  const resized = new ResizeObserver(() => requestAnimationFrame(draw));
  resized.observe(host);
  life.addEventListener('abort', () => resized.disconnect());
  host.className = 'diagram';
  return (/** @type {Options} */ latest) => {
    options = latest;
    draw();
  };
});
