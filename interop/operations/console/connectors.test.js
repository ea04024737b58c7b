// Connectors of a real worker, from their creation to their deletion.

import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { applyChange, assertAccessible, settled, suite, until } from './lib/suite.js';
import { freeUrl, startWorker } from './lib/worker.js';

const url = await freeUrl();
const settings = { 'klamm.console.connect.url': url };
const test = suite({ settings });
const MARKUP = `<script>alert(1)</script><b>${'w'.repeat(80)}.js`;
let worker;

const button = (within, name) => within.getByRole('button', { name, exact: true });
const rowOf = (page, name) => page.getByRole('row').filter({ has: page.getByRole('link', { name, exact: true }) });

/** The field with the value of a setting in the open dialog. */
async function valueOf(page, setting) {
  const names = page.getByLabel(/^Name of setting/);
  const number = await until(`the dialog has ${setting}`, async () => (await names.evaluateAll((all) => all.map(({ value }) => value))).indexOf(setting) + 1 || null);
  return page.getByLabel(`Value of setting ${number}`, { exact: true });
}

async function addSetting(page, name, value) {
  await button(page, 'Add setting').click();
  await page.getByLabel(/^Name of setting/).last().fill(name);
  await page.getByLabel(/^Value of setting/).last().fill(value);
}

async function checkAndApply(page) {
  await button(page, 'Check').click();
  return applyChange(page);
}

test('a source is created from its plug-in, and is checked only on request', async ({ page, cluster }) => {
  worker = await startWorker(cluster, url);
  writeFileSync(join(cluster.dir, 'in.txt'), 'a\nb\nc\n');
  let checks = 0;
  page.on('request', (request) => (checks += request.url().includes('dry_run')));
  await page.goto('/connectors');
  await page.getByText('No connectors found').waitFor();
  await button(page, 'Create connector').click();
  await page.getByLabel('Name', { exact: true }).fill('lines-in');
  await page.getByRole('combobox', { name: 'Plug-in' }).selectOption('org.apache.kafka.connect.file.FileStreamSourceConnector');
  await (await valueOf(page, 'topic')).fill('lines');
  await addSetting(page, 'file', join(cluster.dir, 'in.txt'));
  await addSetting(page, 'batch.size', 'many');
  await assertAccessible(page);
  assert.equal(checks, 0);

  await button(page, 'Check').click();
  await page.locator('.pair:has([aria-invalid=true])').getByText(/not a number/i).waitFor();
  assert.equal(await page.locator('[aria-invalid=true]').inputValue(), 'many');
  await assertAccessible(page);
  await (await valueOf(page, 'batch.size')).fill('10');
  assert.match(await checkAndApply(page), /^klamm connector create .*lines-in/);
  await page.getByText('1 of 1').waitFor();
  await page.getByRole('link', { name: 'Offsets' }).click();
  await page.getByText(/"position":6[,}]/).waitFor();
  await assertAccessible(page);
});

test('a setting that a check finds missing gets a row', async ({ page }) => {
  // Java's Debezium declares no setting as required.
  await page.route('**/connector-plugins/*', (route) => route.fulfill({ json: { items: [{ name: 'topic', required: false, description: '' }] } }));
  await page.goto('/connectors');
  await button(page, 'Create connector').click();
  await page.getByLabel('Name', { exact: true }).fill('other');
  await page.getByRole('combobox', { name: 'Plug-in' }).selectOption('org.apache.kafka.connect.file.FileStreamSourceConnector');
  await button(page, 'Add setting').waitFor();
  assert.equal(await page.locator('.pair').count(), 0);
  await button(page, 'Check').click();
  assert.equal(await (await valueOf(page, 'topic')).getAttribute('aria-invalid'), 'true');
});

test('a failed task shows its error as text, and is restarted', async ({ page, cluster }) => {
  const folder = join(cluster.dir, '<i>out');
  const config = { 'connector.class': 'FileStreamSink', topics: 'lines', file: join(folder, 'out.txt'), 'db.password': 'made-up', note: `${MARKUP}\nline 2` };
  await page.goto('/connectors');
  await button(page, 'Create connector').click();
  await page.getByLabel('JSON or properties').check();
  await page.getByLabel('Configuration').fill(JSON.stringify({ name: 'lines-out', config }));
  assert.doesNotMatch(await checkAndApply(page), /made-up/);
  await page.getByRole('group', { name: 'Error of task 0' }).getByText('<i>out').waitFor();
  await assertAccessible(page);

  await page.goto('/connectors?failed=true');
  await rowOf(page, 'lines-out').getByText('Task failed').waitFor();
  assert.equal(await rowOf(page, 'lines-in').count(), 0);
  await assertAccessible(page);

  mkdirSync(folder);
  await page.getByRole('link', { name: 'lines-out' }).click();
  await button(page, 'Restart task 0').click();
  assert.equal(await applyChange(page), 'klamm connector restart lines-out --task 0');
  await until('the sink has written', () => readFileSync(config.file, 'utf8') === 'a\nb\nc\n');
});

