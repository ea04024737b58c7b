// ACLs, users and quotas on a secure cluster, as the super user and as a user without rights.

import assert from 'node:assert/strict';
import { applyChange, assertAccessible, logIn, suite } from './lib/suite.js';

const test = suite({ secure: true });

async function open(page, cluster, path, user = 'admin') {
  await page.goto(path);
  await logIn(page, user, cluster.password(user));
  return page.getByRole('dialog');
}

test('ACLs are created, explain a decision, and are deleted one by one', async ({ page, cluster }) => {
  const dialog = await open(page, cluster, '/access/acls');
  await page.getByRole('button', { name: 'Create ACLs' }).click();
  await dialog.getByLabel('Principal').fill('app');
  await dialog.getByRole('combobox', { name: 'Topics' }).selectOption('prefixed');
  await dialog.getByLabel('Topic', { exact: true }).fill('shop.');
  await dialog.getByLabel('Group', { exact: true }).fill('<b>billing');
  await dialog.getByRole('table').waitFor();
  await assertAccessible(page);
  assert.equal(await applyChange(page), "klamm acl create --principal app --topic-prefix shop. --group '<b>billing' --preset consumer");

  await page.getByRole('button', { name: 'Check access' }).click();
  await dialog.getByLabel('Principal').fill('app');
  await dialog.getByLabel('Name').fill('shop.orders');
  await dialog.getByText('User:app is allowed read on topic shop.orders').waitFor();
  await dialog.getByLabel('Operation').selectOption('write');
  await dialog.getByText('super.users').waitFor();
  await page.keyboard.press('Escape');

  await page.getByRole('button', { name: 'Delete ACLs of User:app on shop.' }).click();
  await dialog.getByLabel('Describe').uncheck();
  assert.equal(await applyChange(page), 'klamm acl delete --principal User:app --topic-prefix shop. --operation read');
  const row = page.getByRole('row').filter({ hasText: 'shop.' });
  await row.getByText('Read').waitFor({ state: 'detached' });
  await row.getByText('Describe').waitFor();

  await cluster.tool(['kafka-topics', '--create', '--topic', 'shop.orders']);
  await page.goto('/topics/shop.orders/access');
  await row.getByText('User:app').waitFor();
  assert.equal(await page.getByRole('row').filter({ hasText: 'billing' }).count(), 0);
});

test('a new user logs in with the generated password, which only one request contains', async ({ page, cluster }) => {
  const requests = [];
  page.on('request', (request) => requests.push(`${request.url()} ${request.postData()}`));
  const dialog = await open(page, cluster, '/access/users');
  await page.getByRole('button', { name: 'Create user' }).click();
  await dialog.getByLabel('Name').fill('ann');
  await dialog.getByRole('button', { name: 'Generate password' }).click();
  const password = await dialog.getByLabel('Password', { exact: true }).inputValue();
  assert.match(password, /^[A-Za-z0-9]{20,}$/);
  assert.equal(await applyChange(page), 'klamm user create ann');
  await page.getByRole('cell', { name: 'ann', exact: true }).waitFor();
  assert.equal(requests.filter((text) => text.includes(password)).length, 1);

  await page.getByRole('button', { name: 'Log out' }).click();
  await logIn(page, 'ann', password);
  await page.goto('/access/users');
  await page.getByText('allows you describe on the cluster').waitFor();
});

test('an emptied field removes its quota', async ({ page, cluster }) => {
  const dialog = await open(page, cluster, '/access/quotas');
  await page.getByRole('button', { name: 'Set quotas' }).click();
  await dialog.getByRole('textbox', { name: 'User' }).fill('app');
  await dialog.getByLabel('Produce').fill('10mb');
  await dialog.getByLabel('Request time').fill('50');
  await applyChange(page);
  await page.getByRole('cell', { name: '10 MB/s' }).waitFor();
  await page.getByRole('button', { name: 'Change quotas of user app' }).click();
  await dialog.getByLabel('Produce').clear();
  assert.equal(await applyChange(page), 'klamm quota unset producer_byte_rate --user app');
  await page.getByRole('cell', { name: '10 MB/s' }).waitFor({ state: 'detached' });
  await page.getByRole('cell', { name: '50 %' }).waitFor();
});
