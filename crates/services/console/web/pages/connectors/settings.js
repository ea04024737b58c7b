// The dialogs that create a connector and edit its settings. A plug-in may connect to its system to check them, so a
// check runs only on request: a half-typed host name must not get the password.

import { api } from '../../kit/api.js';
import { changeDialog } from '../../kit/change.js';
import { h } from '../../kit/dom.js';
import { field, fieldRow, input, pairsEditor, radios, select, textarea } from '../../kit/form.js';
import { name, plainName, sentence, visibleText } from '../../kit/format.js';
import { live } from '../../kit/live.js';
import { notice, toast } from '../../kit/states.js';
import { table } from '../../kit/table.js';
import { navigate, path } from '../../kit/url.js';
import { warningsOf } from './dialogs.js';
import { HIDDEN, simpleName, valueCell } from './terms.js';

/** @import { Choice, Values } from '../../kit/form.js' */
/** @import { Connector, Outcome } from './terms.js' */
/** @typedef {{ class: string, type: string }} Plugin */
/** @typedef {{ name: string, type: string, required: boolean, default: string | null, description: string }} Setting */
/** @typedef {[string, string][]} Pairs */

const CLASS = 'connector.class';
/** Common settings, which older workers do not list for a plug-in. */
const COMMON = ['tasks.max', 'topics', 'topics.regex', 'key.converter', 'value.converter', 'transforms', 'errors.tolerance'];

/** @param {string} className @param {AbortSignal} signal @returns {Promise<Setting[]>} */
const settingsOf = (className, signal) => api.get(path`/connector-plugins/${className}`, {}, signal).then((page) => page.items);

/** The lines of a refusal that are about one setting. @param {Error | undefined} fault @param {string} key */
function errorOf(fault, key) {
  const start = `${key.trim()}: `;
  const lines = fault?.message.split('\n').map((line) => line.trim()).filter((line) => line.startsWith(start)) ?? [];
  return lines.length > 0 && visibleText(lines.map((line) => sentence(line.slice(start.length))).join(' '));
}

/** @param {{ pairs?: Pairs, needed?: string[] }} rows @param {Setting[]} settings @param {Error} [fault] */
function editor(rows, settings, fault) {
  const known = new Map(settings.map((setting) => [setting.name, setting.description]));
  return pairsEditor({
    name: 'settings', label: 'Settings', item: 'setting', ...rows, keys: [...new Set([...known.keys(), ...COMMON])],
    explain: (key) => ({ hint: known.get(key.trim()), error: errorOf(fault, key) }),
  });
}

/** @param {Pairs} pairs */
function readSettings(pairs) {
  const settings = new Map();
  for (const [key, value] of pairs) {
    if (!key.trim()) throw new Error('a setting has a value, but no name');
    if (settings.has(key.trim())) throw new Error(`${key.trim()}: the setting is given twice`);
    settings.set(key.trim(), value);
  }
  return /** @type {Map<string, string>} */ (settings);
}

/** @param {Outcome} outcome */
function preview(outcome) {
  const isNew = outcome.previous_state === null;
  const changes = table({
    label: 'Changed settings', rows: outcome.settings, key: (setting) => setting.name,
    columns: [
      { title: 'Setting', cell: (setting) => name(setting.name) },
      { title: 'Before', cell: (setting) => valueCell(setting.old) },
      { title: 'After', cell: (setting) => valueCell(setting.new) },
    ],
  });
  if (!isNew && !outcome.settings.length) return notice('info', 'No setting changes.');
  return [isNew ? notice('good', ['The worker accepts the settings of ', name(outcome.name), '.']) : h('div', { class: 'connector-settings' }, changes), warningsOf(outcome)];
}

/** Some plug-ins name a required setting only in the errors of a check. @param {Plugin} plugin @param {Setting[]} settings @param {Error} [fault] */
function neededSettings(plugin, settings, fault) {
  const required = settings.filter((setting) => (setting.required && !setting.default) || errorOf(fault, setting.name)).map((setting) => setting.name);
  const keys = new Set([...(plugin.type === 'sink' ? ['topics'] : []), ...required]);
  return [...keys].filter((key) => key !== 'name' && key !== CLASS);
}

