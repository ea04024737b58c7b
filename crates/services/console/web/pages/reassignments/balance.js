// Balancing and the removal of brokers: their progress, and the dialogs that start and stop them.

import { api } from '../../kit/api.js';
import { changeDialog } from '../../kit/change.js';
import { h } from '../../kit/dom.js';
import { checkbox, field, fieldset, input } from '../../kit/form.js';
import { byteRate, bytes, count, duration, plural, sentence, visibleText } from '../../kit/format.js';
import { live } from '../../kit/live.js';
import { card, changeButton, stat, stats } from '../../kit/parts.js';
import { notice, toast } from '../../kit/states.js';
import { table } from '../../kit/table.js';
import { warnings } from '../topics/parts.js';
import { brokerLabel, inBytes } from './dialogs.js';

/** @import { Broker } from '../topics/parts.js' */
/** @typedef {{ replicas: number, leaders: number, bytes: number, disk_percent: number | null }} Share */
/** @typedef {{ id: number, before: Share, after: Share }} BrokerPlan */
/**
 * @typedef {{ partitions: unknown[], directory_moves: unknown[], brokers: BrokerPlan[], copy_bytes: number, bytes_per_second: number,
 *   seconds: number, obstacles: string[], warnings: string[] }} Plan
 */
/** @typedef {{ id: number, replicas: number, is_safe_to_stop: boolean, needed_by_quorum: { message: string, remedy: string | null } | null }} Leaving */
/**
 * @typedef {{ state: string, is_paused: boolean, mode: string, bytes_per_second: number, decommissioning: Leaving[],
 *   running: unknown[], queued_moves: number, remaining_bytes: number, waiting: string | null, obstacles: string[], obstacle_count: number }} Status
 */

const OBSTACLES_MAX = 10;

/** @param {string[]} first @param {number} total */
function obstacles(first, total) {
  const lines = first.slice(0, OBSTACLES_MAX).map((text) => h('p', null, visibleText(text)));
  return total > 0 && notice('warning', 'Not everything can move', lines, total > lines.length && h('p', null, `And ${count(total - lines.length)} more.`));
}

/** @param {string} title @param {(share: Share) => string} show */
function changeColumn(title, show) {
  return { title, number: true, cell: (/** @type {BrokerPlan} */ { before, after }) => [...new Set([show(before), show(after)])].join(' → ') };
}

const COLUMNS = [
  { title: 'Broker', cell: (/** @type {BrokerPlan} */ broker) => broker.id },
  changeColumn('Replicas', (share) => count(share.replicas)),
  changeColumn('Leaders', (share) => count(share.leaders)),
  changeColumn('Size', (share) => bytes(share.bytes)),
  changeColumn('Disk', (share) => (share.disk_percent === null ? 'unknown' : `${share.disk_percent}%`)),
];

/** @param {Plan} plan */
const moves = (plan) => plan.partitions.length + plan.directory_moves.length;

/** @param {Plan} plan */
function preview(plan) {
  const copies = plan.copy_bytes ? ` Copying ${bytes(plan.copy_bytes)} at ${byteRate(plan.bytes_per_second)} takes at least ${duration(plan.seconds * 1000)}.` : '';
  return [
    h('p', null, moves(plan) ? `Changes ${plural(moves(plan), 'partition')}.${copies}` : 'No replica has to move.'),
    warnings(plan),
    obstacles(plan.obstacles, plan.obstacles.length),
    plan.brokers.length > 0 && h('div', { class: 'preview-rows' }, table({ label: 'Brokers before and after', rows: plan.brokers, columns: COLUMNS })),
  ];
}

function throttleField() {
  const control = input({ name: 'throttle', type: 'number', min: 0.001, step: 'any', placeholder: 'Unchanged' });
  return field('Throttle in MB/s', control, 'For each broker. It must be above the rate at which the moving partitions are written.');
}

/** @param {number | null} throttle */
const settings = (throttle) => (throttle ? { 'klamm.balance.bytes.per.second': String(inBytes(throttle)) } : {});

/** @param {boolean} isRunning */
function balance(isRunning) {
  changeDialog({
    title: 'Balance the cluster',
    description: 'Evens out replicas, leaders and disks. The controller moves a few replicas at a time, and removes its throttles afterwards.',
    submit: 'Start',
    wide: true,
    fields: throttleField(),
    request: ({ throttle }) => ({ path: '/balance', body: { settings: settings(throttle) } }),
    preview,
    canApply: (plan) => isRunning || moves(plan) > 0,
    done: () => toast('Balancing has started'),
  });
}

