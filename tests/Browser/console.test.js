// Drives the console of a three-node cluster in Chromium. A script error or a policy violation fails the test that causes it.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { after, afterEach, before, test } from 'node:test';
import axe from 'axe-core';
import { launchBrowser, password, signIn, startCluster } from './cluster.js';
import { screens } from './screens.js';
import { openShop } from './shop.js';

const markup = '<img src=x onerror=alert(1)>';
const failures = [];
let cluster, browser, page, url;

async function openPage(user) {
  const opened = await (await browser.newContext({ reducedMotion: 'reduce' })).newPage();
  opened.setDefaultTimeout(120_000);
  opened.on('pageerror', (error) => failures.push(error.message));
  opened.on('dialog', (dialog) => failures.push(`A script opened a dialog: ${dialog.message()}`));
  opened.on('request', (request) => new URL(request.url()).hostname !== '127.0.0.1' && failures.push(request.url()));
  await opened.exposeFunction('reportViolation', (text) => failures.push(text));
  await opened.addInitScript(() => addEventListener('securitypolicyviolation', (event) => window.reportViolation(event.violatedDirective)));
  if (user) await signIn(opened, url, user);
  return opened;
}

const click = (name, role = 'link') => page.getByRole(role, { name, exact: true }).first().click();
const see = (text, on = page) => on.getByText(text).first().waitFor();

async function assertAccessible(on, name) {
  await on.evaluate(`window.axe || ${`(() => { ${axe.source} })()`}`);
  const { violations } = await on.evaluate(() => window.axe.run({ resultTypes: ['violations'], preload: false }));
  const serious = violations.filter(({ impact }) => impact === 'serious' || impact === 'critical');
  assert.deepEqual(serious.map(({ id, nodes }) => `${name}: ${id}: ${nodes[0].html}`), []);
}

before(async () => {
  // Chromium is the only foreign program here, so only its start is retried.
  const launching = launchBrowser().catch((error) => {
    console.log(`flaky: Chromium did not start at the first attempt: ${error.message}`);
    return launchBrowser();
  });
  cluster = await startCluster();
  (await openShop(cluster))();
  [browser, url] = [await launching, cluster.nodes[0].url];
  page = await openPage('admin');
});

afterEach(() => assert.deepEqual([...failures.splice(0), ...cluster.errors.splice(0)], []));

after(async () => {
  await browser?.close();
  await cluster?.stop();
});

test('every screen is accessible, and fits 400 pixels', async () => {
  for (const [index, [name, open]] of Object.entries(screens).entries()) {
    await page.setViewportSize({ width: 1280, height: 800 });
    await page.emulateMedia({ colorScheme: index % 2 === 0 ? 'light' : 'dark' });
    await open(page, url);
    await assertAccessible(page, name);
    await page.setViewportSize({ width: 400, height: 800 });
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 400, name);

    // These screens have every color between them, so they are checked in the other theme too.
    if (['overview', 'records', 'record', 'acls', 'delete-topic'].includes(name)) {
      await page.emulateMedia({ colorScheme: index % 2 === 0 ? 'dark' : 'light' });
      await assertAccessible(page, name);
    }
  }
  await page.setViewportSize({ width: 1280, height: 800 });
});

test('the list of records does not clip a value at 1,280 pixels', async () => {
  await screens.records(page, url);
  const clipped = await page.locator('.records summary').evaluateAll((all) => all.map((each) => each.scrollWidth > each.clientWidth));
  assert.deepEqual([...new Set(clipped)], [false]);
});

test('a new topic gets a record, whose markup stays text and whose number stays exact', async () => {
  await page.goto(`${url}/topics`);
  await click('Create topic');
  await page.getByLabel('Name').fill('greetings');
  await click('Create topic', 'button');
  await see('barnabas topic create greetings');
  await click('Produce');
  await page.getByLabel('Key', { exact: true }).fill(markup);
  await page.getByLabel('Value', { exact: true }).fill(`{"id": 9007199254740993, "text": "${markup}"}`);
  await page.getByLabel('Headers').fill(`${markup.replaceAll('=', ':')}=${markup}`);
  await click('Produce', 'button');
  await page.locator('summary').click();
  assert.equal(await page.locator('.key').innerText(), markup);
  assert.match(await page.locator('details pre').innerText(), /"id": 9007199254740993,/);
  await click('Open record');
  await see('Offset 0 of greetings-0');
  assert.equal(await page.locator('main img').count(), 0);
});

test('the keyboard alone reaches a record from the topic list', async () => {
  await page.goto(`${url}/topics`);
  await page.keyboard.press('/');
  await page.keyboard.type('GREET');
  await page.waitForFunction(() => document.querySelectorAll('tbody tr').length === 1);
  assert.equal(new URL(page.url()).search, '?q=GREET');
  for (const [selector, ready] of [['tbody a', 'tbody a'], ['.records td a', '.records.done']]) {
    await page.locator(ready).first().waitFor();
    for (let presses = 0; !(await page.evaluate((each) => document.activeElement.matches(each), selector)); presses++) {
      assert.ok(presses < 60, `Tab does not reach ${selector}.`);
      await page.keyboard.press('Tab');
    }
    await Promise.all([page.waitForEvent('load'), page.keyboard.press('Enter')]);
  }
  await see('Offset 0 of greetings-0');
});

