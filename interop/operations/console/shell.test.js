// What surrounds the pages: the first load, keyboard, theme, history and a lost connection.

import assert from 'node:assert/strict';
import { assertAccessible, settled, suite, until } from './lib/suite.js';

const test = suite();
const FIRST_PAGE_BYTES_MAX = 150_000;

/** Milliseconds from the start of the navigation to the first frame with the cluster's figures. */
function measureRendering() {
  window.rendered = new Promise((resolve) => {
    new MutationObserver((_, observer) => {
      if (!document.querySelector('main .stats')) return;
      observer.disconnect();
      requestAnimationFrame(() => setTimeout(() => resolve(Math.round(performance.now()))));
    }).observe(document, { childList: true, subtree: true });
  });
}

test('the first page is small', async ({ page, t }) => {
  await page.addInitScript(measureRendering);
  const times = [];
  let sizes;
  for (let load = 0; load < 6; load++) {
    await page.goto('/', { waitUntil: 'commit' });
    times.push(await page.evaluate(() => window.rendered));
    await page.getByRole('table', { name: 'Log directories' }).waitFor();
    await settled(page);
    sizes ??= await page.evaluate(() => performance.getEntries().flatMap((entry) => entry.decodedBodySize ?? []));
  }
  const total = sizes.reduce((sum, size) => sum + size);
  t.diagnostic(`${total} bytes in ${sizes.length} responses; rendered in ${times[0]} ms at first, then in ${times.slice(1).join(', ')} ms`);
  assert.ok(total > 10_000 && total < FIRST_PAGE_BYTES_MAX, `${total} bytes`);
});

const focused = (page) => page.evaluate(() => document.activeElement.ariaLabel ?? document.activeElement.textContent);

async function tabTo(page, name) {
  for (let presses = 0; (await focused(page)) !== name; presses++) {
    assert.ok(presses < 50, `Tab does not reach ${name}`);
    await page.keyboard.press('Tab');
  }
}

test('a topic is created and found with the keyboard alone', async ({ page }) => {
  const { keyboard } = page;
  await page.goto('/');
  await settled(page);
  await keyboard.press('Tab');
  assert.equal(await focused(page), 'Skip to content');
  await tabTo(page, 'Topics');
  await keyboard.press('Enter');
  await page.locator('main:focus h1', { hasText: 'Topics' }).waitFor();

  await tabTo(page, 'Create topic');
  await keyboard.press('Enter');
  await page.locator('dialog input:focus').waitFor();
  await keyboard.press('Escape');
  await until('the focus returns', async () => (await focused(page)) === 'Create topic');
  await keyboard.press('Enter');
  await page.locator('dialog input:focus').waitFor();
  await keyboard.type('typed');
  await page.getByText('klamm topic create typed').waitFor();
  await keyboard.press('Enter');
  await page.locator('main:focus h1', { hasText: 'typed' }).waitFor();

  await page.goBack();
  await page.getByRole('link', { name: 'typed' }).waitFor();
  await keyboard.type('/absent');
  await page.getByText('Nothing matches').waitFor();
  assert.equal(new URL(page.url()).search, '?search=absent');

  await keyboard.press('Control+k');
  await page.locator('dialog input:focus').waitFor();
  await keyboard.type('typ');
  await page.getByRole('option', { name: 'typed', selected: true }).waitFor();
  await assertAccessible(page);
  await keyboard.press('Enter');
  await page.locator('main:focus h1', { hasText: 'typed' }).waitFor();
});

test('the theme follows the system until one is chosen', async ({ page }) => {
  const isDark = () => page.evaluate(() => Number(/\d+/.exec(getComputedStyle(document.documentElement).backgroundColor)) < 128);
  await page.emulateMedia({ colorScheme: 'dark' });
  await page.goto('/');
  assert.equal(await isDark(), true);
  await page.getByRole('button', { name: 'Light theme' }).click();
  await page.reload();
  await settled(page);
  assert.equal(await isDark(), false);
});

test('phones have a menu', async ({ page }) => {
  await page.setViewportSize({ width: 400, height: 800 });
  await page.goto('/');
  await page.getByRole('button', { name: 'Menu' }).click();
  await page.getByRole('link', { name: 'Groups' }).click();
  await page.getByRole('heading', { name: 'Groups' }).waitFor();
  assert.equal(await page.getByRole('navigation', { name: 'Main' }).isVisible(), false);
});

test('a page keeps its data while the connection is lost, and recovers', async ({ page, cluster }) => {
  await cluster.api('POST', '/topics', { name: 'before' });
  await page.goto('/topics');
  await page.getByRole('link', { name: 'before' }).waitFor();
  await page.route('**/api/v1/**', (route) => route.abort());
  await page.getByRole('searchbox').fill('e');
  await page.getByText('The connection to the node is lost').waitFor();
  assert.ok(await page.getByRole('link', { name: 'before' }).isVisible());
  await cluster.api('POST', '/topics', { name: 'meanwhile' });
  await page.unrouteAll();
  await page.getByRole('link', { name: 'meanwhile' }).waitFor();
  await page.getByText('The connection to the node is lost').waitFor({ state: 'detached' });
});
