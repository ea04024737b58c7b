// Draws a graph as one column of boxes. An edge to the next box is straight, and the others run in lanes on the left.

/** @import { Arrow, Drawing, Edge, Part } from './layout.js' */

/** In pixels. */
const WIDEST = 420;
const GAP = 22;
const LANE = 10;
/** From the nearest lane to the boxes. */
const MARGIN = 16;
/** From the top of a box to where edges arrive, and from its bottom to where they leave. */
const PORT = 14;

/**
 * The lane of each edge; 0 is next to the boxes. Edges with a common end share a lane, so that a topic with 50 readers
 * needs only one.
 * @param {Edge[]} edges @param {(id: string) => number} row
 */
function lanesOf(edges, row) {
  const [outgoing, incoming] = [Map.groupBy(edges, ({ from }) => from), Map.groupBy(edges, ({ to }) => to)];
  const bundles = Map.groupBy(edges, ({ from, to }) => {
    if (row(from) > row(to)) return `back ${to}`;
    return (outgoing.get(from)?.length ?? 0) >= (incoming.get(to)?.length ?? 0) ? `from ${from}` : `to ${to}`;
  });
  const spans = [...bundles.values()].map((bundle) => {
    const ports = bundle.flatMap(({ from, to }) => [row(from) + 0.5, row(to)]).toSorted((a, b) => a - b);
    return { bundle, first: ports[0], last: ports[ports.length - 1] };
  });
  /** @type {(typeof spans)[]} */ const taken = [];
  /** @type {Map<Edge, number>} */ const result = new Map();
  for (const span of spans.toSorted((a, b) => a.last - a.first - (b.last - b.first))) {
    const free = taken.findIndex((others) => others.every((other) => other.last < span.first || span.last < other.first));
    const lane = free < 0 ? taken.push([]) - 1 : free;
    taken[lane].push(span);
    for (const edge of span.bundle) result.set(edge, lane);
  }
  return { laneOf: result, count: taken.length };
}

/** @param {Part} part @param {(id: string) => number} height @param {number} room @returns {Drawing} */
export function lanes({ ids, edges }, height, room) {
  const rows = new Map(ids.map((id, index) => [id, index]));
  const row = (/** @type {string} */ id) => rows.get(id) ?? 0;
  const { laneOf, count } = lanesOf(edges.filter(({ from, to }) => row(to) !== row(from) + 1), row);
  const spacing = Math.min(LANE, room / 4 / count);
  const x = count && Math.ceil(MARGIN + (count - 1) * spacing + 1);
  const width = Math.min(WIDEST, room - x);
  let end = -GAP;
  const boxes = ids.map((id) => {
    const y = end + GAP;
    end = y + height(id);
    return { id, x, y, width };
  });
  /** @param {Edge} edge @returns {Arrow} */
  function arrowOf(edge) {
    const [bottom, top, lane] = [boxes[row(edge.from)].y + height(edge.from), boxes[row(edge.to)].y, laneOf.get(edge)];
    const isBack = top < bottom;
    if (lane === undefined) return { ...edge, isBack, line: `M${x + width / 2} ${bottom}V${top}`, head: `M${x + width / 2} ${top}l-4-7h8z` };
    const [left, turn] = [x - MARGIN - lane * spacing, isBack ? -6 : 6];
    const line = `M${x} ${bottom - PORT}H${left + 6}q-6 0-6 ${turn}V${top + PORT - turn}q0 ${turn} 6 ${turn}H${x}`;
    return { ...edge, isBack, line, head: `M${x} ${top + PORT}l-7-4v8z` };
  }
  return { width: x + width, height: end, boxes, arrows: edges.map(arrowOf) };
}
