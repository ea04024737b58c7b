// The unfinished jobs of a share group, and the dialogs that cancel, start and unlock them.

import { api } from '../../kit/api.js';
import { changeDialog } from '../../kit/change.js';
import { h } from '../../kit/dom.js';
import { count, MISSING, name, plural, time } from '../../kit/format.js';
import { live } from '../../kit/live.js';
import { changeButton, segmented } from '../../kit/parts.js';
import { empty, missingNotice, notice, toast } from '../../kit/states.js';
import { table } from '../../kit/table.js';
import { param, path, setParams } from '../../kit/url.js';
import { shortened } from './cells.js';
import { chosenFilter, CONTENT_COLUMNS, filterField, jobName, only, placeColumns, STATES } from './job-cells.js';

/** @typedef {{ route: string, label: string, past: string, states: string[], effect: string, danger?: boolean }} Action */

/** The API has previews only for the first jobs of a dry run. */
const PREVIEWS = 20;
/** @type {Action[]} */
const ACTIONS = [
  { route: 'run-now', label: 'Run now', past: 'started', states: ['scheduled', 'behind_key', 'held'], effect: 'The jobs become due. They still wait for earlier jobs with their key.' },
  { route: 'unlock', label: 'Unlock', past: 'unlocked', states: ['locked'], effect: 'Other workers get the jobs. A worker that has one is not stopped, so the job may run twice.' },
  { route: 'cancel', label: 'Cancel', past: 'cancelled', states: ['scheduled', 'due', 'behind_key', 'held'], effect: 'The jobs are finished without running, and get no dead letter.', danger: true },
];
/** @type {Record<string, string>} */
const OUTCOMES = {
  locked: 'locked by a worker', not_locked: 'not locked', finished: 'already finished or dead', unknown: 'not in the log',
  not_ready: 'not read by the leader yet', failed: 'not confirmed by the leader',
};

/** Such as `2 locked by a worker, 1 not in the log`. @param {{ outcome: string }[]} jobs */
function unchanged(jobs) {
  const byOutcome = Map.groupBy(jobs.filter(({ outcome }) => outcome !== 'done'), ({ outcome }) => outcome);
  return [...byOutcome].map(([outcome, some]) => `${count(some.length)} ${OUTCOMES[outcome]}`).join(', ');
}

/** @param {Action} action @param {any} outcome */
function preview(action, { changed, jobs, has_more: hasMore, missing }) {
  const columns = [...placeColumns((job) => job), ...CONTENT_COLUMNS];
  return [
    missingNotice(missing),
    h('p', null, `${plural(changed, 'job')} will be ${action.past}.`, hasMore && ' More jobs match; repeat the change for them.'),
    changed < jobs.length && notice('warning', `Not changed: ${unchanged(jobs)}.`),
    jobs.length > 0 && h('div', { class: 'job-preview' }, table({ label: 'Chosen jobs', columns, rows: jobs.slice(0, PREVIEWS), key: jobName })),
    jobs.length > PREVIEWS && h('p', { class: 'hint' }, `And ${plural(jobs.length - PREVIEWS, 'more job')}.`),
  ];
}

/** @param {Action} action @param {any} outcome */
function report(action, { changed, jobs, faults }) {
  const done = `${plural(changed, 'job')} ${action.past}`;
  if (changed === jobs.length) toast(done);
  else toast([`${done}; ${unchanged(jobs)}`, ...faults.map((/** @type {any} */ fault) => fault.message)].join(': '), 'danger');
}

/** Exactly the jobs of the preview are changed. @param {string} group @param {Action} action @param {object} body */
function actionDialog(group, action, body) {
  changeDialog({
    title: [`${action.label}: jobs of `, name(shortened(group))], submit: action.danger ? 'Cancel jobs' : action.label,
    description: action.effect, danger: !!action.danger, wide: true,
    request: () => ({ path: path`/groups/${group}/${action.route}`, body }),
    preview: (outcome) => preview(action, outcome),
    pin: (request, { jobs }) => ({ ...request, body: { ...body, previewed: jobs.map((/** @type {any} */ { topic, partition, offset }) => ({ topic, partition, offset })) } }),
    canApply: (outcome) => outcome.changed > 0,
    done: (outcome) => report(action, outcome),
  });
}

/** @param {string} state */
const actionsFor = (state) => ACTIONS.filter(({ states }) => states.includes(state));

/** @param {string} group @param {string} state @param {any} list */
function jobTable(group, state, { items, has_more: hasMore, missing }) {
  /** @param {any} job */
  const buttons = (job) => actionsFor(job.state).map((action) =>
    changeButton(action.label, () => actionDialog(group, action, only(job)), { small: true, 'aria-label': `${action.label}: ${jobName(job)}` }));
  return [
    missingNotice(missing),
    table({
      label: 'Jobs', rows: items, key: (/** @type {any} */ job) => jobName(job),
      empty: empty({ title: 'No jobs', text: chosenFilter() ? 'No job in this state matches the filter.' : 'No job is in this state.' }),
      columns: [
        ...placeColumns((job) => job),
        state !== 'held' && { title: state === 'locked' ? 'Lock ends' : 'Due', cell: (job) => (job.time === null ? MISSING : h('span', { class: 'nowrap' }, time(job.time))) },
        { title: 'Deliveries', number: true, optional: true, cell: (job) => count(job.deliveries) },
        ...CONTENT_COLUMNS,
        { title: 'Actions', actions: true, cell: buttons },
      ],
    }),
    hasMore && h('p', { class: 'hint' }, `These are the first ${plural(items.length, 'job')}. A filter finds later ones.`),
  ];
}

/** @param {string} group @param {() => void} redraw */
export function jobsView(group, redraw) {
  const state = Object.hasOwn(STATES, param('state')) ? param('state') : 'scheduled';
  const filter = chosenFilter();
  const selection = { states: [state], filter };
  /** @param {string} chosen */
  const choose = (chosen) => {
    setParams({ state: chosen });
    redraw();
  };
  const buttons = actionsFor(state).map((action) =>
    changeButton(`${action.label}: all${filter ? ' matching' : ''}`, () => actionDialog(group, action, selection), { key: action.route }));
  return [
    h('div', { class: 'toolbar' }, segmented('State', Object.entries(STATES), state, choose), filterField('Filter jobs', redraw), h('div', { class: 'row push' }, buttons)),
    live({
      key: JSON.stringify(selection),
      // A filter reads the record of every job.
      every: filter ? 0 : 5000,
      load: (signal) => api.get(path`/groups/${group}/jobs`, selection, signal),
      render: (list) => jobTable(group, state, list),
    }),
  ];
}
