// What a user does first: create a topic, produce, follow and find the record, watch the lag of a group, and reset it.

import assert from 'node:assert/strict';
import { applyChange, suite, until } from './lib/suite.js';

const section = (page, name) => page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name }).click();
const rows = (page) => page.getByRole('table', { name: 'Records' }).locator('tbody tr');
const numbered = (count) => Array.from({ length: count }, (_, index) => [`key-${index}`, `value ${index}`]);

async function createTopic(page) {
  await page.goto('/');
  await section(page, 'Topics');
  await page.getByRole('button', { name: 'Create topic' }).click();
  await page.getByRole('dialog').getByLabel('Name', { exact: true }).fill('orders');
  await page.getByRole('dialog').getByLabel('Partitions').fill('3');
  assert.match(await applyChange(page), /^klamm topic create orders .*3$/);
  await page.getByRole('heading', { name: 'orders', level: 1 }).waitFor();
}

async function produceWhileFollowing(page) {
  await page.getByRole('button', { name: 'Live' }).click();
  await page.getByRole('status').getByText('Live', { exact: true }).waitFor();
  await page.getByRole('button', { name: 'Produce' }).click();
  await page.getByRole('dialog').getByLabel('Key', { exact: true }).fill('order-42');
  await page.getByRole('dialog').getByLabel('Value', { exact: true }).fill('{"status": "paid"}');
  assert.match(await applyChange(page), /^klamm record produce orders /);
  await rows(page).filter({ hasText: 'order-42' }).waitFor();
}

async function findByKey(page) {
  await page.getByRole('button', { name: 'Live' }).click();
  await page.getByLabel('Exact key', { exact: true }).fill('order-42');
  await until('one record matches', async () => (await rows(page).count()) === 1);
  assert.match(await rows(page).textContent(), /order-42.*paid/);
}

function lagIs(page, lag) {
  const tile = page.locator('main .stat', { has: page.locator('dt', { hasText: /^Lag$/ }) });
  return tile.locator('.stat-value', { hasText: new RegExp(`^${lag}$`) }).waitFor();
}

async function watchLagAndReset(page, cluster) {
  await cluster.consume('orders', 'billing', 31);
  await section(page, 'Groups');
  await page.getByRole('link', { name: 'billing' }).click();
  await lagIs(page, 0);
  await cluster.produce('orders', numbered(20));
  await lagIs(page, 20);
  await cluster.consume('orders', 'billing', 20);
  await lagIs(page, 0);
  await page.getByRole('slider', { name: /^Lag .* maximum 20$/ }).waitFor();

  await page.getByRole('button', { name: 'Reset offsets', exact: true }).click();
  await page.getByRole('dialog').locator('.stat', { hasText: /^Read again51$/ }).waitFor();
  assert.match(await applyChange(page), /^klamm group reset billing /);
  await lagIs(page, 51);
}

/** `failNode` runs while the live tail is open. */
async function journey(page, cluster, failNode) {
  await createTopic(page);
  await produceWhileFollowing(page);
  failNode?.();
  await cluster.produce('orders', numbered(30));
  await until('the live tail shows all records', async () => (await rows(page).count()) === 31);
  await findByKey(page);
  await watchLagAndReset(page, cluster);
}

suite()('on one node', ({ page, cluster }) => journey(page, cluster));

suite({ nodes: 3 })('on three nodes while one fails', async ({ page, cluster }) => {
  await journey(page, cluster, () => cluster.kill(2));
  await section(page, 'Overview');
  await page.getByRole('table', { name: 'Nodes' }).getByRole('row', { name: /Node 2 (Down|Unreachable)/ }).waitFor();
  await page.getByRole('list', { name: 'Problems' }).getByRole('heading', { name: /\b2\b/ }).first().waitFor();

  cluster.kill(1);
  await page.getByText('The connection to the node is lost').waitFor();
});
