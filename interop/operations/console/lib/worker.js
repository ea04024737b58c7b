// Starts a worker of Kafka Connect next to a cluster. Its file connectors may use the cluster's folder.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { until } from './wait.js';

/** The console must know the worker's URL before the worker can start. */
export async function freeUrl() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  await once(server.close(), 'close');
  return `http://localhost:${port}`;
}

export async function startWorker(cluster, url) {
  const converter = 'org.apache.kafka.connect.storage.StringConverter';
  const topics = ['config', 'offset', 'status'].map((kind) => `${kind}.storage.topic=_connect-${kind}\n${kind}.storage.replication.factor=1`);
  const file = join(cluster.dir, 'worker.properties');
  writeFileSync(file, [
    `bootstrap.servers=${cluster.bootstrap}`, 'group.id=connect', `listeners=${url}`, `key.converter=${converter}`, `value.converter=${converter}`,
    'offset.flush.interval.ms=200', `klamm.connect.file.folders=${cluster.dir}`, ...topics,
  ].join('\n'));
  const child = spawn(process.env.KLAMM_CONNECT_BIN, ['distributed', file], { stdio: ['ignore', 'ignore', 'inherit'] });
  const exit = once(child, 'exit');
  process.on('exit', () => child.kill('SIGKILL'));
  child.unref();
  await until('the worker is healthy', async () => (await fetch(`${url}/health`)).ok);
  return {
    /** The JSON of a request to the REST API. */
    get: async (path) => (await fetch(url + path)).json(),
    async kill() {
      child.ref();
      child.kill('SIGKILL');
      await exit;
    },
  };
}
