// Takes pictures of three nodes with the made-up shop: two for the docs, or, with a folder as argument, all pages.

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { launch, newPage, screenshots, settled } from '../lib/browser.js';
import { WITH_ACLS, startCluster } from '../lib/cluster.js';
import { PAGES, consumer, openShop, order, pageView, producer } from '../lib/shop.js';

const IMAGES = fileURLToPath(new URL('../../../../docs/images', import.meta.url));
const folder = process.argv[2];
/** The charts show only what has really happened. */
const TRAFFIC_MS = folder ? 30_000 : 240_000;

/** Writes about `perSecond` records, in waves. */
function startTraffic(cluster, topic, line, perSecond, periodMs) {
  const { stdin } = cluster.startTool(producer(topic));
  setInterval(() => {
    const wave = 1 + 0.3 * Math.sin((2 * Math.PI * performance.now()) / periodMs) + 0.2 * Math.random();
    stdin.write(Array.from({ length: (perSecond * wave) / 5 }, line).join(''));
  }, 200).unref();
}

async function open(page, address) {
  await page.goto(address);
  await settled(page);
  // Some pages load details after their first response.
  await sleep(1000);
}

async function forDocs(page) {
  for (const [name, address, colorScheme] of [['overview', '/', 'light'], ['records', '/topics/orders/records', 'dark']]) {
    await page.emulateMedia({ colorScheme });
    await open(page, address);
    await page.screenshot({ path: join(IMAGES, `console-${name}.png`) });
  }
}

async function ofAllPages(page) {
  for (const address of PAGES) {
    await open(page, address);
    await screenshots(page, join(folder, address.slice(1).replace(/\W+/g, '-') || 'overview'));
  }
}

mkdirSync(folder ?? IMAGES, { recursive: true });
const cluster = await startCluster({ nodes: 3, settings: WITH_ACLS });
const browser = await launch();
try {
  await openShop(cluster);
  startTraffic(cluster, 'orders', order, 120, 70_000);
  startTraffic(cluster, 'page-views', pageView, 900, 170_000);
  cluster.startTool(consumer('page-views', 'analytics', 'analytics-1', 'classic'));
  cluster.startTool(consumer('orders', 'warehouse', 'warehouse-1'));
  const { page, problems } = await newPage(browser, cluster.url);
  // Lag is recorded while a console is open.
  await open(page, '/groups');
  await sleep(TRAFFIC_MS);
  await (folder ? ofAllPages(page) : forDocs(page));
  if (problems.length) throw new Error(problems.join('\n'));
} finally {
  await Promise.all([browser.close(), cluster.stop()]);
}
