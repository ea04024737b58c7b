// One connector: its progress, tasks and errors, topics, lag, offsets and settings.

import { api, session } from '../../kit/api.js';
import { code, copyButton } from '../../kit/code.js';
import { h } from '../../kit/dom.js';
import { count, MISSING, name, sentence, visibleText } from '../../kit/format.js';
import { localList } from '../../kit/list.js';
import { live } from '../../kit/live.js';
import { badge, card, changeButton, nameLink, pageHeader, stat, stats, tabs } from '../../kit/parts.js';
import { empty, missingNotice } from '../../kit/states.js';
import { path } from '../../kit/url.js';
import { lag, shortened, topicLink } from '../groups/cells.js';
import { partitionTable } from '../groups/tables.js';
import { deleteDialog, isHalted, restartDialog, stateDialog, warningsOf } from './dialogs.js';
import { editDialog } from './settings.js';
import { capitalized, condition, errorCell, stateCell, valueCell, withoutConnect } from './terms.js';

/** @import { Column } from '../../kit/table.js' */
/** @import { Connector, Summary, Task } from './terms.js' */

/** Maximum number of different traces that are shown. */
const TRACES_MAX = 10;

/** @param {Summary} summary */
function header(summary) {
  return {
    badges: [badge(...condition(summary)), badge(capitalized(summary.type))],
    description: [name(summary.class), summary.worker && [' · on worker ', name(summary.worker)]],
    actions: [
      changeButton('Delete', () => deleteDialog(summary), { kind: 'danger', icon: 'trash' }),
      summary.state !== 'stopped' && changeButton('Stop', () => stateDialog(summary, 'stop'), { icon: 'stop', key: 'stop' }),
      // A failed connector does not tell whether it has been paused.
      !isHalted(summary) && changeButton('Pause', () => stateDialog(summary, 'pause'), { icon: 'pause', key: 'pause' }),
      summary.state !== 'running' && changeButton('Resume', () => stateDialog(summary, 'resume'), { icon: 'play', key: 'resume' }),
      summary.state !== 'stopped' && changeButton('Restart', () => restartDialog(summary), { icon: 'reset', key: 'restart' }),
    ],
  };
}

/** @param {Summary} summary */
function figures(summary) {
  const { group, tasks_failed: failed, lag_unknown: reason } = summary;
  const detail = reason ? sentence(reason) : group !== null && ['of group ', nameLink(path`/groups/${group}`, shortened(group))];
  return stats(
    stat('Tasks running', `${count(summary.tasks_running)} of ${count(summary.tasks_total)}`),
    stat('Tasks failed', count(failed), { tone: failed ? 'danger' : undefined }),
    stat('Lag', lag(summary), { detail }));
}

/** @param {Connector} connector */
function progressCard({ progress }) {
  return progress.length > 0 && card({ title: 'Progress' }, progress.map((line) => h('p', { class: 'connector-progress' }, visibleText(line))));
}

/** Tasks with the same trace share a card. @param {Connector} connector */
function traces({ trace, tasks }) {
  const byTrace = [...Map.groupBy(tasks.filter((task) => task.trace), (task) => task.trace ?? '')];
  const ofTasks = byTrace.slice(0, TRACES_MAX).map(([text, same]) => [`Error of task${same.length > 1 ? 's' : ''} ${same.map(({ id }) => id).join(', ')}`, text]);
  return [
    [...(trace ? [['Error of the connector', trace]] : []), ...ofTasks].map(([title, text]) => card({ title }, code(text, title))),
    byTrace.length > TRACES_MAX && h('p', { class: 'muted' }, `These are the first ${TRACES_MAX} errors of tasks; klamm connector describe prints all.`),
  ];
}