/** @param {Broker[]} brokers */
function decommission(brokers) {
  changeDialog({
    title: 'Decommission brokers',
    description: 'Moves all replicas off the brokers, and places no new ones there. They keep running until you stop them.',
    submit: 'Decommission',
    wide: true,
    fields: [
      fieldset('Brokers', h('div', { class: 'choices' }, brokers.map((broker) => checkbox(brokerLabel(broker), { name: 'brokers', value: String(broker.id) })))),
      field('Only this log directory', input({ name: 'log_dir', placeholder: 'All' }), 'Its replicas move to the other directories of the broker.'),
      checkbox('Partitions may be in fewer racks afterwards, or spread less evenly', { name: 'allow_fewer_racks' }),
      checkbox('The nodes keep running as controllers', { name: 'keep_controllers' }),
      throttleField(),
    ],
    request: ({ brokers: ids = [], log_dir, allow_fewer_racks, keep_controllers, throttle }) => {
      const body = { brokers: ids.map(Number), log_dir: log_dir || null, allow_fewer_racks, keep_controllers, settings: settings(throttle) };
      return ids.length ? { path: '/balance/decommission', body } : null;
    },
    preview,
    done: () => toast('Decommissioning has started'),
  });
}

/** @param {string} title @param {string} description @param {string} path @param {object} body */
function confirm(title, description, path, body) {
  changeDialog({ title, description, submit: 'Apply', request: () => ({ path, body }), preview: (outcome) => outcome.warnings.length > 0 && warnings(outcome) });
}

/** @type {Record<string, [string, string]>} */
const CONTROLS = {
  pause: ['Pause', 'No more moves start, also not for brokers that are decommissioned. Those that are running finish.'],
  resume: ['Resume', 'Moves start again.'],
  cancel: ['Stop', 'The partitions that are moving keep their former replicas.'],
};

/** @param {string} action */
function control(action) {
  const [verb, description] = CONTROLS[action];
  return changeButton(verb, () => confirm(`${verb} balancing`, description, '/balance/control', { action }), { key: action });
}

/** @param {Leaving} broker */
function leaving({ id, replicas, is_safe_to_stop: isSafe, needed_by_quorum: needed }) {
  const back = () => confirm(`Recommission broker ${id}`, 'It gets new replicas again. Those that have moved stay where they are.', '/balance/recommission', { broker: id });
  const button = changeButton('Recommission', back, { small: true, 'aria-label': `Recommission broker ${id}` });
  if (isSafe) return notice('good', `Broker ${id} is safe to stop`, button);
  const title = replicas ? `Broker ${id} is being emptied: ${plural(replicas, 'replica')} left` : `Broker ${id} is empty, and must keep running`;
  const reason = needed && h('p', null, visibleText(`${sentence(needed.message)} ${needed.remedy ?? ''}`));
  return notice(needed ? 'warning' : 'info', title, reason, button);
}

function chooseBrokers() {
  api.get('/reassignments/brokers').then(({ items }) => decommission(items), (fault) => toast(fault.message, 'danger'));
}

/** @param {Status} status */
function render(status) {
  const { state, is_paused: isPaused } = status;
  const actions = [
    (isPaused || state !== 'idle') && control(isPaused ? 'resume' : 'pause'),
    state === 'balancing' && control('cancel'),
    changeButton('Decommission', chooseBrokers, { key: 'decommission' }),
    changeButton('Balance', () => balance(state !== 'idle'), { key: 'balance' }),
  ];
  return card({ title: 'Balancing', actions },
    stats(
      stat('State', `${state[0].toUpperCase()}${state.slice(1)}${isPaused ? ', paused' : ''}`, { detail: `Mode: ${status.mode}` }),
      stat('Moves', count(status.running.length), { detail: `${count(status.queued_moves)} queued` }),
      stat('Left to copy', bytes(status.remaining_bytes), { detail: `at ${byteRate(status.bytes_per_second)}` })),
    status.waiting && !isPaused && notice('info', 'Waiting', visibleText(sentence(status.waiting))),
    status.decommissioning.map(leaving),
    obstacles(status.obstacles, status.obstacle_count));
}

export function balancing() {
  return live({ load: (signal) => api.get('/balance', {}, signal), render, every: 2000 });
}
