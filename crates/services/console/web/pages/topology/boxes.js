// The two graphs of a topology: its topics and subtopologies, and the nodes of one subtopology.

import { h } from '../../kit/dom.js';
import { name, plainName, plural } from '../../kit/format.js';
import { icon } from '../../kit/icons.js';
import { badge } from '../../kit/parts.js';
import { path, withQuery } from '../../kit/url.js';
import { lag, topicLink } from '../groups/cells.js';
import { taskBars, taskBadges } from './tasks.js';

/** @import { Content } from '../../kit/dom.js' */
/** @import { Graph, Item } from './graph.js' */
/** @import { Lag, Model, Store, Subtopology, Topic, TopologyNode } from './model.js' */

/** Maximum number of stores in the box of a subtopology. */
const STORES_SHOWN = 6;
const KINDS = { source: 'Source', sink: 'Sink' };

/** @param {...Content} content */
const caption = (...content) => h('div', { class: 'caption' }, content);

/** @param {Content} size @param {Lag | false} amount */
const figures = (size, amount) => h('div', { class: 'figures' }, h('span', null, size), ' ', amount && h('span', null, 'lag ', h('strong', null, lag(amount))));

/** A topic that does not exist or may not be described has no page. @param {Topic} topic */
export const topicName = (topic) => (topic.partitions ? topicLink(topic.name) : name(topic.name));

/** Brokers may create a sink topic at its first record. @param {Topic} topic */
const isLacking = (topic) => topic.partitions === 0 && topic.role !== 'Sink';

/** @param {Topic} topic @param {boolean} withLag */
function topicLines(topic, withLag) {
  const size = topic.partitions === 0 ? badge('Does not exist', isLacking(topic) ? 'danger' : 'warning') : topic.partitions && plural(topic.partitions, 'partition');
  return [h('div', { class: 'title' }, topicName(topic)), size && figures(size, withLag && !!topic.partitions && topic)];
}

/** The name leads to the changelog topic. @param {Store} store */
function storeLine({ name: own, changelog }) {
  const link = changelog?.partitions && h('a', { href: path`/topics/${changelog.name}`, title: `Changelog topic ${plainName(changelog.name)}` }, name(own));
  return h('div', { class: 'store' }, icon('store'), h('span', null, h('span', { class: 'visually-hidden' }, 'Store '), link || name(own),
    changelog?.partitions === 0 && [' ', badge('No changelog topic', 'danger')]));
}

/** @param {Topic} topic @returns {Item} */
function topicItem(topic) {
  const classes = ['topic', topic.role === 'Repartition' && 'internal', isLacking(topic) && 'absent'];
  return { id: `topic ${topic.name}`, label: `topic ${topic.name}`, classes, content: () => [caption(icon('topic'), `${topic.role} topic`), topicLines(topic, topic.isRead)] };
}

/** @param {string} group @param {Subtopology} subtopology @param {number} largest @returns {Item} */
function subtopologyItem(group, subtopology, largest) {
  const { id, tasks, stores } = subtopology;
  const href = withQuery(path`/groups/${group}/topology`, { subtopology: id });
  const shown = stores.length > STORES_SHOWN ? stores.slice(0, STORES_SHOWN - 1) : stores;
  const content = () => [
    h('a', { class: 'title', href }, h('span', null, 'Subtopology ', name(id)), icon('right')),
    figures(plural(tasks.length, 'task'), tasks.length > 0 && subtopology),
    taskBars(tasks, largest), taskBadges(tasks),
    stores.length > 0 && h('div', { class: 'stores' }, shown.map(storeLine), shown !== stores && h('div', { class: 'muted' }, `and ${stores.length - shown.length} more stores`)),
  ];
  return { id: `subtopology ${id}`, label: `subtopology ${id}`, classes: ['subtopology'], content };
}

/** @param {Topic[]} topics @param {Item} item @param {Topic[]} writes @returns {Graph} */
function between(topics, item, writes) {
  const [inputs, outputs] = [topics.map(topicItem), writes.map(topicItem)];
  const edges = [...inputs.map(({ id }) => ({ from: id, to: item.id })), ...outputs.map(({ id }) => ({ from: item.id, to: id }))];
  return { items: [...inputs, item, ...outputs], edges };
}

/** @param {string} group @param {Subtopology[]} subtopologies @param {Model['globals']} globals @returns {Graph} */
export function overview(group, subtopologies, globals) {
  const largest = subtopologies.flatMap(({ tasks }) => tasks).reduce((most, task) => Math.max(most, task.lag ?? 0), 0);
  const parts = subtopologies.map((subtopology) => {
    const part = between(subtopology.reads, subtopologyItem(group, subtopology, largest), subtopology.writes);
    if (!subtopology.nodes.some((node) => node.kind === 'sink' && !node.topics.length)) return part;
    const content = () => [caption(icon('topic'), 'Sink topics'), h('div', { class: 'muted' }, 'Chosen for each record')];
    const item = { id: `chosen ${subtopology.id}`, label: 'topics that are chosen for each record', classes: ['topic'], content };
    return { items: [...part.items, item], edges: [...part.edges, { from: `subtopology ${subtopology.id}`, to: item.id }] };
  });
  const tables = globals.map(({ topics, stores }, index) => {
    const content = () => [caption('Global store'), stores.map((store) => storeLine({ name: store }))];
    return between(topics, { id: `global ${index}`, label: `global store ${stores.join(', ')}`, classes: [], content }, []);
  });
  return { items: [...parts, ...tables].flatMap(({ items }) => items), edges: [...parts, ...tables].flatMap(({ edges }) => edges) };
}

/** @param {TopologyNode} node @param {Subtopology} subtopology @param {Model} model @returns {Item} */
function nodeItem(node, { stores }, model) {
  const topics = node.topics.flatMap((topic) => model.topics.get(topic) ?? []);
  const content = () => (node.kind === 'processor'
    ? [h('div', { class: 'title' }, h('span', { class: 'visually-hidden' }, 'Processor '), name(node.name)),
      node.stores.map((own) => storeLine(stores.find((store) => store.name === own) ?? { name: own }))]
    : [caption(icon('topic'), h('span', null, !node.name.toLowerCase().includes(node.kind) && `${KINDS[node.kind]} `, name(node.name))), topics.map((topic) => topicLines(topic, node.kind === 'source')),
      !topics.length && h('div', { class: 'muted' }, node.kind === 'sink' ? 'Topic chosen for each record' : 'Topics that match a pattern')]);
  const classes = [node.kind === 'processor' ? 'processor' : 'topic', topics.some((topic) => topic.role === 'Repartition') && 'internal', topics.some(isLacking) && 'absent'];
  return { id: node.name, label: `${node.kind} ${node.name}`, classes, content };
}

/** @param {Subtopology} subtopology @param {Model} model @returns {Graph} */
export function processors(subtopology, model) {
  const edges = subtopology.nodes.flatMap(({ name: from, successors }) => successors.map((to) => ({ from, to })));
  return { items: subtopology.nodes.map((node) => nodeItem(node, subtopology, model)), edges };
}
