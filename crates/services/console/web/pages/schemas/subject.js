// One subject: its settings, and one version with its text, references and differences.

import { api, session } from '../../kit/api.js';
import { code } from '../../kit/code.js';
import { h } from '../../kit/dom.js';
import { select } from '../../kit/form.js';
import { count, name, plural } from '../../kit/format.js';
import { live } from '../../kit/live.js';
import { badge, card, changeButton, facts, nameLink, pageHeader, segmented, stat, stats } from '../../kit/parts.js';
import { param, path, setParams, withQuery } from '../../kit/url.js';
import { compatibilityDialog, deleteDialog } from './dialogs.js';
import { registerDialog } from './register.js';
import { FORMATS, diffView, levelTitle, withoutRegistry } from './terms.js';

/** @import { Content } from '../../kit/dom.js' */
/** @import { View } from '../../kit/live.js' */
/** @import { Page } from '../../kit/parts.js' */
/** @import { Query } from '../../kit/url.js' */
/** @import { Subject, Version } from './terms.js' */

/** @param {Page} page */
export default function subjectPage({ params: { subject: title } }) {
  if (!session.has_registry) return withoutRegistry();
  const header = { title, parents: /** @type {[string, string][]} */ ([['Schemas', '/schemas']]) };
  return live({
    every: 15_000,
    load: (signal) => api.get(path`/schemas/${title}`, { version: param('version') }, signal),
    pending: () => pageHeader(header),
    render: (subject, view) => [pageHeader({ ...header, ...heading(subject) }), summary(subject), versionCard(subject, view)],
  });
}

/** @param {Subject} subject */
function heading(subject) {
  const { versions, mode, compatibility, inherits_compatibility: inherits } = subject;
  return {
    badges: [versions.every(({ deleted }) => deleted) && badge('Deleted', 'warning'), mode && mode !== 'READWRITE' && badge(mode, 'warning')],
    actions: [
      changeButton('Delete', () => deleteDialog(subject), { kind: 'danger', icon: 'trash' }),
      changeButton('Compatibility', () => compatibilityDialog(subject.name, inherits ? '' : compatibility), { icon: 'edit' }),
      changeButton('New version', () => registerDialog(subject), { kind: 'primary', icon: 'plus' }),
    ],
  };
}

/** @param {Subject} subject */
function summary({ schema, versions, compatibility, inherits_compatibility: inherits }) {
  const deleted = versions.filter((version) => version.deleted).length;
  return stats(
    stat('Format', FORMATS[schema.format]),
    stat('Versions', count(versions.length - deleted), { detail: deleted > 0 && `and ${count(deleted)} deleted` }),
    stat('Compatibility', levelTitle(compatibility), { detail: inherits ? 'inherited' : 'set for this subject' }));
}

/** @param {string} label @param {Subject['versions']} versions @param {number | string} value @param {(version: string) => void} choose */
function versionMenu(label, versions, value, choose) {
  const onchange = (/** @type {any} */ event) => choose(event.target.value);
  return select({ key: label, 'aria-label': label, value: String(value), onchange },
    versions.toReversed().map(({ version, deleted }) => [String(version), `Version ${version}${deleted ? ' (deleted)' : ''}`]));
}

/** @param {Subject} subject @param {View} view */
function versionCard({ name: subject, topic, versions, schema }, view) {
  const show = (/** @type {Query} */ params) => {
    setParams(params);
    view.reload();
  };
  const others = versions.filter(({ version }) => version !== schema.version);
  const previous = (others.findLast(({ version }) => version < schema.version) ?? others[0])?.version;
  const from = param('view') === 'diff' && (others.find(({ version }) => String(version) === param('from'))?.version ?? previous);
  return card({},
    h('div', { class: 'toolbar' },
      versionMenu('Version', versions, schema.version, (version) => show({ version, from: null })),
      previous && segmented('View', [['', 'Text'], ['diff', 'Changes']], param('view'), (chosen) => show({ view: chosen, from: null })),
      from && [h('span', { class: 'muted' }, 'since'), versionMenu('Compare with', others, from, (version) => show({ from: version }))]),
    details(topic, schema),
    from ? comparison(subject, from, schema.version) : h('div', { class: 'schema-text', key: 'text' }, code(schema.text, 'Schema')));
}

/** @param {string} subject @param {number} from @param {number} to */
function comparison(subject, from, to) {
  const load = (/** @type {AbortSignal} */ signal) => api.get(path`/schemas/${subject}/diff`, { from, to }, signal);
  return live({ key: `${from} ${to}`, every: 0, load, render: ({ lines }) => diffView(lines) });
}

/** @param {string | null} topic @param {Version} schema */
function details(topic, { id, references, referrer_count: referrers, referenced_by: places }) {
  /** @param {{ subject: string, version: number }} place @param {Content} [before] */
  const link = ({ subject, version }, before) =>
    h('div', null, before, h('a', { href: withQuery(path`/schemas/${subject}`, { version }) }, name(subject), `, version ${version}`));
  return facts([
    ['Schema id', id],
    topic !== null && ['Topic', nameLink(path`/topics/${topic}`, topic)],
    references.length > 0 && ['References', references.map((reference) => link(reference, [name(reference.name), ': ']))],
    referrers > 0 && ['Referenced by', [places.map((place) => link(place)), referrers > places.length && `${plural(referrers, 'schema')} in all`]],
  ]);
}
