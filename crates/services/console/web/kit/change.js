// The dialog for a change: a form, the dry run's preview with the equivalent command, and a button that applies it.
//
//   changeDialog({
//     title: 'Create topic', submit: 'Create',
//     fields: (values) => field('Name', input({ name: 'name', required: true })),
//     request: (values) => ({ method: 'POST', path: '/topics', body: { name: values.name } }),
//     preview: (outcome) => facts([['Partitions', outcome.partitions]]),
//     done: (outcome) => { toast('Topic created'); navigate(..); },
//   });
//
// Each input discards the preview, and only the request of a successful preview can be applied.

import { api, session } from './api.js';
import { command } from './code.js';
import { openDialog } from './dialog.js';
import { h, patch } from './dom.js';
import { input, readForm } from './form.js';
import { name, plainName } from './format.js';
import { debounced, refresh } from './live.js';
import { button } from './parts.js';
import { faultNotice, toast } from './states.js';

/** @import { Request } from './api.js' */
/** @import { Content } from './dom.js' */
/** @import { Values } from './form.js' */
/**
 * @typedef {object} ChangeOptions
 * @property {Content} title
 * @property {string} submit The text of the button.
 * @property {Content} [description]
 * @property {Content | ((values: Values, fault?: Error) => Content)} [fields] A function is drawn again after each input,
 *   at first without values. After changing controls by script, dispatch an `input` event that bubbles.
 * @property {boolean} [manual] For a dry run that must not get half-typed values: it runs only when the user asks for
 *   it. Its fault stays until the next one, and `fields` gets it.
 * @property {(values: Values) => Request | null | Promise<Request | null>} request `null` while the form is incomplete.
 *   The message of an error that it throws is shown.
 * @property {(outcome: any, values: Values) => Content} [preview]
 * @property {(outcome: any) => boolean} [canApply] False if the preview shows that there is nothing to do.
 * @property {(request: Request, outcome: any) => Request} [pin] Puts values of the preview into the applied request.
 * @property {(outcome: any, values: Values) => void} [done] Runs after the dialog has closed, and usually shows a toast.
 * @property {boolean} [danger]
 * @property {string} [confirm] For destructive changes: the name that the user has to type.
 * @property {boolean} [wide]
 */
/** @typedef {{ request: Request, values: Values, command: string, outcome: unknown }} Preview */

/** @param {ChangeOptions} options */
export function changeDialog(options) {
  new ChangeDialog(options).start();
}

class ChangeDialog {
  /** @type {'incomplete' | 'unchecked' | 'checking' | 'checked' | 'failed' | 'applying'} */ state = 'checking';
  /** It stays visible, dimmed, while the next one loads. @type {Preview | undefined} */ preview;
  /** @type {any} */ fault;
  typed = '';
  dryRun = new AbortController();
  checkSoon = debounced(() => this.check(), 250);
  fields = h('fieldset', { class: 'stack fields', role: 'none', oninput: () => this.edited() });
  result = h('div', { class: 'stack' });
  footer = h('div', { class: 'dialog-footer' });

  /** @param {ChangeOptions} options */
  constructor(options) {
    this.options = options;
    const onsubmit = (/** @type {Event} */ event) => {
      event.preventDefault();
      if (this.canApply()) this.apply();
      else if (this.needsCheck()) this.checkNow();
    };
    const body = h('div', { class: 'dialog-body stack' }, options.description && h('div', { class: 'muted' }, options.description), this.fields, this.result);
    this.form = h('form', { onsubmit, novalidate: true }, body, this.footer);
    this.dialog = openDialog(options, this.form);
  }

  start() {
    this.dialog.signal.addEventListener('abort', () => this.dryRun.abort());
    this.drawFields();
    // Fields may depend on the first values of others.
    this.drawFields();
    this.draw();
    /** @type {HTMLElement | null} */ (this.form.querySelector('[autofocus]') ?? this.form.querySelector('input, select, textarea'))?.focus();
    if (this.options.manual) this.enter('unchecked');
    else this.check();
  }

  drawFields() {
    const { fields } = this.options;
    if (typeof fields === 'function') patch(this.fields, () => fields(readForm(this.fields), this.fault));
    else if (!this.fields.firstChild) this.fields.append(...h('div', null, fields).childNodes);
  }

  edited() {
    this.dryRun.abort();
    if (this.options.manual) return this.enter('unchecked', this.fault);
    this.drawFields();
    this.enter('checking');
    this.checkSoon();
  }

  needsCheck() {
    return !!this.options.manual && (this.state === 'unchecked' || this.state === 'failed');
  }

