// Places the boxes of a directed graph so that it fits a width. Each connected part is placed on its own: all in layers
// from left to right if they fit, otherwise each in layers from top to bottom, or at last in one column.

import { lanes } from './lanes.js';
import { layered, layersOf } from './layers.js';

/** @typedef {{ from: string, to: string }} Edge */
/** @typedef {{ ids: string[], edges: Edge[] }} Part Its ids are in the order of the flow. Only edges that close a cycle lead back. */
/** @typedef {{ id: string, x: number, y: number, width: number }} Box */
/** @typedef {Edge & { line: string, head: string, isBack: boolean }} Arrow */
/** @typedef {{ width: number, height: number, boxes: Box[], arrows: Arrow[] }} Drawing */

/** Below this width in pixels, layers would have too little room for names. */
const NARROW = 520;

/** @param {string[]} ids @param {Edge[]} edges @param {(edge: Edge) => [string, string][]} pairs */
function neighbours(ids, edges, pairs) {
  const lists = new Map(ids.map((id) => [id, /** @type {string[]} */ ([])]));
  for (const [id, other] of edges.flatMap(pairs)) lists.get(id)?.push(other);
  return (/** @type {string} */ id) => lists.get(id) ?? [];
}

/** Each id comes after its predecessors, and soon after them. A cycle is entered at the first id that has been reached. @param {string[]} ids @param {Edge[]} edges */
function inFlowOrder(ids, edges) {
  const [after, before] = [neighbours(ids, edges, ({ from, to }) => [[from, to]]), neighbours(ids, edges, ({ from, to }) => [[to, from]])];
  const waiting = new Map(ids.map((id) => [id, before(id).length]));
  const ready = ids.filter((id) => !waiting.get(id)).toReversed();
  /** @type {Set<string>} */ const done = new Set();
  /** @type {Set<string>} */ const reached = new Set();
  while (done.size < ids.length) {
    const id = ready.pop() ?? entryOfCycle([...reached, ...ids].find((it) => !done.has(it)) ?? '', before, done, reached);
    if (done.has(id)) continue;
    done.add(id);
    // Ends come first, so that they stay next to their predecessor.
    for (const next of after(id).toSorted((a, b) => after(a).length - after(b).length).toReversed()) {
      reached.add(next);
      waiting.set(next, (waiting.get(next) ?? 0) - 1);
      if (!waiting.get(next)) ready.push(next);
    }
  }
  return [...done];
}

/** `start` may only wait for a cycle. Going back from it leads into one. @param {string} start @param {(id: string) => string[]} before @param {Set<string>} done @param {Set<string>} reached */
function entryOfCycle(start, before, done, reached) {
  /** @type {string[]} */ const trail = [];
  let id = start;
  while (!trail.includes(id)) {
    trail.push(id);
    id = before(id).find((it) => !done.has(it)) ?? id;
  }
  return trail.slice(trail.indexOf(id)).find((it) => reached.has(it)) ?? id;
}

/** @param {string[]} ids @param {Edge[]} edges @returns {Part[]} */
function partsOf(ids, edges) {
  const near = neighbours(ids, edges, ({ from, to }) => [[from, to], [to, from]]);
  /** @type {Map<string, string>} */ const roots = new Map();
  for (const root of ids) {
    if (roots.has(root)) continue;
    const found = new Set([root]);
    for (const id of found) for (const other of near(id)) found.add(other);
    for (const id of found) roots.set(id, root);
  }
  const ownEdges = Map.groupBy(edges, ({ from }) => roots.get(from));
  return [...Map.groupBy(ids, (id) => roots.get(id))].map(([root, own]) => {
    const inner = ownEdges.get(root) ?? [];
    return { ids: inFlowOrder(own, inner), edges: inner };
  });
}

/**
 * The widths of the boxes do not depend on their heights, so heights can be measured after a first layout.
 * @param {string[]} ids @param {Edge[]} edges @param {(id: string) => number} height @param {number} room @returns {Drawing[]}
 */
export function layout(ids, edges, height, room) {
  const known = new Set(ids);
  const parts = partsOf([...known], edges.filter(({ from, to }) => from !== to && known.has(from) && known.has(to)));
  const layers = parts.map((part) => (room < NARROW ? null : layersOf(part)));
  const depth = layers.reduce((most, it) => Math.max(most, it?.rows.length ?? Infinity), 0);
  return parts.map((part, index) => (layers[index] && layered(layers[index], depth, height, room)) ?? lanes(part, height, room));
}