test('a paused sink has a lag', async ({ page, cluster }) => {
  await page.goto('/connectors');
  await rowOf(page, 'lines-out').getByRole('cell', { name: '0', exact: true }).waitFor();
  await button(page, 'Pause lines-out').click();
  assert.equal(await applyChange(page), 'klamm connector pause lines-out');
  await rowOf(page, 'lines-out').getByText('0 of 1').waitFor();
  await cluster.produce('lines', [['k', 'd'], ['k', 'e']]);
  await rowOf(page, 'lines-out').getByRole('cell', { name: '2', exact: true }).waitFor();
  await page.goto('/connectors/lines-out/topics');
  await page.getByRole('table', { name: 'Partitions' }).getByRole('cell', { name: '2', exact: true }).first().waitFor();
  await assertAccessible(page);
  await button(page, 'Resume').click();
  assert.equal(await applyChange(page), 'klamm connector resume lines-out');
  await page.getByText('1 of 1').waitFor();
});

test('an edit keeps the secrets', async ({ page }) => {
  await page.goto('/connectors/lines-out/config');
  await page.getByText('[hidden]').waitFor();
  await assertAccessible(page);
  await button(page, 'Edit settings').click();
  await (await valueOf(page, 'db.password')).fill('[hidden]2');
  await button(page, 'Check').click();
  await page.locator('.pair').getByText('Replace [hidden] with the whole value').waitFor();
  await (await valueOf(page, 'db.password')).fill('[hidden]');
  await (await valueOf(page, 'note')).fill('a\nb');
  await button(page, 'Check').click();
  await page.getByRole('table', { name: 'Changed settings' }).waitFor();
  await assertAccessible(page);
  assert.match(await applyChange(page), /^klamm connector set lines-out [^ ]*note=a[^ ]+$/);
  const stored = await worker.get('/connectors/lines-out/config');
  assert.deepEqual([stored.note, stored['db.password']], ['a\nb', 'made-up']);
});

test('a connector with markup in its name is stopped and deleted', async ({ page, cluster }) => {
  const config = { 'connector.class': 'FileStreamSink', topics: 'lines', file: join(cluster.dir, 'more.txt') };
  await cluster.api('POST', '/connectors', { name: MARKUP, config });
  await page.goto('/connectors');
  await page.getByRole('link', { name: MARKUP }).click();
  await page.locator('.stats').getByText('1 of 1').waitFor();
  await page.reload();
  await button(page, 'Stop').click();
  await applyChange(page);
  await page.getByText('A stopped connector has none').waitFor();
  assert.equal(await page.locator('body :is(script, b)').count(), 0);
  await assertAccessible(page);
  await button(page, 'Delete').click();
  await page.getByLabel('to confirm').fill(MARKUP);
  await applyChange(page);
  assert.deepEqual((await worker.get('/connectors')).toSorted(), ['lines-in', 'lines-out']);
});

test('without its worker, the list stays under a warning', async ({ page }) => {
  await page.goto('/connectors');
  await rowOf(page, 'lines-in').waitFor();
  await worker.kill();
  await page.getByText('This data is out of date').waitFor();
  await page.getByRole('link', { name: 'Topics' }).click();
  await page.getByRole('link', { name: 'lines', exact: true }).waitFor();
});

suite({ readOnly: true, settings })('a read-only console has no buttons that change connectors', async ({ page, cluster }) => {
  worker = await startWorker(cluster, url);
  const body = JSON.stringify({ 'connector.class': 'FileStreamSink', topics: 'lines', file: join(cluster.dir, 'out.txt') });
  await fetch(`${url}/connectors/out/config`, { method: 'PUT', headers: { 'content-type': 'application/json' }, body });
  for (const address of ['/connectors', '/connectors/out', '/connectors/out/config']) {
    await page.goto(address);
    await page.getByText('1 of 1').waitFor();
    await settled(page);
    assert.equal(await page.getByRole('button', { name: /^(Create|Pause|Resume|Stop|Restart|Delete|Edit)/ }).count(), 0, address);
  }
  await worker.kill();
});
