// Headless Chromium, pages that record what must never happen, and checks of a page's layout and accessibility.

import assert from 'node:assert/strict';
import { axeSource, chromium } from './packages.js';
import { PATIENCE_MS } from './wait.js';

/** Chromium reaches only this machine. Names under `.test` are foreign names for it. */
const FLAGS = [
  '--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update', '--disable-sync',
  '--no-proxy-server', '--host-resolver-rules=MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1',
];

/** Width and colour scheme of each look of a page. */
export const LOOKS = [[1400, 'light'], [1400, 'dark'], [400, 'dark'], [400, 'light']];

export function launch() {
  return chromium.launch({ executablePath: process.env.CHROMIUM, args: FLAGS });
}

/**
 * A page with its own cookies. `problems` collects script errors, violations of the content security policy, alerts,
 * missing files and requests to other origins. Errors of the API are not among them: pages show those.
 */
export async function newPage(browser, baseURL) {
  const context = await browser.newContext({ baseURL, viewport: { width: 1400, height: 900 }, ignoreHTTPSErrors: true });
  const page = await context.newPage();
  const problems = [];
  page.setDefaultTimeout(PATIENCE_MS);
  page.on('pageerror', (error) => problems.push(error.stack ?? error.message));
  page.on('console', (message) => {
    const isOfApi = message.text().startsWith('Failed to load resource') && message.location().url.includes('/api/v1/');
    if (message.type() === 'error' && !isOfApi) problems.push(`${message.text()} (${message.location().url})`);
  });
  page.on('dialog', (dialog) => {
    problems.push(`a script has opened a dialog: ${dialog.message()}`);
    dialog.dismiss();
  });
  page.on('request', (request) => {
    if (new URL(request.url()).origin !== new URL(baseURL).origin) problems.push(`request to another origin: ${request.url()}`);
  });
  return { page, problems };
}

/** Waits until the page has a heading and nothing is loading. */
export async function settled(page) {
  await page.locator('main h1').waitFor();
  await page.locator('.loading').first().waitFor({ state: 'detached' });
}

export async function logIn(page, user, password) {
  // Just after a logout, the previous page is still shown, and it may have fields with the same labels.
  const submit = page.getByRole('button', { name: 'Log in' });
  await submit.waitFor();
  await page.getByLabel('User').fill(user);
  await page.getByLabel('Password').fill(password);
  await submit.click();
  await page.getByRole('button', { name: 'Log out' }).waitFor({ state: 'attached' });
}

/** Waits for the preview in the open change dialog, applies the change, and returns the command that was shown. */
export async function applyChange(page) {
  const dialog = page.getByRole('dialog');
  const submit = dialog.locator('[type=submit][aria-disabled=false]');
  await submit.waitFor();
  const command = await dialog.getByRole('group', { name: 'Command', exact: true }).textContent();
  await submit.click();
  await dialog.waitFor({ state: 'detached' });
  const target = / (?:-b |--(?:registry|connect-url) https?:\/\/)localhost:\d+/;
  if (!target.test(command) && !command.startsWith('klamm example')) throw new Error(`the command names no cluster: ${command}`);
  return command.replace(target, '');
}

export async function setLook(page, width, colorScheme) {
  await page.setViewportSize({ width, height: 900 });
  await page.emulateMedia({ colorScheme });
  await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve))));
}

/** The findings of axe, and whether the page is wider than the window. */
export async function findings(page, rules) {
  if (!(await page.evaluate(() => 'axe' in window))) await page.evaluate(axeSource());
  return page.evaluate(async (runOnly) => {
    const { violations } = await window.axe.run({ runOnly, resultTypes: ['violations'] });
    const found = violations.map(({ id, nodes }) => `${id}: ${nodes[0].html.slice(0, 200)} ${nodes[0].failureSummary}`);
    const wide = [document.documentElement, ...document.querySelectorAll('.dialog-body')].filter((box) => box.scrollWidth > box.clientWidth);
    return [...found, ...wide.map((box) => `${box.className || 'the page'} is ${box.scrollWidth} px wide`)];
  }, rules);
}

/** Checks what the page shows now, in all looks. Dark mode changes only colours, so only their rules run again. */
export async function assertAccessible(page) {
  const found = [];
  for (const [width, scheme] of LOOKS) {
    await setLook(page, width, scheme);
    const rules = scheme === 'dark' ? ['color-contrast', 'link-in-text-block'] : undefined;
    found.push(...(await findings(page, rules)).map((finding) => `${width} px, ${scheme}: ${finding}`));
  }
  await setLook(page, ...LOOKS[0]);
  assert.deepEqual(found, [], `${page.url()}\n${found.join('\n')}`);
}

/** Writes `PREFIX-1400-light.png` and so on. */
export async function screenshots(page, prefix) {
  const hasDialog = (await page.getByRole('dialog').count()) > 0;
  for (const [width, scheme] of LOOKS) {
    await setLook(page, width, scheme);
    await page.screenshot({ path: `${prefix}-${width}-${scheme}.png`, fullPage: !hasDialog });
  }
  await setLook(page, ...LOOKS[0]);
}
