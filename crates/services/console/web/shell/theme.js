// The choice between light and dark colours. By default the system decides.

import { h, patch } from '../kit/dom.js';
import { icon } from '../kit/icons.js';
import { segmented } from '../kit/parts.js';

/** @type {[string, string, import('../kit/icons.js').IconName][]} */
const THEMES = [['', 'System theme', 'screen'], ['light', 'Light theme', 'sun'], ['dark', 'Dark theme', 'moon']];
const root = document.documentElement;

/** Browsers that block cookies also refuse the storage. @param {() => unknown} access */
function withStorage(access) {
  try {
    access();
  } catch {
    // The choice lasts until the page is loaded again.
  }
}

export function restoreTheme() {
  withStorage(() => (root.dataset.theme = localStorage.getItem('theme') ?? ''));
}

export function themeSwitch() {
  const host = h('div');
  /** @param {string} theme */
  function choose(theme) {
    root.dataset.theme = theme;
    withStorage(() => localStorage.setItem('theme', theme));
    draw();
  }
  const draw = () => patch(host, () => segmented('Theme',
    THEMES.map(([theme, label, iconName]) => [theme, [icon(iconName), h('span', { class: 'visually-hidden' }, label)]]),
    root.dataset.theme ?? '', choose));
  draw();
  return host;
}