/** @param {Plugin[]} plugins @param {string | undefined} chosen @param {Error} [fault] */
function pluginFields(plugins, chosen, fault) {
  const plugin = plugins.find((each) => each.class === chosen);
  const byClass = [...new Map(plugins.map((each) => [each.class, each])).values()];
  /** @type {Choice[]} */
  const choices = byClass.map((each) => [each.class, `${plainName(simpleName(each.class))} (${each.type}, ${plainName(each.class)})`]);
  return [
    field('Plug-in', select({ name: 'plugin', required: true }, [['', 'Choose…'], ...choices])),
    plugin && live({
      key: plugin.class, every: 0, load: (signal) => settingsOf(plugin.class, signal),
      render: (settings) => editor({ needed: neededSettings(plugin, settings, fault) }, settings, fault),
    }),
  ];
}

/** @param {Values} values @param {Error} [fault] */
function creationFields({ source = 'plugin', plugin }, fault) {
  const isText = source === 'text';
  const load = (/** @type {AbortSignal} */ signal) => api.get('/connector-plugins', {}, signal);
  return [
    radios('Start from', { name: 'source', value: 'plugin' }, [['plugin', 'A plug-in'], ['text', 'JSON or properties']]),
    fieldRow(
      field('Name', input({ name: 'name', required: !isText, autofocus: true }), isText && 'Optional if the text has one.'),
      field('Initial state', select({ name: 'state' }, [['', isText ? 'As in the text, or running' : 'Running'], ['paused', 'Paused'], ['stopped', 'Stopped']]))),
    // Both stay in the form, so that a look at the other one loses no input.
    h('fieldset', { key: 'text', role: 'none', hidden: !isText, disabled: !isText },
      field('Configuration', textarea({ name: 'text', required: true, rows: 12 }), 'The body of a request to Connect’s REST API, only its config, or lines of NAME=VALUE.')),
    h('fieldset', { key: 'plugin', role: 'none', hidden: isText, disabled: isText },
      live({ every: 0, load, render: ({ items }) => pluginFields(items, plugin, fault) })),
  ];
}

/** Settings without a value are left out, so that the worker reports those that it requires. @param {Values} values */
function creation({ source, name: connector, state, text, plugin, settings = [] }) {
  const shared = { name: connector.trim(), initial_state: state || null };
  if (source === 'text') return { ...shared, text };
  if (!plugin) throw new Error('choose a plug-in');
  return { ...shared, config: Object.fromEntries([...readSettings([[CLASS, plugin], ...settings])].filter(([, value]) => value !== '')) };
}

export function createDialog() {
  changeDialog({
    title: 'Create connector', submit: 'Create', wide: true, manual: true,
    fields: creationFields,
    request: (values) => ({ path: '/connectors', body: creation(values) }),
    preview,
    done(outcome) {
      toast('Connector created');
      navigate(path`/connectors/${outcome.name}`);
    },
  });
}

/** Only what the user has changed, so that secrets and the concurrent changes of others stay. @param {Pairs} before @param {Pairs} after */
function difference(before, after) {
  const [old, wanted] = [new Map(before), readSettings(after)];
  const set = [...wanted].filter(([key, value]) => old.get(key) !== value);
  const partial = set.find(([, value]) => value.includes(HIDDEN));
  if (partial) throw new Error(`${partial[0]}: replace ${HIDDEN} with the whole value`);
  return { set: Object.fromEntries(set), unset: [...old.keys()].filter((key) => !wanted.has(key)) };
}

/** @param {Connector} connector */
export function editDialog({ summary, config }) {
  const before = Object.entries(config).filter(([key]) => key !== 'name');
  // Descriptions are optional, and the worker may lack the plug-in.
  const load = (/** @type {AbortSignal} */ signal) => settingsOf(summary.class, signal).catch(() => []);
  changeDialog({
    title: ['Settings of ', name(summary.name)], submit: 'Save', wide: true, manual: true,
    description: `Saving restarts the connector and its tasks. A setting that stays ${HIDDEN} keeps its value.`,
    fields: (_, fault) => live({ every: 0, load, render: (settings) => editor({ pairs: before }, settings, fault) }),
    request({ settings = before }) {
      const body = difference(before, settings);
      if (!body.unset.length && !Object.keys(body.set).length) throw new Error('no setting has been changed');
      return { method: 'PUT', path: path`/connectors/${summary.name}/config`, body };
    },
    preview,
    canApply: (outcome) => outcome.settings.length > 0,
    done: () => toast('Settings saved'),
  });
}
