// Draws a graph in layers (Sugiyama): edges lead from each layer to the next, and a longer edge has a slot of its own in
// each layer that it passes. "Along" is the direction of the flow, and "across" that of a layer.

/** @import { Arrow, Drawing, Edge, Part } from './layout.js' */
/** @typedef {{ id?: string, row: number, before: Slot[], after: Slot[], size: number, centre: number }} Slot Without an id, an edge passes. */
/** @typedef {Edge & { slots: Slot[], isBack: boolean }} Route Its slots are in the order of the layers. */
/** @typedef {{ rows: Slot[][], routes: Route[] }} Layers */

/** In pixels. */
const BOX = { narrowest: 150, widest: 236 };
const GAP = { along: 44, across: 14 };
const PASSING = 10;
/** An edge that closes a cycle runs beside the others. */
const BESIDE = 14;
const SWEEPS = 4;
/** Maximum number of slots for edges. With more, layers are slow and cannot be read. */
const PASSING_MAX = 2000;

/** The layer of each id. A box without predecessors is just before its first successor. @param {string[]} ids @param {Edge[]} forward */
function rowsOf(ids, forward) {
  const [incoming, outgoing] = [Map.groupBy(forward, ({ to }) => to), Map.groupBy(forward, ({ from }) => from)];
  /** @type {Map<string, number>} */ const rows = new Map();
  const row = (/** @type {string} */ id) => rows.get(id) ?? 0;
  for (const id of ids) rows.set(id, (incoming.get(id) ?? []).reduce((most, { from }) => Math.max(most, row(from) + 1), 0));
  for (const [id, edges] of outgoing) if (!incoming.has(id)) rows.set(id, edges.reduce((least, { to }) => Math.min(least, row(to) - 1), Infinity));
  return row;
}

/** @param {Slot[]} slots @param {number} otherwise */
const middle = (slots, otherwise) => (slots.length ? slots.reduce((sum, slot) => sum + slot.centre, 0) / slots.length : otherwise);

/** Visits the layers forth and back, each with its side towards those that have just been visited. @param {Slot[][]} rows @param {(row: Slot[], side: 'before' | 'after') => void} visit */
function sweep(rows, visit) {
  for (let round = 0; round < SWEEPS; round++) {
    for (const row of rows.toReversed()) visit(row, 'after');
    for (const row of rows) visit(row, 'before');
  }
}

/** Orders each layer by the middles of its neighbours, so that few edges cross. @param {Slot[][]} rows */
function untangle(rows) {
  const number = (/** @type {Slot[]} */ row) => row.forEach((slot, index) => (slot.centre = index));
  rows.forEach(number);
  sweep(rows, (row, side) => {
    // Slots without neighbours on this side keep their places.
    const moving = row.filter((slot) => slot[side].length).toSorted((a, b) => middle(b[side], 0) - middle(a[side], 0) || b.centre - a.centre);
    row.forEach((slot, index) => (row[index] = (slot[side].length && moving.pop()) || slot));
    number(row);
  });
}

/** @param {Part} part @returns {Layers | null} */
export function layersOf({ ids, edges }) {
  const order = new Map(ids.map((id, index) => [id, index]));
  const isBack = (/** @type {Edge} */ { from, to }) => (order.get(from) ?? 0) > (order.get(to) ?? 0);
  const forward = edges.map((edge) => (isBack(edge) ? { from: edge.to, to: edge.from } : edge));
  const rowOf = rowsOf(ids, forward);
  if (forward.reduce((sum, { from, to }) => sum + rowOf(to) - rowOf(from) - 1, 0) > PASSING_MAX) return null;
  /** @type {Slot[][]} */ const rows = [];
  /** @param {number} row @param {string} [id] */
  function add(row, id) {
    /** @type {Slot} */ const slot = { id, row, before: [], after: [], size: PASSING, centre: 0 };
    (rows[row] ??= []).push(slot);
    return slot;
  }
  const boxes = new Map(ids.map((id) => [id, add(rowOf(id), id)]));
  const routes = edges.map((edge, index) => {
    const [first, last] = /** @type {Slot[]} */ ([boxes.get(forward[index].from), boxes.get(forward[index].to)]);
    const slots = [first, ...Array.from({ length: last.row - first.row - 1 }, (_, step) => add(first.row + step + 1)), last];
    slots.slice(1).forEach((slot, step) => {
      slot.before.push(slots[step]);
      slots[step].after.push(slot);
    });
    return { ...edge, slots, isBack: isBack(edge) };
  });
  untangle(rows);
  return { rows, routes };
}

/** @param {Slot[]} row */
const lengthOf = (row) => row.reduce((sum, slot) => sum + slot.size + GAP.across, -GAP.across);

