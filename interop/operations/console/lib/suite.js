// What a test file needs: one browser, a cluster, and a new page for each test.
//
//   const test = suite({ secure: true });          // options of startCluster
//   test('a topic is created', async ({ page, cluster }) => {
//     await page.goto('/topics');
//     await logIn(page, 'admin', cluster.password('admin'));
//     ..
//     assert.equal(await applyChange(page), 'klamm topic create orders');
//     await assertAccessible(page);
//   });
//
// The tests of one suite share its cluster and run in order. A failed test leaves a screenshot and prints its path.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { launch, newPage } from './browser.js';
import { startCluster } from './cluster.js';

export { applyChange, assertAccessible, logIn, screenshots, settled } from './browser.js';
export { until } from './wait.js';

/** Promises. One cluster runs at a time. */
const running = { browser: null, cluster: null, options: null };

async function stopCluster() {
  await running.cluster?.then((cluster) => cluster.stop(), () => {});
}

async function clusterWith(options) {
  if (running.options !== options) {
    await stopCluster();
    Object.assign(running, { options, cluster: startCluster(options) });
  }
  return running.cluster;
}

after(() => Promise.all([stopCluster(), running.browser?.then((browser) => browser.close())]));

async function explainFailure(t, page, problems) {
  const path = join(process.env.CONSOLE_PACKAGES, 'failures', `${t.name.replace(/\W+/g, '-')}.png`);
  await page.screenshot({ path }).catch(() => {});
  t.diagnostic([`screenshot: ${path}`, ...problems].join('\n'));
}

export function suite(options = {}) {
  return (name, body) => test(name, async (t) => {
    const [browser, cluster] = await Promise.all([(running.browser ??= launch()), clusterWith(options)]);
    const { page, problems } = await newPage(browser, cluster.url);
    try {
      await body({ page, cluster, browser, t });
      assert.deepEqual(problems, []);
    } catch (error) {
      await explainFailure(t, page, problems);
      throw error;
    } finally {
      await page.context().close();
    }
  });
}
