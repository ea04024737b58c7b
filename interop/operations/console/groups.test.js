// The pages of groups and transactions, and their dialogs.

import assert from 'node:assert/strict';
import { applyChange, assertAccessible, suite, until } from './lib/suite.js';

const test = suite();

async function fill(cluster, name, count) {
  await cluster.tool(['kafka-topics', '--create', '--topic', name]);
  await cluster.produce(name, Array.from({ length: count }, (_, index) => [index, 'x']));
}

const stat = (scope, label) => scope.locator('.stat').filter({ hasText: label }).locator('.stat-value');

test('a reset skips only the records of its preview', async ({ page, cluster }) => {
  await fill(cluster, 'orders', 30);
  await cluster.api('POST', '/groups/~../reset', { to: { offset: 10 }, topics: [{ topic: 'orders' }] });
  await page.goto('/topics/orders/consumers');
  await page.getByRole('link', { name: '..', exact: true }).click();
  await page.getByRole('button', { name: 'Reset offsets', exact: true }).click();
  const dialog = page.getByRole('dialog');
  await stat(dialog, 'Read again').getByText('10', { exact: true }).waitFor();

  await dialog.getByRole('combobox').selectOption('orders');
  await dialog.getByLabel('Partitions').fill('0 - 1,');
  await dialog.getByText('has no partition 1').waitFor();
  await dialog.getByLabel('Partitions').fill('0');
  await dialog.getByLabel('Latest').check();
  await stat(dialog, 'Skipped').getByText('20', { exact: true }).waitFor();
  await assertAccessible(page);
  await cluster.produce('orders', [['late', 'x']]);
  assert.equal(await applyChange(page), 'klamm group reset .. --topic orders:0 --to latest');
  assert.equal((await cluster.api('GET', '/groups/~..')).lag, 1);

  await page.getByRole('button', { name: 'Delete', exact: true }).click();
  assert.equal(await applyChange(page), 'klamm group delete ..');
  await page.waitForURL('/groups');
});

test('a static member that has failed prevents a reset until it is removed', async ({ page, cluster }) => {
  await fill(cluster, 'refunds', 5);
  const consumer = cluster.startTool(['kafka-console-consumer', '--topic', 'refunds', '--group', 'a/b', '--command-property', 'group.instance.id=pod-1']);
  await until('the member has its partition', async () => (await cluster.api('GET', '/groups/a%2Fb').catch(() => null))?.state === 'Stable');
  consumer.kill('SIGKILL');
  await page.goto('/groups/a%2Fb/members');
  await page.getByRole('button', { name: 'Reset offsets', exact: true }).click();
  await page.getByText('The reset cannot be applied now: group a/b has 1 member').waitFor();
  assert.equal(await page.getByRole('dialog').locator('[type=submit]').getAttribute('aria-disabled'), 'true');
  await page.keyboard.press('Escape');

  await page.getByRole('button', { name: 'Remove pod-1' }).click();
  assert.equal(await applyChange(page), 'klamm group remove-member a/b pod-1');
  await page.getByText('No members').waitFor();
});

test('a share group shows its dead records, and is reset', async ({ page, cluster }) => {
  await fill(cluster, 'mails', 5);
  await cluster.api('POST', '/groups/mailers/reset', { to: 'earliest', topics: [{ topic: 'mails' }], share: true });
  await cluster.tool(['kafka-console-share-consumer', '--topic', 'mails', '--group', 'mailers', '--max-messages', '2', '--reject']);
  await page.goto('/groups/mailers');
  await stat(page, 'Dead').getByText('2', { exact: true }).waitFor();
  await page.getByRole('columnheader', { name: 'Locked' }).waitFor();
  await assertAccessible(page);

  await page.getByRole('button', { name: 'Reset offsets', exact: true }).click();
  await page.getByRole('dialog').getByLabel('Latest').check();
  await stat(page.getByRole('dialog'), 'New lag').getByText('0', { exact: true }).waitFor();
  assert.equal(await applyChange(page), 'klamm group reset mailers --to latest');
  assert.equal((await cluster.api('GET', '/groups/mailers')).lag, 0);

  cluster.startTool(['kafka-console-share-consumer', '--topic', 'mails', '--group', 'mailers']);
  await page.goto('/groups/mailers/members');
  await page.getByRole('row').filter({ hasText: 'console-share-consumer' }).getByRole('link', { name: 'mails' }).waitFor();
});

