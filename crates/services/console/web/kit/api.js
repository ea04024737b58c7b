// Requests to `/api/v1`. Every failure is a `Fault`.
//
//   await api.get(path`/topics/${name}`, { internal: true }, signal)
//   await api.post('/schemas/check', body)
//   await api.send({ method: 'DELETE', path, query, body }, signal)
//   for await (const { event, data } of api.events(path, query, signal)) ..
//   h('a', { href: api.url(path, query), download: '' }, 'Download')

import { withQuery } from './url.js';

/** @import { Query } from './url.js' */
/** @typedef {{ method?: string, path: string, query?: Query, body?: unknown }} Request */
/**
 * @typedef {object} Session
 * @property {string | null} user
 * @property {boolean} logged_in
 * @property {boolean} login_required
 * @property {('password' | 'token')[]} methods
 * @property {boolean} read_only
 * @property {number} node_id
 * @property {string} cluster_id
 * @property {string} version
 * @property {boolean} has_registry
 * @property {boolean} has_connect
 */

/** Filled before any page is drawn. */
export const session = /** @type {Session} */ ({});

/** Events for the shell: `unreachable` and `unauthenticated`. */
export const connection = new EventTarget();

export class Fault extends Error {
  /**
   * Kinds: `invalid`, `unauthenticated`, `forbidden`, `not_found`, `conflict`, `unsupported`, `unavailable`, and
   * `unreachable` if the console itself does not respond.
   * @param {{ kind: string, message: string, remedy?: string | null, code?: string | null }} fault
   */
  constructor({ kind, message, remedy = null, code = null }) {
    super(message);
    this.kind = kind;
    this.remedy = remedy;
    this.code = code;
  }
}

/** @param {string} path @param {Query} [query] */
function url(path, query) {
  return withQuery(`/api/v1${path}`, query);
}

/** Waits for the network, and tells the shell if the node does not respond. @template T @param {Promise<T>} transfer @param {AbortSignal} [signal] */
async function overNetwork(transfer, signal) {
  try {
    return await transfer;
  } catch {
    if (signal?.aborted && signal.reason.name !== 'TimeoutError') throw signal.reason;
    connection.dispatchEvent(new Event('unreachable'));
    throw new Fault({ kind: 'unreachable', message: 'The node does not respond', remedy: 'Check that it is running.' });
  }
}

/** @param {Request} request @param {AbortSignal} [signal] */
async function open({ method = 'GET', path, query, body }, signal) {
  const headers = new Headers(method === 'GET' ? {} : { 'x-klamm-console': '1' });
  if (body !== undefined) headers.set('content-type', 'application/json');
  const response = await overNetwork(fetch(url(path, query), { method, headers, body: JSON.stringify(body), signal }), signal);
  if (response.ok) return response;
  if (response.status === 401 && path !== '/session') connection.dispatchEvent(new Event('unauthenticated'));
  const fault = await response.json().catch(() => null);
  throw new Fault(fault?.kind ? fault : { kind: 'unavailable', message: `The response has HTTP status ${response.status}` });
}

/** @param {Request} request @param {AbortSignal} [signal] @returns {Promise<any>} */
async function send(request, signal) {
  const text = await overNetwork((await open(request, signal)).text(), signal);
  return text ? JSON.parse(text) : null;
}

/**
 * Server-sent events with JSON data, until the server ends the stream. An event `fault` is thrown. There is no
 * automatic reconnection.
 * @param {string} path @param {Query} query @param {AbortSignal} signal
 * @returns {AsyncGenerator<{ event: string, data: any }>}
 */
async function* events(path, query, signal) {
  const { body } = await open({ path, query }, signal);
  if (!body) return;
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  try {
    for (let rest = ''; ; ) {
      const { done, value } = await overNetwork(reader.read(), signal);
      if (done) return;
      const blocks = (rest + value).split('\n\n');
      rest = blocks.pop() ?? '';
      for (const message of blocks.flatMap(parseEvent)) {
        if (message.event === 'fault') throw new Fault(message.data);
        yield message;
      }
    }
  } finally {
    reader.cancel().catch(() => {});
  }
}

/** @param {string} block */
function parseEvent(block) {
  const lines = block.split('\n');
  /** @param {string} field */
  const values = (field) => lines.filter((line) => line.startsWith(field)).map((line) => line.slice(field.length).trim());
  const data = values('data:').join('\n');
  return data ? [{ event: values('event:')[0] ?? 'message', data: JSON.parse(data) }] : [];
}

/** Without it, a node that hangs would stop all polls unnoticed. @param {AbortSignal} [signal] */
function withTimeLimit(signal) {
  return AbortSignal.any([AbortSignal.timeout(45_000), ...(signal ? [signal] : [])]);
}

export const api = {
  url,
  send,
  events,
  /** @param {string} path @param {Query} [query] @param {AbortSignal} [signal] */
  get: (path, query, signal) => send({ path, query }, withTimeLimit(signal)),
  /** @param {string} path @param {unknown} body @param {AbortSignal} [signal] */
  post: (path, body, signal) => send({ method: 'POST', path, body }, signal),
};
