import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../testing/free-port.ts';
import { ownHost } from '../testing/own-host.ts';
import { holdLifeline, LifelineWatch } from './lifeline.ts';

const module = JSON.stringify(new URL('./lifeline.ts', import.meta.url).href);
const thread = `
  const { workerData, parentPort } = await import('node:worker_threads');
  await (await import(${module})).tieLifeline(workerData);
  setInterval(() => {}, 1000);
  parentPort.postMessage('tied');`;
/**
 * The source of a child process with a lifeline, and enough memory that the kernel takes a while to free it. It listens
 * on the two given ports and prints them.
 */
const program = `
  const memory = Array.from({ length: 300 }, () => Buffer.alloc(1 << 20, 1));
  const { createServer } = await import('node:net');
  const { Worker } = await import('node:worker_threads');
  const { port, descriptor, release } = await (await import(${module})).holdLifeline('${ownHost}', +process.argv[1]);
  new Worker(${JSON.stringify(thread)}, { eval: true, workerData: descriptor }).on('message', () => {
    release();
    const own = createServer(() => {}).listen(+process.argv[2], '${ownHost}', () => console.log(port, own.address().port, memory.length));
  });
  setInterval(() => {}, 1000);`;

function watch(port: number): { ended: Promise<void>; watch: LifelineWatch } {
  const { promise, resolve } = Promise.withResolvers<void>();
  const line = new LifelineWatch(ownHost, port, resolve);
  onTestFinished(() => line.stop());
  return { ended: promise, watch: line };
}

/** Starts and kills the program above, and returns which closed first: the lifeline or the program's own socket. */
async function firstToEnd(): Promise<string> {
  const free = [await freePort(), await freePort()].map(String);
  const child = spawn(process.execPath, ['--input-type=module', '--eval', program, ...free], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  const [ports] = (await once(child.stdout, 'data')) as [Buffer];
  const [line, own] = String(ports).split(' ').map(Number) as [number, number];
  const ends = [watch(line).ended.then(() => 'lifeline'), watch(own).ended.then(() => 'socket')];
  // Wait for both connections to be established.
  await new Promise((resolve) => setTimeout(resolve, 100));
  child.kill('SIGKILL');
  return await Promise.race(ends);
}

test("the lifeline of a killed process closes before the process's own socket, in at least five of six kills", async () => {
  const first: string[] = [];
  for (let kill = 0; kill < 6; kill++) first.push(await firstToEnd());
  // Allows the opposite order once, which can happen on a busy machine.
  expect(first.filter((one) => one === 'lifeline').length).toBeGreaterThanOrEqual(5);
}, 60_000);

test('the watch reconnects after a broken connection, and reports an exit once the port is closed', async () => {
  const sockets: Socket[] = [];
  const port = await freePort();
  const server = createServer((socket) => sockets.push(socket)).listen(port, ownHost);
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { ended, watch: line } = watch(port);
  await once(server, 'connection');
  sockets[0]!.destroy();
  await once(server, 'connection');
  expect(line.watching).toBe(true);
  server.close();
  sockets[1]!.destroy();
  await ended;
  expect(line.watching).toBe(false);
});

test('the watch does not reconnect in a busy loop to a server that closes every connection', async () => {
  let calls = 0;
  const server = createServer((socket) => {
    calls++;
    socket.destroy();
  }).listen(0, ownHost);
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { watch: line } = watch((server.address() as { port: number }).port);
  await new Promise((resolve) => setTimeout(resolve, 500));
  expect(calls).toBe(2);
  expect(line.watching).toBe(true);
});

test('holdLifeline fails if the port is in use', async () => {
  const lifeline = await holdLifeline('127.0.0.1', 0);
  onTestFinished(() => lifeline.release());
  await expect(holdLifeline('127.0.0.1', lifeline.port)).rejects.toThrow('EADDRINUSE');
});

test('the watch does not report an exit for a lifeline that it never reached', async () => {
  const lifeline = await holdLifeline(ownHost, await freePort());
  const first = watch(lifeline.port);
  await new Promise((resolve) => setTimeout(resolve, 50));
  lifeline.release();
  await first.ended;
  let ended = false;
  const second = new LifelineWatch(ownHost, lifeline.port, () => {
    ended = true;
  });
  while (second.watching) await new Promise((resolve) => setTimeout(resolve, 5));
  expect(ended).toBe(false);
});
