// The topology of a streams group: its graph, its tasks, and the layout of any graph.

import assert from 'node:assert/strict';
import { setLook } from './lib/browser.js';
import { WITH_ACLS } from './lib/cluster.js';
import { joinStreams, stable } from './lib/streams.js';
import { assertAccessible, settled, suite, until } from './lib/suite.js';

const test = suite({
  settings: {
    'group.streams.initial.rebalance.delay.ms': 0, 'group.streams.assignment.interval.ms': 0, 'group.streams.num.standby.replicas': 1,
    // The members send heartbeats only when a test says so.
    'group.streams.session.timeout.ms': 600_000, 'group.streams.max.session.timeout.ms': 600_000,
    'authorizer.class.name': WITH_ACLS['authorizer.class.name'], 'allow.everyone.if.no.acl.found': true,
  },
});

const MARKUP = '<img src=x onerror=alert(1)>\u202e';
const SHOP = [
  { id: '0', sources: ['orders'], repartitionSinks: ['shop-keyed-repartition'], nodes: [
    { name: 'read', kind: 'source', topics: ['orders'], successors: ['route', 'rekey'] },
    { name: 'route', kind: 'sink' },
    { name: 'rekey', kind: 'sink', topics: ['shop-keyed-repartition'] },
  ] },
  { id: '1', repartitionSources: ['shop-keyed-repartition'], changelogs: ['shop-counts-changelog'], nodes: [
    { name: 'keyed', kind: 'source', topics: ['shop-keyed-repartition'], successors: [MARKUP] },
    { name: MARKUP, stores: ['counts', '<b>cache'], successors: ['write', 'unknown'] },
    { name: 'write', kind: 'sink', topics: ['totals'] },
  ] },
];

/** @param {any} page @param {string} id */
const box = (page, id) => page.locator(`.box[data-id="${id}"]`);
/** @param {any} page @param {string} label */
const stat = (page, label) => page.locator('.stat').filter({ has: page.getByRole('term').getByText(label, { exact: true }) }).locator('.stat-value');
/** @param {any} page @param {string} task */
const row = (page, task) => page.getByRole('row').filter({ has: page.getByRole('cell', { name: task, exact: true }) });
/** @param {any} page @param {string} [selector] */
const edges = (page, selector = 'g') => page.locator(`.graph ${selector}`).evaluateAll((all) => all.map(({ dataset }) => `${dataset.from} > ${dataset.to}`).toSorted());

/** No box covers another or leaves the graph, whatever the width. @param {any} page */
async function assertApart(page) {
  for (const width of [400, 800, 1400]) {
    await setLook(page, width, 'light');
    await until(`the boxes are apart at ${width} px`, () => page.locator('.graph').evaluate((graph) => {
      const [frame, ...boxes] = [graph, ...graph.querySelectorAll('.box')].map((element) => element.getBoundingClientRect());
      const overlap = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
      return boxes.every((a) => a.left >= frame.left && a.right <= frame.right + 1 && a.bottom <= frame.top + graph.scrollHeight && boxes.every((b) => a === b || !overlap(a, b)));
    }));
  }
}

