// Takes the screenshots of the manual: node screenshots.js [--all FOLDER]
// With --all, it writes every screen in both themes and at 400 pixels, for a review of the design.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { launchBrowser, signIn, startCluster } from './cluster.js';
import { screens } from './screens.js';
import { openShop } from './shop.js';

const manual = [['overview', 'light'], ['records', 'dark'], ['group', 'light']];
const folder = process.argv[2] === '--all' ? process.argv[3] : null;
const cluster = await startCluster([9092, 9093, 9094, 9192, 9193, 9194, 9292, 9293, 9294, 9070, 9071, 9072]);
const closeShop = await openShop(cluster);
console.log(`The console is at ${cluster.nodes[0].url}. Its charts take five minutes to fill.`);
await sleep(300_000);

const browser = await launchBrowser();
const page = await browser.newPage({ deviceScaleFactor: 1.5, reducedMotion: 'reduce' });
await signIn(page, cluster.nodes[0].url, 'admin');
const shots = folder ? Object.keys(screens).flatMap((name) => [[name, 'light'], [name, 'dark'], [name, 'light', 400]]) : manual;
for (const [name, colorScheme, width = 1360] of shots) {
  await page.setViewportSize({ width, height: 860 });
  await page.emulateMedia({ colorScheme });
  await screens[name](page, cluster.nodes[0].url);
  const path = folder ? join(folder, `${name}-${colorScheme}-${width}.png`) : join(import.meta.dirname, `../../docs/images/console-${name}.png`);
  await page.screenshot({ path, fullPage: Boolean(folder) });
}
closeShop();
await browser.close();
await cluster.stop();
