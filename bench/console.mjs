// Measures the web console: node bench/console.mjs [PROGRAM [BASELINE]]
// BASELINE is a program without a console, for startup time and idle memory. Each figure is the median of five rounds.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

const [program = join(import.meta.dirname, '../artifacts/barnabas/barnabas'), baseline] = process.argv.slice(2);
if (process.argv.length < 3) execFileSync(join(import.meta.dirname, 'build'), { stdio: 'inherit' });
const rounds = [1, 2, 3, 4, 5];
const median = (values) => values.toSorted((a, b) => a - b)[values.length >> 1];
const report = (name, values, unit) => console.log(`${name}: ${median(values).toFixed(1)} ${unit} (${values.map((each) => each.toFixed(1)).join(', ')})`);

async function start(executable, settings = []) {
  const folder = mkdtempSync(join(tmpdir(), 'barnabas-console-bench-'));
  const child = spawn(executable, ['start', '--listen', '0', '--data', folder, ...settings.flatMap((each) => ['--config', each])]);
  const ready = await new Promise((resolve, reject) => {
    child.on('exit', (code) => reject(new Error(`${executable} exited with code ${code}`)));
    createInterface(child.stdout).on('line', (line) => line.includes('"message":"ready"') && resolve(JSON.parse(line)));
  });
  return {
    ...ready,
    run: (args, input) => execFileSync(executable, [...args, '--brokers', ready.clients[0]], { input, stdio: ['pipe', 'pipe', 'ignore'] }),
    getMemory: () => Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8'))[1]) / 1024,
    async stop() {
      child.kill('SIGKILL');
      await once(child, 'exit');
      rmSync(folder, { recursive: true });
    },
  };
}

async function time(url) {
  const began = performance.now();
  const text = await (await fetch(url)).text();
  if (/Waiting for the cluster|has not returned|class="state danger"/.test(text)) throw new Error(`${url} is incomplete`);
  return performance.now() - began;
}

const number = (bytes, value) => Buffer.from(BigInt.asUintN(8 * bytes, BigInt(value)).toString(16).padStart(2 * bytes, '0'), 'hex');
const text = (value) => Buffer.concat([number(2, value.length), Buffer.from(value)]);
const open = (node) => connect({ port: Number(node.clients[0].split(':')[1]), host: '127.0.0.1', noDelay: true });

function createRequest(key, version, fields) {
  const request = Buffer.concat([number(2, key), number(2, version), number(4, 0), text('bench'), ...fields]);
  return Buffer.concat([number(4, request.length), request]);
}

// The commands would need one process for each group, so this sends OffsetCommit itself.
async function commitOffsets(node, count, getTopic) {
  const socket = open(node);
  for (let index = 0; index < count; index++) {
    socket.write(createRequest(8, 2, [
      text(`group-${index}`), number(4, -1), text(''), number(8, -1), number(4, 1), text(getTopic(index)), number(4, 1), number(4, 0), number(8, 0), text(''),
    ]));
    const [response] = await once(socket, 'data');
    if (response.readInt16BE(response.length - 2) !== 0) index -= await sleep(50, 1);
  }
  socket.destroy();
}

async function measureIdle() {
  const variants = [['console on', program], ['console off', program, ['barnabas.console.listen=off']], ...(baseline ? [['baseline', baseline]] : [])];
  const results = variants.map(() => []);
  for (let round = 0; round < rounds.length; round++) {
    for (const [index, [, executable, settings]] of variants.entries()) {
      const node = await start(executable, settings);
      results[index].push([node.readyMs, await sleep(500).then(node.getMemory)]);
      await node.stop();
    }
  }
  for (const [index, [name]] of variants.entries()) {
    report(`Startup, ${name}`, results[index].map(([ms]) => ms), 'ms');
    report(`Idle memory, ${name}`, results[index].map(([, memory]) => memory), 'MiB');
  }
}

async function measureLists() {
  const node = await start(program);
  const topics = Array.from({ length: 5000 }, (_, index) => `topic-${index}`);
  node.run(['topic', 'create', ...topics]);
  node.run(['produce', topics[0]], 'record');
  node.run(['consume', topics[0], '--group', 'first', '--from', 'start', '--count', '1']);
  await commitOffsets(node, 10_000, (index) => topics[index % topics.length]);
  await time(node.console);
  await sleep(11_000);
  for (const page of ['', 'topics', 'topics?sort=-size', 'groups', 'groups?sort=-lag', `topic-groups?topic=${topics[0]}`, 'cluster', 'schedules', 'clients']) {
    const times = [];
    for (let round = 0; round < rounds.length; round++) times.push(await time(`${node.console}/${page}`));
    report(`Page /${page}`, times, 'ms');
  }
  await node.stop();
}

async function measureSearch() {
  const node = await start(program);
  const lines = Array.from({ length: 100_000 }, (_, id) => `{"id":${id},"status":"paid","note":"${'x'.repeat(900)}","amount":${id % 500}}\n`).join('');
  node.run(['topic', 'create', 'orders', '--partitions', '6']);
  rounds.forEach(() => node.run(['produce', 'orders'], lines));
  for (const [filter, from] of [['needle', 'newest'], ['needle', 'oldest'], ['value.amount > 500', 'newest']]) {
    const rates = [];
    for (let round = 0; round < rounds.length; round++) {
      rates.push((rounds.length * lines.length) / 1000 / (await time(`${node.console}/search?topic=orders&from=${from}&filter=${encodeURIComponent(filter)}`)));
    }
    report(`Search for ${filter}, ${from} first`, rates, 'MB/s');
  }
  await node.stop();
}

// An open console is the overview, which another process reloads every two seconds. Produce requests are a millisecond apart.
async function measureLatency() {
  const node = await start(program);
  node.run(['topic', 'create', 'orders']);
  node.run(['produce', 'orders', '-X', 'enable.idempotence=false'], 'x'.repeat(1000));
  const batch = readFileSync(join(node.data[0], 'orders-0', '00000000000000000000.log'));
  const request = createRequest(0, 3, [
    number(2, -1), number(2, -1), number(4, 30_000), number(4, 1), text('orders'), number(4, 1), number(4, 0), number(4, batch.length), batch,
  ]);
  const [socket, results] = [open(node), { closed: [], open: [] }];
  await time(node.console);
  for (const state of rounds.flatMap(() => Object.keys(results))) {
    const visitor = state === 'open' && spawn('curl', ['--silent', '--rate', '30/m', ...Array(9).fill(node.console)], { stdio: 'ignore' });
    const times = [];
    while (times.length < 5000) {
      const began = await sleep(1).then(() => performance.now());
      socket.write(request);
      const [response] = await once(socket, 'data');
      times.push(1000 * (performance.now() - began));
      if (response.readInt16BE(28) !== 0) throw new Error('The broker rejects the record.');
    }
    if (visitor) visitor.kill();
    results[state].push(times.toSorted((a, b) => a - b)[times.length * 0.99]);
  }
  Object.entries(results).forEach(([state, values]) => report(`Produce p99, console ${state}`, values, 'µs'));
  socket.destroy();
  await node.stop();
}

for (const measure of [measureIdle, measureLists, measureSearch, measureLatency]) await measure();
