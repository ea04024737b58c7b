// The overview, the page of a node and the log, also while nodes fail.

import assert from 'node:assert/strict';
import { assertAccessible, logIn, settled, suite } from './lib/suite.js';

const secure = suite({ secure: true });

secure('the first page leads to the node and its log', async ({ page, cluster }) => {
  await page.goto('/');
  await logIn(page, 'admin', cluster.password('admin'));
  await page.getByRole('heading', { name: 'There are no topics yet' }).waitFor();
  await page.getByRole('table', { name: 'Log directories' }).getByText('Needs 30 min of data').waitFor();
  await page.getByRole('table', { name: 'Nodes' }).getByRole('link', { name: 'Node 1' }).click();
  await page.getByRole('cell', { name: 'metadata.version' }).waitFor();
  await page.getByRole('link', { name: 'Activity' }).click();
  await page.getByRole('cell', { name: 'DescribeCluster' }).waitFor();
  await assertAccessible(page);

  await page.getByRole('link', { name: 'Logs' }).click();
  await page.getByLabel('Search the log').fill('server STARTED');
  const lines = page.getByRole('list', { name: 'Log lines' }).getByRole('listitem');
  await lines.first().filter({ hasText: 'Kafka Server started' }).waitFor();
  await page.getByRole('button', { name: 'Errors' }).click();
  await page.getByText('No recent line matches').waitFor();
  assert.equal(new URL(page.url()).search, '?search=server+STARTED&level=error');
});

secure('a user without rights sees the nodes, and why the rest is missing', async ({ page, cluster }) => {
  await page.goto('/');
  await logIn(page, 'app', cluster.password('app'));
  await page.getByText('Healthy, as far as visible').waitFor();
  await page.getByText(/the quorum/i).waitFor();
  await page.getByRole('link', { name: 'Logs' }).click();
  await page.getByText('Permission required').waitFor();
});

suite({ nodes: 3, settings: { 'broker.session.timeout.ms': 3000, 'broker.heartbeat.interval.ms': 500 } })(
  'a failed node becomes a problem', async ({ page, cluster }) => {
    await cluster.tool(['kafka-topics', '--create', '--topic', 'orders', '--partitions', '3', '--replication-factor', '3']);
    cluster.kill(3);
    await page.goto('/');
    await page.getByRole('heading', { name: '3 partitions are under-replicated' }).waitFor();
    await page.getByText('The charts do not include broker 3.').waitFor();
    await settled(page);
    await assertAccessible(page);
    await page.getByRole('link', { name: 'Broker 3 is down' }).click();
    await page.getByText('Disks and settings are shown when the broker is back').waitFor();
  });
