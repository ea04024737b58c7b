// A directed graph. Its boxes are HTML, so names wrap and links work. Screen readers get them as lists in the order of
// the flow, and the edges as sentences.

import { h, patch, svg, widget } from '../../kit/dom.js';
import { plainName } from '../../kit/format.js';
import { layout } from './layout.js';

/** @import { Content } from '../../kit/dom.js' */
/** @import { Drawing, Edge } from './layout.js' */
/** @typedef {{ id: string, label: string, classes: (string | false)[], content: () => Content }} Item `label` names it in the sentences of others. */
/** @typedef {{ items: Item[], edges: Edge[] }} Graph */

/** Maximum number of drawings until the boxes have their measured heights. */
const ROUNDS = 3;
/** A graph with more boxes scrolls, so that the rest of the page stays near. */
const LARGE = 40;

/** @param {Graph} graph */
function lookups({ items, edges }) {
  const byId = new Map(items.map((item) => [item.id, item]));
  const [incoming, outgoing] = [Map.groupBy(edges, ({ to }) => to), Map.groupBy(edges, ({ from }) => from)];
  /** @param {string} start @param {string[]} [ids] */
  function sentence(start, ids = []) {
    const labels = ids.flatMap((id) => byId.get(id)?.label ?? []);
    return labels.length ? `${start} ${labels.map(plainName).join(', ')}. ` : '';
  }
  const inWords = (/** @type {string} */ id) => sentence('From', incoming.get(id)?.map(({ from }) => from)) + sentence('To', outgoing.get(id)?.map(({ to }) => to));
  return { byId, inWords };
}

/** @param {Drawing} drawing @param {ReturnType<typeof lookups>} lookup @param {(id?: string) => void} point */
function part({ width, height, boxes, arrows }, { byId, inWords }, point) {
  const lines = arrows.map(({ from, to, line, head, isBack }) =>
    svg('g', { class: isBack && 'back', 'data-from': from, 'data-to': to }, svg('path', { d: line }), svg('path', { d: head, class: 'head' })));
  const items = boxes.map(({ id, x, y, width: own }) => {
    const [enter, leave] = [() => point(id), () => point()];
    const handlers = { onpointerenter: enter, onpointerleave: leave, onfocusin: enter, onfocusout: leave };
    const style = { left: `${x}px`, top: `${y}px`, width: `${own}px` };
    return h('li', { key: id, 'data-id': id, class: ['box', ...(byId.get(id)?.classes ?? [])], style, ...handlers },
      byId.get(id)?.content(), h('span', { class: 'visually-hidden' }, inWords(id)));
  });
  return h('div', { style: { width: `${width}px`, height: `${height}px` } }, svg('svg', { width, height, 'aria-hidden': true }, lines), h('ol', null, items));
}

/** @type {(graph: Graph) => HTMLElement} */
export const graph = widget((host, life) => {
  /** @type {Graph} */ let shown;
  /** @type {Map<string | undefined, number>} */ let heights = new Map();
  /** @type {string | undefined} */ let pointed;
  let room = 0;

  /** @param {string} [id] */
  function point(id) {
    pointed = id;
    for (const edge of host.querySelectorAll('g')) edge.classList.toggle('pointed', edge.dataset.from === id || edge.dataset.to === id);
  }

  function draw() {
    room = host.clientWidth;
    if (!room) return;
    const [ids, lookup] = [shown.items.map(({ id }) => id), lookups(shown)];
    for (let round = 0; round < ROUNDS; round++) {
      const assumed = heights;
      const drawings = layout(ids, shown.edges, (id) => assumed.get(id) ?? 0, room);
      patch(host, () => drawings.map((drawing) => part(drawing, lookup, point)));
      heights = new Map([.../** @type {NodeListOf<HTMLElement>} */ (host.querySelectorAll('.box'))].map((box) => [box.dataset.id, box.offsetHeight]));
      if (ids.every((id) => heights.get(id) === assumed.get(id))) break;
    }
    point(pointed);
  }

  const resized = new ResizeObserver(() => requestAnimationFrame(() => host.clientWidth !== room && draw()));
  resized.observe(host);
  life.addEventListener('abort', () => resized.disconnect());
  host.className = 'graph';
  return (/** @type {Graph} */ latest) => {
    shown = latest;
    host.classList.toggle('large', new Set(shown.items.map(({ id }) => id)).size > LARGE);
    draw();
  };
});