test('a live tail keeps 1,000 rows, pauses while hidden, and then continues without a gap', async () => {
  await page.goto(`${url}/records?topic=greetings`);
  await click('Live tail', 'button');
  await see('Live. New records');
  const setHidden = (hidden) => page.evaluate((value) => {
    Object.defineProperty(document, 'hidden', { value, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'));
  }, hidden);
  await setHidden(true);
  await cluster.run(['produce', 'greetings'], 'while hidden');
  assert.equal(await page.locator('tbody tr').count(), 0);
  await setHidden(false);
  await see('while hidden');

  const { stdin } = cluster.start(['produce', 'greetings']);
  const flood = setInterval(() => stdin.write('flood\n'.repeat(500)), 200);
  try {
    await page.getByText('while hidden').first().waitFor({ state: 'detached' });
    await see(/Skipped [\d,]+ offsets/);
    assert.equal(await page.locator('tbody tr').count(), 1000);
  } finally {
    clearInterval(flood);
    stdin.end();
  }
});

test('a chart gains points while it is open, and shows the values under the pointer', async () => {
  await page.goto(url);
  const chart = page.locator('.chart').first();
  const first = await chart.getAttribute('data-first');
  await chart.locator('.plot').hover();
  await page.waitForFunction((old) => document.querySelector('.chart')?.getAttribute('data-first') > old, first);
  assert.match(await chart.locator('.crosshair time').innerText(), /^\d\d-\d\d \d\d:\d\d:\d\d$/);
  assert.match(await chart.locator('.line').first().getAttribute('d'), /^M\d+ /);
});

test('every node shows the lag of all partitions, and a reset moves the group', async () => {
  for (const node of cluster.nodes) {
    if (node.url !== url) await signIn(page, node.url, 'admin');
    await page.goto(`${node.url}/groups?q=nightly`);
    await page.getByRole('row', { name: /nightly-export Empty .* [\d,]+ [\d.]+ (s|min)$/ }).waitFor();
  }
  await click('nightly-export');
  await click('Reset offsets');
  await page.getByLabel('Move to').selectOption('Newest');
  await click('Review', 'button');
  await see(/skips \d/);
  await click('Reset offsets', 'button');
  await see('barnabas group seek nightly-export --topic orders --to end --execute');
  await page.locator('.tiles').getByText('caught up').waitFor();
});

test('a throttled reassignment shows its progress, and is cancelled', async () => {
  await cluster.run(['topic', 'create', 'moving', '-p', '1', '-r', '1']);
  await cluster.run(['produce', 'moving'], `${'x'.repeat(100_000)}\n`.repeat(300));
  const mover = cluster.start(['cluster', 'reassign', 'moving', '-r', '2', '--throttle', '2000', '--execute']);
  await page.goto(`${url}/reassignments`);
  await see(/of 28\.\d MiB/);
  mover.kill('SIGKILL');
  await click('Cancel all');
  await click('Cancel reassignments', 'button');
  await see('No partition is moving');
  await cluster.run(['topic', 'delete', 'moving', '--execute']);
});

test('a page on another port cannot use the cookie to change anything', async () => {
  const form = `<form method="post" action="${url}/create-topic"><input name="name" value="forged"><button>Send</button></form>`;
  const other = createServer((_, response) => response.setHeader('Content-Type', 'text/html').end(form)).listen(0, '127.0.0.1');
  await once(other, 'listening');
  await page.goto(`http://127.0.0.1:${other.address().port}`);
  await click('Send', 'button');
  await see('The console rejects requests from other websites.');
  other.close().closeAllConnections();
  assert.doesNotMatch(await cluster.run(['topic', 'list']), /forged/);
});

test('a user without permissions sees what is needed', async () => {
  await cluster.run(['user', 'add', 'guest'], password);
  const guest = await openPage();
  await guest.goto(url);
  await assertAccessible(guest, 'sign-in');
  await signIn(guest, url, 'guest');
  await see('There is no topic yet that you may see', guest);
  await guest.goto(`${url}/records?topic=orders`);
  await see('User:guest needs Describe on topic:orders.', guest);
  await guest.goto(`${url}/users`);
  await see('User:guest needs Describe on the cluster.', guest);
  await guest.close();
});

test('with a node down, pages name it, and records remain readable', async () => {
  await page.goto(`${url}/cluster`);
  cluster.nodes[2].process.kill('SIGSTOP');
  await see(/Waiting for the cluster|has not returned/);
  cluster.nodes[2].process.kill('SIGKILL');
  await page.getByRole('row', { name: /Broker 3 .*down .*unknown/ }).waitFor();
  await click('Overview');
  await see('broker 3 is down');
  await page.goto(`${url}/broker?broker=2`);
  await see('Stopping this broker would cause an outage');
  await screens.records(page, url);

  await page.goto(`${url}/topics`);
  await see('under-replicated');
  cluster.nodes[0].process.kill('SIGKILL');
  await see('The figures below are outdated.');
});
