// The tab "Topology" of a streams group: all subtopologies, or the one that the address names.

import { h } from '../../kit/dom.js';
import { count, MISSING, name, plural } from '../../kit/format.js';
import { badge, button, card, stat, stats } from '../../kit/parts.js';
import { empty, notice } from '../../kit/states.js';
import { table } from '../../kit/table.js';
import { path } from '../../kit/url.js';
import { lag } from '../groups/cells.js';
import { overview, processors, topicName } from './boxes.js';
import { graph } from './graph.js';
import { modelOf, sum } from './model.js';
import { barLegend, isRestoring, ownersText, taskTable } from './tasks.js';

/** @import { Column } from '../../kit/table.js' */
/** @import { Model, Store, Subtopology, Task, Topic } from './model.js' */

const MISSING_SHOWN = 10;

/** Why there are no nodes. @type {Record<string, string>} */
const UNDESCRIBED = {
  not_stored: 'The coordinator has no description of processors and sinks. Members send it from Kafka Streams 4.4 on; Kafka keeps it only with a plug-in.',
  failed: 'The coordinator could not load the description of processors and sinks. Its log has the reason.',
  unsupported: 'The coordinator is older than Kafka 4.4, and has no description of processors and sinks.',
};

/** @param {Topic[]} topics */
function names(topics) {
  const shown = topics.slice(0, MISSING_SHOWN).map((topic, index) => [index > 0 && ', ', name(topic.name)]);
  return [shown, topics.length > MISSING_SHOWN && ` and ${count(topics.length - MISSING_SHOWN)} more`];
}

/** Internal topics are created only when all source topics exist. @param {any} group @param {Model} model */
function topicNotice(group, model) {
  const absent = (/** @type {Topic['role'][]} */ ...roles) => [...model.topics.values()].filter((topic) => topic.partitions === 0 && roles.includes(topic.role));
  const [sources, internal] = [absent('Source', 'Intermediate'), absent('Repartition', 'Changelog')];
  if (sources.length) return notice('danger', [`${plural(sources.length, 'source topic does', 'source topics do')} not exist: `, names(sources)], 'Tasks are assigned only when all source topics exist.');
  if (internal.length) {
    return notice('warning', [`${plural(internal.length, 'internal topic does', 'internal topics do')} not exist: `, names(internal)],
      "The coordinator creates them for a running application. If it cannot, the application's log has the reason.");
  }
  return group.state === 'NotReady' && notice('warning', 'No task is assigned.', "A topic may have an unsuitable number of partitions. The application's log has the reason.");
}

/** @param {Task[]} tasks @param {Subtopology[]} subtopologies */
function taskStats(tasks, subtopologies) {
  const restoring = tasks.filter(isRestoring);
  const standbys = tasks.flatMap((task) => task.standbys);
  const behind = standbys.reduce((most, { restore }) => Math.max(most, restore ?? -1), -1);
  const worst = tasks.filter((task) => task.lag).toSorted((a, b) => (b.lag ?? 0) - (a.lag ?? 0))[0];
  const left = restoring.reduce((total, task) => total + (task.restore ?? 0), 0);
  return stats(
    stat('Tasks', count(tasks.length), { detail: tasks.length > 0 && ownersText(tasks) }),
    stat('Lag', lag(sum(subtopologies)), { detail: worst && ['largest in task ', name(worst.id)] }),
    stat('Restoring', count(restoring.length), { tone: left ? 'warning' : undefined, detail: left ? `${plural(left, 'offset')} left` : 'as last reported' }),
    stat('Standbys', count(standbys.length), { detail: behind >= 0 && `largest lag ${count(behind)}` }));
}

/** @param {Subtopology} subtopology */
function storeTable({ stores, nodes }) {
  const users = (/** @type {Store} */ store) => nodes.filter((node) => node.stores.includes(store.name)).map((node) => h('div', null, name(node.name)));
  /** @type {(Column<Store> | false)[]} */
  const columns = [
    { title: 'Store', cell: (store) => name(store.name) },
    { title: 'Changelog topic', cell: ({ changelog }) => (changelog ? [topicName(changelog), changelog.partitions === 0 && [' ', badge('Does not exist', 'danger')]] : 'None of its own') },
    nodes.length > 0 && { title: 'Processors', optional: true, cell: (store) => (users(store).length ? users(store) : MISSING) },
  ];
  return stores.length > 0 && card({ title: 'Stores', flush: true }, table({ label: 'Stores', columns, rows: stores, key: (store) => store.name }));
}

/** @param {string} group @param {Model} model @param {Subtopology | undefined} chosen @param {string | undefined} lacking */
function graphCard(group, model, chosen, lacking) {
  if (!chosen) {
    const description = lacking ?? 'Open a subtopology to see its processors.';
    return card({ title: plural(model.subtopologies.length, 'subtopology', 'subtopologies'), description, actions: barLegend() },
      graph(overview(group, model.subtopologies, model.globals)));
  }
  const actions = button('All subtopologies', null, { href: path`/groups/${group}/topology`, icon: 'left', small: true });
  return card({ title: ['Subtopology ', name(chosen.id)], description: lacking, actions },
    graph(chosen.nodes.length ? processors(chosen, model) : overview(group, [chosen], [])));
}

/** @param {any} group @param {any} topology @param {string} wanted The id of a subtopology, or `''`. */
export function topologyView(group, topology, wanted) {
  const model = modelOf(group, topology);
  if (!model.subtopologies.length && !model.globals.length) return card({}, empty({ title: 'No topology', text: 'The coordinator reports no subtopologies for this group.' }));
  const chosen = model.subtopologies.find(({ id }) => id && id === wanted);
  const shown = chosen ? [chosen] : model.subtopologies;
  const tasks = shown.flatMap((subtopology) => subtopology.tasks);
  const description = 'Lag counts from the last commit. Members report their stores when their tasks change, and otherwise once a minute by default.';
  return [
    topicNotice(group, model),
    taskStats(tasks, shown),
    graphCard(group.id, model, chosen, UNDESCRIBED[topology.description]),
    card({ title: 'Tasks', description, flush: true }, taskTable(tasks)),
    chosen && storeTable(chosen),
  ];
}
