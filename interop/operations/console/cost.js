// Measures what ten open consoles cost a node under full load.
//
// Chromium would take the processor from the node, so the requests of ten pages are recorded once, and then repeated
// without it. Periods with and without them alternate.

import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { launch, newPage } from './lib/browser.js';
import { startCluster, WITH_ACLS } from './lib/cluster.js';
import { openShop } from './lib/shop.js';

const ROUNDS = Number(process.argv[2] ?? 10);
const PERIOD_MS = 10_000;
const RECORD_BYTES = 1000;
const TAIL = '/topics/load/records?live=true';
const PAGES = ['/', '/', '/nodes/1', '/topics', '/topics/load/partitions', '/groups', '/groups/billing', '/logs', TAIL, TAIL];

/** The requests of all pages in one period, and their event streams. */
async function record(cluster) {
  const browser = await launch();
  const [requests, streams] = [[], []];
  let begin = Infinity;
  for (const path of PAGES) {
    const { page } = await newPage(browser, cluster.url);
    page.on('response', (response) => {
      const at = performance.now() - begin;
      if (response.headers()['content-type'] === 'text/event-stream') streams.push(response.url());
      else if (at >= 0 && at < PERIOD_MS) requests.push({ at, url: response.url() });
    });
    await page.goto(path);
  }
  begin = performance.now() + 3000;
  await sleep(3000 + PERIOD_MS);
  await browser.close();
  if (streams.length !== PAGES.filter((path) => path === TAIL).length) throw new Error(`${streams.length} live tails have begun`);
  return { requests, streams };
}

async function read(url, signal) {
  const response = await fetch(url, { signal });
  if (!response.ok) throw new Error(`${url}: ${response.status} ${await response.text()}`);
  await response.body.pipeTo(new WritableStream()).catch((error) => signal?.aborted || Promise.reject(error));
}

function repeat({ requests, streams }) {
  const end = AbortSignal.timeout(PERIOD_MS);
  return Promise.all([sleep(PERIOD_MS), ...streams.map((url) => read(url, end)), ...requests.map(({ at, url }) => sleep(at).then(() => read(url)))]);
}

/** Seconds of processor time of the node's threads whose names begin with `prefix`. */
function seconds(cluster, prefix) {
  const threads = `/proc/${cluster.dev.pid}/task`;
  const file = (thread, name) => readFileSync(`${threads}/${thread}/${name}`, 'utf8');
  return readdirSync(threads).filter((thread) => file(thread, 'comm').startsWith(prefix)).reduce((sum, thread) => sum + parseInt(file(thread, 'schedstat')) / 1e9, 0);
}

async function counters(cluster) {
  const ends = await cluster.tool(['kafka-get-offsets', '--topic', 'load']);
  const records = ends.trim().split('\n').reduce((sum, line) => sum + Number(line.split(':')[2]), 0);
  return { all: seconds(cluster, ''), console: seconds(cluster, 'klamm-console'), bytes: records * RECORD_BYTES };
}

async function period(cluster, work) {
  const before = await counters(cluster);
  await work();
  const after = await counters(cluster);
  return { all: after.all - before.all, console: after.console - before.console, bytes: after.bytes - before.bytes };
}

function print(name, values, unit) {
  const sorted = values.toSorted((a, b) => a - b).map((value) => value.toFixed(2));
  console.log(`${name}: median ${sorted[sorted.length >> 1]} ${unit} (${sorted[0]} to ${sorted.at(-1)})`);
}

const cluster = await startCluster({ settings: { ...WITH_ACLS, 'log.retention.check.interval.ms': 1000, 'log.initial.task.delay.ms': 0 } });
try {
  await openShop(cluster);
  await cluster.api('POST', '/topics', { name: 'load', partitions: 6, config: { 'retention.bytes': '200MB', 'segment.bytes': '100MB', 'file.delete.delay.ms': '0' } });
  const pages = await record(cluster);
  const idle = [await period(cluster, () => sleep(PERIOD_MS)), await period(cluster, () => repeat(pages))];
  const forever = ['--topic', 'load', '--num-records', '2000000000'];
  cluster.startTool(['kafka-producer-perf-test', ...forever, '--record-size', `${RECORD_BYTES}`, '--throughput', '-1']);
  cluster.startTool(['kafka-consumer-perf-test', ...forever]);
  await sleep(5000);
  const rounds = [];
  while (rounds.length < ROUNDS) rounds.push({ closed: await period(cluster, () => sleep(PERIOD_MS)), open: await period(cluster, () => repeat(pages)) });

  const perGigabyte = ({ all, bytes }) => all / (bytes / 1e9);
  console.log(`${PAGES.length} pages send ${pages.requests.length} requests in ${PERIOD_MS / 1000} s, and have ${pages.streams.length} live tails`);
  console.log(`without load they add ${((idle[1].all - idle[0].all) / PERIOD_MS * 1e5).toFixed(2)} % of a core`);
  print('load', rounds.map(({ closed }) => closed.bytes / PERIOD_MS / 1000), 'MB/s');
  print('processor time of the node', rounds.map(({ closed }) => closed.all / PERIOD_MS * 1e5), '% of a core');
  print("share of the console's threads", rounds.map(({ open }) => 100 * open.console / open.all), '%');
  print('processor time per GB, open against closed', rounds.map(({ open, closed }) => 100 * (perGigabyte(open) / perGigabyte(closed) - 1)), '%');
} finally {
  await cluster.stop();
}
