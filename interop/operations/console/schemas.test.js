// A subject from its first version to its deletion.

import assert from 'node:assert/strict';
import { applyChange, assertAccessible, suite } from './lib/suite.js';

const test = suite();

const trip = (...more) => JSON.stringify({ type: 'record', name: 'Trip', doc: '<img src=x>', fields: [{ name: 'km', type: 'int' }, ...more] });

test('a schema is refused with its reason, registered, compared and deleted', async ({ page }) => {
  const dialog = page.getByRole('dialog');
  await page.goto('/schemas');
  await page.getByRole('button', { name: 'Register schema' }).click();
  await dialog.getByLabel('Subject', { exact: true }).fill('a/b-value');
  await dialog.getByLabel('Read a file').setInputFiles({ name: 'trip.avsc', mimeType: 'text/plain', buffer: Buffer.from(trip()) });
  await applyChange(page);
  await page.getByText('"doc": "<img src=x>"').waitFor();

  await page.getByRole('button', { name: 'New version' }).click();
  const text = dialog.getByRole('textbox', { name: 'Schema', exact: true });
  await text.fill(trip({ name: 'tip', type: 'int' }));
  await dialog.getByRole('alert').getByText(/backward[^]*tip/).waitFor();
  await text.fill(trip({ name: 'tip', type: 'int', default: 0 }));
  await applyChange(page);
  await page.getByRole('button', { name: 'Changes' }).click();
  assert.equal(await page.locator('main ins').textContent(), '+     {"name": "tip", "type": "int", "default": 0}');
  await assertAccessible(page);

  await page.getByRole('button', { name: 'Compatibility' }).click();
  await dialog.getByRole('combobox').selectOption('full');
  assert.equal(await applyChange(page), 'klamm schema set-compatibility full a/b-value');
  await page.getByText('set for this subject').waitFor();

  await page.getByRole('button', { name: 'Delete' }).click();
  await dialog.getByLabel('All versions').check();
  await dialog.getByLabel('to confirm').fill('a/b-value');
  assert.equal(await applyChange(page), 'klamm schema delete a/b-value');
  await page.getByText('No subjects').waitFor();
  await page.getByLabel('Show deleted').check();
  await page.getByRole('link', { name: 'a/b-value' }).waitFor();
});

test('without an authorizer, the page of ACLs says how to get one', async ({ page }) => {
  await page.goto('/access/acls');
  await page.getByText('authorizer.class.name').waitFor();
});
