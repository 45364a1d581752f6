// Fills a cluster with the topics, the traffic and the consumers of an imaginary shop.
import { password } from './cluster.js';

const pick = (items) => items[Math.floor(Math.random() * items.length)];
const number = (limit) => Math.floor(Math.random() * limit);
let nextId = 7_341_985_220_914_770_001n;

const topics = {
  orders: [6, 140, () => [`order-${81_000 + number(9000)}`, `{"id":${nextId++},"status":"${pick(['placed', 'paid', 'shipped'])}","amount":${number(30_000) / 100},`
    + `"currency":"EUR","items":[{"sku":"SKU-${1000 + number(9000)}","quantity":${1 + number(3)}}],"express":${number(4) === 0}}`]],
  payments: [6, 90, () => [`pay-${number(1e6)}`, JSON.stringify({ method: pick(['card', 'sepa', 'wallet']), cents: number(30_000), captured: true })]],
  'page-views': [12, 700, () => [`visit-${number(1e5)}`, JSON.stringify({ path: `/products/${number(4000)}`, referrer: 'search', ms: number(900) })]],
  'inventory.changes': [3, 30, () => [`SKU-${1000 + number(9000)}`, JSON.stringify({ warehouse: pick(['north', 'south']), stock: number(500) })]],
  shipments: [3, 12, () => [`parcel-${number(1e6)}`, JSON.stringify({ carrier: pick(['road', 'air']), grams: number(20_000) })]],
};

export async function openShop(cluster) {
  for (const [name, [partitions]] of Object.entries(topics)) await cluster.run(['topic', 'create', name, '-p', `${partitions}`]);
  for (const command of [
    'topic create customers -p 3 -c cleanup.policy=compact', 'topic create orders.dead-letters', 'topic alter orders -c retention.ms=2592000000',
    'schedule create orders.reminders --target orders --delay 30m', 'acl add checkout write,describe topic:orders*',
    'acl add billing read topic:payments', 'acl add billing read group:billing', 'acl add User:* write topic:customers --deny',
    'quota set --user checkout producer_byte_rate=10485760', 'quota set --client-defaults consumer_byte_rate=52428800',
  ]) await cluster.run(command.split(' '));
  for (const user of ['billing', 'checkout']) await cluster.run(['user', 'add', user], password);
  await cluster.run(['produce', 'orders.reminders', '-f', '%k %v'], [1, 2, 3, 4].map((id) => `order-8100${id} {"remind":"payment"}`).join('\n'));

  const timers = Object.entries(topics).map(([name, [, rate, createRecord]], index) => {
    const { stdin } = cluster.start(['produce', name, '-f', '%k %v', '-H', 'source=shop', '-X', `client.id=${name}-service`]);
    stdin.on('error', () => {});
    return setInterval(() => {
      const count = Math.round((rate / 5) * (1 + 0.35 * Math.sin(Date.now() / 23_000 + index) + 0.2 * Math.random()));
      stdin.write(Array.from({ length: count }, () => `${createRecord().join(' ')}\n`).join(''));
    }, 200);
  });
  const consume = (topic, group) => ['consume', topic, '--group', group, '--from', 'start', '-X', `client.id=${group}`];
  for (const [topic, group] of [['orders', 'fulfillment'], ['orders', 'fulfillment'], ['payments', 'billing'], ['page-views', 'analytics']]) {
    cluster.start(consume(topic, group));
  }
  for (const [topic, group] of [['orders', 'nightly-export'], ['payments', 'fraud-review'], ['inventory.changes', 'search-indexer']]) {
    await cluster.run([...consume(topic, group), '--count', '200']);
  }
  return () => timers.forEach(clearInterval);
}
