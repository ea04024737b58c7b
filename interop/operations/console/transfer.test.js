// Columns, files and replays of records; changes of several topics and groups; a live tail that runs for a long time.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { applyChange, assertAccessible, screenshots, suite, until } from './lib/suite.js';

const test = suite();

const press = (page, name) => page.getByRole('button', { name, exact: true }).click();
const column = (page, title) => page.getByRole('table', { name: 'Records' }).locator(`[data-label="${title}"]`).allTextContents();
const expectColumn = (page, title, cells) => until(`${title} has ${cells}`, async () => (await column(page, title)).join() === cells.join());

/** Checks the page, and keeps pictures of it if CONSOLE_PICTURES names a folder. */
async function inspect(page, name) {
  await assertAccessible(page);
  if (process.env.CONSOLE_PICTURES) await screenshots(page, `${process.env.CONSOLE_PICTURES}/${name}`);
}

test('a table is imported, shown in columns, replayed and downloaded', async ({ page, cluster }) => {
  await Promise.all(['orders', 'large'].map((name) => cluster.api('POST', '/topics', { name, partitions: 1 })));
  await page.goto('/topics/orders/records');
  await press(page, 'Import');
  const buffer = Buffer.from('\uFEFFOrders\r\n\r\nid;total;note\r\n1;50;<b>\r\n2;150;=A1\r\n', 'utf16le');
  await page.getByLabel('File', { exact: true }).setInputFiles({ name: 'orders.csv', mimeType: 'text/csv', buffer });
  await page.getByLabel('The file has').selectOption('CSV with a header');
  await page.getByLabel('Column of the keys').fill('id');
  await page.getByLabel('Columns with numbers').fill('total');
  await page.getByText('{"id":"1","total":50,"note":"<b>"}').waitFor();
  await page.getByText('above the header in line 3').waitFor();
  await inspect(page, 'import');
  assert.equal(await applyChange(page), 'klamm record produce orders --file FILE --input csv --key-column id --numbers total');

  await press(page, 'Options');
  await page.getByLabel('Columns', { exact: true }).fill('total, value.note');
  await expectColumn(page, 'value.note', ['=A1', '<b>']);
  await inspect(page, 'columns');
  await page.getByLabel('End before').fill('2020-01-01T00:00');
  await page.getByText('No records in this selection').waitFor();
  await page.getByLabel('End before').fill('');
  await page.getByLabel('Filter records').fill('total>100');
  await page.getByText('The filter was read as: the record contains "total>100"').waitFor();
  await page.getByLabel('Filter records').fill('value.total > 100');
  await expectColumn(page, 'total', ['150']);

  await press(page, 'Download records');
  await page.getByLabel('Format').selectOption('CSV');
  const [file] = await Promise.all([page.waitForEvent('download'), page.getByRole('link', { name: 'Download' }).click()]);
  assert.match(readFileSync(await file.path(), 'utf8'), /^\uFEFFpartition,offset,timestamp,total,value.note\r\n0,1,.*Z,150,'=A1\r\n$/);

  await press(page, 'Replay');
  await page.getByLabel('To topic').fill('large');
  await page.getByRole('dialog').getByText('This changes cluster').waitFor();
  await inspect(page, 'replay');
  assert.equal(await applyChange(page), "klamm record replay orders large --filter 'value.total > 100'");
  assert.deepEqual((await cluster.api('GET', '/topics/large/records')).records.map(({ key }) => key.text), ['2']);
});

test('Protobuf is shown without a schema, and a long header in full', async ({ page, cluster }) => {
  await cluster.api('POST', '/topics', { name: 'raw', partitions: 1 });
  const headers = [{ name: 'trace', value: `${'at frame\n'.repeat(100)}the cause` }];
  await cluster.api('POST', '/topics/raw/records', { value: { text: '089601', encoding: 'hex' }, headers });
  await page.goto('/topics/raw/records?value_format=protobuf&record=0:0');
  await expectColumn(page, 'Value', ['Protobuf {"1":150}']);
  await page.getByRole('dialog').locator('summary').click();
  await page.getByRole('group', { name: 'Header', exact: true }).getByText('the cause').waitFor();
  await inspect(page, 'header');
});

test('offsets are copied from a group whose lag is a lower bound, and topics are deleted together', async ({ page, cluster }) => {
  await Promise.all(['first', 'second'].map((name) => cluster.api('POST', '/topics', { name, partitions: 2 })));
  await Promise.all([0, 1].map((partition) => cluster.api('POST', '/topics/first/records', { partition, value: { text: 'v' } })));
  await cluster.api('POST', '/groups/old/reset', { to: 'earliest', topics: [{ topic: 'first', partitions: [0] }] });
  await cluster.api('POST', '/groups/new/reset', { to: 'earliest', topics: [{ topic: 'second' }] });
  await page.goto('/groups/new');
  await press(page, 'Reset offsets');
  await page.getByLabel('Another group').check();
  await page.getByLabel('Group whose offsets are copied').fill('old');
  assert.equal(await applyChange(page), 'klamm group reset new --to-group old');
  await page.getByText('The lag lacks up to 1 record.').waitFor();
  await inspect(page, 'lag');

  await page.goto('/topics');
  await page.getByLabel('Select first').check();
  await page.getByLabel('Select second').check();
  await inspect(page, 'topics');
  await press(page, 'Delete 2 topics');
  await page.getByLabel('Type 2 topics to confirm').fill('2 topics');
  assert.equal(await applyChange(page), 'klamm topic delete first second');
  await page.getByLabel('Select first').waitFor({ state: 'detached' });
});

test('the page does not grow while a live tail runs', async ({ page, cluster, t }) => {
  await cluster.api('POST', '/topics', { name: 'busy', partitions: 1 });
  await page.goto('/topics/busy/records?live=true');
  await page.getByRole('status').filter({ hasText: 'Live' }).waitFor();
  const browser = await page.context().newCDPSession(page);
  const sizes = [];
  for (let round = 0; round < Number(process.env.CONSOLE_TAIL_ROUNDS ?? 12); round++) {
    const file = Buffer.from(`${'{"filler":true}\n'.repeat(99)}last ${round}`).toString('base64');
    await cluster.api('POST', '/topics/busy/import', { file });
    await until(`round ${round} is shown`, async () => (await column(page, 'Value'))[0] === `last ${round}`);
    await browser.send('HeapProfiler.collectGarbage');
    sizes.push({ ...(await browser.send('Memory.getDOMCounters')), heap: (await browser.send('Runtime.getHeapUsage')).usedSize });
  }
  const [full, last] = [sizes[5], sizes.at(-1)];
  t.diagnostic(JSON.stringify({ full, last }));
  assert.ok(last.nodes <= full.nodes * 2 && last.jsEventListeners <= full.jsEventListeners * 2);
});
