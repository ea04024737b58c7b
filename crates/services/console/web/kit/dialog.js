// Modal dialogs. Escape and leaving the page close them, and the focus returns to where it was.

import { h, uniqueId } from './dom.js';
import { iconButton } from './parts.js';

/** @import { Content } from './dom.js' */

/** Shows a `dialog` element, and removes it when it is closed. @param {HTMLDialogElement} dialog */
export function showModal(dialog) {
  const life = new AbortController();
  addEventListener('popstate', () => dialog.close(), { signal: life.signal });
  dialog.addEventListener('close', () => {
    life.abort();
    dialog.remove();
  });
  document.body.appendChild(dialog).showModal();
  return { close: () => dialog.close(), signal: life.signal };
}

/** Put the content in an element of class `dialog-body`, which scrolls. @param {{ title: Content, wide?: boolean }} options @param {...Content} content */
export function openDialog({ title, wide }, ...content) {
  const id = uniqueId();
  /** @type {HTMLDialogElement} */
  const dialog = h('dialog', { class: ['dialog', wide && 'wide'], 'aria-labelledby': id },
    h('div', { class: 'dialog-header' }, h('h2', { id }, title), iconButton('close', 'Close', () => dialog.close())), content);
  return showModal(dialog);
}
