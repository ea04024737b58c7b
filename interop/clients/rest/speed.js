// Measures how many jobs a second workers receive and acknowledge on one node, in batches of 10.
import assert from 'node:assert/strict';
import http from 'node:http';
import {parseArgs} from 'node:util';

import {withNode} from './dev.js';

const BATCH = 10;
const SENT_AT_ONCE = 1000;
const number = (/** @type {number} */ value) => ({type: /** @type {const} */ ('string'), default: String(value)});
const {values} = parseArgs({
  options: {jobs: number(300_000), workers: number(16), partitions: number(4), least: number(10_000)},
});
const total = Number(values.jobs);
// `fetch` needs several times as much processor time, which the node would lack.
const agent = new http.Agent({keepAlive: true});

/**
 * @param {string} method
 * @param {string} url
 * @param {object} body
 * @returns {Promise<any>}
 */
function request(method, url, body) {
  return new Promise((resolve, reject) => {
    const sent = http.request(url, {method, agent}, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (part) => (text += part));
      response.on('end', () => (response.statusCode === 200 ? resolve(JSON.parse(text)) : reject(new Error(text))));
    });
    sent.on('error', reject).end(JSON.stringify(body));
  });
}

/** @param {string} queue */
async function fill(queue) {
  const text = 'x'.repeat(80);
  for (let first = 0; first < total; first += SENT_AT_ONCE) {
    const length = Math.min(SENT_AT_ONCE, total - first);
    const jobs = Array.from({length}, (_, index) => ({value: {n: first + index, text}}));
    await request('POST', `${queue}/send`, {jobs});
  }
}

/**
 * Returns the seconds until the last job was acknowledged.
 * @param {string} queue
 * @returns {Promise<number>}
 */
async function drain(queue) {
  const seen = new Set();
  const start = performance.now();
  let end = start;
  const work = async () => {
    while (seen.size < total) {
      const {jobs} = await request('POST', `${queue}/receive`, {max_jobs: BATCH, wait_ms: 1000});
      assert.ok(performance.now() - end < 60_000, `no progress after ${seen.size} jobs`);
      if (jobs.length === 0) continue;
      for (const {value} of jobs) {
        assert.ok(!seen.has(value.n), 'a job has come twice');
        seen.add(value.n);
      }
      await request('POST', `${queue}/acknowledge`, {receipts: jobs.map((/** @type {any} */ job) => job.receipt)});
      end = performance.now();
    }
  };
  await Promise.all(Array.from({length: Number(values.workers)}, work));
  return (end - start) / 1000;
}

await withNode(async ({rest}) => {
  const queue = `${rest}/queues/jobs/workers`;
  await request('PUT', queue, {partitions: Number(values.partitions)});
  await fill(queue);
  const rate = Math.round(total / (await drain(queue)));
  console.log(`${rate} jobs a second: ${total} jobs, ${values.workers} workers, ${values.partitions} partitions`);
  agent.destroy();
  assert.ok(rate >= Number(values.least), `fewer than ${values.least} jobs a second`);
});
