// The login, and what pages of other sites and foreign host names can do.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { PAGES } from './lib/shop.js';
import { assertAccessible, logIn, settled, suite } from './lib/suite.js';

/** Runs in a page of another origin, and tries each way in which a browser can send a change. */
async function sendChanges(url) {
  const attempt = (options) => fetch(url, { method: 'POST', credentials: 'include', body: '{"name": "forged"}', ...options }).then((response) => response.text(), () => '');
  const read = [
    await attempt({ mode: 'no-cors' }),
    await attempt({ headers: { 'x-klamm-console': '1', 'content-type': 'application/json' } }),
    await attempt({ method: 'GET', body: null }),
  ];
  const form = Object.assign(document.createElement('form'), { method: 'POST', action: url, enctype: 'text/plain', target: 'result' });
  form.append(Object.assign(document.createElement('input'), { name: '{"name": "forged", "like": "', value: '"}' }));
  document.body.appendChild(form).submit();
  return read;
}

/** The other site has the same host name, so the browser sends the cookies of `page` with its requests. */
async function assertOtherSiteIsRefused(page, cluster) {
  const html = `<!doctype html><iframe name="result"></iframe><iframe name="console" src="${cluster.url}"></iframe>`;
  const server = createServer((_, response) => response.setHeader('content-type', 'text/html').end(html)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const other = await page.context().newPage();
  try {
    await other.goto(`http://localhost:${server.address().port}`);
    assert.equal(await other.locator('[name=console]').count(), 1);
    assert.equal(await other.frameLocator('[name=console]').locator('#app').count(), 0, 'the console can be framed');
    const formResponse = other.waitForResponse((response) => response.request().isNavigationRequest());
    assert.deepEqual(await other.evaluate(sendChanges, `${cluster.url}/api/v1/topics`), ['', '', '']);
    assert.equal((await formResponse).status(), 403);
  } finally {
    await other.close();
    server.close();
  }
  assert.doesNotMatch(await cluster.tool(['kafka-topics', '--list']), /forged/);
}

const open = suite();

open('another site can neither change nor read nor frame', ({ page, cluster }) => assertOtherSiteIsRefused(page, cluster));

open('a foreign name for this machine gets neither pages nor data', async ({ page, cluster }) => {
  const other = await page.context().newPage();
  for (const path of ['/', '/api/v1/topics', '/api/v1/session']) {
    const response = await other.goto(cluster.url.replace('localhost', 'rebound.test') + path);
    assert.ok([403, 421].includes(response.status()), `${path}: ${response.status()}`);
  }
});

const secure = suite({ secure: true });

secure('the login leads to the page that was asked for', async ({ page, cluster }) => {
  await page.goto('/groups');
  await page.getByLabel('User').fill('admin');
  await page.getByLabel('Password').fill('wrong');
  await page.keyboard.press('Enter');
  await page.locator('form .notice').waitFor();
  await assertAccessible(page);
  await logIn(page, 'admin', cluster.password('admin'));
  await page.getByRole('heading', { name: 'Groups' }).waitFor();
  assert.equal(await page.evaluate(() => document.cookie + JSON.stringify([localStorage, sessionStorage])), '[{},{}]');
  await assertOtherSiteIsRefused(page, cluster);

  await page.getByRole('button', { name: 'Log out' }).click();
  await page.getByRole('heading', { name: 'Log in' }).waitFor();
  assert.equal(await page.evaluate(async () => (await fetch('/api/v1/topics')).status), 401);
});

secure('a session that has ended leads to the login', async ({ page, cluster }) => {
  await page.goto('/topics');
  await logIn(page, 'admin', cluster.password('admin'));
  await settled(page);
  await page.context().clearCookies();
  // The page also refreshes itself, so the login may have replaced the menu already.
  await page.getByRole('link', { name: 'Groups' }).evaluateAll((links) => links[0]?.click());
  await page.getByRole('heading', { name: 'Log in' }).waitFor();
});

secure('a user without rights gets no page that fails', async ({ page, cluster }) => {
  await cluster.tool(['kafka-topics', '--create', '--topic', 'orders']);
  await page.goto('/');
  await logIn(page, 'app', cluster.password('app'));
  for (const address of PAGES) {
    await page.goto(address);
    await settled(page);
    assert.doesNotMatch(await page.locator('main').textContent(), /Loading has failed|Invalid request/, address);
  }
  await page.goto('/topics/orders');
  await page.getByText('Permission required').waitFor();
});
