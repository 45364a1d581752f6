// Starts three nodes with SASL and ACLs, each with its console. Commands use a listener without authentication.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { chromium } from 'playwright-core';

const program = process.env.BARNABAS_PROGRAM ?? join(import.meta.dirname, '../../artifacts/barnabas/barnabas');

export const password = 'correct horse';

async function findFreePorts(count) {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => server.address().port);
  await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  return ports;
}

export async function startCluster(givenPorts) {
  const [folder, ports, children] = [await mkdtemp(join(tmpdir(), 'barnabas-browser-')), givenPorts ?? (await findFreePorts(12)), new Set()];
  const brokers = ports.slice(0, 3).map((port) => `127.0.0.1:${port}`).join();
  const killAll = () => children.forEach((child) => child.kill('SIGKILL'));
  process.on('exit', killAll);

  function launch(args, stdio) {
    const child = spawn(program, args, { stdio, env: { ...process.env, CLUSTER_ID: 'q1Sh-9_ISia_zwGINzRvyQ' } });
    children.add(child.on('exit', () => children.delete(child)));
    return child;
  }

  async function startNode(index) {
    const file = join(folder, `${index + 1}.properties`);
    await writeFile(file, `
      node.id=${index + 1}
      broker.rack=eu-west-1${'abc'[index]}
      log.dirs=${join(folder, `node-${index + 1}`)}
      listeners=PLAINTEXT://127.0.0.1:${ports[index]},SASL_PLAINTEXT://127.0.0.1:${ports[3 + index]},CONTROLLER://127.0.0.1:${ports[6 + index]}
      controller.quorum.voters=${[1, 2, 3].map((id) => `${id}@127.0.0.1:${ports[5 + id]}`)}
      sasl.enabled.mechanisms=SCRAM-SHA-512
      authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
      super.users=User:ANONYMOUS;User:admin
      default.replication.factor=3
      min.insync.replicas=2
      offsets.topic.num.partitions=3
      transaction.state.log.num.partitions=3
      group.initial.rebalance.delay.ms=0
      broker.session.timeout.ms=60000
      barnabas.console.listen=${ports[9 + index]}
      barnabas.console.listener.name=SASL_PLAINTEXT`, { mode: 0o600 });
    const child = launch(['start', file], ['ignore', 'pipe', 'inherit']);
    const url = await new Promise((resolve, reject) => {
      child.on('exit', (code) => reject(new Error(`Node ${index + 1} exited with code ${code}.`)));
      createInterface(child.stdout).on('line', (line) => {
        const entry = JSON.parse(line);
        if (entry.message === 'ready') resolve(entry.console);
        if (entry.source === 'console') cluster.errors.push(line);
      });
    });
    return { url, process: child };
  }

  const cluster = {
    /** What the consoles have logged, which is only exceptions. */
    errors: [],

    /** Runs a command to its end, and returns its output. */
    run: (args, input = '') => new Promise((resolve, reject) => {
      execFile(program, [...args, '--brokers', brokers], (error, output) => (error ? reject(error) : resolve(output))).stdin.end(input);
    }),

    /** Starts a command that runs until the cluster stops. */
    start: (args) => launch([...args, '--brokers', brokers], ['pipe', 'ignore', 'ignore']),

    async stop() {
      const exits = [...children].map((child) => once(child, 'exit'));
      killAll();
      await Promise.all(exits);
      await rm(folder, { recursive: true, force: true });
    },
  };
  cluster.nodes = await Promise.all([0, 1, 2].map(startNode));
  await cluster.run(['user', 'add', 'admin'], password);
  return cluster;
}

export function launchBrowser() {
  // Chromium's sandbox does not start for root, which containers use.
  return chromium.launch({
    executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium',
    chromiumSandbox: false,
    args: ['--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1'],
  });
}

export async function signIn(page, url, user) {
  await page.goto(url);
  await page.getByLabel('User name').fill(user);
  await page.getByLabel('Password').fill(password);
  await page.getByRole('button', { name: 'Sign in' }).click();
  await page.getByRole('button', { name: 'Sign out' }).waitFor();
}
