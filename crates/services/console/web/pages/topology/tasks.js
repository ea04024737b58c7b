// Tasks: as bars in the box of their subtopology, and as a table.

import { h } from '../../kit/dom.js';
import { count, MISSING, name, plainName, plural } from '../../kit/format.js';
import { localList } from '../../kit/list.js';
import { badge } from '../../kit/parts.js';
import { empty } from '../../kit/states.js';
import { lag, topicLink } from '../groups/cells.js';
import { sum } from './model.js';

/** @import { Column } from '../../kit/table.js' */
/** @import { Copy, Task } from './model.js' */

/** Maximum number of bars of a subtopology. With more tasks, a bar stands for several. */
const BARS_MAX = 64;
/** A bar is full at the largest lag of a task, but not below this: a few records between two commits are no backlog. */
const FULL_BAR_MIN = 100;

/** @param {Task} task */
export const isRestoring = (task) => (task.restore ?? 0) > 0;

/** @param {Task[]} tasks @param {number} largest */
function bar(tasks, largest) {
  const [{ id, owner }, worst] = [tasks[0], Math.max(...tasks.map((task) => task.lag ?? 0))];
  const subject = tasks.length > 1 ? `Tasks ${plainName(id)} to ${plainName(tasks[tasks.length - 1].id)}` : `Task ${plainName(id)}`;
  const title = `${subject}: lag ${lag(sum(tasks))}${tasks.length === 1 && owner ? `, on ${plainName(owner.label)}` : ''}`;
  const classes = ['bar', tasks.every((task) => task.lag === null) && 'unknown', tasks.some((task) => !task.owner) && 'unowned', tasks.some(isRestoring) && 'restoring'];
  return h('span', { class: classes, title, style: { '--filled': `${worst && Math.max(10, Math.round((100 * worst) / Math.max(largest, FULL_BAR_MIN)))}%` } });
}

/** The table has the same facts for screen readers. @param {Task[]} tasks @param {number} largest The largest lag of a task in the graph. */
export function taskBars(tasks, largest) {
  const size = Math.ceil(tasks.length / BARS_MAX);
  const bundles = Map.groupBy(tasks, (_, index) => Math.floor(index / size));
  return tasks.length > 0 && h('div', { class: 'bars', 'aria-hidden': true }, [...bundles.values()].map((bundle) => bar(bundle, largest)));
}

export function barLegend() {
  const entry = (/** @type {string} */ kind, /** @type {string} */ filled, /** @type {string} */ text) =>
    h('span', null, h('span', { class: ['bar', kind], style: { '--filled': filled } }), text);
  return h('div', { class: 'legend of-bars', 'aria-hidden': true },
    entry('', '0%', 'Task'), entry('', '60%', 'Relative lag'), entry('unknown', '0%', 'Lag unknown'),
    entry('restoring', '0%', 'Restoring'), entry('unowned', '0%', 'No owner'));
}

/** @param {Task[]} tasks */
export function taskBadges(tasks) {
  const [unowned, restoring] = [tasks.filter((task) => !task.owner).length, tasks.filter(isRestoring).length];
  return h('div', { class: 'row' }, restoring > 0 && badge(`${count(restoring)} restoring`, 'warning'), unowned > 0 && badge(`${count(unowned)} without owner`));
}

/** @param {any} member */
const memberCell = (member) => h('span', { title: plainName(member.client_id) }, name(member.label), ' ', h('span', { class: 'muted nowrap' }, name(member.host)));

/** @param {Task} task */
function ownerOf({ owner, next }) {
  if (!owner && !next) return MISSING;
  return [owner && memberCell(owner), next && h('div', null, badge('Moves to', 'info'), ' ', name(next.label))];
}

/** @param {Copy} copy */
function standbyLine({ member, role, restore }) {
  return h('div', null, role === 'warmup' && [badge('Warm-up', 'info'), ' '], memberCell(member),
    restore !== null && [' ', h('span', { class: 'number muted' }, `· lag ${count(restore)}`)]);
}

/** @param {Task} task */
function inputLines({ inputs }) {
  return inputs.map((input) => h('div', null, topicLink(input.topic), inputs.length > 1 && [' ', h('span', { class: 'number muted' }, `· lag ${lag(input)}`)]));
}

/** @param {Task[]} tasks */
export function taskTable(tasks) {
  /** @type {(Column<Task> | false)[]} */
  const columns = [
    { title: 'Task', sort: 'id', cell: (task) => h('span', { class: 'task-id' }, name(task.id)) },
    { title: 'Owner', sort: 'owner', wide: true, value: (task) => task.owner?.label, cell: ownerOf },
    { title: 'Inputs', wide: true, cell: inputLines },
    { title: 'Lag', sort: 'lag', number: true, cell: lag },
    tasks.some(isRestoring) && { title: 'To restore', sort: 'restore', number: true, cell: (task) => (isRestoring(task) ? h('span', { class: 'tone-warning' }, count(task.restore)) : MISSING) },
    tasks.some((task) => task.standbys.length) && { title: 'Standbys', wide: true, cell: (task) => (task.standbys.length ? task.standbys.map(standbyLine) : MISSING) },
  ];
  const search = (/** @type {Task} */ { id, owner, standbys, inputs }) => {
    const members = [owner, ...standbys.map(({ member }) => member)].flatMap((member) => (member ? [member.label, member.client_id, member.host] : []));
    return [id, ...members, ...inputs.map(({ topic }) => topic)].join(' ');
  };
  const none = empty({ title: 'No tasks', text: 'A subtopology has a task for each partition of its input.' });
  return localList({ label: 'Tasks', prefix: 'tasks', limit: 25, columns, rows: tasks, key: (task) => task.id, search, empty: none });
}

/** @param {Task[]} tasks */
export function ownersText(tasks) {
  const unowned = tasks.filter((task) => !task.owner).length;
  return unowned ? `${count(unowned)} without owner` : `on ${plural(new Set(tasks.map((task) => task.owner)).size, 'member')}`;
}
