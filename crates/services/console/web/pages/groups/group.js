// The page of a group.

import { api } from '../../kit/api.js';
import { h } from '../../kit/dom.js';
import { count, name, plural } from '../../kit/format.js';
import { live } from '../../kit/live.js';
import { badge, changeButton, pageHeader, tabs } from '../../kit/parts.js';
import { missingNotice, notice } from '../../kit/states.js';
import { param, path } from '../../kit/url.js';
import { inWords, kind, shortened, stateTone } from './cells.js';
import { deleteDialog } from './dialogs.js';
import { jobsView } from './jobs.js';
import { lagChart, lagStats } from './lag.js';
import { lettersView } from './letters.js';
import { queueNotices, recordStats } from './queue.js';
import { resetDialog } from './reset.js';
import { memberTable, offsets } from './tables.js';

/** Groups of Kafka Connect and the like have only members. @param {any} group */
const hasOffsets = (group) => group.topics.length > 0 || group.kind !== 'classic' || group.protocol_type === 'consumer';

/** It comes with the members. Those of an empty group are known even if the user may not describe its topics. @param {any} group */
const hasTopology = (group) => group.kind === 'streams' && !group.missing.some((/** @type {any} */ { what }) => what === 'members');

/** @param {any} group */
function header(group) {
  return {
    badges: [badge(inWords(group.state), stateTone(group.state)), badge(kind(group))],
    description: [
      'Coordinated by ', h('a', { href: path`/nodes/${group.coordinator}` }, `node ${group.coordinator}`),
      group.assignor && [' · assignor ', name(group.assignor)], group.epoch !== null && ` · epoch ${count(group.epoch)}`,
    ],
    actions: [
      hasOffsets(group) && changeButton('Reset offsets', () => resetDialog(group), { icon: 'reset' }),
      changeButton('Delete', () => deleteDialog(group), { kind: 'danger', icon: 'trash' }),
    ],
  };
}

/** @param {any} group */
function outsideNotice(group) {
  const outside = group.topics.flatMap((/** @type {any} */ topic) => topic.partitions).filter((/** @type {any} */ at) => at.outside);
  const lost = outside.reduce((/** @type {number} */ sum, /** @type {any} */ at) => sum + Math.max(0, at.start_offset - at.offset), 0);
  return outside.length > 0 && notice('warning', `The offset is outside the log in ${plural(outside.length, 'partition')}.`,
    lost > 0 && `Up to ${plural(lost, 'record')} had been deleted before the group could read them. `,
    'Consumers continue as their auto.offset.reset says, unless you reset the offsets.');
}

/** @param {any} group */
function uncommittedNotice({ uncommitted, kind: groupKind }) {
  return uncommitted > 0 && notice('info', `The lag lacks up to ${plural(uncommitted, 'record')}.`,
    `They are in partitions in which the group ${groupKind === 'share' ? 'has no start offset yet' : 'has not committed'}, so no trend is calculated.`);
}

/** @param {string} id */
function settings(id) {
  return live({ every: 0, load: () => import('../config/view.js'), render: ({ configView }) => configView({ kind: 'group', name: id }) });
}

/** The group's lag is loaded more often than its topology. @param {any} group @param {string} subtopology */
function topology(group, subtopology) {
  return live({
    key: 'topology',
    every: 5000,
    load: (signal) => Promise.all([import('../topology/view.js'), api.get(path`/groups/${group.id}/topology`, {}, signal)]),
    render: ([{ topologyView }, found]) => topologyView(group, found, subtopology),
  });
}

/** @param {any} group @param {string | undefined} chosen @param {string} subtopology @param {() => void} redraw */
function content(group, chosen, subtopology, redraw) {
  const base = path`/groups/${group.id}`;
  /** @type {{ tab: string, label: string, count?: number, draw: () => import('../../kit/dom.js').Content }[]} */
  const views = [
    { tab: 'offsets', label: 'Offsets', draw: () => [group.topics.length > 0 && lagStats(group), recordStats(group), lagChart(group.history, redraw), offsets(group)] },
    { tab: 'members', label: 'Members', count: group.members?.length, draw: () => memberTable(group) },
    { tab: 'config', label: 'Settings', draw: () => settings(group.id) },
  ].slice(hasOffsets(group) ? 0 : 1);
  if (group.kind === 'share') {
    views.splice(1, 0,
      { tab: 'jobs', label: 'Jobs', draw: () => jobsView(group.id, redraw) },
      { tab: 'letters', label: 'Dead letters', draw: () => lettersView(group.id, redraw) });
  }
  if (hasTopology(group)) views.unshift({ tab: 'topology', label: 'Topology', draw: () => topology(group, subtopology) });
  const shown = views.find(({ tab }) => tab === chosen) ?? views[0];
  const links = views.map((view) => ({ ...view, href: `${base}/${view.tab}`, current: view === shown }));
  return [missingNotice(group.missing), outsideNotice(group), uncommittedNotice(group), queueNotices(group), tabs('Views of the group', links), shown.draw()];
}

/** @param {import('../../kit/parts.js').Page} page */
export default function groupPage({ params: { id, tab } }) {
  /** @type {[string, string][]} */
  const parents = [['Groups', '/groups']];
  const [title, subtopology] = [shortened(id), param('subtopology')];
  return live({
    every: 2000,
    load: (signal) => api.get(path`/groups/${id}`, {}, signal),
    pending: () => pageHeader({ title, parents }),
    render: (group, view) => [pageHeader({ title, parents, ...header(group) }), content(group, tab, subtopology, view.redraw)],
  });
}