/** Moves each slot towards its neighbours. Slots that would overlap move as one block. @param {Slot[]} row @param {'before' | 'after'} side @param {number} extent */
function align(row, side, extent) {
  /** @type {{ slots: Slot[], shift: number }[]} */ const blocks = [];
  /** @type {Map<Slot, number>} */ const packed = new Map();
  let end = 0;
  for (const slot of row) {
    packed.set(slot, end + slot.size / 2);
    const wanted = middle(slot[side], middle([...slot.before, ...slot.after], slot.centre));
    let block = { slots: [slot], shift: wanted - end - slot.size / 2 };
    for (let last = blocks.at(-1); last && last.shift > block.shift; last = blocks.at(-1)) {
      const slots = [...last.slots, ...block.slots];
      block = { slots, shift: (last.shift * last.slots.length + block.shift * block.slots.length) / slots.length };
      blocks.pop();
    }
    blocks.push(block);
    end += slot.size + GAP.across;
  }
  const free = extent - lengthOf(row);
  for (const { slots, shift } of blocks) for (const slot of slots) slot.centre = (packed.get(slot) ?? 0) + Math.min(free, Math.max(0, shift));
}

/** Sets the centres, and returns the size across. @param {Slot[][]} rows @param {number} limit */
function spread(rows, limit) {
  const extent = Math.min(limit, 2 * rows.reduce((most, row) => Math.max(most, lengthOf(row)), 0));
  for (const slot of rows.flat()) slot.centre = extent / 2;
  sweep(rows, (row, side) => align(row, side, extent));
  const start = rows.reduce((least, [first]) => Math.min(least, first.centre - first.size / 2), Infinity);
  for (const slot of rows.flat()) slot.centre = Math.round(slot.centre - start);
  return rows.flat().reduce((most, slot) => Math.max(most, Math.ceil(slot.centre + slot.size / 2)), 0);
}

/**
 * @param {Route} route @param {{ start: number, end: number }[]} bands Where each layer is, along.
 * @param {(id: string) => number} depth The size of a box, along. @param {(along: number, across: number) => string} point @returns {Arrow}
 */
function arrowOf({ from, to, slots, isBack }, bands, depth, point) {
  const across = (/** @type {Slot} */ slot) => slot.centre + (isBack && slot.id !== undefined ? BESIDE : 0);
  const [first, last] = [slots[0], slots[slots.length - 1]];
  const start = bands[first.row].start + depth(first.id ?? '');
  const curves = slots.slice(1).map((slot, step) => {
    // The line is straight under the head.
    const [a, b] = [bands[slot.row - 1].end + (isBack ? 6 : 0), bands[slot.row].start - 6];
    const [left, reached] = [across(slots[step]), across(slot)];
    return `L${point(a, left)}C${point((a + b) / 2, left)} ${point((a + b) / 2, reached)} ${point(b, reached)}`;
  });
  const [tip, at, length] = isBack ? [start, across(first), 7] : [bands[last.row].start, across(last), -7];
  const line = `M${point(start, across(first))}${curves.join('')}L${point(bands[last.row].start, across(last))}`;
  return { from, to, isBack, line, head: `M${point(tip, at)}L${point(tip + length, at - 4)} ${point(tip + length, at + 4)}z` };
}

/** The width of a box with which each layer fits into `room`. @param {Slot[][]} rows @param {number} room */
function widthInRows(rows, room) {
  return rows.reduce((least, row) => {
    const boxes = row.filter((slot) => slot.id !== undefined).length;
    return Math.min(least, (room - (row.length - 1) * GAP.across - (row.length - boxes) * PASSING) / boxes);
  }, Infinity);
}

/**
 * Null if it does not fit. `columns` is the largest number of layers of all parts, so that they have the same direction.
 * @param {Layers} layers @param {number} columns @param {(id: string) => number} height @param {number} room @returns {Drawing | null}
 */
export function layered({ rows, routes }, columns, height, room) {
  const inColumns = (room + GAP.along) / columns - GAP.along;
  const isSideways = inColumns >= BOX.narrowest;
  const width = Math.floor(Math.min(BOX.widest, isSideways ? inColumns : widthInRows(rows, room)));
  if (width < BOX.narrowest) return null;
  const [depth, size] = isSideways ? [() => width, height] : [height, () => width];
  for (const slot of rows.flat()) if (slot.id !== undefined) slot.size = size(slot.id);
  const across = spread(rows, isSideways ? Infinity : room);
  const gap = isSideways ? Math.min(2 * GAP.along, GAP.along + Math.floor(inColumns - width)) : GAP.along;
  let along = -gap;
  const bands = rows.map((row) => {
    const start = along + gap;
    along = start + row.reduce((most, { id }) => Math.max(most, id === undefined ? 0 : depth(id)), 0);
    return { start, end: along };
  });
  const xy = (/** @type {number} */ a, /** @type {number} */ b) => (isSideways ? [a, b] : [b, a]);
  const boxes = rows.flat().flatMap(({ id, row, centre, size: own }) => {
    const [x, y] = xy(bands[row].start, Math.max(0, Math.round(centre - own / 2)));
    return id === undefined ? [] : { id, x, y, width };
  });
  const arrows = routes.map((route) => arrowOf(route, bands, depth, (a, b) => xy(a, b).join(' ')));
  return { width: xy(along, across)[0], height: xy(along, across)[1], boxes, arrows };
}