/** @param {Connector} connector */
function tasksView(connector) {
  const { summary, tasks } = connector;
  const restart = (/** @type {Task} */ { id }) => changeButton('Restart', () => restartDialog(summary, id), { small: true, 'aria-label': `Restart task ${id}` });
  /** @type {(Column<Task> | false)[]} */
  const columns = [
    { title: 'Task', sort: 'id', cell: (task) => `Task ${task.id}` },
    { title: 'State', sort: 'state', cell: (task) => stateCell(task.state) },
    { title: 'Worker', sort: 'worker', wide: true, cell: (task) => (task.worker ? name(task.worker) : MISSING) },
    { title: 'Last error', wide: true, cell: errorCell },
    !session.read_only && { title: 'Actions', actions: true, cell: restart },
  ];
  const text = summary.state === 'stopped' ? 'A stopped connector has none.' : 'The connector has not created any.';
  return [localList({ label: 'Tasks', prefix: 'tasks', columns, rows: tasks, key: (task) => task.id, empty: empty({ title: 'No tasks', text }) }), traces(connector)];
}

/** @param {Connector} connector */
function topicsView({ topics, positions }) {
  const links = topics.length ? h('div', { class: 'connector-topics' }, topics.map(topicLink)) : h('p', { class: 'muted' }, 'The workers report none.');
  return [
    card({ title: 'Topics that it has used' }, links),
    positions.length > 0 && card({ title: 'Lag of each partition', flush: true }, partitionTable({ topics: positions })),
  ];
}

/** @param {Connector} connector */
function offsetsView({ offsets }) {
  const rows = offsets.map(({ partition, offset }) => ({ partition: JSON.stringify(partition), offset: JSON.stringify(offset) }));
  return localList({
    label: 'Offsets', prefix: 'offsets', rows, sort: 'partition', key: (row) => row.partition, search: (row) => row.partition,
    columns: [{ title: 'Partition', sort: 'partition', cell: (row) => valueCell(row.partition) }, { title: 'Offset', cell: (row) => valueCell(row.offset) }],
    empty: empty({ title: 'No offsets', text: 'Tasks commit them at intervals, by default once a minute.' }),
  });
}

/** @param {Connector} connector */
function settingsView(connector) {
  return h('div', { class: 'connector-settings' }, localList({
    label: 'Settings', prefix: 'settings', limit: 200, rows: Object.entries(connector.config), key: ([key]) => key, search: (row) => row.join(' '),
    columns: [{ title: 'Setting', cell: ([key]) => name(key) }, { title: 'Value', cell: ([, value]) => valueCell(value) }],
    filters: () => h('div', { class: 'row push' },
      copyButton(() => JSON.stringify(connector.config, null, 2), 'Copy as JSON'),
      changeButton('Edit settings', () => editDialog(connector), { icon: 'edit' })),
  }));
}

/** @param {Connector} connector @param {string | undefined} chosen */
function content(connector, chosen) {
  const views = [
    { tab: 'tasks', label: 'Tasks', count: connector.tasks.length, draw: tasksView },
    { tab: 'topics', label: 'Topics', draw: topicsView },
    { tab: 'offsets', label: 'Offsets', draw: offsetsView },
    { tab: 'config', label: 'Settings', draw: settingsView },
  ];
  const shown = views.find(({ tab }) => tab === chosen) ?? views[0];
  const links = views.map((view) => ({ ...view, href: path`/connectors/${connector.summary.name}/${view.tab}`, current: view === shown }));
  return [missingNotice(connector.missing), warningsOf(connector.summary), figures(connector.summary), progressCard(connector), tabs('Views of the connector', links), shown.draw(connector)];
}

/** @param {import('../../kit/parts.js').Page} page */
export default function connectorPage({ params: { name: connectorName, tab } }) {
  if (!session.has_connect) return withoutConnect();
  /** @type {[string, string][]} */
  const parents = [['Connectors', '/connectors']];
  const title = shortened(connectorName);
  return live({
    load: (signal) => api.get(path`/connectors/${connectorName}`, {}, signal),
    pending: () => pageHeader({ title, parents }),
    render: (connector) => [pageHeader({ title, parents, ...header(connector.summary) }), content(connector, tab)],
  });
}
