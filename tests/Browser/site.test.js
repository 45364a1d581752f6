// Builds and serves the site with docs/build, and reads it in Chromium.
// A script error, a missing file or a request to another host fails the test that causes it.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { after, afterEach, before, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { launchBrowser } from './cluster.js';

const at = (path) => fileURLToPath(new URL(`../../${path}`, import.meta.url));
const list = (folder, extension) => readdirSync(at(folder), { recursive: true }).filter((path) => path.endsWith(extension));
// The API reference takes minutes, because it compiles the libraries.
const hasApi = process.env.BARNABAS_LONG === '1';
const needsApi = { skip: !hasApi && 'needs BARNABAS_LONG=1' };
const failures = [];
let server, browser, page, url;

async function findFreePort() {
  const probe = createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const { port } = probe.address();
  await once(probe.close(), 'close');
  return port;
}

async function search(query) {
  await page.getByRole('searchbox', { name: 'Search' }).fill(query);
  await page.locator('.search-list', { hasText: `"${query}"` }).waitFor();
  return page.locator('.item-title a').evaluateAll((links) => links.map((link) => link.pathname));
}

before(async () => {
  const port = await findFreePort();
  url = `http://127.0.0.1:${port}`;
  // The server is a child of the dotnet command, so the test ends their process group.
  const options = ['--serve', '--port', `${port}`, ...(hasApi ? [] : ['--no-api'])];
  server = spawn(at('docs/build'), options, { detached: true, stdio: ['ignore', 'pipe', 'inherit'] });
  await new Promise((resolve, reject) => {
    server.stdout.on('data', (text) => text.includes(url) && resolve());
    server.on('exit', (code) => reject(new Error(`docs/build ended with code ${code}`)));
  });
  browser = await launchBrowser();
  page = await browser.newPage();
  page.setDefaultTimeout(60_000);
  page.on('pageerror', (error) => failures.push(`${page.url()}: ${error.message}`));
  page.on('request', (request) => new URL(request.url()).origin !== url && failures.push(request.url()));
  page.on('response', (response) => response.status() >= 400 && failures.push(response.url()));
});

afterEach(() => assert.deepEqual(failures.splice(0), []));

after(async () => {
  await browser?.close();
  if (server?.exitCode === null) process.kill(-server.pid);
});

test('the sidebar has the sections of the index, and leads to a page', async () => {
  await page.goto(`${url}/get-started/install.html`);
  const sidebar = page.locator('#toc');
  await sidebar.getByRole('link', { name: 'Schemas', exact: true }).click();
  const sections = readFileSync(at('docs/README.md'), 'utf8').match(/(?<=^## ).*/gm);
  assert.deepEqual((await sidebar.locator('li.expander > a').allTextContents()).map((name) => name.trim()), sections);
  await sidebar.getByRole('link', { name: 'Manage schemas' }).click();
  await page.waitForURL(`${url}/operate/schema-commands.html`);
});

test('search finds tasks, configuration keys, flags, error codes and cited pages', async () => {
  await page.goto(url);
  assert.equal((await search('tiered storage'))[0], '/operate/tiered-storage.html');
  assert.ok((await search('replace a disk?')).includes('/operate/disks.html'));
  assert.equal((await search('min.insync.replicas'))[0], '/reference/configuration.html');
  assert.equal((await search('--keep-partitions'))[0], '/reference/commands.html');
  assert.ok((await search('NotEnoughReplicas')).includes('/operate/troubleshooting.html'));
  assert.deepEqual(await search('docs/operate/disks.md'), ['/operate/disks.html']);
  assert.deepEqual(await search('tiered xylophone[*'), []);
});

test('search finds the types and error codes of the API reference', needsApi, async () => {
  await page.goto(url);
  assert.equal((await search('EmbeddedBroker'))[0], '/api/Barnabas.Broker.EmbeddedBroker.html');
  assert.ok((await search('UNKNOWN_TOPIC_OR_PARTITION')).includes('/api/Barnabas.Base.ErrorCode.html'));
});

test('every diagram is drawn, and its labels do not overlap', async () => {
  const pages = list('artifacts/site', '.html')
    .map((path) => ({ path, count: readFileSync(at(`artifacts/site/${path}`), 'utf8').split('"lang-mermaid"').length - 1 }))
    .filter(({ count }) => count > 0);
  assert.ok(pages.some(({ path }) => path === 'concepts/replication.html'));
  for (const { path, count } of pages) {
    await page.goto(`${url}/${path}`);
    await page.locator('pre.mermaid > svg[aria-roledescription]').nth(count - 1).waitFor();
    assert.equal(await page.locator('pre.mermaid svg[aria-roledescription="error"]').count(), 0, path);
    const labels = await page.locator('pre.mermaid :is(span.edgeLabel, span.nodeLabel, .messageText)').evaluateAll((elements) =>
      elements.map((element) => ({ text: element.textContent, ...element.getBoundingClientRect().toJSON() })).filter(({ text }) => text));
    const overlap = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
    for (const [i, label] of labels.entries()) {
      failures.push(...labels.slice(0, i).filter((other) => overlap(label, other)).map(({ text }) => `${path}: ${text}, ${label.text}`));
    }
  }
});

test('the API reference documents the supported members, and no others', needsApi, async () => {
  await page.goto(url);
  await page.locator('#navbar').getByRole('link', { name: '.NET API', exact: true }).click();
  await page.locator('article').getByRole('link', { name: /^Producer</ }).click();
  await page.getByRole('heading', { name: /^Send\s*Async\(/ }).first().waitFor();
  assert.match(await page.locator('article .summary').first().innerText(), /\w+ \w+/);

  const options = readFileSync(at('artifacts/site/api/Barnabas.Client.ConsumerOptions.html'), 'utf8');
  assert.match(options, /EnableAutoCommit/);
  assert.doesNotMatch(options, /CommitsByItself/);
  const messages = list('artifacts/site/api', '.html').filter((name) => name.startsWith('Barnabas.Messages.'));
  assert.deepEqual(messages.sort(), ['Barnabas.Messages.ApiKey.html', 'Barnabas.Messages.html']);
});

test('a link to a file outside the manual shows that file', async () => {
  await page.goto(`${url}/operate/monitoring.html`);
  await page.locator('article a[href$="alerts.yaml.html"]').first().click();
  await page.waitForURL(/alerts\.yaml\.html$/);
  const shown = await page.locator('article pre code').textContent();
  assert.equal(shown.trim(), readFileSync(at('packaging/monitoring/alerts.yaml'), 'utf8').trim());
});

test('code in a table shows its pipes without backslashes', async () => {
  await page.goto(`${url}/reference/commands.html`);
  assert.ok((await page.locator('td code').allTextContents()).some((text) => text.startsWith('--compression gzip|lz4|')));
});

test('pages with tables, diagrams and signatures fit 400 pixels', async () => {
  await page.setViewportSize({ width: 400, height: 800 });
  for (const path of ['index', 'reference/configuration', 'concepts/replication', ...(hasApi ? ['api/Barnabas.Client.Producer-2'] : [])]) {
    await page.goto(`${url}/${path}.html`);
    await page.waitForFunction(() => window.docfx?.ready);
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 400, path);
  }
});