test('a topology is drawn while its source is missing, while it runs, and after it has stopped', async ({ page, cluster }) => {
  const first = await joinStreams(cluster, 'shop', '<i>first', SHOP);
  await page.goto('/groups/shop');
  await page.getByText('1 source topic does not exist').waitFor();
  await box(page, 'topic orders').getByText('Does not exist').waitFor();
  await page.getByText('The coordinator has no description').waitFor();
  await assertAccessible(page);

  await cluster.api('POST', '/topics', { name: 'orders', partitions: 2 });
  await cluster.produce('orders', Array.from({ length: 30 }, () => ['key', 'x']));
  await first.leave();
  await cluster.api('POST', '/groups/shop/reset', { to: 'earliest', topics: [{ topic: 'orders' }] });
  const members = [await joinStreams(cluster, 'shop', '<i>first', SHOP)];
  await stable(cluster, ...members);
  members.push(await joinStreams(cluster, 'shop', 'second', SHOP));
  await page.getByRole('cell', { name: /<i>first.*Moves to second/ }).first().waitFor();
  await stable(cluster, ...members);
  await members[0].describe([[{ name: 'rates', kind: 'source', topics: ['rates'] }, { name: 'keep', stores: ['all-rates'] }]]);
  for (const member of members) await member.heartbeat([['1', 0, 30, 100], ['1', 1, 5, 5]]);
  await box(page, 'global 0').getByText('all-rates').waitFor();
  await stat(page, 'Restoring').getByText('1', { exact: true }).waitFor();
  assert.deepEqual(await edges(page), [
    'subtopology 0 > chosen 0', 'subtopology 0 > topic shop-keyed-repartition', 'subtopology 1 > topic totals',
    'topic orders > subtopology 0', 'topic rates > global 0', 'topic shop-keyed-repartition > subtopology 1',
  ]);
  assert.match(await box(page, 'subtopology 0').textContent(), /2 tasks lag 30.*From topic orders\. To topic shop-keyed-repartition/);
  assert.equal(await box(page, 'subtopology 1').getByRole('link', { name: 'counts' }).getAttribute('href'), '/topics/shop-counts-changelog');
  const [, owner, , lag, restore, standby] = await row(page, '1_0').getByRole('cell').allTextContents();
  assert.deepEqual([[owner, standby].map((text) => text.split(' ')[0]).toSorted(), lag, restore], [['<i>first', 'second'], '0', '70']);
  assert.match(standby, /lag 70$/);
  await assertApart(page);
  await assertAccessible(page);

  await page.getByRole('link', { name: 'Subtopology 1' }).click();
  await box(page, 'write').waitFor();
  assert.deepEqual(await edges(page), [`${MARKUP} > write`, `keyed > ${MARKUP}`]);
  assert.match(await page.locator('.box.processor').textContent(), /<img src=x onerror=alert\(1\)>\\u\{202e\}.*Store <b>cache/);
  assert.deepEqual(await page.locator('.task-id').allTextContents(), ['1_0', '1_1']);
  await assertAccessible(page);

  await page.getByRole('link', { name: 'All subtopologies' }).click();
  for (const member of members) await member.leave();
  await box(page, 'subtopology 0').getByText('2 without owner').waitFor();
  assert.deepEqual([await stat(page, 'Tasks').textContent(), await box(page, 'topic orders').locator('strong').textContent()], ['4', '30']);
});

test('a cycle through 50 subtopologies with 1,000 tasks fits every screen', async ({ page, cluster }) => {
  for (const name of ['events', 'retries']) await cluster.api('POST', '/topics', { name, partitions: name === 'events' ? 20 : 1 });
  const subtopologies = Array.from({ length: 50 }, (_, index) => ({
    id: `${index}`, sources: ['events', ...(index ? [] : ['retries'])],
    nodes: [{ name: 'out', kind: 'sink', topics: [index === 49 ? 'events' : 'retries'] }],
  }));
  const member = await joinStreams(cluster, 'large', 'only', subtopologies);
  await stable(cluster, member);
  await member.describe();
  await page.goto('/groups/large');
  await stat(page, 'Tasks').getByText('1,000').waitFor();
  assert.deepEqual([await page.locator('.box').count(), await page.locator('.graph .bar').count(), (await edges(page)).length], [52, 1000, 101]);
  assert.equal((await edges(page, 'g.back')).length, 2);
  await assertApart(page);
  await page.getByLabel('Search tasks').fill('49_19');
  await row(page, '49_19').getByText('only').waitFor();
});

test('a group whose topology may not be described opens with its offsets', async ({ page, cluster }) => {
  const deny = (topic) => cluster.tool(['kafka-acls', '--add', '--deny-principal', 'User:ANONYMOUS', '--operation', 'Describe', '--topic', topic]);
  for (const name of ['sales', 'salaries', 'bonuses']) await cluster.api('POST', '/topics', { name });
  const nodes = [{ name: 'write', kind: 'sink', topics: ['bonuses'] }];
  const member = await joinStreams(cluster, 'pay', 'only', [{ id: '0', sources: ['salaries', 'sales'], nodes }]);
  await member.describe();
  await member.leave();
  await cluster.api('POST', '/groups/pay/reset', { to: 'earliest', topics: [{ topic: 'sales' }, { topic: 'salaries' }] });
  await deny('bonuses');
  await page.goto('/groups/pay');
  await until('the sink has only its name', async () => (await box(page, 'topic bonuses').textContent()).startsWith('Sink topicbonusesFrom'));
  assert.equal(await box(page, 'topic bonuses').getByRole('link').count(), 0);

  await deny('salaries');
  await page.getByText('Some data is missing').waitFor();
  assert.deepEqual(await page.getByLabel('Views of the group').getByRole('link').allTextContents(), ['Offsets', 'Members0', 'Settings']);
  await page.getByRole('table', { name: 'Topics' }).getByRole('link', { name: 'sales' }).waitFor();
  assert.doesNotMatch(await page.locator('main').textContent(), /salaries/);
});

