// The dialog that tells whether a principal may do something, and why.

import { api } from '../../kit/api.js';
import { openDialog } from '../../kit/dialog.js';
import { h, patch } from '../../kit/dom.js';
import { field, fieldRow, input, readForm, select } from '../../kit/form.js';
import { visibleText } from '../../kit/format.js';
import { debounced } from '../../kit/live.js';
import { faultNotice, notice } from '../../kit/states.js';
import { OPERATIONS, aclTable, choices } from './terms.js';

/** @import { Values } from '../../kit/form.js' */
/** @import { Start } from './acl-create.js' */
/** @import { AclSet } from './terms.js' */

/** @param {Start} start */
export function checkDialog(start) {
  const form = h('div', { class: 'stack', oninput: edited });
  const result = h('div', { class: 'stack', role: 'status' });
  const askSoon = debounced(ask);
  let question = new AbortController();

  function edited() {
    question.abort();
    patch(form, () => fields(start, readForm(form)));
    patch(result, () => h('p', { class: 'preview-pending' }, 'The decision appears here.'));
    askSoon();
  }

  async function ask() {
    if (form.querySelector(':invalid')) return;
    const { signal } = (question = new AbortController());
    const query = Object.fromEntries(Object.entries(readForm(form)).map(([key, value]) => [key, value.trim()]));
    const content = await api.get('/acls/check', query, signal).then(decision, faultNotice);
    if (!signal.aborted) patch(result, () => content);
  }

  openDialog({ title: 'Check access', wide: true }, h('div', { class: 'dialog-body stack' }, form, result));
  edited();
  form.querySelector('input')?.focus();
}

/** @param {Start} start @param {Values} values */
function fields(start, { resource_type: type = 'topic' }) {
  return [
    fieldRow(
      field('Principal', input({ name: 'principal', required: true, value: start.principal })),
      field('Address of the client', input({ name: 'host', placeholder: 'Optional' }))),
    fieldRow(
      field('Resource', select({ name: 'resource_type' }, choices(Object.keys(OPERATIONS)))),
      type !== 'cluster' && field('Name', input({ name: 'resource_name', required: true, value: start.topic })),
      field('Operation', select({ name: 'operation' }, choices(OPERATIONS[type])))),
  ];
}

/** @param {{ allowed: boolean, explanation: string, acl: AclSet | null, caveats: string[] }} answer */
function decision({ allowed, explanation, acl, caveats }) {
  return [
    notice(allowed ? 'good' : 'danger', allowed ? 'Allowed' : 'Denied', visibleText(explanation)),
    acl && aclTable('The deciding ACL', [acl]),
    caveats.map((text) => h('p', { class: 'muted' }, text)),
  ];
}
