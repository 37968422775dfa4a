/** Tests how a session handles stalled masters and connections that die silently. The tests advance a manual clock. */
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import * as grpc from '@grpc/grpc-js';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ManualClock } from '../../lib/clock.ts';
import { splitTarget } from '../../lib/lean-grpc/client-stream.ts';
import { silentLogger } from '../../lib/logger.ts';
import { ownHost } from '../../lib/testing/own-host.ts';
import { FakeDispatcher } from '../testing/fake-dispatcher.ts';
import { testPod } from '../testing/pods.ts';
import { SILENCE_MS } from './heartbeats.ts';
import { masterOrder } from './master-list.ts';
import { Session } from './session.ts';
import { WantedSet } from './wanted-set.ts';

/** The heartbeat interval in the fake dispatcher's Welcome. */
const beatMs = 50;
const timeout = 60_000;
const turn = () => new Promise(setImmediate);

/** A master behind a link that can stall or lose its connections. */
class Master {
  readonly dispatcher = new FakeDispatcher();
  address = '';
  connections = 0;
  readonly #sockets: Socket[] = [];
  #isStalled = false;

  async start(): Promise<this> {
    await this.dispatcher.start();
    const server = createServer((client) => {
      this.connections++;
      const upstream = connect(splitTarget(this.dispatcher.address));
      for (const [from, to] of [
        [client, upstream],
        [upstream, client],
      ] as const) {
        from.setNoDelay().on('error', () => undefined);
        from.on('data', (chunk) => to.write(chunk)).on('close', () => to.destroy());
        if (this.#isStalled) from.pause();
        this.#sockets.push(from);
      }
    });
    await new Promise<void>((resolve) => server.listen(0, ownHost, resolve));
    this.address = `${ownHost}:${(server.address() as AddressInfo).port}`;
    onTestFinished(() => {
      server.close();
      this.dispatcher.stop();
    });
    return this;
  }

  /** Makes the existing connections stop forwarding data. New connections work. */
  loseConnections(): void {
    for (const socket of this.#sockets) socket.pause();
  }

  stall(): void {
    this.#isStalled = true;
    this.loseConnections();
  }

  resume(): void {
    this.#isStalled = false;
    for (const socket of this.#sockets) socket.resume();
  }
}

async function start(count: number, random = () => 0) {
  const started = await Promise.all(Array.from({ length: count }, () => new Master().start()));
  const order = masterOrder(
    started.map(({ address }) => address),
    'node-1',
  );
  const masters = order.map((address) => started.find((master) => master.address === address)!);
  const clock = new ManualClock();
  const warnings: unknown[] = [];
  const session = new Session({
    nodeName: 'node-1',
    masters: order,
    credentials: grpc.credentials.createInsecure(),
    wanted: new WantedSet(),
    clock,
    logger: Object.assign(Object.create(silentLogger), { warn: (fields: unknown) => warnings.push(fields) }),
    random,
    node: () => ({}),
    podStatuses: () => [],
    onChanges: () => undefined,
  });
  onTestFinished(() => session.stop());
  session.start();
  await vi.waitUntil(() => session.connected && masters.every(({ dispatcher }) => dispatcher.heartbeats > 0), timeout);
  const pass = async (durationMs: number) => {
    for (let passedMs = 0; passedMs < durationMs; passedMs += beatMs) {
      clock.advance(beatMs);
      await turn();
    }
  };
  const passUntil = async (check: () => boolean) => {
    while (!check()) await pass(beatMs);
  };
  await pass(2_000);
  const hellos = () => masters.map(({ dispatcher }) => dispatcher.hellos.length);
  return { masters, session, warnings, pass, passUntil, hellos };
}

it('a session stays with its master while all masters stall', { timeout }, async () => {
  const { masters, session, pass, hellos } = await start(2);
  for (const master of masters) master.stall();
  await pass(3 * SILENCE_MS);
  for (const master of masters) master.resume();
  session.sendPodStatus(testPod(), { phase: 'Running' });
  const { dispatcher } = masters[0]!;
  await dispatcher.until(() => dispatcher.podStatus('web') !== undefined);
  expect(hellos()).toEqual([1, 0]);
});

it('a session leaves a silent master for one that responds', { timeout }, async () => {
  const { masters, pass, hellos } = await start(2);
  masters[0]!.stall();
  await pass(SILENCE_MS - 1_000);
  expect(hellos()).toEqual([1, 0]);
  await pass(2_000);
  await masters[1]!.dispatcher.until(() => hellos()[1] === 1);
});

it('a session replaces a dead connection to a master that is reachable', { timeout }, async () => {
  const { masters, passUntil, hellos } = await start(1);
  const { dispatcher } = masters[0]!;
  masters[0]!.loseConnections();
  await passUntil(() => hellos()[0] === 2);
  const before = dispatcher.heartbeats;
  await passUntil(() => dispatcher.heartbeats > before + 2);
});

it('a session doubles its acknowledgement timeout for a slow master, up to a limit, and keeps the connection', {
  timeout,
}, async () => {
  const { masters, session, warnings, passUntil } = await start(1);
  const master = masters[0]!;
  const { connections } = master;
  master.dispatcher.acknowledges = false;
  session.sendPodStatus(testPod(), { phase: 'Running' });
  await passUntil(() => warnings.length === 4);
  expect(warnings).toEqual([10_000, 20_000, 40_000, 40_000].map((timeoutMs) => ({ timeoutMs })));
  expect(master.connections).toBe(connections);
});

it('a session stays with an overloaded master until another master has capacity', { timeout }, async () => {
  const { masters, session, pass, hellos } = await start(2);
  for (const { dispatcher } of masters) Object.assign(dispatcher, { overloaded: true, acknowledges: false });
  session.sendPodStatus(testPod(), { phase: 'Running' });
  await pass(25_000);
  expect(hellos()).toEqual([1, 0]);
  masters[1]!.dispatcher.overloaded = false;
  await pass(11_000);
  await masters[1]!.dispatcher.until(() => hellos()[1] === 1);
});

it('a session leaves an overloaded master only when a random draw allows it', {
  timeout,
}, async () => {
  let chance = 0.5;
  const { masters, session, pass, hellos } = await start(2, () => chance);
  Object.assign(masters[0]!.dispatcher, { overloaded: true, acknowledges: false });
  session.sendPodStatus(testPod(), { phase: 'Running' });
  await pass(25_000);
  expect(hellos()).toEqual([1, 0]);
  chance = 0.05;
  await pass(11_000);
  await masters[1]!.dispatcher.until(() => hellos()[1] === 1);
});

it('a session does not leave a master before it knows whether the masters are overloaded', { timeout }, async () => {
  const { masters, session, pass, warnings } = await start(2);
  for (const { dispatcher } of masters) Object.assign(dispatcher, { idleIntervalMs: 20_000, acknowledges: false });
  await pass(2_000);
  session.sendPodStatus(testPod(), { phase: 'Running' });
  await pass(4_000);
  for (const master of masters) master.stall();
  await pass(6_500);
  expect(warnings).toEqual([]);
});

it('a node uses the idle heartbeat interval that a master allows, but not while it reports unreachable nodes', {
  timeout,
}, async () => {
  const { masters, session, pass } = await start(2);
  const [large, older] = masters.map(({ dispatcher }) => dispatcher) as [FakeDispatcher, FakeDispatcher];
  large.idleIntervalMs = 10_000;
  await pass(2_000);
  const counts = () => [large.heartbeats, older.heartbeats];
  const before = counts();
  await pass(30_000);
  expect(large.heartbeats - before[0]!).toBe(3);
  expect(older.heartbeats - before[1]!).toBeGreaterThan(500);
  expect([large.nextMs, older.nextMs, session.connected]).toEqual([10_000, 0, true]);
  session.setUnreachable(['node-2']);
  await pass(2_000);
  expect(large.heartbeats - before[0]!).toBeGreaterThan(30);
  expect(large.nextMs).toBe(0);
});

it('a session stays with its master if all masters become overloaded during the idle heartbeat interval', {
  timeout,
}, async () => {
  const { masters, session, pass, hellos } = await start(2);
  for (const { dispatcher } of masters) dispatcher.idleIntervalMs = 20_000;
  await pass(2_000);
  for (const { dispatcher } of masters) Object.assign(dispatcher, { overloaded: true, acknowledges: false });
  session.sendPodStatus(testPod(), { phase: 'Running' });
  await pass(15_000);
  expect(hellos()).toEqual([1, 0]);
});
