// The records of a topic: paging, search, the live tail, and records that are hard to show.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { applyChange, assertAccessible, suite, until } from './lib/suite.js';

const test = suite();

const rows = (page) => page.getByRole('table', { name: 'Records' }).locator('tbody tr');
const values = (page) => rows(page).locator('[data-label=Value]').allTextContents();
const press = (page, name) => page.getByRole('button', { name, exact: true }).click();
const produce = (cluster, topic, record) => cluster.api('POST', `/topics/${topic}/records`, record);

async function expectValues(page, expected) {
  await until(`the list has ${expected[0]} to ${expected.at(-1)}`, async () => (await values(page)).join() === expected.join());
}

test('records are paged, searched, followed and downloaded', async ({ page, cluster }) => {
  await cluster.api('POST', '/topics', { name: 'numbers', partitions: 1 });
  const all = Array.from({ length: 120 }, (_, n) => `{"n":${n}}`);
  await cluster.produce('numbers', all.map((value, n) => [`k${n % 40}`, value]));
  await page.goto('/topics/numbers/records?from=offset&offset=60');
  await expectValues(page, all.slice(60, 110));
  await press(page, 'Load older');
  await expectValues(page, all.slice(10, 110));
  await press(page, 'Load newer');
  await expectValues(page, all.slice(10));

  await page.getByLabel('Start').selectOption('Newest first');
  await page.getByLabel('Exact key', { exact: true }).fill('k7');
  await page.getByLabel('Filter records').fill('value.n>10');
  await expectValues(page, [all[87], all[47]]);
  await press(page, 'Live');
  await page.getByRole('status').filter({ hasText: 'Live' }).waitFor();
  await cluster.produce('numbers', [['k8', '{"n":200}'], ['k7', '{"n":201}']]);
  await expectValues(page, ['{"n":201}', all[87], all[47]]);
  await press(page, 'Pause');
  await cluster.produce('numbers', [['k7', '{"n":202}']]);
  await press(page, 'Options');
  await assertAccessible(page);
  assert.equal(await rows(page).count(), 3);
  await press(page, 'Resume');
  await expectValues(page, ['{"n":202}', '{"n":201}', all[87], all[47]]);

  await press(page, 'Download records');
  const [file] = await Promise.all([page.waitForEvent('download'), page.getByRole('link', { name: 'Download' }).click()]);
  const lines = readFileSync(await file.path(), 'utf8').trimEnd().split('\n');
  assert.deepEqual(lines.map((line) => JSON.parse(line).offset), [47, 87, 121, 122]);
});

test('a large record with a binary key and 300 headers is shown and produced again', async ({ page, cluster }) => {
  await cluster.api('POST', '/topics', { name: 'large', partitions: 1, config: { 'max.message.bytes': '20000000' } });
  const markup = '<img src=x onerror=alert(1)>';
  const headers = Array.from({ length: 300 }, (_, n) => ({ name: `${markup}${n % 150}`, value: n % 7 ? `v${n}` : null }));
  await produce(cluster, 'large', { key: { text: '00ff10', encoding: 'hex' }, value: { text: markup.padEnd(10_000_000, 'x') }, headers });
  await page.goto('/topics/large/records');
  await rows(page).getByText(markup).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByText('Part 1 of 153').waitFor();
  await dialog.getByText('00 ff 10').waitFor();
  await dialog.getByText('1–20 of 300').waitFor();
  assert.equal(await page.locator('main img, dialog img').count(), 0);
  await assertAccessible(page);

  await press(page, 'Produce again');
  await page.getByRole('heading', { name: 'Produce to large' }).waitFor();
  assert.match(await applyChange(page), /^klamm record produce large --key 00ff10 --key-encoding hex --input whole/);
  const [first, second] = await Promise.all([0, 1].map((offset) => cluster.api('GET', `/topics/large/records/0/${offset}`)));
  assert.deepEqual([second.key, second.headers], [first.key, first.headers]);
  assert.ok(second.value.text === first.value.text);
});

test('a record is produced with a schema, and its numbers stay exact', async ({ page, cluster }) => {
  await cluster.api('POST', '/topics', { name: 'orders', partitions: 1 });
  const schema = JSON.stringify({ type: 'record', name: 'Order', fields: [{ name: 'id', type: 'long' }] });
  await cluster.api('POST', '/schemas/orders-value/versions', { text: schema });
  await page.goto('/topics/orders/records');
  await page.getByText('The topic has no records').waitFor();
  await press(page, 'Produce');
  await page.getByLabel('Value format').selectOption('JSON with a schema');
  await page.getByRole('textbox', { name: 'Value', exact: true }).fill('{"id":"x"}');
  await page.getByText('does not match subject orders-value').waitFor();
  await page.getByRole('textbox', { name: 'Value', exact: true }).fill('{"id":9007199254740993}');
  await assertAccessible(page);
  assert.equal(await applyChange(page), `klamm record produce orders '{"id":9007199254740993}' --subject orders-value`);
  await expectValues(page, ['Avro {"id":9007199254740993}']);
  await page.goto('/topics/orders/records?record=0:0');
  await page.getByRole('dialog').getByText('9007199254740993').waitFor();
  await page.getByLabel('Format of the value').selectOption('Hex');
  await page.getByRole('dialog').getByText('00 00 00 00 01 82 80').waitFor();
});