test('links work with any id of a group or subtopology', async ({ page, cluster }) => {
  const [group, id] = ['../a?b#c%2F <i>', '&x=1#<b>'];
  await cluster.api('POST', '/topics', { name: 'odd' });
  await stable(cluster, await joinStreams(cluster, group, 'only', [{ id, sources: ['odd'] }]));
  await page.goto(`/groups/${encodeURIComponent(group)}`);
  await page.getByRole('link', { name: `Subtopology ${id}` }).click();
  await page.getByRole('heading', { name: `Subtopology ${id}` }).waitFor();
  await row(page, `${id}_0`).getByText('only').waitFor();
  await page.getByRole('link', { name: 'All subtopologies' }).click();
  await page.getByRole('heading', { name: '1 subtopology' }).waitFor();
});

test('long client ids are shortened, and stay distinct', async ({ page, cluster }) => {
  await cluster.api('POST', '/topics', { name: 'clicks', partitions: 3 });
  const names = ['a-0a1b2c3d-0000-4000-8000-000000000000-StreamThread-1-consumer', 'StreamThread-1-consumer', 'StreamThread-1'];
  const members = [];
  for (const [index, name] of names.entries()) members.push(await joinStreams(cluster, 'clicks', name, [{ id: '0', sources: ['clicks'] }], `process${index}`));
  await stable(cluster, ...members);
  await page.goto('/groups/clicks');
  await page.getByText('on 3 members').waitFor();
  const owners = await page.locator('[data-label=Owner] [title] > .name').allTextContents();
  assert.deepEqual(owners.toSorted(), ['StreamThread-1 (process1)', 'StreamThread-1 (process2)', 'a-0a1b2c3d…-StreamThread-1']);
});

/** Runs in the page, and returns what is wrong in the layouts of graphs from a fixed seed. */
async function faultsOfLayouts() {
  const { layout } = await import('/pages/topology/layout.js');
  let seed = 1;
  const below = (limit) => (seed = (seed * 48_271) % 2_147_483_647) % limit;
  return Array.from({ length: 600 }, (_, round) => {
    const ids = Array.from({ length: 1 + below(round % 10 ? 12 : 150) }, (__, index) => `${index}`);
    const isAcyclic = round % 2 === 0;
    const pairs = Array.from({ length: below(2 * ids.length) }, () => [below(ids.length), below(ids.length)]).filter(([a, b]) => (isAcyclic ? a > b : a !== b));
    const [heights, room] = [ids.map(() => 30 + below(150)), 280 + below(1400)];
    const drawings = layout(ids, pairs.map(([a, b]) => ({ from: ids[a], to: ids[b] })), (id) => heights[id], room);
    const arrows = drawings.flatMap((drawing) => drawing.arrows);
    const isInside = (it, { width, height }) => it.x >= 0 && it.y >= 0 && it.x + it.width <= width && it.y + heights[it.id] <= height;
    const overlap = (a, b) => a !== b && a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + heights[b.id] && b.y < a.y + heights[a.id];
    return Object.entries({
      boxes: drawings.flatMap((drawing) => drawing.boxes).length === ids.length,
      arrows: arrows.length === pairs.length && arrows.every(({ line, head }) => !/NaN|Infinity/.test(line + head)),
      direction: !isAcyclic || arrows.every((arrow) => !arrow.isBack),
      room: drawings.every((drawing) => drawing.width <= room && drawing.boxes.every((it) => isInside(it, drawing))),
      apart: drawings.every(({ boxes }) => !boxes.some((a) => boxes.some((b) => overlap(a, b)))),
    }).flatMap(([rule, holds]) => (holds ? [] : `graph ${round}: ${rule}`));
  }).flat();
}

test('any graph is laid out within its room', async ({ page }) => {
  await page.goto('/empty');
  await settled(page);
  assert.deepEqual(await page.evaluate(faultsOfLayouts), []);
});
