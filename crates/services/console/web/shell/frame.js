// What surrounds every page: navigation, node, user and theme.

import { api, session } from '../kit/api.js';
import { h } from '../kit/dom.js';
import { name } from '../kit/format.js';
import { icon } from '../kit/icons.js';
import { badge, iconButton } from '../kit/parts.js';
import { toast } from '../kit/states.js';
import { SECTIONS } from './routes.js';
import { themeSwitch } from './theme.js';

export function logo() {
  return [h('img', { src: '/favicon.svg', alt: '', width: 24, height: 24 }), 'Klamm'];
}

export async function openGoTo() {
  if (!document.querySelector('dialog')) (await import('./goto.js')).goTo();
}

function logOut() {
  api.send({ method: 'DELETE', path: '/session' }).then(() => location.assign('/'), (fault) => toast(fault.message, 'danger'));
}

function footer() {
  const hasLogin = session.login_required && session.user;
  return h('div', { class: 'sidebar-footer' },
    session.read_only && h('div', null, badge('Read-only', 'warning')),
    h('a', { class: 'identity', href: `/nodes/${session.node_id}`, title: `Cluster ${session.cluster_id}` }, icon('node'), `Node ${session.node_id}`),
    hasLogin && h('div', { class: 'identity' }, icon('user'), h('span', { class: 'truncate' }, name(hasLogin)), iconButton('logout', 'Log out', logOut)),
    h('div', { class: 'row' }, themeSwitch(), h('span', { class: 'push muted small' }, `v${session.version}`)));
}

export function frame() {
  const links = SECTIONS.map((section) => h('a', { href: section.href }, icon(section.icon), section.label));
  const setMenu = (/** @type {boolean} */ isOpen) => (menu.ariaExpanded = String(isOpen));
  /** @type {HTMLElement} */
  const menu = iconButton('menu', 'Menu', () => setMenu(menu.ariaExpanded !== 'true'), { small: false, id: 'menu' });
  const shortcut = navigator.userAgent.includes('Mac') ? '⌘K' : 'Ctrl K';
  const sidebar = h('header', { class: 'sidebar' },
    h('a', { class: 'brand', href: '/' }, logo()),
    h('button', { type: 'button', class: 'go-to', onclick: openGoTo }, icon('search'), 'Go to…', h('kbd', { 'aria-hidden': true }, shortcut)),
    menu, h('nav', { 'aria-label': 'Main' }, links), footer());
  const main = h('main', { id: 'main', tabindex: -1 });
  const skip = (/** @type {Event} */ event) => {
    event.preventDefault();
    main.focus();
  };
  return {
    main,
    elements: [h('a', { class: 'skip button', href: '#main', onclick: skip }, 'Skip to content'), sidebar, main],
    /** Marks the section of the address. */
    update() {
      setMenu(false);
      links.forEach((link, index) => (link.ariaCurrent = SECTIONS[index].matches.test(location.pathname) ? 'page' : null));
    },
  };
}
