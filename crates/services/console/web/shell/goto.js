// The dialog that jumps to a page, a topic or a group.

import { api } from '../kit/api.js';
import { showModal } from '../kit/dialog.js';
import { h, patch } from '../kit/dom.js';
import { input } from '../kit/form.js';
import { name } from '../kit/format.js';
import { icon } from '../kit/icons.js';
import { debounced } from '../kit/live.js';
import { navigate, path } from '../kit/url.js';
import { SECTIONS } from './routes.js';

/** @typedef {{ label: string, href: string, icon: import('../kit/icons.js').IconName, kind?: string }} Target */

/** @type {Target[]} */
const PAGES = [...SECTIONS, { label: 'Users', href: '/access/users', icon: 'user' }, { label: 'Quotas', href: '/access/quotas', icon: 'overview' }];

/** A list that cannot be loaded has no matches. @param {string} search @param {AbortSignal} signal @returns {Promise<Target[]>} */
async function find(search, signal) {
  /** @param {string} list @returns {Promise<any[]>} */
  const items = (list) => api.get(list, { search, limit: 6 }, signal).then((page) => page.items, () => []);
  const [topics, groups] = await Promise.all([items('/topics'), items('/groups')]);
  return [
    ...topics.map((topic) => /** @type {Target} */ ({ label: topic.name, href: path`/topics/${topic.name}`, icon: 'topic', kind: 'Topic' })),
    ...groups.map((group) => /** @type {Target} */ ({ label: group.id, href: path`/groups/${group.id}`, icon: 'group', kind: 'Group' })),
  ];
}

/** @param {Target} target @param {number} index @param {boolean} isChosen */
function option({ label, href, icon: iconName, kind = 'Page' }, index, isChosen) {
  return h('div', { role: 'option', id: `target-${index}`, 'aria-selected': isChosen, onclick: () => navigate(href) },
    icon(iconName), h('span', { class: 'truncate' }, name(label)), h('span', { class: 'push muted small' }, kind));
}

export function goTo() {
  let targets = PAGES;
  let chosen = 0;
  let search = new AbortController();
  const list = h('div', { role: 'listbox', id: 'targets', 'aria-label': 'Matches', tabindex: -1 });
  const field = input({ role: 'combobox', 'aria-label': 'Page, topic or group', placeholder: 'Go to a page, topic or group', 'aria-controls': 'targets', oninput, onkeydown });

  /** @param {number} index */
  function choose(index) {
    chosen = (index + targets.length) % targets.length || 0;
    patch(list, () => targets.map((target, each) => option(target, each, each === chosen)));
    list.hidden = !targets.length;
    field.ariaExpanded = String(!list.hidden);
    field.setAttribute('aria-activedescendant', list.children[chosen]?.id ?? '');
    list.children[chosen]?.scrollIntoView({ block: 'nearest' });
  }

  const searchSoon = debounced(async () => {
    const { signal } = (search = new AbortController());
    const found = field.value.trim() ? await find(field.value.trim(), signal) : [];
    if (signal.aborted) return;
    targets = [...targets, ...found];
    choose(chosen);
  }, 100);

  function oninput() {
    search.abort();
    targets = PAGES.filter((page) => page.label.toLowerCase().includes(field.value.trim().toLowerCase()));
    choose(0);
    searchSoon();
  }

  /** @param {KeyboardEvent} event */
  function onkeydown(event) {
    if (event.key === 'ArrowDown' || event.key === 'ArrowUp') choose(chosen + (event.key === 'ArrowUp' ? -1 : 1));
    else if (event.key === 'Enter' && targets[chosen]) navigate(targets[chosen].href);
    else return;
    event.preventDefault();
  }

  showModal(h('dialog', { class: 'dialog palette', 'aria-label': 'Go to', closedby: 'any' },
    h('label', { class: 'search' }, icon('search'), field), list, h('p', { class: 'no-match muted' }, 'No matches')));
  choose(0);
}
