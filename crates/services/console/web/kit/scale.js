// The geometry of charts: round values for axes, and lines with gaps.

/** @typedef {[time: number, value: number | null | undefined]} Point Milliseconds since 1970. No value is a gap. */

/** Round values from 0 to at least `max`. @param {number} max @param {boolean} [whole] */
export function valueTicks(max, whole) {
  const rough = (max > 0 ? max : 1) / 4;
  const magnitude = 10 ** Math.floor(Math.log10(rough));
  const round = [1, 2, 5].map((factor) => factor * magnitude).find((step) => step >= rough) ?? 10 * magnitude;
  const step = whole || max <= 0 ? Math.max(1, round) : round;
  return Array.from({ length: Math.max(1, Math.ceil(max / step)) + 1 }, (_, index) => index * step);
}

const SECONDS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10_800, 21_600, 43_200, 86_400];

/** At most `most` round local times. @param {number} from @param {number} to @param {number} most */
export function timeTicks(from, to, most) {
  const rough = (to - from) / most;
  const step = SECONDS.map((seconds) => seconds * 1000).find((each) => each >= rough) ?? Math.ceil(rough / 864e5) * 864e5;
  const zone = new Date(from).getTimezoneOffset() * 60_000;
  const first = Math.ceil((from - zone) / step) * step + zone;
  return { step, ticks: Array.from({ length: Math.floor((to - first) / step) + 1 }, (_, index) => first + index * step) };
}

/**
 * The paths of a line and of the area between it and 0.
 * @param {Point[]} points @param {(time: number) => number} x @param {(value: number) => number} y
 * @param {number} [gap] Points that are further apart are not connected.
 */
export function paths(points, x, y, gap = Infinity) {
  /** @type {string[][][]} */ const runs = [];
  let previous = null;
  for (const [time, value] of points) {
    if (value != null && (previous === null || time - previous > gap)) runs.push([]);
    if (value != null) runs.at(-1)?.push([x(time).toFixed(1), y(value).toFixed(1)]);
    previous = value == null ? null : time;
  }
  // `h0` makes a single point visible.
  const lines = runs.map((run) => `M${run.join('L')}h0`);
  return { line: lines.join(''), area: lines.map((line, index) => `${line}V${y(0)}H${runs[index][0][0]}z`).join('') };
}
