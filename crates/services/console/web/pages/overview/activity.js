// The requests, connections and resources of a broker.

import { api } from '../../kit/api.js';
import { h } from '../../kit/dom.js';
import { MISSING, bytes, count, duration, name, percent, plural, rate } from '../../kit/format.js';
import { live } from '../../kit/live.js';
import { card, stat, stats } from '../../kit/parts.js';
import { table } from '../../kit/table.js';

/** @typedef {{ api: string } & Record<'per_second' | 'errors_per_second' | 'median_ms' | 'p99_ms' | 'waiting' | 'longest_wait_ms', number>} Requests */
/** @typedef {{ name: string, connections: number, accepted: number, refused: number }} Listener */
/**
 * @typedef {{ version: string, requests: Requests[], listeners: Listener[] } & Record<'uptime_ms' | 'window_ms'
 *   | 'fetch_sessions' | 'fetch_session_partitions' | 'buffer_bytes' | 'resident_bytes' | 'cpu_cores_used' | 'cpu_cores'
 *   | 'open_files' | 'open_files_max', number>} Activity
 */

/** @param {Activity} node */
function resources(node) {
  return stats(
    stat('CPU', percent(node.cpu_cores_used === null ? null : node.cpu_cores_used / node.cpu_cores), { detail: `of ${plural(node.cpu_cores, 'core')}` }),
    stat('Memory', bytes(node.resident_bytes), { detail: `${bytes(node.buffer_bytes)} for requests` }),
    stat('Open files', count(node.open_files), { detail: node.open_files_max && `of ${count(node.open_files_max)}` }),
    stat('Fetch sessions', count(node.fetch_sessions), { detail: plural(node.fetch_session_partitions, 'partition') }),
    stat('Uptime', duration(node.uptime_ms), { detail: `Klamm ${node.version}` }));
}

/** @param {Activity} node */
function requests({ requests: rows, window_ms }) {
  const description = `In the last ${duration(window_ms)}. Times include the wait for records, replicas or group members.`;
  return card({ title: 'Requests', description, flush: true }, table({
    label: 'Requests', rows, key: (row) => row.api,
    columns: [
      { title: 'API', cell: (row) => row.api },
      { title: 'Rate', number: true, cell: (row) => rate(row.per_second) },
      { title: 'Median', number: true, cell: (row) => duration(row.median_ms) },
      { title: '99th percentile', number: true, cell: (row) => duration(row.p99_ms) },
      { title: 'Errors', number: true, cell: (row) => (row.errors_per_second ? h('span', { class: 'tone-warning' }, rate(row.errors_per_second)) : MISSING) },
      { title: 'Waiting now', number: true, cell: (row) => (row.waiting ? count(row.waiting) : MISSING) },
      { title: 'Longest wait', number: true, cell: (row) => duration(row.longest_wait_ms) },
    ],
  }));
}

/** @param {Activity} node */
function connections({ listeners: rows }) {
  return card({ title: 'Connections', flush: true }, table({
    label: 'Connections', rows,
    columns: [
      { title: 'Listener', cell: (listener) => name(listener.name) },
      { title: 'Open', number: true, cell: (listener) => count(listener.connections) },
      { title: 'Since the start', number: true, cell: (listener) => count(listener.accepted) },
      { title: 'Refused', number: true, cell: (listener) => count(listener.refused) },
    ],
  }));
}

/** @param {number} id */
export function activityView(id) {
  return live({
    load: (signal) => api.get(`/nodes/${id}/activity`, {}, signal),
    render: (/** @type {Activity} */ node) => [resources(node), requests(node), connections(node)],
  });
}
