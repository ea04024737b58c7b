// The dialogs that change and reset a setting.

import { changeDialog } from '../../kit/change.js';
import { h } from '../../kit/dom.js';
import { checkbox, field, fieldset, input, select } from '../../kit/form.js';
import { MISSING, name } from '../../kit/format.js';
import { facts } from '../../kit/parts.js';
import { toast } from '../../kit/states.js';
import { path } from '../../kit/url.js';
import { warnings } from '../topics/parts.js';

/** @typedef {{ kind: 'topic' | 'broker' | 'group' | 'logger', name: string }} Resource */
/** @typedef {{ text: string, readable: string | null }} Value */
/**
 * @typedef {object} Setting
 * @property {string} name
 * @property {Value | null} value
 * @property {Value | null} default
 * @property {string} origin
 * @property {string | null} inherited_from
 * @property {boolean} changed
 * @property {string | null} description
 * @property {string | null} type
 * @property {'milliseconds' | 'bytes' | 'bytes_per_second' | null} unit
 * @property {string[]} choices
 * @property {boolean} read_only
 * @property {boolean} sensitive
 */

const UNIT_HINTS = {
  milliseconds: 'Milliseconds, or a duration such as 30s, 12h or 7d.',
  bytes: 'Bytes, or a size such as 500MB or 1GiB.',
  bytes_per_second: 'Bytes per second, or a size such as 10MB.',
};
/** Maximum number of characters of a value in a list. */
const SHOWN_LENGTH = 200;

/** @param {Value | null} value @param {boolean} isHidden */
export function shownValue(value, isHidden) {
  if (isHidden || !value) return h('span', { class: 'muted' }, isHidden ? 'hidden' : MISSING);
  if (!value.text) return h('span', { class: 'muted' }, 'empty');
  if (value.readable) return [h('span', { class: 'nowrap' }, value.readable), h('div', { class: 'muted small' }, name(value.text))];
  return [name(value.text.slice(0, SHOWN_LENGTH)), value.text.length > SHOWN_LENGTH && '…'];
}

/** Descriptions have code between backticks. @param {string} text */
export function description(text) {
  return text.split('`').map((part, index) => (index % 2 ? h('code', null, part) : part));
}

/** @param {Setting} setting */
function valueField({ value, choices, type, unit, sensitive }) {
  const text = value?.text ?? '';
  if (type === 'list' && choices.length) {
    const boxes = choices.map((choice) => checkbox(choice, { name: 'value', value: choice, checked: text.split(/\s*,\s*/).includes(choice) }));
    return fieldset('Value', h('div', { class: 'choices' }, boxes));
  }
  if (choices.includes(text)) return field('Value', select({ name: 'value', value: text }, choices));
  const control = input({ name: 'value', value: text, type: sensitive ? 'password' : 'text', required: sensitive || !!unit });
  return field('Value', control, unit && UNIT_HINTS[unit]);
}

/** @param {{ settings: { before: Value | null, after: Value | null, sensitive: boolean }[], warnings: string[] }} outcome */
function preview(outcome) {
  const [{ before, after, sensitive }] = outcome.settings;
  return [facts([['Now', shownValue(before, sensitive)], ['Then', after || sensitive ? shownValue(after, sensitive) : 'The default']]), warnings(outcome)];
}

/** @param {Resource} resource @param {Setting} [setting] Default: the user names one. */
export function editSetting(resource, setting) {
  changeDialog({
    title: setting ? ['Edit ', name(setting.name)] : 'Add setting',
    description: resource.kind === 'logger' ? 'The level lasts until the broker is restarted.' : setting?.description && description(setting.description),
    submit: 'Save',
    fields: setting ? valueField(setting) : [
      field('Name', input({ name: 'key', required: true }), 'For settings that are not listed, such as those of one listener.'),
      field('Value', input({ name: 'value' })),
    ],
    request: ({ key = setting?.name, value }) =>
      ({ method: 'PATCH', path: path`/configs/${resource.kind}/${resource.name}`, body: { values: { [key]: [value].flat().join(',') } } }),
    preview,
    done: (outcome) => toast(['Changed ', name(outcome.settings[0].name)]),
  });
}

/** @param {Resource} resource @param {Setting} setting */
export function resetSetting(resource, setting) {
  changeDialog({
    title: ['Reset ', name(setting.name)],
    submit: 'Reset',
    request: () => ({ path: path`/configs/${resource.kind}/${resource.name}/reset`, body: { keys: [setting.name] } }),
    preview,
    done: () => toast(['Reset ', name(setting.name)]),
  });
}
