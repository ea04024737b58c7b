// The first page: verdict and problems, counts, throughput, nodes, disks and the quorum.

import { api, session } from '../../kit/api.js';
import { command } from '../../kit/code.js';
import { h } from '../../kit/dom.js';
import { MISSING, bytes, count, duration, name, plural } from '../../kit/format.js';
import { live } from '../../kit/live.js';
import { badge, button, card, columns, pageHeader, stat, stats, status } from '../../kit/parts.js';
import { missingNotice } from '../../kit/states.js';
import { table } from '../../kit/table.js';
import { failedConnectors } from './connectors.js';
import { POLL_MS, diskMeter, forecastText, liveOverview, nodeState, problemList, roles, throughput } from './shared.js';

/** @import { Tone } from '../../kit/parts.js' */
/** @import { Directory, Node, Overview, Quorum } from './shared.js' */

/** @param {number} id */
const nodeLink = (id) => h('a', { href: `/nodes/${id}`, class: 'nowrap' }, `Node ${id}`);

/** @param {Overview} overview */
function verdict({ verdict: found, missing }) {
  if (!found) return badge('Checking…');
  if (found === 'healthy') return badge(missing.length ? 'Healthy, as far as visible' : 'Healthy', 'good');
  return found === 'degraded' ? badge('Degraded', 'warning') : badge('Critical', 'danger');
}

/** @param {Overview} overview */
function counts({ nodes, topics, partitions, directories, verdict: found }) {
  const running = nodes.filter(({ state }) => state === 'running').length;
  /** @param {string} label @param {{ count: number }} affected @param {Tone} tone */
  const trouble = (label, { count: number }, tone) =>
    stat(label, found ? count(number) : MISSING, found && number ? { tone, href: '/topics?unhealthy=true&internal=true' } : {});
  return stats(
    stat('Nodes', running < nodes.length ? `${running} of ${nodes.length}` : running, running < nodes.length ? { tone: 'danger' } : {}),
    stat('Topics', count(topics), { href: '/topics' }),
    stat('Partitions', count(partitions.total)),
    stat('Stored', directories.length ? bytes(directories.reduce((sum, each) => sum + each.size_bytes, 0)) : MISSING),
    trouble('Offline partitions', partitions.offline, 'danger'),
    trouble('Under-replicated', partitions.under_replicated, 'warning'),
    trouble('Below minimum ISR', partitions.under_min_isr, 'danger'));
}

/** @param {Node[]} nodes */
function firstSteps(nodes) {
  const address = nodes.find((node) => node.id === session.node_id)?.address;
  const flag = address === 'localhost:9092' ? '' : ` -b ${address}`;
  return card({
    title: 'There are no topics yet',
    description: ['Kafka clients connect to ', h('code', null, address), '. Create a topic and write a record to try it.'],
    actions: !session.read_only && button('Go to topics', null, { kind: 'primary', href: '/topics' }),
  }, command(`klamm topic create orders${flag} && klamm record produce orders hello${flag}`));
}

/** @param {Overview} overview */
function nodeTable(overview) {
  const { nodes } = overview;
  /** @param {'leaders' | 'replicas'} field */
  const ofBroker = (field) => (/** @type {Node} */ node) => (node.is_broker ? count(node[field]) : MISSING);
  return card({ title: 'Nodes', flush: true }, table({
    label: 'Nodes', rows: nodes, key: (node) => node.id,
    columns: [
      { title: 'Node', cell: (node) => nodeLink(node.id) },
      { title: 'State', cell: nodeState },
      { title: 'Address', cell: (node) => h('span', { class: 'address' }, node.address ? name(node.address) : MISSING) },
      { title: 'Roles', wide: true, cell: (node) => roles(node, overview) },
      nodes.some((node) => node.rack) && { title: 'Rack', cell: (node) => (node.rack ? name(node.rack) : MISSING) },
      { title: 'Leaders', number: true, cell: ofBroker('leaders') },
      { title: 'Replicas', number: true, cell: ofBroker('replicas') },
      { title: 'Stored', number: true, cell: (node) => bytes(node.size_bytes) },
    ],
  }));
}

/** @param {Directory[]} directories */
function diskTable(directories) {
  return card({ title: 'Disks', flush: true }, table({
    label: 'Log directories', rows: directories, key: (each) => `${each.node_id} ${each.path}`,
    columns: [
      { title: 'Log directory', cell: ({ node_id, path, is_cordoned }) => h('span', { class: 'directory' },
        nodeLink(node_id), h('span', { class: 'muted truncate', title: path }, name(path)), is_cordoned && badge('Cordoned')) },
      { title: 'Used', cell: diskMeter },
      { title: 'Free', number: true, cell: ({ space }) => bytes(space?.free_bytes) },
      { title: 'Forecast', cell: ({ forecast }) => h('span', { class: 'forecast' }, forecastText(forecast)) },
    ],
  }));
}

/** @type {Record<string, [string, Tone]>} */
const REPLICA_STATES = { leader: ['Leader', 'info'], in_sync: ['In sync', 'good'], lagging: ['Lagging', 'warning'], silent: ['Silent', 'danger'] };

/** @param {Quorum} quorum */
function quorumTable({ voters, observers, epoch, high_watermark }) {
  const actions = h('span', { class: 'muted small' }, `Epoch ${count(epoch)}, ${plural(high_watermark, 'record')}`);
  return card({ title: 'Controller quorum', actions, flush: true }, table({
    label: 'Replicas of the metadata log', rows: [...voters, ...observers],
    columns: [
      { title: 'Node', cell: (replica) => [nodeLink(replica.id), h('span', { class: 'muted' }, voters.includes(replica) ? ' voter' : ' observer')] },
      { title: 'State', cell: ({ state }) => status(...REPLICA_STATES[state]) },
      { title: 'Lag', number: true, cell: ({ lag }) => count(lag) },
      { title: 'Last fetch', number: true, cell: ({ state, last_fetch_age_ms: age }) => (state === 'leader' || age === null ? MISSING : `${duration(age)} ago`) },
    ],
  }));
}

/** @param {Overview} overview */
function render(overview) {
  const { problems = [], directories, quorum } = overview;
  const isComplete = overview.missing.length === 0;
  return [
    pageHeader({ title: 'Overview', badges: verdict(overview), actions: h('span', { class: 'muted small' }, 'Cluster ', name(session.cluster_id)) }),
    problems.length > 0 && problemList(problems),
    session.has_connect && failedConnectors(),
    counts(overview),
    overview.topics === 0 && isComplete && h('div', { key: 'first steps' }, firstSteps(overview.nodes)),
    live({ load: (signal) => api.get('/cluster/history', {}, signal), render: throughput, every: POLL_MS }),
    nodeTable(overview),
    (quorum || directories.length > 0) && columns(directories.length > 0 && diskTable(directories), quorum && quorumTable(quorum)),
    missingNotice(overview.missing),
  ];
}

export default () => liveOverview('Overview', render);
