// Joins a topology with its group: the tasks and stores of each subtopology, and the role and lag of each topic.

/** @typedef {{ name: string, kind: 'source' | 'processor' | 'sink', topics: string[], stores: string[], successors: string[] }} TopologyNode */
/** @typedef {{ lag: number | null, is_lag_partial: boolean }} Lag */
/** @typedef {'Source' | 'Repartition' | 'Changelog' | 'Sink' | 'Intermediate' | 'Global'} Role */
/** @typedef {Lag & { name: string, role: Role, partitions: number | null, isRead: boolean }} Topic 0 partitions: it does not exist. */
/** @typedef {{ member: any, role: 'active' | 'standby' | 'warmup', restore: number | null }} Copy */
/**
 * @typedef {object} TaskFields
 * @property {string} id
 * @property {(Lag & { topic: string })[]} inputs
 * @property {any} owner
 * @property {any} next The member that gets the task in the current rebalance.
 * @property {number | null} restore How far the owner's stores are behind.
 * @property {Copy[]} standbys
 */
/** @typedef {Lag & TaskFields} Task */
/** @typedef {{ name: string, changelog?: Topic }} Store */
/** @typedef {Lag & { id: string, nodes: TopologyNode[], reads: Topic[], writes: Topic[], stores: Store[], tasks: Task[] }} Subtopology */
/** @typedef {{ subtopologies: Subtopology[], topics: Map<string, Topic>, globals: { topics: Topic[], stores: string[] }[] }} Model */

const { compare } = new Intl.Collator('en', { numeric: true });
/** @type {Lag} */
const UNKNOWN = { lag: null, is_lag_partial: true };

/** @param {Lag[]} parts @returns {Lag} */
export function sum(parts) {
  const known = parts.flatMap(({ lag }) => lag ?? []);
  return { lag: known.length ? known.reduce((a, b) => a + b) : null, is_lag_partial: parts.some((part) => part.is_lag_partial) };
}

/** An empty partition has no lag, even without a commit. @param {any} position @returns {Lag} */
function lagAt(position) {
  const isEmpty = position?.end_offset != null && position.end_offset === position.start_offset;
  const lag = position?.lag ?? (isEmpty ? 0 : null);
  return { lag, is_lag_partial: lag === null };
}

/** @param {number} length */
const upTo = (length) => Array.from({ length }, (_, index) => index);

/** @param {TopologyNode[]} nodes @param {TopologyNode['kind']} kind */
const topicsOf = (nodes, kind) => nodes.flatMap((node) => (node.kind === kind ? node.topics : []));

/** Client ids are shortened. Equal ones get the start of the process id, which tells instances apart. @param {any[]} members */
function labelled(members) {
  const short = (/** @type {any} */ member) =>
    member.instance_id ?? member.client_id.replace(/(-[\da-f]{8})(-[\da-f]{4}){3}-[\da-f]{12}/, '$1…').replace(/(?<=StreamThread-\d+)-consumer$/, '');
  return [...Map.groupBy(members, short)].flatMap(([label, equal]) =>
    equal.map((member) => ({ ...member, label: equal.length > 1 ? `${label} (${member.tasks.process_id.slice(0, 8)})` : label })));
}

/** Lookups by partition and by task. Topic names have no spaces. @param {any} group */
function indexOf(group) {
  /** @type {Map<string, Lag>} */ const lags = new Map();
  /** @type {Map<string, Copy[]>} */ const copies = new Map();
  /** @type {Map<string, any>} */ const targets = new Map();
  for (const { name, partitions } of group.topics) for (const at of partitions) lags.set(`${name} ${at.partition}`, lagAt(at));
  for (const member of labelled(group.members)) {
    const restores = new Map(member.tasks.restores.map((/** @type {any} */ { task, lag }) => [task, lag]));
    for (const role of /** @type {Copy['role'][]} */ (['active', 'standby', 'warmup'])) {
      for (const task of member.tasks[role]) copies.set(task, [...(copies.get(task) ?? []), { member, role, restore: restores.get(task) ?? null }]);
    }
    for (const { topic, partitions } of member.target_assignment) for (const partition of partitions) targets.set(`${topic} ${partition}`, member);
  }
  return { lags, copies, targets };
}

