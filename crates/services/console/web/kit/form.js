// Form controls. `readForm` gives their values by `name`.
//
//   fieldRow(field('Name', input({ name: 'name', required: true }), 'Letters, digits, ".", "_" and "-".'),
//            field('Partitions', input({ name: 'partitions', type: 'number', min: 1 })))
//   field('Policy', select({ name: 'policy', value: 'delete' }, ['delete', ['compact', 'Compact']]))
//   checkbox('Tombstone', { name: 'tombstone' })
//   pairsEditor({ name: 'headers', label: 'Headers', item: 'header' })

import { h, patch, uniqueId, widget } from './dom.js';
import { button, iconButton } from './parts.js';

/** @import { Content, Props } from './dom.js' */
/** @typedef {string | [value: string, text: string]} Choice */
/** @typedef {Record<string, any>} Values */

const LITERAL = { autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false' };

/** @param {string} label @param {HTMLElement} control @param {Content} [hint] */
export function field(label, control, hint) {
  const id = uniqueId();
  if (hint) control.setAttribute('aria-describedby', id);
  return h('div', { class: 'field', key: label },
    h('label', null, h('span', { class: 'label' }, label), control), hint && h('p', { class: 'hint', id }, hint));
}

/** @param {...Content} fields */
export function fieldRow(...fields) {
  return h('div', { class: 'field-row' }, fields);
}

/** @param {Props} props */
export function input(props) {
  return h('input', { type: 'text', ...LITERAL, ...props });
}

/** @param {Props} props */
export function textarea(props) {
  return h('textarea', { rows: 6, ...LITERAL, ...props });
}

/** @param {Choice} choice */
const valueAndText = (choice) => (typeof choice === 'string' ? [choice, choice] : choice);

/** @param {Props} props @param {Choice[]} choices */
export function select(props, choices) {
  return h('select', props, choices.map(valueAndText).map(([value, text]) => h('option', { value, key: value }, text)));
}

/** Suggestions for an input that has `list: id`. @param {string} id @param {string[]} values */
function suggestions(id, values) {
  return h('datalist', { id }, values.map((value) => h('option', { value })));
}

/** Several with one name and their own `value` give a list. @param {Content} label @param {Props} props */
export function checkbox(label, props) {
  return h('label', { class: 'choice', key: `${props.name} ${props.value}` }, h('input', { type: 'checkbox', ...props }), h('span', null, label));
}

/** @param {string} label @param {...Content} content */
export function fieldset(label, ...content) {
  return h('fieldset', { key: label }, h('legend', { class: 'label' }, label), content);
}

/** @param {string} label @param {{ name: string, value: string }} chosen @param {Choice[]} choices */
export function radios(label, { name, value: chosen }, choices) {
  const buttons = choices.map(valueAndText).map(([value, text]) => checkbox(text, { type: 'radio', name, value, checked: value === chosen }));
  return fieldset(label, h('div', { class: 'choices' }, buttons));
}

/**
 * @typedef {object} PairsOptions
 * @property {string} name Its value is a list of `[key, value]`, without empty rows.
 * @property {string} label
 * @property {string} item What a row is, such as `header`.
 * @property {[string, string][]} [pairs] The rows at first.
 * @property {string[]} [keys] Suggestions.
 * @property {string[]} [needed] Each of these names gets an empty row once, unless it has a row.
 * @property {(key: string) => { hint?: Content, error?: Content }} [explain] The texts below the row with this name.
 */

/** @type {WeakMap<Element, () => [string, unknown]>} */
const readers = new WeakMap();

const pairsWidget = widget((host) => {
  /** @type {PairsOptions} */ let options;
  /** @type {{ id: string, pair: string[], hasLines: boolean }[]} */ let rows;
  const list = uniqueId();
  const offered = new Set();
  const newRow = (pair = ['', '']) => ({ id: uniqueId(), pair: [...pair], hasLines: /[\r\n]/.test(pair[1]) });

  /** @param {typeof rows} changed @param {string} focus */
  function setRows(changed, focus) {
    rows = changed;
    draw();
    /** @type {HTMLElement} */ ([...host.querySelectorAll(focus)].at(-1)).focus();
    host.dispatchEvent(new Event('input', { bubbles: true }));
  }

  /** @param {typeof rows[0]} row @param {number} index */
  function drawRow(row, index) {
    const { hint, error } = options.explain?.(row.pair[0]) ?? {};
    const note = (hint || error) && h('div', { class: 'hint', id: row.id }, error && h('p', { class: 'tone-danger' }, error), hint);
    // An `input` drops line ends.
    const inputs = ['Name', 'Value'].map((part, side) => (side && row.hasLines ? textarea : input)({
      'aria-label': `${part} of ${options.item} ${index + 1}`, placeholder: part, value: row.pair[side], list: side ? null : list,
      'aria-describedby': note ? row.id : null, 'aria-invalid': side && error ? true : null,
      oninput: (/** @type {any} */ event) => (row.pair[side] = event.target.value),
    }));
    const remove = () => setRows(rows.filter((other) => other !== row), 'button');
    return h('div', { class: 'pair', key: row.id }, inputs, iconButton('close', `Remove ${options.item} ${index + 1}`, remove), note);
  }

  const add = () => setRows([...rows, newRow()], '.pair > :first-child');
  const draw = () => patch(host, () => fieldset(options.label, rows.map(drawRow),
    button(`Add ${options.item}`, add, { icon: 'plus', small: true }), suggestions(list, options.keys ?? [])));
  readers.set(host, () => [options.name, rows.map((row) => [...row.pair]).filter((pair) => pair.some(Boolean))]);
  return (/** @type {PairsOptions} */ latest) => {
    options = latest;
    rows ??= (options.pairs ?? []).map((pair) => newRow(pair));
    for (const key of options.needed ?? []) {
      if (!offered.has(key) && rows.every((row) => row.pair[0].trim() !== key)) rows.push(newRow([key, '']));
      offered.add(key);
    }
    draw();
  };
});

/** Rows of names and values. @param {PairsOptions} options */
export function pairsEditor(options) {
  return pairsWidget(options, options.name);
}

/** Numbers are numbers or `null`, a checkbox is a boolean, a file is a `File` or `null`, the rest is text. @param {HTMLElement} form */
export function readForm(form) {
  /** @type {Values} */ const values = {};
  for (const control of /** @type {NodeListOf<HTMLInputElement>} */ (form.querySelectorAll('[name]'))) {
    const { name, type, value, checked } = control;
    if (type === 'checkbox' && control.hasAttribute('value')) (values[name] ??= []).push(...(checked ? [value] : []));
    else if (type === 'checkbox') values[name] = checked;
    else if (type === 'number') values[name] = value === '' ? null : Number(value);
    else if (type === 'file') values[name] = control.files?.[0] ?? null;
    else if (type !== 'radio' || checked) values[name] = value;
  }
  const editors = [...form.querySelectorAll('klamm-widget')].flatMap((host) => readers.get(host) ?? []);
  return { ...values, ...Object.fromEntries(editors.map((read) => read())) };
}
