// The parts that all pages share: redrawing, addresses, formats, polls and the change dialog.

import assert from 'node:assert/strict';
import { findings } from './lib/browser.js';
import { applyChange, settled, suite } from './lib/suite.js';

const test = suite();

/** Opens an empty page, and makes the modules of the kit available as `window.kit`. */
async function openKit(page) {
  await page.goto('/empty');
  await settled(page);
  await page.evaluate(async () => {
    const names = ['dom', 'url', 'format', 'scale', 'live', 'code', 'form', 'change'];
    window.kit = Object.assign({}, ...(await Promise.all(names.map((name) => import(`/kit/${name}.js`)))));
    window.host = document.querySelector('main').appendChild(window.kit.h('div'));
  });
}

test('a redraw keeps focus, typed text, open details and scroll positions', async ({ page }) => {
  await openKit(page);
  const draw = (keys) => page.evaluate((items) => {
    const { h, patch } = window.kit;
    window.own ??= h('input', { id: 'own' });
    const row = (key) => h('details', { key }, h('summary', null, key), h('input', { id: key }));
    patch(window.host, () => [
      items.length > 2 && h('p', null, 'new'),
      h('div', { id: 'rows', style: { height: '30px', overflow: 'auto' } }, items.map(row), h('p', null, window.own)),
    ]);
  }, keys);
  await draw(['a', 'b']);
  await page.locator('summary', { hasText: 'a' }).click();
  await page.locator('#a').fill('typed');
  await draw(['c', 'b', 'a']);
  assert.deepEqual(await page.locator('summary').allTextContents(), ['c', 'b', 'a']);
  assert.equal(await page.locator('details[open] :focus').inputValue(), 'typed');
  await page.locator('#own').focus();
  const scrolled = await page.locator('#rows').evaluate((rows) => rows.scrollTop);
  await draw(['c', 'b', 'a']);
  assert.ok(scrolled > 0);
  assert.equal(await page.locator('#rows:has(#own:focus)').evaluate((rows) => rows.scrollTop), scrolled);
});

test('every name survives as one segment of an address', async ({ page }) => {
  await openKit(page);
  const names = ['', '.', '..', '...', '~', '~a', 'a~', 'a/b', '%2e', '?#', ' ', 'é\\'];
  const back = await page.evaluate((all) => all.map((name) => {
    const { pathname } = new URL(window.kit.path`/groups/${name}/x`, location.href);
    return window.kit.decodeSegment(/^\/groups\/([^/]+)\/x$/.exec(pathname)[1]);
  }), names);
  assert.deepEqual(back, names);
});

test('numbers, names and JSON are formatted', async ({ page }) => {
  await openKit(page);
  const format = (name, ...values) => page.evaluate(([which, all]) => all.map((value) => window.kit[which](value)), [name, values]);
  assert.deepEqual(await format('bytes', 0, 999, 999_600, 1_234_567, null), ['0 B', '999 B', '1 MB', '1.23 MB', '–']);
  assert.deepEqual(await format('count', 1_234_567, -1000), ['1,234,567', '-1,000']);
  assert.deepEqual(await format('duration', 250, 1500, 59_700, 7_500_000, 604_800_000), ['250 ms', '1.5 s', '1 min', '2 h 5 min', '7 d']);
  assert.deepEqual(await format('time', 9e18), ['9000000000000000000']);
  assert.deepEqual(await format('plainName', 'a b ', 'a\u202eb\n', ''), ['a b␣', 'a\\u{202e}b\\n', '(empty)']);
  assert.deepEqual(await format('valueTicks', 0, 7, 1000), [[0, 1], [0, 2, 4, 6, 8], [0, 500, 1000]]);
  const shown = await page.evaluate(() => window.kit.json('{"id":12345678901234567890,"a":[],"a":["\\"{,"]}').textContent);
  assert.equal(shown, '{\n  "id": 12345678901234567890,\n  "a": [],\n  "a": [\n    "\\"{,"\n  ]\n}');
});

test('a poll pauses while the tab is hidden, and ends with its part', async ({ page }) => {
  await page.clock.install();
  await openKit(page);
  await page.clock.pauseAt(Date.now() + 3_600_000);
  const loadsAfter = async (action, argument) => {
    await page.evaluate(action, argument);
    await page.clock.runFor(3500);
    return page.evaluate(() => window.loads.splice(0).length);
  };
  const setHidden = (value) => {
    Object.defineProperty(document, 'hidden', { value, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'));
  };
  const start = () => {
    window.loads = [];
    window.host.append(window.kit.live({ every: 1000, load: async () => window.loads.push(1), render: String }));
  };
  assert.equal(await loadsAfter(start), 4);
  assert.equal(await loadsAfter(setHidden, true), 0);
  assert.equal(await loadsAfter(setHidden, false), 4);
  assert.equal(await loadsAfter(() => window.host.remove()), 0);
});

test('only the change of the current preview can be applied', async ({ page }) => {
  await openKit(page);
  const applied = [];
  let release;
  const released = new Promise((resolve) => (release = resolve));
  await page.route('**/api/v1/example*', async (route) => {
    const { name } = route.request().postDataJSON();
    if (!route.request().url().endsWith('dry_run=true')) applied.push(name);
    if (name === 'slow') await released;
    if (name === 'wrong') await route.fulfill({ status: 400, json: { kind: 'invalid', message: 'the name is wrong' } });
    else await route.fulfill({ json: { command: `klamm example ${name}`, outcome: {} } });
  });
  await page.evaluate(() => {
    const { changeDialog, field, input } = window.kit;
    changeDialog({ title: 'Example', submit: 'Apply', fields: field('Name', input({ name: 'name' })), request: (body) => ({ path: '/example', body }) });
  });
  const name = page.getByLabel('Name');
  await name.fill('wrong');
  await page.getByText('The name is wrong.').waitFor();
  await name.press('Enter');
  await name.fill('first');
  await page.getByText('klamm example first').waitFor();
  await name.fill('slow');
  await name.press('Enter');
  release();
  assert.equal(await applyChange(page), 'klamm example slow');
  assert.deepEqual(applied, ['slow']);
});

test('the checks of pages find planted faults', async ({ page }) => {
  await openKit(page);
  await page.evaluate(() => {
    const { h } = window.kit;
    window.host.append(h('input'), h('p', { style: { color: '#ddd' } }, 'pale'), h('div', { style: { width: '3000px', height: '1px' } }));
  });
  assert.match((await findings(page)).join('\n'), /^color-contrast: .*^label: .*^the page is \d+ px wide/ms);
});
