// The dialogs for topics, their settings and their replicas, on three nodes.

import assert from 'node:assert/strict';
import { applyChange, assertAccessible, suite } from './lib/suite.js';

const test = suite({ nodes: 3 });

const press = (page, name) => page.getByRole('button', { name, exact: true }).click();

test('a setting is changed with a unit, and reset', async ({ page, cluster }) => {
  await cluster.api('POST', '/topics', { name: 'settings' });
  await page.goto('/topics/settings/config');
  await press(page, 'Edit retention.ms');
  await page.getByLabel('Value').fill('soon');
  await page.getByRole('alert').getByText('expected a duration').waitFor();
  await page.getByLabel('Value').fill('36h');
  await page.getByRole('dialog').getByText('1.5 days').waitFor();
  assert.equal(await applyChange(page), 'klamm config set topic settings retention.ms=36h');
  await page.getByRole('row', { name: /^retention\.ms.*1\.5 days.*This topic.*Default: 7 days/ }).waitFor();

  await press(page, 'Edit cleanup.policy');
  await page.getByLabel('compact', { exact: true }).check();
  await page.getByText('Only the newest record of each key').waitFor();
  assert.equal(await applyChange(page), 'klamm config set topic settings cleanup.policy=compact,delete');

  await page.getByLabel('Only changed').check();
  await press(page, 'Reset retention.ms');
  assert.equal(await applyChange(page), 'klamm config unset topic settings retention.ms');
  await page.getByRole('row', { name: /^retention\.ms/ }).waitFor({ state: 'detached' });
});

test('a topic is enlarged, emptied, cloned and deleted', async ({ page, cluster }) => {
  await cluster.api('POST', '/topics', { name: 'orders', partitions: 1 });
  await cluster.produce('orders', [['a', '1'], ['b', '2']]);
  await page.goto('/topics/orders/partitions');
  await press(page, 'Add partitions');
  assert.equal(await applyChange(page), 'klamm topic add-partitions orders --total 2');
  await page.getByRole('img', { name: '2 partitions on 3 brokers' }).waitFor();

  await press(page, 'Empty');
  await page.getByText('Deletes 2 records in 1 partition').waitFor();
  await page.getByLabel('to confirm').fill('orders');
  assert.equal(await applyChange(page), 'klamm topic delete-records orders --all');
  await page.getByText('· 0 records').waitFor();

  await press(page, 'Clone');
  await page.getByLabel('Name', { exact: true }).fill('copy');
  assert.equal(await applyChange(page), 'klamm topic create copy --like orders');
  await page.getByRole('heading', { name: 'copy' }).waitFor();
  await page.getByText('2 partitions · 3 replicas').waitFor();
  await press(page, 'Delete');
  await page.getByLabel('to confirm').fill('copy');
  assert.equal(await applyChange(page), 'klamm topic delete copy');
  await page.getByRole('link', { name: 'orders' }).waitFor();
  assert.equal(await page.getByRole('link', { name: 'copy' }).count(), 0);
});

test('a throttled reassignment is shown and cancelled', async ({ page, cluster }) => {
  await cluster.api('POST', '/topics', { name: 'large', partitions: 1, replication_factor: 1 });
  await cluster.produce('large', Array.from({ length: 20 }, () => ['key', 'x'.repeat(500_000)]));
  await page.goto('/topics/large/partitions');
  await press(page, 'Reassign');
  await page.getByLabel('Replication factor', { exact: true }).fill('2');
  await page.getByLabel('Throttle').fill('0.001');
  await page.getByText('Changes 1 partition and copies 10 MB').waitFor();
  await assertAccessible(page);
  assert.equal(await applyChange(page), 'klamm reassignment start large --replication-factor 2 --throttle 1000');
  await page.getByRole('cell', { name: 'being added' }).waitFor();

  await page.goto('/reassignments');
  await page.getByRole('meter', { name: 'Progress of large-0' }).waitFor();
  await press(page, 'Cancel large-0');
  assert.equal(await applyChange(page), 'klamm reassignment cancel large --partition 0');
  await page.getByText('A throttle of 1 kB/s is still set').waitFor();
  await press(page, 'Remove throttle');
  assert.equal(await applyChange(page), 'klamm reassignment unthrottle');
  await page.getByText('is still set').waitFor({ state: 'detached' });
});

// The disk may be full of other files.
suite({ nodes: 4, settings: { 'klamm.balance.disk.max.percent': 100 } })('a broker is decommissioned, and gets its share again', async ({ page, cluster }) => {
  await cluster.api('POST', '/topics', { name: 'spread', partitions: 8, replication_factor: 3 });
  await page.goto('/reassignments');
  await press(page, 'Decommission');
  const broker = (id) => page.getByRole('dialog').getByRole('checkbox', { name: new RegExp(`${id}`) });
  await broker(3).check();
  await broker(4).check();
  await page.getByRole('dialog').getByText('cannot move: it has 3 replicas').waitFor();
  await broker(3).uncheck();
  await page.getByRole('table', { name: 'Brokers before and after' }).waitFor();
  await assertAccessible(page);
  assert.equal(await applyChange(page), 'klamm broker decommission 4');
  await page.getByText('Broker 4 is safe to stop').waitFor();
  await press(page, 'Recommission broker 4');
  assert.equal(await applyChange(page), 'klamm broker recommission 4');
  await press(page, 'Balance');
  await page.getByRole('cell', { name: /^0 → \d+$/ }).first().waitFor();
  assert.equal(await applyChange(page), 'klamm balance start');
});
