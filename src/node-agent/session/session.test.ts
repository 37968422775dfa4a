import { type AddressInfo, createServer, type Socket } from 'node:net';
import * as grpc from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { PodStatus } from '../../api/generated/types/core-v1.ts';
import { Assignment_Action, StatusUpdate_Kind } from '../../gen/trimast/dispatcher/v1/dispatcher_pb.ts';
import { ManualClock, systemClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { FakeDispatcher } from '../testing/fake-dispatcher.ts';
import { testPod } from '../testing/pods.ts';
import { MasterList, masterOrder } from './master-list.ts';
import { MAX_BATCH_UPDATES, MAX_PENDING_EVENTS, Outbox } from './outbox.ts';
import { Session } from './session.ts';
import { type WantedChange, WantedSet } from './wanted-set.ts';

describe('WantedSet', () => {
  const set = (name: string, value = 1) => ({
    action: Assignment_Action.SET,
    resource: 'pods',
    namespace: 'n',
    name,
    object: Buffer.from(JSON.stringify({ value })),
  });
  type Input = Parameters<WantedSet['apply']>[0];
  const apply = (wanted: WantedSet, changes: object[], revision: bigint) =>
    wanted.apply(changes as unknown as Input, revision);

  it('drops the objects that a full update omits, once the update is complete', () => {
    const wanted = new WantedSet();
    wanted.beginSession(true);
    apply(wanted, [set('a'), set('b')], 5n);
    wanted.beginSession(true);
    expect(apply(wanted, [set('b', 2)], 0n).map(({ name }) => name)).toEqual(['b']);
    expect(wanted.revision).toBe(5n);
    expect(wanted.get('pods', 'n', 'a')).toBeDefined();
    const last = apply(wanted, [set('c')], 9n);
    expect(last.map(({ name, object }) => [name, object !== undefined])).toEqual([
      ['c', true],
      ['a', false],
    ]);
    expect(wanted.revision).toBe(9n);
  });

  it('keeps the objects that an incremental update omits, and survives a restart', () => {
    const wanted = new WantedSet();
    wanted.beginSession(true);
    apply(wanted, [set('a'), set('b')], 5n);
    wanted.beginSession(false);
    apply(wanted, [{ ...set('b'), action: Assignment_Action.REMOVE }], 6n);
    const restored = WantedSet.restore(JSON.parse(JSON.stringify(wanted.state())));
    expect([...restored.values()].map(({ name }) => name)).toEqual(['a']);
    expect(restored.revision).toBe(6n);
  });
});

describe('Outbox', () => {
  const status = (name: string, text = '') => ({
    kind: StatusUpdate_Kind.POD_STATUS,
    namespace: 'n',
    name,
    uid: name,
    object: Buffer.from(text),
  });

  it('keeps only the latest status of a pod, one batch at a time', () => {
    const outbox = new Outbox();
    outbox.add(status('a', 'old'));
    outbox.add(status('b'));
    outbox.add(status('a', 'new'));
    const batch = outbox.next(true);
    expect(batch?.updates.map(({ name, object }) => `${name} ${object}`)).toEqual(['a new', 'b ']);
    outbox.add(status('c'));
    expect(outbox.next(true)).toBeUndefined();
    expect(outbox.acknowledge(99n)).toBeUndefined();
    expect(outbox.acknowledge(batch!.sequence)).toBe(batch);
    expect(outbox.next(true)?.updates).toHaveLength(1);
  });

  it('holds events back until the caller includes delayable updates, and then puts them last', () => {
    const outbox = new Outbox();
    outbox.add({ ...status('created'), kind: StatusUpdate_Kind.EVENT });
    expect(outbox.next(false)).toBeUndefined();
    outbox.add(status('a'));
    outbox.add(status('b'));
    const names = (withEvents: boolean) => outbox.next(withEvents)?.updates.map(({ name }) => name);
    expect(names(true)).toEqual(['a', 'b', 'created']);
  });

  it('drops a delayable status when its pod is gone, and keeps an urgent status', () => {
    const outbox = new Outbox();
    const names = (withRest: boolean) => {
      const batch = outbox.next(withRest);
      if (batch) outbox.acknowledge(batch.sequence);
      return batch?.updates.map(({ name, object }) => `${name}: ${object ?? 'gone'}`);
    };
    outbox.add(status('a', 'seen'), true);
    outbox.add(status('b', 'ended'));
    outbox.add(status('b', 'ended, seen'), true);
    for (const name of ['a', 'b']) outbox.add({ kind: StatusUpdate_Kind.POD_GONE, namespace: 'n', name, uid: name });
    expect(names(true)).toEqual(['b: ended, seen', 'a: gone', 'b: gone']);
    expect(names(true)).toBeUndefined();
  });

  it('bounds batches and pending events', () => {
    const outbox = new Outbox();
    for (let i = 0; i < MAX_BATCH_UPDATES + 1; i++) outbox.add(status(`p${i}`));
    expect(outbox.next(true)?.updates).toHaveLength(MAX_BATCH_UPDATES);
    const events = new Outbox();
    for (let i = 0; i < MAX_PENDING_EVENTS + 5; i++) events.add({ ...status(`e${i}`), kind: StatusUpdate_Kind.EVENT });
    expect(events.next(true)?.updates[0]?.name).toBe('e5');
  });
});

it('masterOrder differs between nodes, and does not depend on the order of its input', () => {
  const masters = ['a:1', 'b:1', 'c:1'];
  const orders = new Set(Array.from({ length: 30 }, (_, i) => masterOrder(masters, `node-${i}`).join()));
  expect(orders.size).toBe(6);
  expect(masterOrder(masters, 'x')).toEqual(masterOrder(masters.toReversed(), 'x'));
});

describe('Session', () => {
  let masters: FakeDispatcher[];
  let session: Session | undefined;
  let wanted: WantedSet;
  let changes: WantedChange[];
  /** The statuses of the node's pods. */
  let statuses: { pod: ReturnType<typeof testPod>; status: PodStatus }[];
  beforeEach(async () => {
    masters = [new FakeDispatcher(), new FakeDispatcher()];
    await Promise.all(masters.map((master) => master.start()));
    wanted = new WantedSet();
    changes = [];
    statuses = [];
  });
  afterEach(() => {
    session?.stop();
    for (const master of masters) master.stop();
  });

  function start(clock = systemClock, list?: MasterList): Session {
    session = new Session({
      nodeName: 'node-1',
      masters: list ?? masters.map(({ address }) => address),
      credentials: grpc.credentials.createInsecure(),
      wanted,
      clock,
      logger: silentLogger,
      random: () => 0,
      node: () => ({ metadata: { name: 'node-1' } }),
      podStatuses: () => statuses,
      onChanges: (more) => changes.push(...more),
    });
    session.start();
    return session;
  }

  it('connects to a newly announced master, and leaves one that was removed', async () => {
    const [first, second] = masters as [FakeDispatcher, FakeDispatcher];
    const list = new MasterList([first.address]);
    start(systemClock, list);
    await first.until(() => first.hellos.length === 1 && first.heartbeats > 0);
    first.tellMasters(first.address, second.address);
    await second.until(() => second.heartbeats > 0);
    list.configure([second.address]);
    first.tellMasters(second.address);
    await second.until(() => second.hellos.length === 1);
  });

  const greeted = () => masters.find(({ hellos }) => hellos.length > 0);
  /** Returns the master that holds the session. */
  async function home(): Promise<FakeDispatcher> {
    await Promise.race(masters.map((master) => master.until(() => master.hellos.length > 0)));
    return greeted()!;
  }

  it('sends Hello, applies assignments, and sends heartbeats to every master', async () => {
    for (const master of masters) master.set(testPod());
    const running = start();
    const master = await home();
    expect(master.hellos[0]).toMatchObject({ incarnation: running.incarnation, resumeRevision: 0n });
    await Promise.all(masters.map((each) => each.until(() => each.heartbeats >= 2)));
    running.sendPodStatus(testPod(), { phase: 'Running' });
    await master.until(() => master.podStatus('web') !== undefined);
    expect(changes).toMatchObject([{ resource: 'pods', namespace: 'default', name: 'web' }]);
  });

  it('fails over to another master, resumes there, and resends unacknowledged updates', async () => {
    for (const master of masters) master.acknowledges = false;
    const running = start();
    const first = await home();
    const second = masters.find((master) => master !== first)!;
    running.sendPodStatus(testPod(), { phase: 'Running' });
    await first.until(() => first.podStatus('web') !== undefined);
    running.sendPodStatus(testPod(), { phase: 'Failed' });
    running.sendPodGone(testPod());
    second.acknowledges = true;
    first.stop();
    await second.until(() => second.isGone('web'));
    expect(second.hellos[0]?.resumeRevision).toBe(wanted.revision);
    const kinds = second.updates.map(({ kind, object }) => [kind, (object as { phase?: string } | undefined)?.phase]);
    expect(kinds).toEqual([
      [StatusUpdate_Kind.POD_STATUS, 'Running'],
      [StatusUpdate_Kind.POD_STATUS, 'Failed'],
      [StatusUpdate_Kind.POD_GONE, undefined],
    ]);
  });

  it('confirms a node status once a master has stored it, also after a failover', async () => {
    for (const master of masters) master.acknowledges = false;
    const running = start();
    const first = await home();
    const second = masters.find((master) => master !== first)!;
    let isKept = false;
    const kept = new Promise<void>((resolve) => {
      running.sendNodeStatus({ volumesInUse: ['a'] }, () => {
        isKept = true;
        resolve();
      });
    });
    await first.until(() => first.updates.length > 0);
    expect(isKept).toBe(false);
    second.acknowledges = true;
    first.stop();
    await kept;
    expect(second.updates[0]?.object).toEqual({ volumesInUse: ['a'] });
  });

  it('delays events until one of them is a warning', async () => {
    const clock = new ManualClock();
    const running = start({ ...systemClock, setTimer: (ms, run) => clock.setTimer(ms, run) });
    const master = await home();
    const event = (name: string, type: string) => ({ apiVersion: 'v1', kind: 'Event', metadata: { name }, type });
    running.sendEvent(event('started', 'Normal'));
    running.sendPodStatus(testPod(), { phase: 'Running' });
    await master.until(() => master.podStatus('web') !== undefined);
    expect(master.updates).toHaveLength(1);
    running.sendEvent(event('failed', 'Warning'));
    await master.until(() => master.updates.length === 3);
    expect(master.updates.slice(1).map(({ name }) => name)).toEqual(['started', 'failed']);
  });

  it('delays events while statuses keep coming, up to a limit', async () => {
    const clock = new ManualClock();
    const running = start({
      nowMs: () => clock.nowMs(),
      monotonicMs: () => clock.monotonicMs(),
      setTimer: (ms, run) => clock.setTimer(ms, run),
    });
    const master = await home();
    running.sendEvent({ apiVersion: 'v1', kind: 'Event', metadata: { name: 'started' } });
    const told = () => master.updates.some(({ name }) => name === 'started');
    for (let phase = 0; phase < 12; phase++) {
      running.sendPodStatus(testPod(), { phase: `${phase}` });
      await master.until(() => master.podStatus('web')?.phase === `${phase}`);
      expect(told()).toBe(false);
      clock.advance(400);
    }
    clock.advance(400);
    await master.until(told);
  });

  it('skips the Pending status of a pod that starts quickly, also after an idle period', async () => {
    const clock = new ManualClock();
    const running = start(clock);
    const master = await home();
    for (const podIP of ['10.0.0.1', '10.0.0.2']) {
      running.sendPodStatus(testPod(), { phase: 'Pending' });
      await new Promise((resolve) => setImmediate(resolve));
      running.sendPodStatus(testPod(), { phase: 'Running', podIP });
      await new Promise<void>((resolve) => running.sendNodeStatus({}, resolve));
      clock.advance(600);
    }
    expect(master.updates.filter(({ name }) => name === 'web').map(({ object }) => object)).toEqual([
      { phase: 'Running', podIP: '10.0.0.1' },
      { phase: 'Running', podIP: '10.0.0.2' },
    ]);
  });

  it('returns to its preferred master once that master is back', async () => {
    const fast = 20;
    const monotonicMs = () => systemClock.monotonicMs() * fast;
    start({ ...systemClock, monotonicMs, setTimer: (ms, run) => systemClock.setTimer(ms / fast, run) });
    const first = await home();
    const second = masters.find((master) => master !== first)!;
    first.stop();
    await second.until(() => second.hellos.length === 1);
    const back = new FakeDispatcher();
    await back.start(first.address);
    masters.push(back);
    await back.until(() => back.hellos.length === 1);
    expect(back.hellos[0]?.resumeRevision).toBe(wanted.revision);
    expect(second.hellos).toHaveLength(1);
  });

  it('begins each session with the batch in flight, then the status of every pod', async () => {
    const running = start();
    const first = await home();
    const second = masters.find((master) => master !== first)!;
    running.sendPodStatus(testPod(), { phase: 'Pending' });
    await first.until(() => first.podStatus('web') !== undefined);
    first.acknowledges = false;
    running.sendPodGone(testPod({}, { name: 'old' }));
    await first.until(() => first.isGone('old'));
    statuses = ['web', 'db'].map((name) => ({ pod: testPod({}, { name }), status: { phase: 'Running' } }));
    first.stop();
    await second.until(() => second.podStatus('db') !== undefined);
    expect(second.updates.map(({ kind, name }) => [kind, name])).toEqual([
      [StatusUpdate_Kind.POD_GONE, 'old'],
      [StatusUpdate_Kind.POD_STATUS, 'web'],
      [StatusUpdate_Kind.POD_STATUS, 'db'],
    ]);
  });

  it('repeats the status of a pod whose older report may still reach the former master', async () => {
    const repeats: (() => void)[] = [];
    const running = start({
      nowMs: () => systemClock.nowMs(),
      monotonicMs: () => systemClock.monotonicMs(),
      setTimer(ms, run) {
        if (ms < 20_000) return systemClock.setTimer(ms, run);
        repeats.push(run);
        return () => {};
      },
    });
    const first = await home();
    const second = masters.find((master) => master !== first)!;
    first.acknowledges = false;
    const pods = ['web', 'db'].map((name) => testPod({}, { name, uid: name }));
    running.sendPodStatus(pods[0]!, { phase: 'Running', message: 'older' });
    running.sendNodeStatus({});
    await first.until(() => first.podStatus('web') !== undefined);
    statuses = pods.map((pod) => ({ pod, status: { phase: 'Running' } }));
    first.stop();
    await second.until(() => second.podStatus('db') !== undefined);
    const before = second.updates.length;
    for (const repeat of repeats.splice(0)) repeat();
    running.sendPodGone(testPod({}, { name: 'last' }));
    await second.until(() => second.isGone('last'));
    expect(second.updates.slice(before).map(({ name }) => name)).toEqual(['node-1', 'web', 'last']);
    expect(second.podStatus('web')).toEqual({ phase: 'Running' });
  });

  it('leaves a master that accepts connections but never responds, and retries on a new connection', async () => {
    const silent = new SilentServer();
    const clock = new ManualClock();
    const lost = Promise.withResolvers<void>();
    session = new Session({
      nodeName: 'node-1',
      masters: [await silent.listen()],
      credentials: grpc.credentials.createInsecure(),
      wanted,
      clock,
      logger: Object.assign(Object.create(silentLogger), { info: () => lost.resolve() }),
      random: () => 0,
      node: () => ({}),
      podStatuses: () => [],
      onChanges: () => undefined,
    });
    session.start();
    // One connection for the reachability check, and one for the session.
    await silent.connected(2);
    // Longer than the handshake timeout.
    clock.advance(16_000);
    await lost.promise;
    clock.advance(1_000);
    await silent.connected(4);
    silent.close();
  });

  it('removes no assignment while no master is reachable, and sends the pending status when a master is back', async () => {
    for (const master of masters) master.set(testPod());
    const running = start();
    const master = await home();
    running.sendPodStatus(testPod(), { phase: 'Pending' });
    await master.until(() => master.podStatus('web') !== undefined);
    const before = changes.length;
    for (const each of masters) each.stop();
    running.sendPodStatus(testPod(), { phase: 'Running' });
    const { address } = masters[0]!;
    const back = new FakeDispatcher();
    back.set(testPod());
    await back.start(address);
    masters.push(back);
    await back.until(() => back.podStatus('web')?.phase === 'Running');
    expect(changes.slice(before).every(({ object }) => object !== undefined)).toBe(true);
  });
});

/** A server that accepts connections and never responds. */
class SilentServer {
  readonly #sockets: Socket[] = [];
  readonly #server = createServer((socket) => {
    this.#sockets.push(socket.on('error', () => undefined).resume());
    this.#changed();
  });
  #changed = () => {};

  async listen(): Promise<string> {
    await new Promise<void>((resolve) => this.#server.listen(0, '127.0.0.1', resolve));
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Resolves once the server has accepted `count` connections in total. */
  async connected(count: number): Promise<void> {
    while (this.#sockets.length < count)
      await new Promise<void>((resolve) => {
        this.#changed = resolve;
      });
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#server.close();
  }
}