test('jobs are started and cancelled, and a dead one is sent back', async ({ page, cluster }) => {
  const markup = '<img src=x onerror=alert(1)>';
  await cluster.api('POST', '/topics', { name: 'reminders', partitions: 1 });
  await cluster.api('POST', '/topics', { name: 'dlq.reminders', config: { 'errors.deadletterqueue.group.enable': 'true' } });
  await cluster.api('POST', '/groups/senders/reset', { to: 'earliest', topics: [{ topic: 'reminders' }], share: true });
  await cluster.tool(['kafka-configs', '--alter', '--group', 'senders', '--add-config',
    'klamm.share.delay.ms=3600000,errors.deadletterqueue.topic.name=dlq.reminders,errors.deadletterqueue.copy.record.enable=true']);
  await cluster.produce('reminders', [['ada', markup], ['bob', 'second'], ['bob', 'third'], ['eve', 'fourth']]);
  await page.goto('/groups/senders');
  await stat(page, 'Scheduled').getByText('4', { exact: true }).waitFor();
  await page.getByRole('link', { name: 'Scheduled' }).click();
  await page.getByRole('table', { name: 'Jobs' }).getByText(markup).waitFor();
  await assertAccessible(page);

  await page.getByRole('button', { name: 'Run now: offset 0 of reminders-0' }).click();
  assert.equal(await applyChange(page), 'klamm group run-now senders --topic reminders --partition 0 --offset 0');
  await page.getByRole('searchbox', { name: 'Filter jobs' }).fill('key=bob');
  await page.getByRole('button', { name: 'Cancel: all matching' }).click();
  await page.getByRole('dialog').getByText('2 jobs will be cancelled').waitFor();
  await assertAccessible(page);
  await cluster.produce('reminders', [['bob', 'after the preview']]);
  assert.equal(await applyChange(page), 'klamm group cancel senders --filter key=bob --state scheduled');
  await until('two jobs are left', async () => (await cluster.api('GET', '/groups/senders/jobs')).items.length === 2);

  await cluster.tool(['kafka-console-share-consumer', '--topic', 'reminders', '--group', 'senders', '--max-messages', '1', '--reject']);
  await until('the letter is written', async () => (await cluster.api('GET', '/groups/senders/dead-letters')).sent === 1);
  await page.getByRole('link', { name: 'Dead letters' }).click();
  await page.getByRole('table', { name: 'Dead letters' }).getByText(markup).waitFor();
  await assertAccessible(page);
  await page.getByRole('button', { name: 'Redrive all' }).click();
  await stat(page.getByRole('dialog'), 'To send').getByText('1', { exact: true }).waitFor();
  await assertAccessible(page);
  assert.equal(await applyChange(page), 'klamm group redrive senders');
  await page.getByText('No dead letters').waitFor();
});

test('an open transaction is found in its partition and terminated', async ({ page, cluster }) => {
  await fill(cluster, 'payments', 1);
  cluster.startTool(['kafka-producer-perf-test', '--topic', 'payments', '--num-records', '1000', '--throughput', '5', '--record-size', '1',
    '--transactional-id', 'checkout', '--transaction-duration-ms', '600000', '--command-property', 'transaction.timeout.ms=600000']);
  await until('the transaction is open', async () => (await cluster.api('GET', '/transactions/checkout').catch(() => null))?.state === 'Ongoing');
  await page.goto('/transactions');
  await page.getByRole('link', { name: 'checkout' }).click();
  await page.getByRole('link', { name: 'Producers' }).click();
  await page.getByRole('row').filter({ hasText: 'payments' }).nth(1).waitFor();
  await page.getByRole('link', { name: 'Hanging' }).click();
  await page.getByText('No hanging transactions found').waitFor();

  await page.goto('/transactions/checkout');
  await page.getByRole('button', { name: 'Terminate' }).click();
  assert.equal(await applyChange(page), 'klamm transaction terminate checkout');
  await page.getByText('No open transaction').waitFor();
});