/** @typedef {ReturnType<typeof indexOf>} Index */

/** @param {any} topology @param {Index} index @returns {Map<string, Topic>} */
function topicMap(topology, { lags }) {
  const all = (/** @type {(subtopology: any) => string[]} */ names) => new Set(topology.subtopologies.flatMap(names));
  const sources = all((it) => it.source_topics);
  const repartitions = all((it) => [...it.repartition_source_topics, ...it.repartition_sink_topics]);
  const changelogs = all((it) => it.changelog_topics);
  const sinks = all((it) => topicsOf(it.nodes, 'sink'));
  /** @param {string} name @returns {Role} */
  function roleOf(name) {
    if (repartitions.has(name)) return 'Repartition';
    if (sources.has(name)) return sinks.has(name) ? 'Intermediate' : 'Source';
    return changelogs.has(name) ? 'Changelog' : sinks.has(name) ? 'Sink' : 'Global';
  }
  return new Map(topology.topics.map((/** @type {any} */ { name, partitions }) => {
    const lag = sum(upTo(partitions ?? 0).map((partition) => lags.get(`${name} ${partition}`) ?? UNKNOWN));
    return [name, { name, partitions, role: roleOf(name), isRead: sources.has(name) || repartitions.has(name), ...lag }];
  }));
}

/** @param {string} subtopology @param {Topic[]} reads @param {Index} index @returns {Task[]} */
function tasksOf(subtopology, reads, { lags, copies, targets }) {
  return upTo(reads.reduce((most, topic) => Math.max(most, topic.partitions ?? 0), 0)).map((partition) => {
    const id = `${subtopology}_${partition}`;
    const topics = reads.filter((topic) => partition < (topic.partitions ?? 0));
    const inputs = topics.map(({ name }) => ({ topic: name, ...(lags.get(`${name} ${partition}`) ?? UNKNOWN) }));
    const active = copies.get(id)?.find((copy) => copy.role === 'active');
    const target = targets.get(`${topics[0].name} ${partition}`);
    const standbys = copies.get(id)?.filter((copy) => copy.role !== 'active') ?? [];
    return { id, inputs, ...sum(inputs), owner: active?.member, next: target === active?.member ? undefined : target, restore: active?.restore ?? null, standbys };
  });
}

/** A changelog topic is named `GROUP-STORE-changelog`. Descriptions lack some stores of joins. @param {string} group @param {TopologyNode[]} nodes @param {Topic[]} changelogs */
function storesOf(group, nodes, changelogs) {
  /** @type {Map<string, Store>} */
  const stores = new Map(nodes.flatMap((node) => node.stores).map((name) => [name, { name }]));
  for (const changelog of changelogs) {
    const isUsual = changelog.name.startsWith(`${group}-`) && changelog.name.endsWith('-changelog');
    const name = isUsual ? changelog.name.slice(group.length + 1, -'-changelog'.length) : changelog.name;
    stores.set(name, { name, changelog });
  }
  return [...stores.values()].toSorted((a, b) => compare(a.name, b.name));
}

/** @param {any} group @param {any} topology @returns {Model} */
export function modelOf(group, topology) {
  const index = indexOf(group);
  const topics = topicMap(topology, index);
  const find = (/** @type {string[]} */ names) => [...new Set(names)].flatMap((name) => topics.get(name) ?? []);
  /** @type {Subtopology[]} */
  const subtopologies = topology.subtopologies.map((/** @type {any} */ it) => {
    const reads = find([...it.source_topics, ...it.repartition_source_topics]);
    const writes = find([...it.repartition_sink_topics, ...topicsOf(it.nodes, 'sink')]);
    const stores = storesOf(group.id, it.nodes, find(it.changelog_topics));
    const tasks = tasksOf(it.id, reads, index);
    return { id: it.id, nodes: it.nodes, reads, writes, stores, tasks, ...sum(tasks) };
  });
  /** @type {TopologyNode[]} */
  const nodes = topology.global_nodes;
  const globals = nodes.flatMap((node, at) => (node.kind === 'source' ? { topics: find(node.topics), stores: nodes[at + 1].stores } : []));
  return { subtopologies: subtopologies.toSorted((a, b) => compare(a.id, b.id)), topics, globals };
}
