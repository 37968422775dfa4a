/**
 * Compares `src/lib/lean-grpc` with `node:http2` and `@grpc/grpc-js`:
 *
 *     ./trimast bench grpc-stacks [--rounds 5] [--messages 20000]
 *
 * Requests have 1 KiB and responses 64 bytes, over mutual TLS on loopback. Unary calls model the etcd port, where only
 * the server is ours. One long stream models the Raft transport. The results are medians of the server's CPU time per
 * request, after one warm-up round. The stacks take turns within each round, and use the same client.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import type { TlsPems } from '../src/lib/lean-grpc/index.ts';
import { createTestCa } from '../src/raft/test-certificates.ts';
import { clients, type OpenClient } from './grpc-stacks/clients.ts';
import { type Stack, stacks } from './grpc-stacks/protocol.ts';
import { servers } from './grpc-stacks/servers.ts';
import { upperQuantile } from './measure/statistics.ts';

interface Server {
  readonly stack: Stack;
  readonly port: number;
  cpuMicros(): Promise<number>;
  stop(): void;
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { rounds: { type: 'string', default: '5' }, messages: { type: 'string', default: '20000' } },
});
const messages = Number(values.messages);
const loads = [
  { kind: 'unary', inFlight: 1 },
  { kind: 'unary', inFlight: 100 },
  { kind: 'stream', inFlight: 1 },
  { kind: 'stream', inFlight: 16 },
] as const;

function ownCpuMicros(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

function readPems(dir: string): TlsPems {
  const read = (name: string) => readFileSync(join(dir, name));
  return { ca: read('ca.pem'), cert: read('bench.pem'), key: read('bench-key.pem') };
}

async function startServer(stack: Stack, dir: string): Promise<Server> {
  const child = fork(import.meta.filename, [stack, dir]);
  const next = async () => (await once(child, 'message'))[0] as number;
  const cpuMicros = () => {
    child.send('cpu');
    return next();
  };
  return { stack, port: await next(), cpuMicros, stop: () => child.kill() };
}

async function exchange(open: OpenClient, port: number, tls: TlsPems, inFlight: number): Promise<void> {
  const done = Promise.withResolvers<void>();
  let replies = 0;
  const client = open(port, tls, () => {
    if (++replies === messages) done.resolve();
    else if (replies + inFlight <= messages) client.send();
  });
  for (let count = 0; count < inFlight; count++) client.send();
  await done.promise;
  client.close();
}

async function measure(server: Server, tls: TlsPems, { kind, inFlight }: (typeof loads)[number]): Promise<number> {
  const before = await server.cpuMicros();
  await exchange(clients[kind], server.port, tls, inFlight);
  return ((await server.cpuMicros()) - before) / messages;
}

async function compare(dir: string): Promise<void> {
  await (await createTestCa(dir)).issue('bench', 'bench');
  const tls = readPems(dir);
  const running = await Promise.all(stacks.map((stack) => startServer(stack, dir)));
  for (const load of loads) {
    const samples = running.map((): number[] => []);
    for (let round = 0; round <= Number(values.rounds); round++) {
      for (const [index, server] of running.entries()) samples[index]!.push(await measure(server, tls, load));
    }
    const medians = samples.map((all) => upperQuantile(all.slice(1), 0.5));
    const cells = medians.map(
      (micros, at) => `${stacks[at]} ${micros.toFixed(1)} µs (${(micros / medians[0]!).toFixed(2)} ×)`,
    );
    console.log(`${load.kind}, ${load.inFlight} in flight: ${cells.join(', ')}`);
  }
  for (const server of running) server.stop();
}

if (positionals.length > 0) {
  const [stack, dir] = positionals as [Stack, string];
  process.on('message', () => process.send!(ownCpuMicros()));
  process.on('disconnect', () => process.exit());
  process.send!(await servers[stack](readPems(dir)));
} else {
  const dir = mkdtempSync(join(tmpdir(), 'trimast-grpc-stacks-'));
  await compare(dir).finally(() => rmSync(dir, { recursive: true }));
}
