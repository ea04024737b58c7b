// A member of a streams group that only sends heartbeats, so that tests can have any topology without an application.

import { once } from 'node:events';
import { connect } from 'node:net';
import { until } from './wait.js';

const [HEARTBEAT, DESCRIPTION_UPDATE] = [88, 93];
const NODE_TYPES = { source: 1, processor: 2, sink: 3 };

/** @param {number} bytes @param {number} value */
const int = (bytes, value) => Array.from({ length: bytes }, (_, index) => Number((BigInt(value) >> BigInt(8 * (bytes - 1 - index))) & 255n));
/** @param {number} value @returns {number[]} */
const varint = (value) => (value < 128 ? [value] : [(value % 128) + 128, ...varint(value >> 7)]);
/** @param {unknown[] | undefined} items @param {(item: any) => unknown} encode */
const list = (items, encode) => (items ? [varint(items.length + 1), items.map(encode)] : 0);
/** @param {string} [value] */
const text = (value) => list(value === undefined ? undefined : [...Buffer.from(value)], (byte) => byte);
/** With its empty tagged fields. @param {...unknown} fields */
const struct = (...fields) => [fields, 0];

/** @param {string} name */
const topicInfo = (name) => struct(text(name), int(4, 0), int(2, 0), list([], text));
/** @param {any} subtopology */
const subtopologyOf = ({ id, sources = [], changelogs = [], repartitionSinks = [], repartitionSources = [] }) =>
  struct(text(id), list(sources, text), list([], text), list(changelogs, topicInfo), list(repartitionSinks, text), list(repartitionSources, topicInfo), list([], text));
/** @param {any} node */
const nodeOf = ({ name, kind = 'processor', topics = [], stores = [], successors = [] }) =>
  struct(text(name), NODE_TYPES[kind], list(kind === 'source' ? topics : [], text), text(kind === 'sink' ? topics[0] : undefined), list(stores, text), list(successors, text));

/** The fields of a heartbeat's response, up to the standby tasks. @param {Buffer} body */
function parse(body) {
  let at = 4;
  const number = (bytes) => body.readIntBE((at += bytes) - bytes, bytes);
  const length = () => (body[at] < 128 ? body[at++] : (body[at++] % 128) + 128 * length());
  const many = (read, count = length()) => (count ? Array.from({ length: count - 1 }, read) : undefined);
  const string = () => Buffer.from(many(() => body[at++]) ?? []).toString();
  const tasks = () => many(() => [string(), many(() => number(4)), length()]);
  const [error, message] = [number(2), string()];
  if (error) throw new Error(`error ${error}: ${message}`);
  string();
  const epoch = number(4);
  at += 12;
  many(() => [number(1), string(), length()]);
  return { epoch, active: tasks(), standby: tasks() };
}

class Member {
  #socket;
  #state = { epoch: 0, active: [], standby: [] };

  /** @param {any} cluster @param {string} group @param {string} name @param {any[]} subtopologies @param {string} process */
  constructor(cluster, group, name, subtopologies, process) {
    Object.assign(this, { group, name, subtopologies, process });
    this.#socket = connect(Number(cluster.bootstrap.split(':').at(-1)), 'localhost').unref().on('error', () => {});
  }

  /** The response's body; it fits into one packet. @param {number} api @param {...unknown} fields */
  async #send(api, ...fields) {
    const client = [...Buffer.from(this.name)];
    const bytes = [int(2, api), int(2, 0), int(4, 0), int(2, client.length), client, 0, struct(text(this.group), text(this.name), fields)].flat(Infinity);
    this.#socket.ref().write(Buffer.from([...int(4, bytes.length), ...bytes]));
    const [response] = await once(this.#socket, 'data');
    this.#socket.unref();
    return response.subarray(9);
  }

  /** Takes the tasks that it gets. @param {[subtopology: string, partition: number, position: number, end: number][]} [stores] */
  async heartbeat(stores) {
    const { epoch, active, standby } = this.#state;
    const tasks = (all) => list(all, ([id, partitions]) => struct(text(id), list(partitions, (partition) => int(4, partition))));
    const offsets = (column) => list(stores, (row) => struct(text(row[0]), int(4, row[1]), int(8, row[column])));
    const topology = epoch === 0 ? [1, struct(int(4, 0), list(this.subtopologies, subtopologyOf))] : 255;
    const next = parse(await this.#send(HEARTBEAT, int(4, epoch), int(4, 0), text(), text(), int(4, 60_000), topology,
      tasks(active), tasks(standby), tasks([]), text(this.process), 255, list(), offsets(2), offsets(3), 0));
    this.#state = { epoch: next.epoch, active: next.active ?? active, standby: next.standby ?? standby };
  }

  /** Sends the `nodes` of the subtopologies. @param {[source: any, processor: any][]} [globals] */
  async describe(globals = []) {
    const subtopologies = list(this.subtopologies, ({ id, nodes = [] }) => struct(text(id), list(nodes, nodeOf)));
    const body = await this.#send(DESCRIPTION_UPDATE, int(4, 0), struct(subtopologies, list(globals, (nodes) => struct(nodes.map(nodeOf)))));
    if (body.readInt16BE(4)) throw new Error(`the description is refused: ${body}`);
  }

  leave() {
    this.#state.epoch = -1;
    return this.heartbeat();
  }
}

/**
 * Joins a group of a cluster with one node and without login.
 * @param {any} cluster @param {string} group @param {string} name
 * @param {{ id: string, sources?: string[], changelogs?: string[], repartitionSinks?: string[], repartitionSources?: string[], nodes?: any[] }[]} subtopologies
 * @param {string} [process]
 */
export async function joinStreams(cluster, group, name, subtopologies, process = name) {
  // The first question about a group creates __consumer_offsets.
  await cluster.api('GET', '/groups/none').catch(() => {});
  const member = new Member(cluster, group, name, subtopologies, process);
  await until(`${name} has joined`, () => member.heartbeat().then(() => true));
  return member;
}

/** Sends heartbeats until each member has its tasks. @param {any} cluster @param {...Member} members */
export function stable(cluster, ...members) {
  return until('the group is stable', async () => {
    for (const member of members) await member.heartbeat();
    return (await cluster.api('GET', `/groups/${encodeURIComponent(members[0].group)}`)).state === 'Stable';
  });
}
