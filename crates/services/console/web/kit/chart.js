// Values over time. The legend shows the latest values, or those under the pointer; arrow keys move through time.
//
//   timeChart({ label: 'Throughput', format: byteRate, series: [{ name: 'In', points: [[time, value], ..] }, ..] })
//   sparkline([3, 5, null, 4], 'Lag is falling')

import { h, patch, svg, widget } from './dom.js';
import { clock, compact, name, plainName } from './format.js';
import { paths, timeTicks, valueTicks } from './scale.js';

/** @import { Point } from './scale.js' */
/**
 * @typedef {object} ChartOptions
 * @property {string} label
 * @property {{ name: string, points: Point[] }[]} series Up to six have their own colour. Times ascend.
 * @property {(value: number | null | undefined) => string} [format]
 * @property {number} [from] The time range, by default that of the points.
 * @property {number} [to]
 * @property {number} [gap] Points that are more milliseconds apart are not connected.
 * @property {boolean} [whole] The values are whole numbers.
 * @property {boolean} [area] Fills the area under the lines. By default with one or two series.
 * @property {number} [height]
 */
/** @typedef {ReturnType<typeof layout>} Layout */

/** @param {ChartOptions} options @param {number} width */
function layout({ series, format = compact, height = 180, whole, ...range }, width) {
  const points = series.flatMap((each) => each.points).filter(([time]) => time >= (range.from ?? 0) && time <= (range.to ?? Infinity));
  const times = [...new Set(points.map(([time]) => time))].toSorted((a, b) => a - b);
  const to = range.to ?? times.at(-1) ?? Date.now();
  const from = Math.min(range.from ?? times[0] ?? to, to - 10_000);
  const max = points.reduce((most, [, value]) => Math.max(most, value ?? 0), 0);
  const ticks = valueTicks(max, whole);
  const left = 10 + 6.5 * Math.max(...ticks.map((tick) => format(tick).length));
  const [right, bottom] = [width - 4, height - 22];
  return {
    width, height, format, times, from, to, max, ticks, left, right, bottom,
    x: (/** @type {number} */ time) => left + ((time - from) / (to - from)) * (right - left),
    y: (/** @type {number} */ value) => bottom - (value / ticks[ticks.length - 1]) * (bottom - 8),
  };
}

/** @param {Layout} layout */
function axes({ x, y, ticks, format, from, to, left, right, height }) {
  const { step, ticks: times } = timeTicks(from, to, Math.max(2, (right - left) / 80));
  return svg('g', { class: 'axes' },
    ticks.map((tick) => [
      svg('path', { d: `M${left} ${Math.round(y(tick)) + 0.5}H${right}` }),
      svg('text', { x: left - 8, y: y(tick) + 4, 'text-anchor': 'end' }, format(tick)),
    ]),
    times.filter((time) => x(time) < right - 22).map((time) =>
      svg('text', { x: x(time), y: height - 4, 'text-anchor': 'middle' }, clock(time).slice(0, step < 60_000 ? 8 : 5))));
}

/** @param {Point[]} points @param {number | undefined} time */
const valueAt = (points, time) => points.findLast((point) => time === undefined || point[0] === time)?.[1];

/** @param {ChartOptions} options @param {Layout} layout @param {number} [cursor] */
function lines({ series, gap, area = series.length < 3 }, { x, y, from, to }, cursor) {
  return series.map(({ points }, index) => {
    const shape = paths(points.filter(([time]) => time >= from && time <= to), x, y, gap);
    const value = valueAt(points, cursor);
    return svg('g', { class: `series-${index % 6}` },
      area && svg('path', { class: 'area', d: shape.area }), svg('path', { class: 'line', d: shape.line }),
      cursor !== undefined && value != null && svg('circle', { cx: x(cursor), cy: y(value), r: 3.5 }));
  });
}

/** @param {ChartOptions} options @param {Layout} layout @param {number} [cursor] */
function legend({ series }, { format }, cursor) {
  const entries = series.map((each, index) => h('span', { class: 'status' },
    h('span', { class: `dot series-${index % 6}` }), name(each.name), h('strong', null, format(valueAt(each.points, cursor)))));
  return h('div', { class: 'legend' }, entries, h('span', { class: 'push' }, cursor !== undefined && clock(cursor)));
}

