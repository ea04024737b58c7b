// Every page: accessibility and layout in all looks, markup in names, and read-only mode.

import assert from 'node:assert/strict';
import { findings, setLook } from './lib/browser.js';
import { WITH_ACLS } from './lib/cluster.js';
import { PAGES, consumer, openShop, producer } from './lib/shop.js';
import { assertAccessible, settled, suite } from './lib/suite.js';

const test = suite({ settings: WITH_ACLS });

test('every page is accessible and fits the window', async ({ page, cluster, t }) => {
  await openShop(cluster);
  for (const address of PAGES) {
    await t.test(address, async () => {
      await page.goto(address);
      await settled(page);
      await assertAccessible(page);
    });
  }
});

/** Also long and without places to wrap. Kafka's tools cannot take `,` `:` and `=` everywhere. */
const MARKUP = `"'></a><script>alert(1)</script><img/src><b>${'w'.repeat(120)}`;
const SEGMENT = encodeURIComponent(MARKUP);

async function useMarkupEverywhere(cluster) {
  const alter = (type, config) => cluster.tool(['kafka-configs', '--alter', '--entity-type', type, '--entity-name', MARKUP, '--add-config', config]);
  await cluster.tool(['kafka-topics', '--create', '--topic', 'markup']);
  await cluster.tool(['kafka-producer-perf-test', '--topic', 'markup', '--num-records', '1', '--record-size', '1', '--throughput', '-1', '--transactional-id', MARKUP]);
  await Promise.all([
    cluster.tool(producer('markup'), `${MARKUP}:${MARKUP}\t${MARKUP}\t${JSON.stringify({ [MARKUP]: MARKUP })}\n`),
    cluster.tool(['kafka-acls', '--add', '--allow-principal', `User:${MARKUP}`, '--consumer', '--topic', 'markup', '--group', MARKUP]),
    cluster.register(MARKUP, { type: 'record', name: 'A', doc: MARKUP, fields: [] }),
    alter('users', 'SCRAM-SHA-256=[password=made-up]'),
    alter('clients', 'producer_byte_rate=1000000'),
  ]);
  cluster.startTool(consumer('markup', MARKUP, MARKUP));
}

test('markup in names and records stays text', async ({ page, cluster, t }) => {
  await useMarkupEverywhere(cluster);
  await setLook(page, 400, 'light');
  const addresses = [
    '/groups', `/groups/${SEGMENT}`, `/groups/${SEGMENT}/members`, '/topics/markup/records', '/topics/markup/records?record=0:2',
    '/topics/markup/consumers', '/topics/markup/access', '/schemas', `/schemas/${SEGMENT}`, '/access/acls', '/access/users', '/access/quotas',
    '/transactions', `/transactions/${SEGMENT}`, `/topics/${SEGMENT}`, `/topics?search=${SEGMENT}`,
  ];
  for (const address of addresses) {
    await t.test(address.replace(SEGMENT, 'MARKUP'), async () => {
      await page.goto(address);
      await page.getByText('<script>alert(1)</script>').filter({ visible: true }).first().waitFor();
      await settled(page);
      assert.equal(await page.locator('body :is(script, b, img:not(.brand img))').count(), 0);
      assert.deepEqual(await findings(page, ['link-name']), []);
    });
  }
});

const CHANGES = /^(Create|Add|Delete|Remove|Reset|Produce|Edit|Set|Change|Register|Clone|Empty|Move|Balance|Elect|Terminate|Abort)\b/;

suite({ readOnly: true, settings: WITH_ACLS })('a read-only console has no buttons for changes', async ({ page, cluster }) => {
  await openShop(cluster);
  for (const address of PAGES) {
    await page.goto(address);
    await settled(page);
    await page.getByText('Read-only', { exact: true }).first().waitFor();
    assert.deepEqual(await page.getByRole('button', { name: CHANGES }).and(page.locator('.button')).allTextContents(), [], address);
  }
});