  async checkNow() {
    if (!this.form.reportValidity()) return;
    this.enter('checking');
    await this.check();
    (this.fields.querySelector('[aria-invalid=true]') ?? this.result).scrollIntoView({ block: 'nearest' });
  }

  /** @param {ChangeDialog['state']} state @param {unknown} [fault] */
  enter(state, fault) {
    this.state = state;
    this.fault = fault;
    if (state === 'incomplete' || state === 'unchecked' || state === 'failed') this.preview = undefined;
    if (this.options.manual) this.drawFields();
    this.draw();
  }

  /** The request, unless a required control is empty. @param {Values} values */
  request(values) {
    const invalid = [.../** @type {NodeListOf<HTMLInputElement>} */ (this.fields.querySelectorAll('[name]:invalid'))];
    const wrong = invalid.find(({ validity }) => validity.badInput || !validity.valueMissing);
    if (wrong) throw new Error(`${wrong.labels?.[0]?.textContent ?? wrong.name}: ${wrong.validationMessage}`);
    return invalid.length ? null : this.options.request(values);
  }

  async check() {
    if (this.dialog.signal.aborted) return;
    const { signal } = (this.dryRun = new AbortController());
    try {
      const values = readForm(this.fields);
      const request = await this.request(values);
      const response = request && (await api.send({ method: 'POST', ...request, query: { ...request.query, dry_run: true } }, signal));
      if (signal.aborted) return;
      this.preview = response && { ...response, request, values };
      this.enter(response ? 'checked' : 'incomplete');
    } catch (fault) {
      if (!signal.aborted) this.enter('failed', fault);
    }
  }

  canApply() {
    const { confirm, canApply } = this.options;
    const isConfirmed = confirm === undefined || [confirm, plainName(confirm)].includes(this.typed.trim());
    return this.state === 'checked' && isConfirmed && (canApply?.(this.preview?.outcome) ?? true);
  }

  async apply() {
    const { request, outcome, values } = /** @type {Preview} */ (this.preview);
    const { pin, done = () => toast('The change has been applied') } = this.options;
    this.enter('applying');
    const [result] = await Promise.allSettled([api.send({ method: 'POST', ...(pin?.(request, outcome) ?? request) })]);
    if (result.status === 'fulfilled') {
      this.dialog.close();
      done(result.value.outcome, values);
    } else if (this.dialog.signal.aborted) toast(result.reason.message, 'danger');
    else this.enter('failed', result.reason);
    refresh();
  }

  draw() {
    const { submit, confirm, manual, danger = confirm !== undefined } = this.options;
    const isBusy = this.state === 'checking' || this.state === 'applying';
    this.fields.disabled = this.state === 'applying';
    patch(this.result, () => [
      h('div', { role: 'alert', key: 'fault' }, this.fault && faultNotice(this.fault)),
      this.drawPreview(),
      confirm !== undefined && this.drawConfirmation(confirm),
    ]);
    patch(this.footer, () => [
      isBusy && h('span', { class: 'spinner' }),
      this.state === 'failed' && !manual && button('Check again', () => this.edited(), { kind: 'quiet', key: 'again' }),
      button('Cancel', this.dialog.close, { key: 'cancel' }),
      manual && button('Check', () => this.needsCheck() && this.checkNow(), { key: 'check', 'aria-disabled': !this.needsCheck() }),
      button(submit, null, { type: 'submit', kind: 'primary', class: ['button primary', danger && 'danger'], 'aria-disabled': !this.canApply() }),
    ]);
  }

  drawPreview() {
    if (this.state === 'failed') return null;
    const when = this.options.manual ? ' after the check' : '';
    if (!this.preview) return h('p', { class: 'preview-pending' }, `The preview and the equivalent command appear here${when}.`);
    const outcome = this.options.preview?.(this.preview.outcome, this.preview.values);
    return h('div', { class: 'preview stack', key: 'preview', 'aria-busy': this.state === 'checking' },
      outcome && h('div', { class: 'stack', key: 'outcome' }, h('h3', { class: 'label' }, 'Preview'), outcome),
      (this.options.danger || this.options.confirm !== undefined) && h('p', { class: 'muted small', key: 'cluster' }, `This changes cluster ${session.cluster_id}, through ${location.host}.`),
      h('div', { class: 'stack' }, h('h3', { class: 'label' }, 'Equivalent command'), command(this.preview.command)));
  }

  /** @param {string} confirm */
  drawConfirmation(confirm) {
    const oninput = (/** @type {any} */ event) => {
      this.typed = event.target.value;
      this.draw();
    };
    return h('div', { class: 'field', key: 'confirm' },
      h('label', null, h('span', { class: 'label' }, 'Type ', h('code', null, name(confirm)), ' to confirm'), input({ oninput })));
  }
}