/** For screen readers, the chart is a slider over time. @param {ChartOptions} options @param {Layout} layout @param {number} [cursor] */
function alternative({ label, series }, { times, format, from, to, max }, cursor) {
  const values = series.map((each) => `${plainName(each.name)} ${format(valueAt(each.points, cursor))}`);
  return {
    role: 'slider',
    'aria-label': `${label} from ${clock(from)} to ${clock(to)}, maximum ${format(max)}`,
    'aria-valuemax': Math.max(0, times.length - 1),
    'aria-valuenow': Math.max(0, cursor === undefined ? times.length - 1 : times.indexOf(cursor)),
    'aria-valuetext': `${cursor === undefined ? 'Latest' : clock(cursor)}: ${values.join(', ')}`,
  };
}

/** @type {Record<string, number>} */
const STEPS = { ArrowLeft: -1, ArrowRight: 1, PageDown: -10, PageUp: 10, Home: -Infinity, End: Infinity };

/** @param {Layout} layout @param {number | undefined} cursor @param {(time?: number) => void} move */
function handlers({ times, x }, cursor, move) {
  /** @param {PointerEvent & { currentTarget: Element }} event */
  const point = ({ clientX, currentTarget }) => {
    const distance = (/** @type {number} */ time) => Math.abs(x(time) - clientX + currentTarget.getBoundingClientRect().left);
    move(times.reduce((best, time) => (distance(time) < distance(best) ? time : best), times[0]));
  };
  /** @param {KeyboardEvent} event */
  const onkeydown = (event) => {
    if (!STEPS[event.key] || event.altKey) return;
    event.preventDefault();
    const index = (cursor === undefined ? times.length - 1 : times.indexOf(cursor)) + STEPS[event.key];
    move(times[Math.min(times.length - 1, Math.max(0, index))]);
  };
  return { tabindex: 0, onpointermove: point, onpointerdown: point, onkeydown, onpointerleave: () => move(), onblur: () => move() };
}

/** @param {ChartOptions} options @param {Layout} shape @param {number | undefined} cursor @param {(time?: number) => void} move */
function plot(options, shape, cursor, move) {
  const { width, height, times, x, left, right, bottom } = shape;
  return h('div', { class: 'plot', ...alternative(options, shape, cursor), ...handlers(shape, cursor, move) },
    svg('svg', { width, height, 'aria-hidden': true }, axes(shape),
      svg('path', { class: 'cursor', d: cursor === undefined ? null : `M${x(cursor)} 4V${bottom}` }),
      lines(options, shape, cursor),
      !times.length && svg('text', { x: (left + right) / 2, y: bottom / 2 + 8, 'text-anchor': 'middle' }, 'No data yet')));
}

const chartWidget = widget((host, signal) => {
  /** @type {ChartOptions} */ let options;
  /** @type {number | undefined} */ let cursor;
  let width = 0;
  /** @param {number} [time] */
  function draw(time) {
    const shape = layout(options, width || 300);
    cursor = time !== undefined && shape.times.includes(time) ? time : undefined;
    patch(host, () => [plot(options, shape, cursor, draw), legend(options, shape, cursor)]);
  }
  const observer = new ResizeObserver(([{ contentRect }]) => {
    if (contentRect.width === width) return;
    width = contentRect.width;
    draw(cursor);
  });
  host.className = 'chart';
  signal.addEventListener('abort', () => observer.disconnect());
  observer.observe(host);
  return (/** @type {ChartOptions} */ latest) => {
    options = latest;
    draw(cursor);
  };
});

/** @param {ChartOptions} options */
export function timeChart(options) {
  return chartWidget(options, options.label);
}

/** A small line without axes. Without a label it is decoration. @param {(number | null)[]} values @param {string} [label] */
export function sparkline(values, label) {
  const max = Math.max(...values.map((value) => value ?? 0)) || 1;
  const x = (/** @type {number} */ index) => 1 + (index / Math.max(1, values.length - 1)) * 78;
  const { line, area } = paths(values.map((value, index) => [index, value]), x, (value) => 19 - (value / max) * 17);
  const meaning = label ? { role: 'img', 'aria-label': label } : { 'aria-hidden': true };
  return svg('svg', { class: 'sparkline series-0', viewBox: '0 0 80 20', ...meaning },
    svg('path', { class: 'area', d: area }), svg('path', { class: 'line', d: line }));
}
