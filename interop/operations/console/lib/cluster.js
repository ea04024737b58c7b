// Starts `klamm dev` on free ports with a temporary folder, and runs commands against it.

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { until } from './wait.js';

const KLAMM = process.env.KLAMM_BIN;

/** Settings for ACLs in a cluster without login. */
export const WITH_ACLS = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer', 'super.users': 'User:ANONYMOUS' };

class Cluster {
  /** The console of each node, by id - 1. */
  urls = [];
  /** Kafka's addresses, separated by commas. */
  bootstrap = '';
  #children = [];
  #output = '';

  constructor({ nodes = 1, secure = false, readOnly = false, settings = {} }) {
    this.dir = mkdtempSync(join(tmpdir(), 'klamm-console-'));
    const all = { 'group.initial.rebalance.delay.ms': 0, ...settings, ...(readOnly && { 'klamm.console.read.only': true }) };
    const overrides = Object.entries(all).flatMap(([name, value]) => ['--override', `${name}=${value}`]);
    this.dev = this.#spawn(['dev', '--port', '0', '--dir', this.dir, '--nodes', `${nodes}`, ...(secure ? ['--secure'] : []), ...overrides]);
    for (const stream of [this.dev.stdout, this.dev.stderr]) stream.on('data', (text) => (this.#output += text));
    process.on('exit', () => this.#children.forEach((child) => child.kill('SIGKILL')));
  }

  /** The console of node 1. */
  get url() {
    return this.urls[0];
  }

  async ready() {
    await until('klamm dev prints its addresses', () => this.dev.exitCode !== null || /^ {2}stop /m.test(this.#output));
    this.urls = this.#output.match(/^ {2}console .*/gm)?.join(' ').match(/https?:\/\/[\w.]+:\d+/g);
    if (!this.urls) throw new Error(`klamm dev has no console:\n${this.#output}`);
    this.bootstrap = /Kafka on ([\w.:,]+\d)/.exec(this.#output)[1];
    this.registry = /^ {2}schemas .*?(http[\w.:/]+\d)/m.exec(this.#output)?.[1];
    return this;
  }

  #spawn(args) {
    const child = spawn(KLAMM, args);
    child.stdin.on('error', () => {});
    this.#children.push(child);
    return child;
  }

  #connection(command) {
    const config = this.dev.spawnargs.includes('--secure') ? ['--command-config', join(this.dir, 'client.properties')] : [];
    return [command[0], '--bootstrap-server', this.bootstrap, ...config, ...command.slice(1)];
  }

  /** Starts one of Kafka's tools, such as `['kafka-console-consumer', ..]`, as the super user. It ends with the cluster. */
  startTool(command) {
    const child = this.#spawn(this.#connection(command));
    child.stdout.resume();
    child.stderr.resume();
    return child;
  }

  /** Runs one of Kafka's tools to its end, and returns its output. */
  async tool(command, input = '') {
    const child = this.startTool(command);
    const [output, errors] = [[], []];
    child.stdout.on('data', (chunk) => output.push(chunk));
    child.stderr.on('data', (chunk) => errors.push(chunk));
    child.stdin.end(input);
    const [code] = await once(child, 'close');
    if (code !== 0) throw new Error(`${command.join(' ')} has failed:\n${Buffer.concat([...output, ...errors])}`);
    return Buffer.concat(output).toString();
  }

  /** Writes records `[key, value]` without tabs and line ends. */
  produce(topic, records) {
    const lines = records.map((record) => `${record.join('\t')}\n`).join('');
    return this.tool(['kafka-console-producer', '--topic', topic, '--reader-property', 'parse.key=true'], lines);
  }

  /** Reads `count` records in a group, commits, and leaves the group. */
  consume(topic, group, count) {
    return this.tool(['kafka-console-consumer', '--topic', topic, '--group', group, '--from-beginning', '--max-messages', `${count}`]);
  }

  /** Calls the API of a cluster without login: `api('POST', '/topics', { name })`. */
  async api(method, path, body) {
    const headers = { 'x-klamm-console': '1', 'content-type': 'application/json' };
    const response = await fetch(`${this.url}/api/v1${path}`, { method, headers, body: JSON.stringify(body) });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`);
    return text ? JSON.parse(text) : null;
  }

  /** Registers a schema in a cluster without login. */
  async register(subject, schema, schemaType = 'AVRO') {
    const body = JSON.stringify({ schemaType, schema: typeof schema === 'string' ? schema : JSON.stringify(schema) });
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
    const response = await fetch(`${this.registry}/subjects/${encodeURIComponent(subject)}/versions`, request);
    if (!response.ok) throw new Error(`cannot register ${subject}: ${await response.text()}`);
  }

  /** Of `admin` or `app` in a secure cluster. */
  password(user) {
    const file = join(this.dir, user === 'admin' ? 'client.properties' : `${user}.properties`);
    return /password="([^"]+)"/.exec(readFileSync(file, 'utf8'))[1];
  }

  /** The process ids of the nodes that `klamm dev --nodes` has started and that still run. */
  #processes(node) {
    const { stdout } = spawnSync('pgrep', ['-P', `${this.dev.pid}`, '-f', `${this.dir}/${node}\\.properties`], { encoding: 'utf8' });
    return stdout.split('\n').filter(Boolean).map(Number);
  }

  /** Sends a signal to one of several nodes. */
  kill(node, signal = 'SIGKILL') {
    process.kill(this.#processes(node)[0], signal);
  }

  /** A clean stop of several nodes is slow and not needed, so all processes are killed. */
  async stop() {
    const isRunning = (child) => child.exitCode === null && child.signalCode === null;
    for (const pid of this.#processes('[0-9]+')) process.kill(pid, 'SIGKILL');
    await Promise.all(this.#children.filter(isRunning).map((child) => child.kill('SIGKILL') && once(child, 'exit')));
    rmSync(this.dir, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** Options: `nodes`, `secure`, `readOnly`, and `settings` by name. */
export async function startCluster(options = {}) {
  const cluster = new Cluster(options);
  return cluster.ready().catch(async (error) => {
    await cluster.stop();
    throw error;
  });
}
