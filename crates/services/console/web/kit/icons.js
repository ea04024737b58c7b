// Line icons on a grid of 16 by 16. They are decoration: the text or label next to them has the meaning.

import { svg } from './dom.js';

const CIRCLE = 'M8 1.75a6.25 6.25 0 1 0 0 12.5 6.25 6.25 0 0 0 0-12.5';

const PATHS = {
  overview: 'M1.5 8.5h3l2-5.5 3 10 2-4.5h3',
  topic: 'M2 3.5h12M2 8h8M2 12.5h10.5',
  group: 'M6 7.5a2.5 2.5 0 1 0 0-5 2.5 2.5 0 0 0 0 5M1.5 13.5c.3-4.7 8.7-4.7 9 0M10.8 2.8c2.2.8 2.2 3.6 0 4.4M12.5 10.3c1.2.6 1.9 1.7 2 3.2',
  schema: 'M5.5 2.5C2 2.5 5.5 8 2 8c3.5 0 0 5.5 3.5 5.5M10.5 2.5C14 2.5 10.5 8 14 8c-3.5 0 0 5.5-3.5 5.5',
  plug: 'M5.75 1.75V5M10.25 1.75V5M3.5 5h9v2a4.5 4.5 0 0 1-9 0zM8 11.5v2.75',
  lock: 'M3 7h10v7H3zM5 7V5a3 3 0 0 1 6 0v2',
  transaction: 'M2.5 5h11L11 2.5M13.5 11h-11L5 13.5',
  move: 'M2 4h2.5l5 8H14l-2-2M14 12l-2 2M9 4h5l-2-2M14 4l-2 2M2 12h3',
  log: 'M3 1.75h10v12.5H3zM5.5 5h5M5.5 8h5M5.5 11h3',
  node: 'M2 2.5h12V7H2zM2 9h12v4.5H2zM4.5 4.75h.1M4.5 11.25h.1',
  store: 'M2.5 4c0-2.8 11-2.8 11 0v8c0 2.8-11 2.8-11 0zM2.5 4c0 2.8 11 2.8 11 0M2.5 8c0 2.8 11 2.8 11 0',
  user: 'M8 8a3 3 0 1 0 0-6 3 3 0 0 0 0 6M2.5 14c.5-4.7 10.5-4.7 11 0',
  search: 'M7 2a5 5 0 1 0 0 10A5 5 0 0 0 7 2M10.75 10.75 14 14',
  plus: 'M8 3v10M3 8h10',
  close: 'm4 4 8 8M12 4l-8 8',
  check: 'm3 8.5 3.5 3.5L13 4.5',
  copy: 'M5.5 5.5H14V14H5.5zM10.5 3V2H2v8.5h1',
  edit: 'm11 2 3 3-8.5 8.5L2 14l.5-3.5zM9 4l3 3',
  trash: 'M2.5 4h11M6 4V2h4v2M4 4l.5 10h7L12 4',
  download: 'M8 2v8M4.5 7 8 10.5 11.5 7M2.5 13.5h11',
  send: 'M14 2 2 7l5 2 2 5zM14 2 7 9',
  play: 'M4.5 2.5v11L13 8z',
  pause: 'M5.5 3v10M10.5 3v10',
  stop: 'M3.5 3.5h9v9h-9z',
  reset: 'M2.5 2.5V6H6M2.8 6A5.5 5.5 0 1 1 2.8 10',
  left: 'M10 3.5 5.5 8l4.5 4.5',
  right: 'M6 3.5 10.5 8 6 12.5',
  up: 'M8 13V3M4 7l4-4 4 4',
  down: 'M8 3v10M4 9l4 4 4-4',
  menu: 'M2 4h12M2 8h12M2 12h12',
  logout: 'M6.5 2.5h-4v11h4M6.5 8H14l-3-3M14 8l-3 3',
  sun: 'M8 5.5a2.5 2.5 0 1 0 0 5 2.5 2.5 0 0 0 0-5M8 1.5v1M8 13.5v1M1.5 8h1M13.5 8h1M3.4 3.4l.7.7M11.9 11.9l.7.7M3.4 12.6l.7-.7M11.9 4.1l.7-.7',
  moon: 'M13.75 9.5A6 6 0 1 1 6.5 2.25a5.6 5.6 0 0 0 7.25 7.25',
  screen: 'M2 3h12v8H2zM5.5 13.75h5',
  empty: 'M2 9l2-6h8l2 6v4H2zM2 9h3.5l1 1.5h3l1-1.5H14',
  info: `${CIRCLE}M8 7.5V11M8 5v.1`,
  good: `${CIRCLE}M5.25 8.25l2 2 3.5-4`,
  warning: 'M8 2 1.5 13.5h13zM8 6.5v3M8 11.5v.1',
  danger: `${CIRCLE}M8 4.75v3.75M8 11v.1`,
};

/** @typedef {keyof typeof PATHS} IconName */

/** @param {IconName} name */
export function icon(name) {
  return svg('svg', { class: 'icon', viewBox: '0 0 16 16', 'aria-hidden': true }, svg('path', { d: PATHS[name] }));
}
